#include "spec/linearizability/model_check.h"

#include <new>
#include <optional>
#include <vector>

#include "spec/linearizability/search.h"
#include "spec/linearizability/state_table.h"

namespace lockstep::linearizability {

Answer CheckCalls(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model, Meter& meter) {
  const std::vector<uint32_t> none_alike(alike.empty() ? calls.size() : 0, UINT32_MAX);
  if (alike.empty()) alike = none_alike;
  try {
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
  } catch (const std::bad_alloc&) {
    // The memory budget is exhausted.
  }
  return {.decision = Decision::kExhausted};
}

}  // namespace lockstep::linearizability
