#include "server/member/member_monitor.h"

#include <iterator>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/group/bootstrap/sole_voter.h"
#include "runtime/remedy.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {
namespace {

constexpr int64_t kAskEveryMicros = 2'000'000;
constexpr int64_t kLeavePollMicros = 100'000;
// After a page has shown its removal, a node has this long to hear of it from a member that passes its handshake.
constexpr int64_t kConfirmationMicros = 1'500'000;

}  // namespace

MemberMonitor::MemberMonitor(MemberEnvironment& env, const LogLines& log, runtime::Network& network, MemberBook& book,
                             const Services& services, PeerMonitor& peers, runtime::Group& node,
                             std::function<void(const absl::Status&)> removed)
    : env_(env),
      log_(log),
      network_(network),
      book_(book),
      services_(services),
      peers_(peers),
      node_(node),
      removed_(std::move(removed)),
      addresses_(env, log, book, node),
      ask_timer_(env.scheduler()),
      confirmation_timer_(env.scheduler()),
      leave_timer_(env.scheduler()) {}

void MemberMonitor::OnMembersChanged() {
  was_listed_ = was_listed_ || book_.IsListed();
  if (was_listed_ && ShowsRemoval(book_.ListMembers(), MemberOf(book_.record().self))) LeaveWhenRemoved();
  addresses_.OnMembersChanged();
}

void MemberMonitor::OnRemoved() {
  if (ask_timer_.is_set() && !leave_timer_.is_set()) LeaveWhenRemoved();
}

// Stops this member once its removal is committed. The member table changes before the Raft configuration does.
// Until the new configuration is committed, the others may need this member's vote to elect a leader, so it keeps
// running however long that takes. It then waits one more poll interval, so that it can respond to the client
// that requested the removal.
void MemberMonitor::LeaveWhenRemoved() {
  const State& state = node_.state();
  const bool is_committed =
      is_removal_reported_ || !MayBeNeeded(state, book_.record().self) || !node_.status().removed.ok();
  if (!is_committed || state.role == Role::kLeader) {
    return leave_timer_.Set(kLeavePollMicros, [this] { LeaveWhenRemoved(); });
  }
  leave_timer_.Set(kLeavePollMicros, [this] {
    // A page may come from an older copy of the cluster, which the node's handshake would have refused. Without the
    // record, the next start asks the others again.
    const bool is_proven = (was_listed_ && !book_.IsListed()) || !node_.status().removed.ok();
    if (is_proven) book_.KeepRemoval().IgnoreError();
    removed_(runtime::WithRemedy(absl::CancelledError("this member has been removed from the cluster"),
                                 {runtime::Remedy::Action::kAddMember}));
  });
}

// A member misses the notice of its removal if it is down or cut off. So one that knows no leader periodically asks the
// others whether it has been removed.
void MemberMonitor::Begin() {
  ask_timer_.Set(kAskEveryMicros, [this] { Begin(); });
  addresses_.Check();
  if (services_.figures().has_leader) return;
  peers_.LogUnreachableVoters(node_.state().log.configuration().configuration, book_.record().self);
  if (members_request_ == nullptr) AskWhetherMember(0);
  if (move_request_ == nullptr) AskWhetherMoved();
}

void MemberMonitor::AskWhetherMoved() {
  const auto callers = node_.peers().CallersFromElsewhere();
  if (callers.empty()) return;
  const auto [member, address] = *std::next(callers.begin(), static_cast<ptrdiff_t>(callers_asked_++ % callers.size()));
  const auto done = [this, member, address](const absl::StatusOr<std::string>& text) {
    env_.scheduler().RunAfter(0, lifetime_.Guard([this] { move_request_.reset(); }));
    const auto page = text.ok() ? DecodeMembersPage(*text) : text.status();
    if (page.ok() && page->cluster_id == book_.record().cluster_id && page->registered_address == address) {
      addresses_.LearnMove(member, address);
    }
  };
  move_request_ = std::make_unique<HttpGet>(env_.scheduler(), network_, address, "/members", kAskEveryMicros, done);
}

void MemberMonitor::AskWhetherMember(size_t failures) {
  std::vector<std::string> others;
  for (const auto& [id, address] : book_.record().addresses) {
    if (id != book_.record().self && !address.empty()) others.push_back(address);
  }
  if (failures >= others.size() || members_request_ != nullptr) return;
  const auto next = members_asked_++ % others.size();
  const std::string target = absl::StrCat("/members?member=", MemberOf(book_.record().self));
  const auto done = [this, failures](const absl::StatusOr<std::string>& text) {
    env_.scheduler().RunAfter(0, lifetime_.Guard([this, failures, has_failed = !text.ok()] {
      members_request_.reset();
      if (has_failed && ask_timer_.is_set()) AskWhetherMember(failures + 1);
    }));
    if (text.ok()) OnPage(DecodeMembersPage(*text));
  };
  members_request_ = std::make_unique<HttpGet>(env_.scheduler(), network_, others[next], target, kAskEveryMicros, done);
}

void MemberMonitor::OnPage(const absl::StatusOr<MembersPage>& page) {
  if (!page.ok() || page->cluster_id != book_.record().cluster_id) return;
  addresses_.Learn(*page);
  // Nobody can remove a sole voter without it, so such a page comes from another history of the cluster.
  if (runtime::IsSoleVoter(node_.state()) || !ShowsRemoval(*page, MemberOf(book_.record().self))) return;
  if (confirmation_timer_.is_set()) return;
  confirmation_timer_.Set(kConfirmationMicros, [this] {
    if (services_.figures().has_leader) return;
    is_removal_reported_ = true;
    LeaveWhenRemoved();
  });
}

}  // namespace lockstep::server
