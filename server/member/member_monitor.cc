#include "server/member/member_monitor.h"

#include <map>
#include <string>
#include <vector>

#include "server/etcd/service/member_id.h"
#include "server/member/settings.h"

namespace lockstep::runtime {
namespace {

constexpr int64_t kAskEveryMicros = 2'000'000;
constexpr int64_t kAnswerMicros = 1'000'000;
constexpr int64_t kLeavePollMicros = 100'000;
constexpr int kLeavePolls = 20;
constexpr int64_t kForgetMicros = 10'000'000;

// Returns the first of a member's `urls`, which is the one used to reach it.
template <typename Urls>
absl::StatusOr<Url> FirstUrl(const Urls& urls) {
  return urls.empty() ? absl::InvalidArgumentError("none") : ParseUrl(*urls.begin());
}

}  // namespace

MemberMonitor::MemberMonitor(MemberEnvironment& env, const LogLines& log, Network& network, MemberBook& book,
                             const Services& services, PeerMonitor& peers, Group& node,
                             std::function<void(const absl::Status&)> removed)
    : env_(env),
      log_(log),
      network_(network),
      book_(book),
      services_(services),
      peers_(peers),
      node_(node),
      removed_(std::move(removed)),
      ask_timer_(env.scheduler()),
      leave_timer_(env.scheduler()) {}

void MemberMonitor::OnMembersChanged() {
  const auto& members = book_.table();
  was_listed_ = was_listed_ || book_.IsListed();
  if (was_listed_ && ShowsRemoval(book_.ListMembers(), MemberOf(book_.record().self))) return Leave(kLeavePolls);
  // Member numbers increase, so a member that is missing from the table has left if the table has a higher one.
  const auto has_left = [&](NodeId id) {
    return !members.contains(MemberOf(id)) && !members.empty() && members.rbegin()->first > MemberOf(id);
  };
  std::map<NodeId, std::string> addresses;
  for (const auto& [id, address] : book_.record().addresses) {
    if (has_left(id)) {
      ForgetLater(id);
    } else {
      addresses[id] = address;
    }
  }
  for (const auto& [id, member] : members) {
    const auto url = FirstUrl(member.peerurls());
    if (!url.ok()) continue;
    addresses[NodeOf(id)] = url->address;
    if (id != MemberOf(book_.record().self)) node_.SetAddress(NodeOf(id), url->address);
  }
  const absl::Status status = book_.KeepAddresses(std::move(addresses));
  if (!status.ok()) log_.Error("cannot save the members' addresses", {{"why", std::string(status.message())}});
}

// The delay is needed because a leader that is being removed waits for the others' responses until the configuration
// change commits.
void MemberMonitor::ForgetLater(NodeId member) {
  env_.scheduler().RunAfter(kForgetMicros, lifetime_.Guard([this, member] {
    if (!node_.state().log.configuration().configuration.IsMember(member)) node_.Forget(member);
  }));
}

// Reports the removal after a delay. The table changes before the configuration does, and a leader that is being
// removed must still complete the configuration change and respond to the client that requested it.
void MemberMonitor::Leave(int polls) {
  const State& state = node_.state();
  const bool is_done =
      state.role != Role::kLeader && !state.log.configuration().configuration.IsMember(book_.record().self);
  if (polls > 0 && !(is_done && polls < kLeavePolls)) {
    return leave_timer_.Set(kLeavePollMicros, [this, polls] { Leave(polls - 1); });
  }
  removed_(absl::CancelledError("this member has been removed from the cluster"));
}

// A removed member gets no notification, because the others just stop contacting it. So a member that knows no leader
// asks them periodically.
void MemberMonitor::Begin() {
  ask_timer_.Set(kAskEveryMicros, [this] { Begin(); });
  if (services_.figures().has_leader) return;
  peers_.TellWhatIsMissing(node_.state().log.configuration().configuration, book_.record().self);
  if (members_request_ == nullptr) AskWhetherMember();
}

void MemberMonitor::AskWhetherMember() {
  std::vector<std::string> others;
  for (const auto& [id, address] : book_.record().addresses) {
    if (id != book_.record().self && !address.empty()) others.push_back(address);
  }
  if (others.empty()) return;
  const auto turn = static_cast<size_t>(env_.clock().ReadMonotonic().micros / kAskEveryMicros) % others.size();
  members_request_ =
      std::make_unique<HttpGet>(env_.scheduler(), network_, others[turn], "/members", kAnswerMicros,
                                [this](const absl::StatusOr<std::string>& text) {
                                  env_.scheduler().RunAfter(0, lifetime_.Guard([this] { members_request_.reset(); }));
                                  if (text.ok()) OnPage(DecodeMembersPage(*text));
                                });
}

void MemberMonitor::OnPage(const absl::StatusOr<MembersPage>& page) {
  if (!page.ok() || page->cluster_id != book_.record().cluster_id) return;
  AddNewMemberAddresses(*page);
  if (was_listed_ && ShowsRemoval(*page, MemberOf(book_.record().self))) Leave(0);
}

// A member that joined while this one was down may now be the leader, and this member needs its address to accept its
// connections. Until a leader makes contact, the local table may even be empty.
void MemberMonitor::AddNewMemberAddresses(const MembersPage& page) {
  for (const ListedMember& member : page.members) {
    if (member.id == MemberOf(book_.record().self) || book_.table().contains(member.id)) continue;
    const auto url = FirstUrl(member.peer_urls);
    if (url.ok()) node_.SetAddress(NodeOf(member.id), url->address);
  }
}

}  // namespace lockstep::runtime
