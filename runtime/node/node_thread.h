// NodeThread: a node on its own thread, for programs that call it from other threads.
//
// Any thread may make any call. "Threads and callbacks" in docs/api.md says what callbacks, handlers and the state
// machine may call. Requests that the node has not taken up yet count against the same limits as open ones.
//
// If the state machine has its own thread (`driver.machine_thread`), the observer has one too (observer_thread.h), and
// its handlers may be slow and may call this object. Otherwise they run on the node's thread.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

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

  absl::Status Propose(SharedBytes command, AnswerDone done);
  absl::Status Read(std::string query, ReadLevel level, AnswerDone done);
  // After `timeout_micros`, these withdraw the request and answer that it may have happened.
  absl::Status Propose(SharedBytes command, AnswerDone done, int64_t timeout_micros);
  absl::Status Read(std::string query, ReadLevel level, AnswerDone done, int64_t timeout_micros);
  // These do the same with a future, which also carries a refusal.
  std::future<lockstep::Answer> ProposeAsync(std::string command, int64_t timeout_micros);
  std::future<lockstep::Answer> ReadAsync(std::string query, ReadLevel level, int64_t timeout_micros);

  // ---- Waiting, for `timeout_micros` at most; then the request is withdrawn and may have happened.

  Answer Propose(std::string command, int64_t timeout_micros);
  Answer Read(std::string query, ReadLevel level, int64_t timeout_micros);
  Answer ChangeConfiguration(const ConfigurationChange& change, int64_t timeout_micros);
  Answer TransferLeadership(NodeId target, int64_t timeout_micros);
  Answer HandOver(int64_t timeout_micros);
  Answer AddMember(NodeId node, const std::string& address, int64_t timeout_micros);
  Answer Promote(NodeId node, int64_t timeout_micros);
  Answer RemoveMember(NodeId node, int64_t timeout_micros) { return Remove(node, timeout_micros); }
  Answer Remove(NodeId node, int64_t timeout_micros);  // Earlier releases used this name.
  // See Node::Backup. A backup that times out goes on.
  Answer Backup(const std::string& directory, ReadLevel level, int64_t timeout_micros);
  Answer CompareStates(int64_t timeout_micros);
  // Waits until this node is a member, has a leader, and has applied everything committed before the call.
  // Errors: DeadlineExceeded with the last obstacle; the node's error if it has stopped.
  absl::Status WaitUntilReady(int64_t timeout_micros);

  // Serves clients of other processes: see Node::ServeClients.
  absl::Status ServeClients(const std::string& address, const std::string& announced = "");

  NodeStatus status();
  // Returns the node's metrics in Prometheus's text format.
  std::string Metrics();
  // Runs `work` on the node's thread and waits for its end: for everything else.
  void Run(const std::function<void(Node&)>& work);

  // ---- These overloads take the timeout as a std::chrono duration. Prefer them to those above.

  absl::Status Propose(SharedBytes command, AnswerDone done, CallTimeout timeout) {
    return Propose(std::move(command), std::move(done), timeout.micros());
  }
  absl::Status Read(std::string query, ReadLevel level, AnswerDone done, CallTimeout timeout) {
    return Read(std::move(query), level, std::move(done), timeout.micros());
  }
  std::future<lockstep::Answer> ProposeAsync(std::string command, CallTimeout timeout) {
    return ProposeAsync(std::move(command), timeout.micros());
  }
  std::future<lockstep::Answer> ReadAsync(std::string query, ReadLevel level, CallTimeout timeout) {
    return ReadAsync(std::move(query), level, timeout.micros());
  }
  Answer Propose(std::string command, CallTimeout timeout) { return Propose(std::move(command), timeout.micros()); }
  Answer Read(std::string query, ReadLevel level, CallTimeout timeout) {
    return Read(std::move(query), level, timeout.micros());
  }
  Answer ChangeConfiguration(const ConfigurationChange& change, CallTimeout timeout) {
    return ChangeConfiguration(change, timeout.micros());
  }
  Answer TransferLeadership(NodeId target, CallTimeout timeout) { return TransferLeadership(target, timeout.micros()); }
  Answer HandOver(CallTimeout timeout) { return HandOver(timeout.micros()); }
  Answer AddMember(NodeId node, const std::string& address, CallTimeout timeout) {
    return AddMember(node, address, timeout.micros());
  }
  Answer Promote(NodeId node, CallTimeout timeout) { return Promote(node, timeout.micros()); }
  Answer RemoveMember(NodeId node, CallTimeout timeout) { return Remove(node, timeout.micros()); }
  Answer Backup(const std::string& directory, ReadLevel level, CallTimeout timeout) {
    return Backup(directory, level, timeout.micros());
  }
  Answer CompareStates(CallTimeout timeout) { return CompareStates(timeout.micros()); }
  absl::Status WaitUntilReady(CallTimeout timeout) { return WaitUntilReady(timeout.micros()); }

 private:
  struct Impl;

  explicit NodeThread(std::shared_ptr<Impl> impl);

  const std::shared_ptr<Impl> impl_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_THREAD_H_
