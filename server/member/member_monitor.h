// MemberMonitor follows membership changes. It gives the node the addresses of new members, makes it forget removed
// ones, and reports the removal of this member.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "server/etcd/service/services.h"
#include "server/http/http_get.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/members_page.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/peer_monitor.h"

namespace lockstep::runtime {

// Returns true if `member` is in the committed Raft configuration of `state` or in a later one. The cluster may
// then need it for a quorum, even if it has been removed from the member table.
bool MayBeNeeded(const State& state, NodeId member);

class MemberMonitor {
 public:
  // `network` is used to query other members. `removed` is called with Cancelled when this member has been removed. All
  // references must outlive this object.
  MemberMonitor(MemberEnvironment& env, const LogLines& log, Network& network, MemberBook& book,
                const Services& services, PeerMonitor& peers, Group& node,
                std::function<void(const absl::Status&)> removed);

  // Starts a periodic check: while no leader is known, this member asks the others whether it has been removed. The
  // check also updates the addresses in member.json if they may be out of date. A second, faster check tries other
  // addresses of the members that are unreachable.
  void Begin();
  void Stop() {
    ask_timer_.Stop();
    address_timer_.Stop();
  }
  void OnMembersChanged();
  // Gives the addresses in the member table to the Raft node, and starts to store them. Returns OK once they are
  // durable.
  absl::Status StoreAddresses();

 private:
  void UpdateAddresses();
  // Call this before the node gets another address for `member`.
  void RememberIfReached(NodeId member);
  void ForgetLater(NodeId member);
  void LeaveWhenRemoved();
  void TryOtherAddresses();
  // Makes the node try the next address that is known for an unreachable `member`, whose stored address is `first`.
  void TryNextAddress(NodeId member, const std::string& first);
  // Asks the next member for its page, unless `failures` says that each has just failed to answer.
  void AskWhetherMember(size_t failures);
  void OnPage(const absl::StatusOr<MembersPage>& page);
  void LearnAddresses(const MembersPage& page);

  MemberEnvironment& env_;
  const LogLines& log_;
  Network& network_;
  MemberBook& book_;
  const Services& services_;
  PeerMonitor& peers_;
  Group& node_;
  const std::function<void(const absl::Status&)> removed_;
  Lifetime lifetime_;
  bool was_listed_ = false;           // The flag is set once this member has appeared in the member table.
  bool is_removal_reported_ = false;  // The flag is set once this member believes a page that shows its removal.
  bool has_failed_to_store_ = false;  // If true, the last write of the addresses failed, which has been logged.
  // If true, an address that differs from the member table is kept for now, and must be compared again.
  bool has_postponed_ = false;
  std::unique_ptr<HttpGet> members_request_;
  size_t members_asked_ = 0;
  std::set<std::string> tried_addresses_;  // These have been logged since the members last changed.
  std::map<NodeId, std::string> reached_;  // Each member has last answered at this address.
  // The last page has listed these addresses. They are newer than the table if this member has missed an update.
  std::map<NodeId, std::set<std::string>> reported_;
  Timer ask_timer_;
  Timer address_timer_;
  Timer confirmation_timer_;
  Timer leave_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_
