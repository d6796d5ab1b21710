// ObserverThread delivers a node's notifications on a thread of their own, so that a slow handler causes no election.
//
// The node's thread waits briefly for each handler, unless an earlier one is still running. A quick handler therefore
// completes before the node continues, as if it had been called directly. In particular, OnSteppingDown precedes the
// message that lets another node lead. OnStarted and OnStep refer to the node's state and stay on the node's thread.
#ifndef LOCKSTEP_RUNTIME_NODE_OBSERVER_THREAD_H_
#define LOCKSTEP_RUNTIME_NODE_OBSERVER_THREAD_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "runtime/group/forwarding_observer.h"
#include "runtime/node/event_logger.h"
#include "runtime/posix/threads.h"

namespace lockstep::runtime {

class ObserverThread final : public ForwardingObserver {
 public:
  // `next` may be null, and outlives this object. The node's thread waits for at most `wait_micros` for a handler.
  ObserverThread(NodeObserver* next, int64_t wait_micros);
  // Calls Join.
  ~ObserverThread() override;
  ObserverThread(const ObserverThread&) = delete;
  ObserverThread& operator=(const ObserverThread&) = delete;

  // Calls MuteIfCurrent, delivers what is queued and ends the thread. Nothing may be posted afterwards.
  void Join();
  // If a handler is calling, drops all later notifications, because they could run only after that handler.
  void MuteIfCurrent();
  // Returns a function that passes its lines to `log` through PostOptional, or null if `log` is null.
  LogFunction WrapLog(LogFunction log);
  // Queues a task without waiting for it to run. The task is dropped if too many tasks are queued already.
  void PostOptional(std::function<void()> task);

  void OnRoleChanged(const effect::RoleChanged& changed) override;
  void OnConfigurationChanged(const ConfigurationEntry& configuration) override;
  void OnLeading(Term term) override;
  void OnSteppingDown(Term term) override;
  void OnStorage(const absl::Status& status) override;
  void OnMachineStalled(const absl::Status& status) override;
  void OnSlowingFor(NodeId member) override;
  void OnStopped(const absl::Status& why) override;
  void OnConnected(NodeId peer, Channel channel) override;
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override;
  void OnTrouble(const std::string& whom, const absl::Status& why) override;
  void OnFounding(const absl::Status& status) override;
  void OnTornWrite(const std::string& message) override;
  void OnRemoved(const absl::Status& why) override;
  void OnDiverged(NodeId node, const absl::Status& why) override;

 private:
  struct Progress;

  // Returns the number of the queued task, or 0 if it was dropped.
  uint64_t Post(std::function<void()> task, bool is_optional);
  void Deliver(std::function<void()> task, bool is_optional = false);

  const bool has_observer_;
  const int64_t wait_micros_;
  const std::shared_ptr<Progress> progress_;  // The tasks share it, because a handler may destroy this object.
  uint64_t overdue_ = 0;                      // The node's thread has given up waiting for the task with this number.
  threading::TaskThread thread_{threading::StartPlainThread};
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_OBSERVER_THREAD_H_
