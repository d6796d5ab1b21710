#include "server/etcd/restore/rendezvous.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

// Members connect under this fixed cluster id until they agree on the real one. So the handshake accepts even a member
// that was restored from another backup or with other flags, and Rendezvous::Compare can report what differs.
constexpr uint64_t kRendezvousCluster = 0x7265'7374'6f72'6564;  // The bytes spell "restored".
// Messages carry this Raft group id, which no node uses, so a member that is already running ignores them.
constexpr uint64_t kGroup = kRendezvousCluster;
constexpr int64_t kBroadcastMicros = 100'000;

std::string DescribeState(const RestorePlan& plan) {
  const std::string raise = plan.recovery_millis != 0 ? " before the default raise"
                            : plan.bump_revision != 0 ? absl::StrCat(" after --bump-revision=", plan.bump_revision)
                                                      : ", which is kept";
  return absl::StrCat("revision ", plan.revision, raise, ", digest ", plan.digest.substr(0, 16));
}

std::string DescribeFlags(const RestorePlan& plan) {
  return absl::StrCat("--initial-cluster=", InitialClusterOf(plan.members), " --initial-cluster-token=", plan.token);
}

}  // namespace

Rendezvous::Rendezvous(runtime::Scheduler& scheduler, runtime::Entropy& entropy, runtime::Network& network,
                       RestorePlan plan, Options options)
    : scheduler_(scheduler),
      entropy_(entropy),
      network_(network),
      options_(std::move(options)),
      plan_(std::move(plan)),
      founding_{plan_.self, plan_.founding, {}, {}},
      broadcast_timer_(scheduler),
      done_timer_(scheduler) {}

std::unique_ptr<runtime::Peers> Rendezvous::MakePeers(uint64_t cluster, runtime::PeersObserver* observer) const {
  runtime::PeersOptions options = options_.peers;
  options.cluster = cluster;
  options.self = plan_.self;
  auto peers = std::make_unique<runtime::Peers>(scheduler_, entropy_, network_, options, observer);
  for (const auto& [member, address] : options_.addresses) {
    if (member != plan_.self) peers->SetAddress(member, address);
  }
  return peers;
}

absl::Status Rendezvous::Start() {
  peers_ = MakePeers(kRendezvousCluster, nullptr);
  peers_->SetNoteReceiver(kGroup, [this](NodeId source, std::string_view bytes) { Receive(source, bytes); });
  absl::Status status = peers_->Listen();
  if (status.ok()) Broadcast();
  return status;
}

void Rendezvous::Broadcast() {
  if (probe_ == nullptr && !plan_.founding.disks.empty()) probe_ = MakePeers(RestoredClusterId(plan_), this);
  const std::string note = EncodePlan(plan_);
  for (const auto& [member, address] : options_.addresses) {
    if (member == plan_.self) continue;
    peers_->SendNote(kGroup, member, note);
    if (probe_ != nullptr) probe_->SendNote(kGroup, member, "");
  }
  broadcast_timer_.Set(kBroadcastMicros, [this] { Broadcast(); });
}

absl::Status Rendezvous::Compare(const RestorePlan& other) const {
  const std::string& name = other.members[other.self.number - 1].name;
  if (other.members != plan_.members || other.token != plan_.token) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the restore flags differ: member ", name, " was restored with ", DescribeFlags(other), ", this member with ",
        DescribeFlags(plan_), ". Remove the wrong data directory and restore it with the same flags as the others"));
  }
  const bool raises_alike = (other.recovery_millis != 0) == (plan_.recovery_millis != 0);
  if (other.digest == plan_.digest && raises_alike) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the restored data differ: member ", name, " has ", DescribeState(other), ", this member has ",
      DescribeState(plan_),
      ". Restore every member from the same backup, or from a copy of the same etcd data directory, with the same "
      "--bump-revision and --keep-revision"));
}

void Rendezvous::Receive(NodeId source, std::string_view bytes) {
  if (has_ended_) return;
  const auto other = DecodePlan(bytes);
  absl::Status conflict =
      other.ok()
          ? Compare(*other)
          : absl::FailedPreconditionError(absl::StrCat("the restore plan of node ", ToString(source),
                                                       " cannot be read: ", std::string(other.status().message()),
                                                       ". Use the same version of lockstepd on all members"));
  runtime::Founding next = founding_;
  if (conflict.ok() && !runtime::Hear(next, source, other->founding).ok()) {
    conflict = absl::FailedPreconditionError(
        "a member was restored again after the members had begun to agree on a cluster id. Remove the data directories "
        "of all members and restore them again");
  }
  conflicts_[source] = conflict;
  if (conflict.ok()) {
    heard_millis_[source] = other->recovery_millis;
    const int64_t recovery_millis = RecoveryMillisOf(next, *other);
    return Adopt(std::move(next), recovery_millis);
  }
  // Forget any data directory id that this peer sent earlier. The conflict shows that its directory has been replaced.
  founding_.heard.erase(source);
}

int64_t Rendezvous::RecoveryMillisOf(const runtime::Founding& next, const RestorePlan& other) const {
  if (!plan_.founding.disks.empty() || next.record.disks.empty()) return plan_.recovery_millis;
  if (!other.founding.disks.empty()) return other.recovery_millis;
  int64_t latest = plan_.recovery_millis;
  for (const auto& [member, millis] : heard_millis_) latest = std::max(latest, millis);
  return latest;
}

void Rendezvous::OnConnected(NodeId, runtime::Channel) {
  if (has_ended_) return;
  runtime::Founding next = founding_;
  next.record.formed = true;
  Adopt(std::move(next), plan_.recovery_millis);
}

void Rendezvous::Adopt(runtime::Founding next, int64_t recovery_millis) {
  absl::Status status;
  if (next.record != plan_.founding) {
    RestorePlan changed = plan_;
    changed.founding = next.record;
    changed.recovery_millis = recovery_millis;
    status = options_.save(changed);
    if (status.ok()) plan_ = std::move(changed);
    broadcast_timer_.Set(0, [this] { Broadcast(); });
  }
  if (status.ok()) founding_ = std::move(next);
  has_ended_ = !status.ok() || plan_.founding.formed;
  // Delay `done`, so that this member's last broadcast can reach the peers first. Otherwise they would learn of the
  // agreement only later, by connecting to this member under the new cluster id.
  if (has_ended_) done_timer_.Set(kBroadcastMicros, [this, status] { options_.done(status); });
}

absl::Status Rendezvous::status() const {
  if (plan_.founding.formed) return absl::OkStatus();
  for (const auto& [member, conflict] : conflicts_) {
    if (!conflict.ok()) return conflict;
  }
  std::string text = "a restored cluster forms once all its members have been restored and started. Waiting for";
  const char* separator = " ";
  for (const NodeId member : runtime::Awaited(founding_)) {
    absl::StrAppend(&text, std::exchange(separator, ", "), NameOf(member));
    const absl::Status trouble = peers_->trouble(member);
    if (!trouble.ok()) absl::StrAppend(&text, " (", std::string(trouble.message()), ")");
  }
  return absl::UnavailableError(text +
                                ". To go on without a member, remove the others' directories, and restore them with an "
                                "--initial-cluster that lacks it");
}

}  // namespace lockstep::server
