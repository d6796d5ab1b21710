// MemberMonitor follows membership changes. It reports the removal of this member, and passes what it learns of the
// others to its MemberAddresses.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/group/group.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "server/etcd/service/services.h"
#include "server/http/http_get.h"
#include "server/member/environment.h"
#include "server/member/member_addresses.h"
#include "server/member/member_book.h"
#include "server/member/members_page.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/peer_monitor.h"

namespace lockstep::server {

class MemberMonitor {
 public:
  // `network` is used to query other members. `removed` is called with Cancelled when this member has been removed. All
  // references must outlive this object.
  MemberMonitor(MemberEnvironment& env, const LogLines& log, runtime::Network& network, MemberBook& book,
                const Services& services, PeerMonitor& peers, runtime::Group& node,
                std::function<void(const absl::Status&)> removed);

  // Starts a periodic check: while no leader is known, this member asks the others whether it has been removed.
  void Begin();
  void Stop() {
    ask_timer_.Stop();
    addresses_.Stop();
  }
  void OnMembersChanged();
  // Call this when the node has learned of its own removal.
  void OnRemoved();
  MemberAddresses& addresses() { return addresses_; }

 private:
  void LeaveWhenRemoved();
  // Asks the next member for its page, unless `failures` says that each has just failed to answer.
  void AskWhetherMember(size_t failures);
  // Asks one of the callers that the node does not believe whether it has moved by an update that this member missed.
  void AskWhetherMoved();
  void OnPage(const absl::StatusOr<MembersPage>& page);

  MemberEnvironment& env_;
  const LogLines& log_;
  runtime::Network& network_;
  MemberBook& book_;
  const Services& services_;
  PeerMonitor& peers_;
  runtime::Group& node_;
  const std::function<void(const absl::Status&)> removed_;
  MemberAddresses addresses_;
  runtime::Lifetime lifetime_;
  bool was_listed_ = false;           // The flag is set once this member has appeared in the member table.
  bool is_removal_reported_ = false;  // The flag is set once this member believes a page that shows its removal.
  std::unique_ptr<HttpGet> members_request_;
  size_t members_asked_ = 0;
  std::unique_ptr<HttpGet> move_request_;
  size_t callers_asked_ = 0;
  runtime::Timer ask_timer_;
  runtime::Timer confirmation_timer_;
  runtime::Timer leave_timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_MONITOR_H_
