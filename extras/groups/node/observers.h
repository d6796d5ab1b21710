// ProcessObservers passes the events of a process and its replicas to the trace recorder, the logger and the program.
#ifndef LOCKSTEP_EXTRAS_GROUPS_NODE_OBSERVERS_H_
#define LOCKSTEP_EXTRAS_GROUPS_NODE_OBSERVERS_H_

#include <memory>
#include <string>

#include "extras/groups/host/environment.h"
#include "extras/groups/node/multi_node.h"
#include "runtime/node/event_logger.h"

namespace lockstep::runtime {

class ObserverThread;
class SharedRecorder;

// All methods must be called on the event loop.
class ProcessObservers final : public PeersObserver {
 public:
  // `recorder` may be null. Both arguments outlive this object.
  ProcessObservers(const MultiNodeOptions& options, SharedRecorder* recorder);
  // Waits until the queued log lines have been written.
  ~ProcessObservers() override;

  // Returns the hooks through which a GroupSet reports events to this object. This object must outlive the GroupSet.
  GroupSetHooks hooks();
  // Queues a line for MultiNodeOptions::log, and records it unless it is mere information.
  void Log(LogSeverity severity, std::string line);

  void OnConnected(NodeId peer, Channel channel) override;
  void OnDisconnected(NodeId peer, Channel channel, const absl::Status& why, bool was_up) override;
  void OnTrouble(const std::string& whom, const absl::Status& why) override;

 private:
  void Print(LogSeverity severity, std::string line);
  std::unique_ptr<NodeObserver> MakeReplicaObserver(GroupId group, GroupOptions& options);

  const MultiNodeOptions& options_;
  SharedRecorder* const recorder_;
  const std::unique_ptr<ObserverThread> log_thread_;  // The thread is null if logging is disabled.
  const LogFunction log_;
  EventLogger connections_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_NODE_OBSERVERS_H_
