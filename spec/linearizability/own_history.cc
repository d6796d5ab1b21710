#include "spec/linearizability/own_history.h"

#include "spec/linearizability/model.h"
#include "spec/linearizability/model_check.h"

namespace lockstep::linearizability {
namespace {

class NumberedModel final : public Model {
 public:
  explicit NumberedModel(NumberedStates& states) : states_(states) {}
  State Initial() const override { return {0}; }
  bool Apply(OperationId id, State& state) override {
    const std::optional<uint32_t> next = states_.Next(state[0], id);
    if (next.has_value()) state[0] = *next;
    return next.has_value();
  }
  // User-defined models do not declare read-only operations.
  bool ReadOnly(OperationId) const override { return false; }

 private:
  NumberedStates& states_;
};

}  // namespace

OwnVerdict CheckSpans(std::span<const Span> spans, NumberedStates& states, const Budget& budget,
                      const Expired* expired) {
  std::vector<Call> calls;
  calls.reserve(spans.size());
  for (const Span& span : spans) {
    calls.push_back({static_cast<OperationId>(calls.size()), span.invoke, span.complete, false});
  }
  NumberedModel model(states);
  Meter meter(budget, expired);
  VerifiedAnswer answer = CheckCalls(calls, {}, model, meter);
  if (answer.decision == Decision::kExhausted) return {.error = answer.error};
  const bool holds = answer.decision == Decision::kLinearizable;
  return {holds ? Verdict::kLinearizable : Verdict::kNotLinearizable, std::move(answer.order), answer.event};
}

}  // namespace lockstep::linearizability
