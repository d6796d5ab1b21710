// MultiCaller sends requests to any group of a cluster whose processes host many groups.
//
//     Call(7, ...) --> Caller of group 7 --.--> one connection to each process
//     Call(9, ...) --> Caller of group 9 --'
//
// It connects to the given server processes and to every process that they list, and subscribes at each one to the
// status of the groups in use. It therefore follows leader changes and replica moves. Each group has its own Caller,
// and with it its own session, limit on requests in flight, and backoff.
//
// MultiCaller accesses the system only through abstract interfaces (clock, entropy, network), so the simulator runs it
// unchanged. It is not thread-safe.
#ifndef LOCKSTEP_RUNTIME_CLIENT_MULTI_CALLER_H_
#define LOCKSTEP_RUNTIME_CLIENT_MULTI_CALLER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/client/caller.h"
#include "runtime/clock.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/lifetime.h"

namespace lockstep::client {

struct MultiCallerOptions {
  CallerOptions caller;  // These options apply to the Caller of each group.
  // Requests are refused once no process has hosted their group for this long. The delay covers a group that is just
  // being created, and a process that has yet to be discovered.
  int64_t unknown_group_micros = 1'000'000;
  // If more groups than this are in use, the client evicts the least recently used ones that have no pending
  // requests. Their sessions are left to expire.
  size_t groups_max = 10'000;
};

class MultiCaller {
 public:
  using Host = Caller::Host;
  using Done = Caller::Done;
  using CallKind = Caller::CallKind;

  // `processes` lists the client addresses of some processes; the others are discovered. The objects in `host` must
  // outlive this object.
  MultiCaller(const Host& host, const std::vector<std::string>& processes, const MultiCallerOptions& options);
  // Cancels all pending requests. New requests that the callbacks of the cancelled ones submit are dropped.
  ~MultiCaller();

  // Calls `done` exactly once, after this call has returned. A timeout of 0 means `default_timeout_micros`. The bytes
  // of a large command are not copied. The error is NotFound if all known processes respond and none hosts `group`.
  void Call(uint64_t group, CallKind kind, std::string bytes, Done done, int64_t timeout_micros = 0);
  // Works like Call, but the timeout measures only the time without progress (progress_clock.h). While such a request
  // is pending, that holds for the group's other requests too.
  void Transfer(uint64_t group, CallKind kind, std::string bytes, Done done, int64_t timeout_micros = 0);
  // Cancels all pending requests and ends all sessions. `closed` runs later, once the leaders have confirmed the
  // end of the sessions or `timeout_micros` have passed. Requests submitted after Close are dropped.
  void Close(int64_t timeout_micros, std::function<void()> closed);
  // Sends later stale reads of `group` to its next replica.
  void RotateStaleMember(uint64_t group);

  // Returns the client addresses of the known processes.
  std::vector<std::string> processes() const;
  // Sends a request that names no group to one of those processes, once. If the first attempt to connect is still
  // under way, the request waits for it. `done` runs later, unless this object is destroyed first. It gets Unavailable
  // if the process cannot be reached or the connection breaks.
  using ProcessDone = std::function<void(absl::StatusOr<std::string>)>;
  void CallProcess(const std::string& address, std::string bytes, ProcessDone done);

  const Host& host() const { return host_; }
  const MultiCallerOptions& options() const { return options_; }

 private:
  class GroupConnection;
  struct Group;
  struct Process;

  void AddProcess(const std::string& address);
  void OnProcessStatus(Process& process);
  void OnProcessLost(Process& process, const absl::Status& why);
  void FailCalls(Process& process);
  void ScheduleForgetting();
  void ForgetDepartedProcesses();
  Group& UseGroup(uint64_t id);
  void OnGroupStatus(Process& process, const runtime::ClientGroupStatus& status);
  void OnReply(Process& process, const runtime::ClientReply& reply);
  void ForgetIdleGroups();
  absl::Status FindRefusal(const Group& group) const;
  void ScheduleRefusal(Group& group);
  absl::Status ExplainTimeout(const Group& group, const absl::Status& timeout) const;

  const Host host_;
  const MultiCallerOptions options_;
  const std::set<std::string> initial_addresses_;
  uint64_t cluster_ = 0;                                       // The cluster id is 0 until a process has been reached.
  std::map<std::string, std::unique_ptr<Process>> processes_;  // The key is the server process's address.
  std::map<uint64_t, std::unique_ptr<Group>> groups_;
  uint64_t calls_ = 0;       // Counts the invocations of Call.
  uint64_t sent_calls_ = 0;  // Counts the calls sent to processes, including retries.
  bool ending_ = false;
  size_t closing_groups_ = 0;
  runtime::Timer forget_timer_;
  runtime::Timer close_timer_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_RUNTIME_CLIENT_MULTI_CALLER_H_
