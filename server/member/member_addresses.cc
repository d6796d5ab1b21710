#include "server/member/member_addresses.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/status/statusor.h"
#include "server/etcd/service/member_id.h"
#include "server/member/join.h"
#include "server/member/settings.h"

namespace lockstep::server {
namespace {

constexpr int64_t kForgetMicros = 10'000'000;
constexpr size_t kFallbacksMax = 8;

// Returns the first of a member's `urls`, which is tried first.
template <typename Urls>
absl::StatusOr<Url> FirstUrl(const Urls& urls) {
  return urls.empty() ? absl::InvalidArgumentError("none") : ParseUrl(*urls.begin());
}

// An address that a caller has merely announced does not count. The count of bytes begins anew with each address.
bool HasReached(const runtime::Peers& peers, NodeId member) {
  return peers.IsAddressSet(member) && peers.traffic()[member].sent_bytes > 0;
}

// Returns the addresses at which `member` may be found if its URLs are mistyped: the one at which `node` has reached
// it, or else some that `stored` has.
std::set<std::string> FindFallbacks(runtime::Group& node, const MemberRecord& stored, NodeId member) {
  // A certificate for a former host must not be accepted after a restart.
  if (member == stored.self || node.options().checks_certificate_hosts) return {};
  if (HasReached(node.peers(), member)) return {node.peers().AddressOf(member)};
  const auto others = stored.other_addresses.find(member);
  std::set<std::string> addresses = others != stored.other_addresses.end() ? others->second : std::set<std::string>();
  const auto first = stored.addresses.find(member);
  if (first != stored.addresses.end() && addresses.size() < kFallbacksMax) addresses.insert(first->second);
  if (addresses.size() > kFallbacksMax) addresses.erase(std::next(addresses.begin(), kFallbacksMax), addresses.end());
  addresses.erase("");
  return addresses;
}

}  // namespace

bool MayBeNeeded(const State& state, NodeId member) {
  const auto& configurations = state.log.configurations();
  for (auto entry = configurations.rbegin(); entry != configurations.rend(); ++entry) {
    if (entry->configuration.IsMember(member)) return true;
    if (entry->index <= state.commit_index) break;
  }
  return false;
}

MemberAddresses::MemberAddresses(MemberEnvironment& env, const LogLines& log, MemberBook& book, runtime::Group& node)
    : env_(env), log_(log), book_(book), node_(node), timer_(env.scheduler()) {}

void MemberAddresses::Check() {
  // A member may have been reached at another address meanwhile.
  if (!book_.saved().ok() || has_postponed_ || !tried_addresses_.empty() || !book_.record().other_addresses.empty()) {
    Update();
  }
  if (!timer_.is_set()) TryOtherAddresses();
}

void MemberAddresses::OnMembersChanged() {
  tried_addresses_.clear();
  reported_.clear();
  moved_.clear();
  Update();
}

absl::Status MemberAddresses::Store() {
  Update();
  return book_.saved();
}

void MemberAddresses::Update() {
  const auto& members = book_.table();
  // Members are numbered in increasing order. A member that is missing from the table has therefore been removed if
  // the table contains a higher number.
  const auto has_left = [&](NodeId id) {
    const auto is_later = [id](const auto& member) { return kvsm::NumberOf(member.first) > id.number; };
    return !members.contains(MemberOf(id)) && std::ranges::any_of(members, is_later);
  };
  std::map<NodeId, std::string> addresses;
  has_postponed_ = false;
  for (const auto& [id, address] : book_.record().addresses) {
    if (id == book_.record().self || !has_left(id)) {
      addresses[id] = address;
    } else if (MayBeNeeded(node_.state(), id)) {
      addresses[id] = address;
      has_postponed_ = true;
    } else {
      ForgetLater(id);
    }
  }
  std::set<NodeId> awaited = book_.record().awaited;
  std::erase_if(awaited, has_left);
  std::map<NodeId, std::set<std::string>> others = book_.record().other_addresses;
  for (const auto& [id, member] : members) {
    const auto url = FirstUrl(member.peerurls());
    if (!url.ok()) continue;
    if (!addresses.contains(NodeOf(id))) awaited.insert(NodeOf(id));
    if (!member.clienturls().empty()) awaited.erase(NodeOf(id));
    std::string& address = addresses[NodeOf(id)];
    // A URL from before a `member update` could cut this member off from those that it needs to end the replay.
    if (!address.empty() && book_.IsReplaying(node_.state())) {
      has_postponed_ = true;
      continue;
    }
    std::set<std::string> listed = AddressesOf({member.peerurls().begin(), member.peerurls().end()});
    listed.erase(url->address);
    // Another address would break the connection, and with it the call that has changed the members.
    const std::string used = node_.peers().AddressOf(NodeOf(id));
    const bool keeps_used = !used.empty() && (address == url->address || listed.contains(used));
    address = url->address;
    std::set<std::string>& other = others[NodeOf(id)] = FindFallbacks(node_, book_.record(), NodeOf(id));
    other.merge(listed);
    other.erase(address);
    RememberIfReached(NodeOf(id));
    if (id != MemberOf(book_.record().self) && !keeps_used) node_.SetAddress(NodeOf(id), url->address);
  }
  std::erase_if(others, [&](const auto& entry) { return entry.second.empty() || !addresses.contains(entry.first); });
  const MemberRecord& stored = book_.record();
  const bool is_stored = book_.saved().ok() || absl::IsUnavailable(book_.saved());
  if (is_stored && addresses == stored.addresses && others == stored.other_addresses && awaited == stored.awaited)
    return;
  book_.KeepAddresses(std::move(addresses), std::move(others), std::move(awaited),
                      lifetime_.Guard([this](const absl::Status& status) {
                        if (std::exchange(has_failed_to_store_, !status.ok()) || status.ok()) return;
                        log_.Error("cannot save the members' addresses", {{"why", std::string(status.message())}});
                      }));
}

void MemberAddresses::RememberIfReached(NodeId member) {
  if (HasReached(node_.peers(), member)) reached_[member] = node_.peers().AddressOf(member);
}

// Makes the node drop a removed member after a delay. The delay lets that member finish its requests and learn
// that its removal is committed.
void MemberAddresses::ForgetLater(NodeId member) {
  env_.scheduler().RunAfter(kForgetMicros, lifetime_.Guard([this, member] {
    if (MayBeNeeded(node_.state(), member)) return;
    node_.Forget(member);
    reached_.erase(member);
  }));
}

// A member that returns must be reached within an election timeout, so that it learns in time if it has forgotten.
void MemberAddresses::TryOtherAddresses() {
  timer_.Set(node_.options().driver.election_timeout_micros / 4, [this] { TryOtherAddresses(); });
  for (const auto& [id, address] : book_.record().addresses) {
    if (id != book_.record().self && !node_.peers().trouble(id).ok()) TryNextAddress(id, address);
  }
}

// A mistyped `member update` could otherwise take away the majority that its correction needs. The address that a
// member merely announces is never tried, because it may be that of a copy.
void MemberAddresses::TryNextAddress(NodeId member, const std::string& first) {
  const std::string failing = node_.peers().AddressOf(member);
  RememberIfReached(member);
  std::set<std::string> addresses = {first, failing, reached_[member], moved_[member]};
  if (const auto listed = book_.table().find(MemberOf(member)); listed != book_.table().end()) {
    addresses.merge(AddressesOf({listed->second.peerurls().begin(), listed->second.peerurls().end()}));
  }
  // After a restart, the table lacks what only a quorum can replay.
  const auto& stored = book_.record().other_addresses;
  if (const auto others = stored.find(member); others != stored.end()) {
    addresses.insert(others->second.begin(), others->second.end());
  }
  if (const auto reported = reported_.find(member); reported != reported_.end()) {
    addresses.insert(reported->second.begin(), reported->second.end());
  }
  addresses.erase("");
  if (addresses.empty()) return;
  const auto after = addresses.upper_bound(failing);
  const std::string& next = after != addresses.end() ? *after : *addresses.begin();
  node_.SetAddress(member, next);
  if (next == failing) return;
  node_.SendNote(member, "");  // The receiver ignores this note, which makes the node connect at once.
  if (next == first || !tried_addresses_.insert(next).second) return;
  log_.Warn("a member does not answer at its first peer URL, so another address is tried; check `etcdctl member list`",
            {{"member", book_.NameOf(member)}, {"address", next}});
}

// `page` is another member's /members response. For each member in it that the local member table lacks, this
// function gives that member's address to the Raft node. A member that joined while this one was down may now be
// the leader, and its connections are accepted only if its address is known. Until a leader makes contact, the
// local table may even be empty. The leader may also have moved meanwhile, so the page's URLs are tried too.
void MemberAddresses::Learn(const MembersPage& page) {
  reported_.clear();
  for (const ListedMember& member : page.members) {
    reported_[NodeOf(member.id)] = AddressesOf(member.peer_urls);
    if (member.id == MemberOf(book_.record().self) || book_.table().contains(member.id)) continue;
    const auto url = FirstUrl(member.peer_urls);
    if (!url.ok()) continue;
    const NodeId id = NodeOf(member.id);
    if (!node_.peers().IsAddressSet(id)) {
      node_.SetAddress(id, url->address);
    } else if (!node_.peers().trouble(id).ok()) {
      // TryOtherAddresses knows only the stored members, but this one's URL may be mistyped too.
      TryNextAddress(id, url->address);
    }
  }
}

}  // namespace lockstep::server
