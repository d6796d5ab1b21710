#include "spec/linearizability/model_check.h"

#include <algorithm>
#include <new>
#include <numeric>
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

std::optional<Impasse> FindImpasse(std::span<const Call> calls, Position event,
                                   const std::function<Answer(Position end)>& check_until) {
  std::vector<Call> responses;
  for (const Call& call : calls) {
    if (call.complete != kNever && call.complete <= event) responses.push_back(call);
  }
  if (responses.empty()) return std::nullopt;
  std::ranges::sort(responses, {}, &Call::complete);

  // The first `good` responses have an order, and the first `bad` have none. An event that an engine names is usually
  // the first impossible one. Without such an event, a bisection finds it.
  Impasse impasse;
  size_t good = 0;
  for (size_t bad = responses.size(); good + 1 < bad;) {
    const size_t count = event != kNever ? bad - 1 : (good + bad) / 2;
    const Position end = responses[count - 1].complete;
    Answer answer = check_until(end);
    if (answer.decision == Decision::kExhausted) return std::nullopt;
    if (answer.decision == Decision::kLinearizable) {
      good = count;
      impasse.order = std::move(answer.order);
      continue;
    }
    event = answer.event;
    const auto after = std::ranges::upper_bound(responses, std::min(event, end), {}, &Call::complete);
    bad = static_cast<size_t>(after - responses.begin());
  }
  impasse.stuck = responses[good].id;
  return impasse;
}

std::optional<Impasse> FindImpasse(std::span<const Call> calls, std::span<const uint32_t> alike, Model& model,
                                   Position event, Meter& meter) {
  return FindImpasse(calls, event, [&](Position end) -> Answer {
    std::vector<Call> begun(calls.begin(), std::ranges::lower_bound(calls, end, {}, &Call::invoke));
    for (Call& call : begun) {
      if (call.complete > end) call = {call.id, call.invoke};
    }
    return CheckCalls(begun, alike.first(std::min(alike.size(), begun.size())), model, meter);
  });
}

Meter MeterForImpasse(const Meter& meter, size_t calls) {
  constexpr uint64_t kStepsMin = 2'000'000;
  return meter.Part(kStepsMin + 2 * meter.steps() + kFirstStepsPerCall * calls);
}

std::optional<size_t> CheckInTurns(std::span<const size_t> sizes, Meter& meter,
                                   const std::function<Decision(size_t part, Meter& meter)>& check) {
  std::vector<size_t> open(sizes.size());
  std::iota(open.begin(), open.end(), size_t{0});
  std::optional<size_t> given_up;
  for (uint64_t steps_per_call = kFirstStepsPerCall; !open.empty() && !meter.exhausted(); steps_per_call *= 4) {
    std::vector<size_t> undecided;
    for (const size_t part : open) {
      const uint64_t share = open.size() == 1 ? UINT64_MAX : steps_per_call * sizes[part];
      Meter turn = meter.Part(share);
      const Decision decision = check(part, turn);
      meter.Spend(turn.steps());
      if (decision == Decision::kNotLinearizable) return part;
      if (decision == Decision::kExhausted && turn.steps() >= share) {
        undecided.push_back(part);
      } else if (decision != Decision::kLinearizable && !given_up.has_value()) {
        given_up = part;
      }
    }
    open = std::move(undecided);
  }
  return open.empty() ? given_up : open.front();
}

}  // namespace lockstep::linearizability
