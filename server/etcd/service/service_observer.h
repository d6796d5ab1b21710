// ServiceObserver receives events from the etcd services that the operator or the server process must act on.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_OBSERVER_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_OBSERVER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::server {

// All methods run on the node's event loop thread. Those that report events must not call the services or the node.
class ServiceObserver {
 public:
  virtual ~ServiceObserver() = default;

  // Called when an alarm is raised or cleared, and for each active alarm once the member has caught up. `member` is 0
  // if the alarm names no member.
  virtual void OnAlarm(uint64_t /*member*/, const std::string& /*type*/, bool /*is_active*/) {}
  // Called when the cluster version changes, and also when the member has caught up after its start.
  virtual void OnClusterVersion(uint32_t /*version*/, bool /*is_downgraded*/) {}
  // Called when a corruption check finds states that differ, before the alarm is raised.
  virtual void OnStatesDiffer(const std::string& /*description*/) {}
  // Called when the first user or role appears in the store, before any response that depends on it is sent. The
  // observer must record this durably, and the server must set ServiceOptions::had_users at every later start.
  virtual void OnHasUsers() {}
  // Called when the store first contains znodes. The observer must then prevent releases without ZooKeeper support from
  // opening the data directory.
  virtual void OnHasZnodes() {}
  // Called once if the log holds a command that this release does not know. Nothing more is applied, and the server
  // must stop the node.
  virtual void OnUnsupportedCommand(const absl::Status& /*why*/) {}
  // Called once in each election timeout while the store exceeds what this member's memory should hold. If `must_stop`
  // is true, the memory is running out and a majority can go on without this member, so the server must stop the node.
  virtual void OnStoreTooLarge(int64_t /*fitting_bytes*/, bool /*must_stop*/) {}

  // Returns the reasons why this member cannot serve that the services do not know, for the errors of a Status call.
  virtual std::vector<std::string> Problems() const { return {}; }
  // Returns how the node's last attempt to take a snapshot has ended, or nothing while one is under way.
  virtual std::optional<absl::Status> SnapshotResult() const { return absl::OkStatus(); }
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_OBSERVER_H_
