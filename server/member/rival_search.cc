#include "server/member/rival_search.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/group/data_directory.h"
#include "runtime/remedy.h"
#include "server/etcd/service/member_id.h"
#include "server/member/join.h"

namespace lockstep::server {
namespace {

// A forced start cannot be undone, so it gives a distant or busy member this many election timeouts for each step.
constexpr int64_t kFormerMemberTimeouts = 3;
// A member answers the check of a read within about five seconds, during which it waits for an election to end.
constexpr int64_t kReadCheckMicros = 15'000'000;

std::set<std::string> StoredAddresses(const MemberRecord& record, NodeId member) {
  std::set<std::string> addresses;
  if (const auto at = record.other_addresses.find(member); at != record.other_addresses.end()) addresses = at->second;
  if (const auto at = record.addresses.find(member); at != record.addresses.end()) addresses.insert(at->second);
  addresses.erase("");
  return addresses;
}

// Returns what the data directory says about its member. A copy of `member/` alone has no addresses.
absl::StatusOr<std::optional<MemberRecord>> ReadSurvivor(MemberEnvironment& env, const Settings& settings) {
  auto record = ReadMemberFile(env, settings.data_dir);
  if (!record.ok() || record->has_value()) return record;
  const std::string directory = settings.data_dir + "/member";
  const auto exists = env.Exists(directory);
  if (!exists.ok()) return exists.status();
  if (!*exists) return std::nullopt;
  const auto files = env.OpenDirectory(directory);
  if (!files.ok()) return files.status();
  const auto node = runtime::FindUsedIdentity(**files);
  if (!node.ok()) return absl::Status(node.status().code(), absl::StrCat(directory, ": ", node.status().message()));
  if (!node->has_value()) return std::nullopt;
  return MemberRecord{.cluster_id = (*node)->cluster, .self = (*node)->node};
}

}  // namespace

absl::StatusOr<std::unique_ptr<RivalSearch>> RivalSearch::ForFormerLeader(MemberEnvironment& env,
                                                                          runtime::Network& network,
                                                                          const Settings& settings, Done done) {
  if (!settings.forces_new_cluster) return nullptr;
  const auto survivor = ReadSurvivor(env, settings);
  if (!survivor.ok()) return survivor.status();
  if (!survivor->has_value() || (*survivor)->was_forced) return nullptr;
  const MemberRecord& record = **survivor;
  // This member's own addresses count too, because the directory may be a copy.
  std::set<std::string> addresses;
  for (const auto& [member, address] : record.addresses) {
    if (member != record.self || settings.has_peer_port) addresses.merge(StoredAddresses(record, member));
  }
  if (settings.names_cluster) {
    for (const auto& [name, urls] : settings.initial_cluster) addresses.merge(AddressesOf(urls));
  }
  for (const Url& url : settings.listen_peers) addresses.erase(url.address);
  if (addresses.empty()) return nullptr;
  auto search = std::make_unique<RivalSearch>(env.scheduler(), network, std::move(done));
  search->page_ = std::make_unique<ForcedStartPage>(env);
  if (absl::Status status = search->page_->Listen(network, settings); !status.ok()) return status;
  const int64_t timeout_micros = kFormerMemberTimeouts * settings.election_timeout_micros;
  const auto ask_for_leader = [self = search.get(), timeout_micros](const std::string& address, const MembersPage&) {
    self->Get(
        address, "/readyz/linearizable_read", kReadCheckMicros + timeout_micros, [self, address](const auto& read) {
          // The reason travels as text, which every release with this check writes alike (monitoring/health_pages.cc).
          if (absl::StrContains(read.status().message(), "no leader is known")) return;
          self->Refuse(absl::StrCat("--force-new-cluster is refused, because the former member at ", address,
                                    read.ok()
                                        ? " still has a leader"
                                        : absl::StrCat(" may still have a leader (", read.status().message(), ")"),
                                    ", and two clusters would accept writes. No file has been changed. Start this "
                                    "member without the flag, or "
                                    "first stop all former members"));
        });
  };
  // Of two forced starts whose searches overlap, the later one finds the other's page now.
  search->FindForcedStarts(addresses, timeout_micros);
  // Members that start along with this one get the time to open their ports. Another cluster id proves nothing,
  // because each recovery of the former cluster has a new one.
  search->wait_.Set(settings.election_timeout_micros, [self = search.get(), addresses, timeout_micros, ask_for_leader] {
    self->FindMembers(addresses, std::nullopt, timeout_micros, ask_for_leader);
  });
  return search;
}

std::unique_ptr<RivalSearch> RivalSearch::ForOriginal(runtime::Scheduler& scheduler, runtime::Network& network,
                                                      const Settings& settings, const MemberRecord& record, Done done) {
  std::set<std::string> addresses = StoredAddresses(record, record.self);
  // No other process can be where this one is about to listen.
  for (const Url& url : settings.listen_peers) addresses.erase(url.address);
  if (addresses.empty() || record.addresses.size() == 1) return nullptr;
  auto search = std::make_unique<RivalSearch>(scheduler, network, std::move(done));
  const auto compare = [self = search.get(), id = MemberOf(record.self), directory = settings.data_dir](
                           const std::string& address, const MembersPage& page) {
    // The URL may have passed to another member since this one has stopped.
    const auto listed = std::ranges::find(page.members, id, &ListedMember::id);
    if (listed == page.members.end() || !AddressesOf(listed->peer_urls).contains(address)) return;
    self->Refuse(absl::StrCat(directory, " is a copy of the member ", absl::Hex(id), ", which already runs at ",
                              address,
                              ". A new member starts with an empty directory. To move this one, run 'etcdctl member "
                              "update', and stop it before you copy its directory"));
  };
  search->FindMembers(addresses, record.cluster_id, settings.election_timeout_micros, compare);
  return search;
}

RivalSearch::RivalSearch(runtime::Scheduler& scheduler, runtime::Network& network, Done done)
    : scheduler_(scheduler), network_(network), done_(std::move(done)), wait_(scheduler), timer_(scheduler) {}

void RivalSearch::FindMembers(const std::set<std::string>& addresses, std::optional<uint64_t> cluster,
                              int64_t timeout_micros, const TakePage& take) {
  for (const std::string& address : addresses) {
    Get(address, "/members", timeout_micros, [address, cluster, take](const absl::StatusOr<std::string>& text) {
      const auto page = text.ok() ? DecodeMembersPage(*text) : text.status();
      if (page.ok() && page->cluster_id == cluster.value_or(page->cluster_id)) take(address, *page);
    });
  }
}

void RivalSearch::FindForcedStarts(const std::set<std::string>& addresses, int64_t timeout_micros) {
  for (const std::string& address : addresses) {
    Get(address, ForcedStartPage::kPath, timeout_micros, [this, address](const absl::StatusOr<std::string>& text) {
      if (!text.ok() || !ForcedStartPage::IsPage(*text) || *text == page_->text()) return;
      Refuse(absl::StrCat("--force-new-cluster is refused, because the former member at ", address,
                          " is starting with that flag too, and two clusters would accept writes. No file has been "
                          "changed. Give the flag to only one member"));
    });
  }
}

void RivalSearch::Get(const std::string& address, const std::string& path, int64_t timeout_micros, TakeText take) {
  ++open_requests_;
  const auto end = [this, take = std::move(take)](const absl::StatusOr<std::string>& text) {
    take(text);
    if (--open_requests_ == 0 && !wait_.is_set()) Finish(absl::OkStatus());
  };
  requests_.push_back(std::make_unique<HttpGet>(scheduler_, network_, address, path, timeout_micros, end));
}

void RivalSearch::Refuse(const std::string& why) {
  Finish(runtime::WithRemedy(absl::FailedPreconditionError(why), {runtime::Remedy::Action::kChangeRequest}));
}

void RivalSearch::Finish(const absl::Status& status) {
  if (done_ != nullptr && !timer_.is_set()) timer_.Set(0, [this, status] { std::exchange(done_, nullptr)(status); });
}

}  // namespace lockstep::server
