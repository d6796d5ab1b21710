// NodeThread: a node on its own thread, for programs that call it from other threads.
//
// Any thread may make any call. "Threads and callbacks" in docs/api.md says what callbacks, handlers and the state
// machine may call. Requests that the node has not taken up yet count against the same limits as open ones.
//
// If the state machine has its own thread (`driver.machine_thread`), the observer has one too (observer_thread.h), and
// its handlers may be slow and may call this object. Otherwise they run on the node's thread.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/node/node.h"
#include "runtime/posix/call_timeout.h"

namespace lockstep::runtime {

class NodeThread final {
 public:
  // As Node::Start; when this returns the node runs.
  static absl::StatusOr<std::unique_ptr<NodeThread>> Start(const NodeOptions& options, StateMachine& machine,
                                                           NodeObserver* observer);
  // Ends the node at once; whoever waits hears that it may have happened.
  ~NodeThread();
  NodeThread(const NodeThread&) = delete;
  NodeThread& operator=(const NodeThread&) = delete;

  // ---- Without waiting: `done` runs once, on the node's thread.
  // Errors: ResourceExhausted if the budgets do not allow the request, FailedPrecondition during the destructor; then
  // `done` does not run. What the node itself refuses (Driver), a command that is too large for one, is an answer.

  // After `timeout`, these withdraw the request and answer that it may have happened.
  absl::Status Propose(std::string command, AnswerDone done, CallTimeout timeout = std::chrono::hours::max());
  absl::Status Read(std::string query, ReadLevel level, AnswerDone done,
                    CallTimeout timeout = std::chrono::hours::max());
  // These do the same with a future, which also carries a refusal.
  std::future<lockstep::Answer> ProposeAsync(std::string command, CallTimeout timeout);
  std::future<lockstep::Answer> ReadAsync(std::string query, ReadLevel level, CallTimeout timeout);

  // ---- Waiting, for `timeout` at most; then the request is withdrawn and may have happened.

  Answer Propose(std::string command, CallTimeout timeout);
  Answer Read(std::string query, ReadLevel level, CallTimeout timeout);
  Answer ChangeConfiguration(const ConfigurationChange& change, CallTimeout timeout);
  Answer TransferLeadership(NodeId target, CallTimeout timeout);
  Answer HandOver(CallTimeout timeout);
  Answer AddMember(NodeId node, const std::string& address, CallTimeout timeout);
  Answer Promote(NodeId node, CallTimeout timeout);
  Answer RemoveMember(NodeId node, CallTimeout timeout);
  // See Node::Backup. A backup that times out goes on.
  Answer Backup(const std::string& directory, ReadLevel level, CallTimeout timeout);
  Answer CompareStates(CallTimeout timeout);
  // Waits until this node is a member, has a leader, and has applied everything committed before the call.
  // Errors: DeadlineExceeded with the last obstacle; the node's error if it has stopped.
  absl::Status WaitUntilReady(CallTimeout timeout);

  // Serves clients of other processes: see Node::ServeClients.
  absl::Status ServeClients(const std::string& address, const std::string& announced = "");

  NodeStatus status();
  // Returns the node's metrics in Prometheus's text format.
  std::string Metrics();
  // Runs `work` on the node's thread and waits for its end: for everything else.
  void Run(const std::function<void(Node&)>& work);

 private:
  struct Impl;

  explicit NodeThread(std::shared_ptr<Impl> impl);

  // A timeout of 0 would convert to a null callback.
  void Propose(std::string command, int timeout) = delete;              // Use std::chrono.
  void Read(std::string query, ReadLevel level, int timeout) = delete;  // Use std::chrono.

  const std::shared_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_
