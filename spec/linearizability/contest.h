// Contest checks one independent part of a history by running several algorithms (engines) in alternating time slices.
//
// Which engine is fastest depends on the history. For a register, the frontier algorithm (frontier.h) restarts with a
// longer time slice each time, which at most doubles its work. The search (search.h) and, for all other models, the
// state frontier (state_frontier.h) resume where they stopped. The first result wins. An engine that runs out of memory
// drops out. A counter has an engine of its own (counter.h), which replaces the others if it applies. A long
// history of a register with unknown outcomes is first given to windows.h, which is fast but can only find a pass.
//
// The result is a function of the history, the semantics and the budget. See witness.h and zones.h for cases that need
// no search, and conflict.h for the evidence of a violation.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_CONTEST_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_CONTEST_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "spec/linearizability/access.h"
#include "spec/linearizability/answer.h"
#include "spec/linearizability/certificate.h"
#include "spec/linearizability/counter.h"
#include "spec/linearizability/history.h"
#include "spec/linearizability/meter.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/search.h"
#include "spec/linearizability/state_frontier.h"
#include "spec/linearizability/state_table.h"
#include "spec/linearizability/windows.h"

namespace lockstep::linearizability {

class Contest {
 public:
  enum class Engine : uint8_t { kFrontier, kStateFrontier, kSearch };

  // If `model` is null, it is created on demand. `accesses` is empty unless the operations `ids` act on one register.
  // `history`, `semantics` and `ids` must outlive this object. Requires: MakeModel succeeds.
  Contest(const History& history, const Semantics& semantics, std::span<const OperationId> ids,
          std::unique_ptr<Model> model, std::span<const Access> accesses, bool want_order, Meter* meter);

  // Runs each checking algorithm for about `steps` steps. If `steps` is 0, only makes one pass over the history
  // with the algorithm that tracks all possible states of a register (frontier.h). Returns true if there is a
  // result, or if every algorithm has given up.
  bool Advance(uint64_t steps);

  // Returns the result. Until some checking algorithm reaches a verdict, the decision is kExhausted (the steps
  // given so far were not enough), and `event` shows how far into the history the check has advanced.
  const Answer& answer() const { return answer_; }
  // Returns the checking algorithm that produced the result.
  Engine engine() const { return engine_; }

 private:
  void AdvanceFrontier(uint64_t steps);
  // Returns true if the windows have found an order.
  bool AdvanceWindows(uint64_t steps);
  void StartOthers();
  void Take(Engine engine, const Answer& answer);

  const History& history_;
  const Semantics& semantics_;
  const std::span<const OperationId> ids_;
  Meter* const meter_;
  std::unique_ptr<Model> model_;

  // Holds the register's operations for the frontier algorithm (frontier.h). It is cleared if that algorithm turns out
  // to be inapplicable.
  MeteredVector<Access> accesses_;
  const bool want_order_;
  bool windows_started_ = false;
  std::unique_ptr<Windows> windows_;

  bool others_started_ = false;
  std::vector<Call> calls_;
  std::vector<uint32_t> alike_;
  std::unique_ptr<StateTable> table_;
  std::unique_ptr<StateFrontier> state_frontier_;
  std::unique_ptr<Search> search_;
  std::unique_ptr<CounterFrontier> counter_;

  Engine engine_ = Engine::kStateFrontier;
  Answer answer_;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_CONTEST_H_
