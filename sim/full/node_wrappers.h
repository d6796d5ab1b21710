// StackNode observes its Group through these wrappers. Each forwards calls to the real object, and also runs the node's
// checks. They are private nested classes of StackNode.
#ifndef LOCKSTEP_SIM_FULL_NODE_WRAPPERS_H_
#define LOCKSTEP_SIM_FULL_NODE_WRAPPERS_H_

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/machine/forwarding_machine.h"
#include "sim/full/node.h"

namespace lockstep::sim {

// Wraps the replica's state machine.
class StackNode::Machine final : public runtime::ForwardingMachine, private runtime::TimedCommands {
 public:
  explicit Machine(StackNode& node) : ForwardingMachine(node.replica_->machine()), node_(node) {}

  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override;
  std::function<void()> Prefetch(std::span<const runtime::Command> commands) override;
  absl::StatusOr<std::string> Lookup(std::string_view query) override;
  std::unique_ptr<runtime::SnapshotSource> Freeze() override;
  absl::Status Restore(runtime::SnapshotSource& source) override;
  void OnRestored() override;
  bool takes_long() const override { return node_.stalls_machines() || inner_.takes_long(); }
  runtime::DataStore* data() override { return node_.data_store_ != nullptr ? node_.data_store_.get() : inner_.data(); }
  runtime::TimedCommands* timed() override { return inner_.timed() != nullptr ? this : nullptr; }
  runtime::DurableMachine* durable() override { return node_.durable_.get(); }

 private:
  int64_t log_millis() const override { return inner_.timed()->log_millis(); }
  std::string ProposedAt(int64_t millis, std::string_view command) const override;
  // Returns true if the fault `machine-exception` is injected into the current call.
  bool Throws();
  size_t ApplyAndCheck(std::span<const runtime::Command> commands, std::vector<std::string>& replies);
  void CheckAlone(const char* call);
  void CheckLogTime(LogPosition last);

  StackNode& node_;
};

// Wraps the MessageSender through which the node sends Raft messages.
class StackNode::Sender final : public runtime::MessageSender {
 public:
  Sender(StackNode& node, runtime::MessageSender& inner) : node_(node), inner_(inner) {}
  void Send(runtime::Envelope envelope) override;
  bool DefersElection() override { return inner_.DefersElection(); }
  runtime::LinkReport link(NodeId peer) const override { return inner_.link(peer); }

 private:
  StackNode& node_;
  runtime::MessageSender& inner_;
};

// ClientRequests forwards the requests that arrive at the client port to the node's Consensus object. It routes
// reads through StackNode::Read, and drops the answers to proposals while the node is muted.
class StackNode::ClientRequests final : public runtime::Consensus {
 public:
  ClientRequests(StackNode& node, runtime::Consensus& inner) : node_(node), inner_(inner) {}

  absl::StatusOr<RequestId> Propose(runtime::SharedBytes command, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> Read(std::string query, runtime::ReadLevel level, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, runtime::AnswerDone done) override;
  const State& state() const override { return inner_.state(); }

 private:
  StackNode& node_;
  runtime::Consensus& inner_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_NODE_WRAPPERS_H_
