// StepChecker checks every step and message of one node against the Raft properties and the specification, and
// shows them to the run's observer.
#ifndef LOCKSTEP_SIM_PROCESS_STEP_CHECKER_H_
#define LOCKSTEP_SIM_PROCESS_STEP_CHECKER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "runtime/group/forwarding_observer.h"
#include "runtime/group/group.h"
#include "runtime/message_sender.h"
#include "sim/process/simulated_process.h"
#include "sim/world.h"

namespace lockstep::sim {

// The checkers of one Raft group share a GroupChecks.
struct GroupChecks {
  // Fails the run with the monitor's violation, if it has found one.
  void Report(World& world) const;
  void Fail(World& world, std::string property, NodeId node, const std::string& evidence) const;

  uint64_t id = 0;  // Traces and violations name the group by this number.
  spec::Monitor monitor;
  spec::RefinementChecker refinement;
  std::shared_ptr<PortableWatch> portable;  // This is null until the first node starts.
  uint64_t messages = 0;
  absl::flat_hash_map<uint64_t, uint64_t> sent;  // Maps the fingerprint of each sent message to its number.
};

class StepChecker : public runtime::ForwardingObserver, private runtime::MessageSender {
 public:
  // The arguments outlive this object, and `next` may be null.
  StepChecker(World& world, const SimulatedProcess& process, NodeId id, runtime::NodeObserver* next)
      : ForwardingObserver(next), world_(world), process_(process), id_(id) {}
  ~StepChecker() override;

  // Returns hooks that refer to this object.
  runtime::GroupHooks MakeHooks();

  void OnStarted(const DurableState& durable, const State& state, const EffectSink& effects) override;
  void OnStep(const Input& input, const State& state, const EffectSink& effects) override;

 protected:
  // Returns the checks of the node that starts with `state`. They outlive this object.
  virtual GroupChecks& ChooseChecks(const State& state) = 0;
  // Returns the words for a command in a trace, or an empty string to leave it unnamed.
  virtual std::string NameCommand(std::string_view /*command*/) const { return ""; }
  bool is_checking() const { return !process_.is_dead() && !world_.over; }

  World& world_;
  const SimulatedProcess& process_;
  const NodeId id_;

 private:
  void Send(runtime::Envelope envelope) override;
  bool DefersCatchUp(NodeId peer) override { return sender_->DefersCatchUp(peer); }
  bool DefersElection() override { return sender_->DefersElection(); }
  runtime::LinkReport link(NodeId peer) const override { return sender_->link(peer); }
  void Check(const Input& input, const State& state, const EffectSink& effects);
  void NoteOwnEntries(const runtime::Envelope& envelope);
  void Report(const std::optional<spec::Mismatch>& mismatch);

  GroupChecks* checks_ = nullptr;  // This is null until the node has started.
  runtime::MessageSender* sender_ = nullptr;
  LogPosition noted_;  // This is the last entry that the trace names.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_STEP_CHECKER_H_
