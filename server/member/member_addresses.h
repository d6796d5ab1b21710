// MemberAddresses gives the node the addresses of the members, stores them in member.json, and makes the node forget
// removed members.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_ADDRESSES_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_ADDRESSES_H_

#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/members_page.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns true if `member` is in the committed Raft configuration of `state` or in a later one. The cluster may
// then need it for a quorum, even if it has been removed from the member table.
bool MayBeNeeded(const State& state, NodeId member);

class MemberAddresses {
 public:
  // All references must outlive this object.
  MemberAddresses(MemberEnvironment& env, const LogLines& log, MemberBook& book, runtime::Group& node);

  // Updates the addresses in member.json if they may be out of date; call it periodically. From the first call until
  // Stop, other addresses of the members that are unreachable are tried too.
  void Check();
  void Stop() { timer_.Stop(); }
  void OnMembersChanged();
  // Gives the addresses in the member table to the Raft node, and starts to store them. Returns OK once they are
  // durable.
  absl::Status Store();
  // Takes the addresses that this member lacks from another member's page.
  void Learn(const MembersPage& page);
  // Tries `address` too while `member` does not answer. A process there is that member, and is registered there.
  void LearnMove(NodeId member, const std::string& address) { moved_[member] = address; }

 private:
  void Update();
  // Call this before the node gets another address for `member`.
  void RememberIfReached(NodeId member);
  void ForgetLater(NodeId member);
  void TryOtherAddresses();
  // Makes the node try the next address that is known for an unreachable `member`, whose stored address is `first`.
  void TryNextAddress(NodeId member, const std::string& first);

  MemberEnvironment& env_;
  const LogLines& log_;
  MemberBook& book_;
  runtime::Group& node_;
  runtime::Lifetime lifetime_;
  bool has_failed_to_store_ = false;  // If true, the last write of the addresses failed, which has been logged.
  // If true, an address that differs from the member table is kept for now, and must be compared again.
  bool has_postponed_ = false;
  std::set<std::string> tried_addresses_;  // These have been logged since the members last changed.
  std::map<NodeId, std::string> reached_;  // Each member has last answered at this address.
  // The last page has listed these addresses. They are newer than the table if this member has missed an update.
  std::map<NodeId, std::set<std::string>> reported_;
  std::map<NodeId, std::string> moved_;  // See LearnMove.
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_ADDRESSES_H_
