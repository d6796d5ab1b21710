#include "spec/linearizability/model_check.h"

#include <algorithm>
#include <new>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/search.h"
#include "spec/linearizability/state_table.h"

namespace lockstep::linearizability {
namespace {

Answer RunEngines(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model, Meter& meter) {
  const std::vector<uint32_t> none_alike(alike.empty() ? calls.size() : 0, UINT32_MAX);
  if (alike.empty()) alike = none_alike;
  StateTable table(&model, &meter);
  std::optional<StateFrontier> frontier(std::in_place, calls, alike, &table, &meter);
  std::optional<Search> search(std::in_place, calls, alike, &table, &meter);
  for (uint64_t steps = uint64_t{1} << 14; !meter.exhausted() && (frontier || search); steps *= 2) {
    if (frontier && frontier->Advance(steps)) {
      if (frontier->answer().decision != Decision::kExhausted) return frontier->answer();
      frontier.reset();
    }
    if (!search || !search->Advance(steps)) continue;
    // The search has found the history not linearizable, but cannot say where it fails. The state frontier algorithm
    // gets one more time slice to find the first impossible event.
    if (search->answer().decision == Decision::kNotLinearizable && frontier && frontier->Advance(8 * steps) &&
        frontier->answer().decision == Decision::kNotLinearizable) {
      return frontier->answer();
    }
    if (search->answer().decision != Decision::kExhausted) return search->answer();
    search.reset();
  }
  return {.decision = Decision::kExhausted};
}

}  // namespace

absl::Status VerifyCalls(std::span<const Call> calls, Model& model, const Order& order) {
  const auto wrong = [](OperationId id, const char* what) {
    return absl::FailedPreconditionError(absl::StrCat("operation ", id, " ", what));
  };
  absl::flat_hash_map<OperationId, const Call*> left;
  for (const Call& call : calls) left[call.id] = &call;
  Model::State state = model.Initial();
  Position latest_invoke = 0;
  for (const OperationId id : order) {
    const Call* call = std::exchange(left[id], nullptr);
    if (call == nullptr) return wrong(id, "appears twice, or does not exist");
    if (call->complete < latest_invoke) return wrong(id, "is out of real-time order");
    if (!model.Apply(id, state)) return wrong(id, "has an impossible result");
    latest_invoke = std::max(latest_invoke, call->invoke);
  }
  for (const Call& call : calls) {
    if (call.complete != kNever && left[call.id] != nullptr) return wrong(call.id, "is missing");
  }
  return absl::OkStatus();
}

VerifiedAnswer CheckCalls(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model, Meter& meter) {
  try {
    Answer answer = RunEngines(calls, alike, model, meter);
    if (answer.decision != Decision::kLinearizable) return {std::move(answer)};
    const absl::Status verified = VerifyCalls(calls, model, answer.order);
    if (verified.ok()) return {std::move(answer)};
    return {{.decision = Decision::kExhausted}, RejectedWitness(verified)};
  } catch (const std::bad_alloc&) {
    return {{.decision = Decision::kExhausted}};
  }
}

}  // namespace lockstep::linearizability
