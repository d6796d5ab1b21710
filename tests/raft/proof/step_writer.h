// StepWriter prints the steps of each node's Raft core, in the format that the proof's checker reads.
//
// The writer only copies values out of inputs, effects and states; it takes no decisions. The format is described in
// spec/proof/checker/README.md.
#ifndef LOCKSTEP_TESTS_RAFT_PROOF_STEP_WRITER_H_
#define LOCKSTEP_TESTS_RAFT_PROOF_STEP_WRITER_H_

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/effect.h"
#include "core/input.h"
#include "core/state.h"
#include "sim/observer.h"
#include "sim/scenario.h"

namespace lockstep::proof {

// A run is one execution of a cluster, simulated or real. Each run needs its own StepWriter.
class StepWriter final : public sim::Observer {
 public:
  // Begins a run called `name` on `out`. If `may_have_gaps` is true, Gap() may be called.
  StepWriter(std::FILE* out, std::string_view name, bool may_have_gaps = false);

  // Leaves out the times and the leases, unless `scenario` has lease reads. A derived lease does not always
  // keep the next leader from being elected, so it is not the lease of the proof.
  void FitTo(const sim::Scenario& scenario) { has_leases_ = scenario.options.lease_micros != 0; }

  void OnStart(const sim::StartEvent& event) override;
  void OnStep(const sim::StepEvent& event) override;

  // Reports that a node has started or restarted in `state`.
  void Start(const State& state);
  // Reports one step. `state` is the state after it.
  void Step(uint64_t number, const Input& input, const EffectSink& effects, const State& state);
  // Reports that the last steps of `node` before it died may be missing. `restart` is the state in which it will start
  // next, or null if it never does.
  void Gap(NodeId node, const State* restart);

  // Call exactly one of End, EndStopped and EndOutside to end the run.
  void End();
  // Ends a simulated or replayed run that stopped early for a reason outside the proof's checker, such as a
  // property violation in the simulator or a recording that could not be replayed.
  void EndStopped(std::string_view reason);
  // Ends a run that has violated an assumption of the proof. The proof does not cover the steps after that point.
  void EndOutside(std::string_view reason);

 private:
  void PutText(char tag, std::string_view text);
  void PutTime(int64_t micros, const State& state);
  void Put(uint64_t number);
  void Put(NodeId node);
  void Put(LogPosition position);
  void Put(const Configuration& configuration);
  void Put(const Message& message);
  void PutEntry(Index index, const EntryMeta& entry, const std::vector<ConfigurationEntry>& configurations);
  void PutEntries(const Log& log, Index first, Index last);
  void PutStatus(const State& state);
  void PutStart(const State& state);
  void PutInput(const Event& event);
  void PutEffect(const Effect& effect);
  void Flush();

  template <typename... Values>
  void PutLine(char tag, const Values&... values) {
    buffer_ += '\n';
    buffer_ += tag;
    (Put(values), ...);
  }

  std::FILE* const out_;
  bool has_leases_ = true;
  std::string buffer_;
  std::map<NodeId, Index> commit_indexes_;  // Holds the commit index of each node after its previous step.
};

}  // namespace lockstep::proof

#endif  // LOCKSTEP_TESTS_RAFT_PROOF_STEP_WRITER_H_
