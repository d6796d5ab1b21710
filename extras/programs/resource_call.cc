#include "extras/programs/resource_call.h"

#include <algorithm>
#include <exception>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/embed/call_labels.h"

namespace lockstep::sim::app {

kv::Result<kv::Empty> CarryResourceCall(member::Context& context, Kernel& kernel, const ProgramFaults& faults,
                                        const std::string& name, std::string_view label, kv::Timeout timeout,
                                        std::function<void()> operation) {
  struct Answer {
    bool has_arrived = false;
    std::exception_ptr thrown;
  };

  kernel.RequireThread();
  World& world = context.world;
  const std::string caller = kernel.actor().lane.name;
  const std::string text = absl::StrCat(Readable(name, 100), ".", std::string(label));
  const SpanId span = kernel.BeginSpan(text, kernel.ProcessId());
  const auto draw_delay = [&](const char* what) {
    if (!kernel.Strikes(Fault::kDelay, kernel.RarityOf(text))) return world.NetworkDelay();
    const int64_t micros = kernel.DrawLongDelay();
    kernel.lanes().ShowFault(kernel.actor().lane,
                             absl::StrCat("the ", what, " of ", text, " takes ", micros / 1000, " ms"));
    return micros;
  };
  const auto draw_loss = [&] { return timeout.has_value() && kernel.Strikes(Fault::kLoss, 1); };
  const auto held_micros = [&world, &faults](const std::string& from, const std::string& to) {
    return std::max<int64_t>(0, faults.HeldUntil(from, to) - world.now);
  };

  const auto answer = std::make_shared<Answer>();
  const int64_t return_micros = draw_delay("answer");
  const bool loses_answer = draw_loss();
  auto serve = [=, &context, &kernel, operation = std::move(operation)] {
    kernel.RunOutside(Readable(name, 100), [&] {
      try {
        operation();
      } catch (...) {
        answer->thrown = std::current_exception();
      }
    });
    if (timeout.has_value()) kernel.lanes().Log({Readable(name, 100)}, "has run " + text + " for " + caller);
    if (loses_answer) return;
    context.tasks.RunAfter(held_micros(name, caller) + return_micros, [answer, &kernel] {
      answer->has_arrived = true;
      kernel.Unpark(answer.get());
    });
  };

  kv::Result<kv::Empty> result =
      kv::Failure{absl::DeadlineExceededError(name + " has not answered in time"), kv::Outcome::kUnknown};
  if (timeout.has_value() && held_micros(caller, name) > 0 && world.choices.Below(2) != 0) {
    result = kv::Failure{absl::UnavailableError(name + " cannot be reached")};
    kernel.Park(nullptr, std::chrono::microseconds(world.NetworkDelay()));
  } else {
    if (!draw_loss()) context.tasks.RunAfter(held_micros(caller, name) + draw_delay("request"), std::move(serve));
    const std::chrono::milliseconds forever = runtime::threading::kWaitMax;
    kernel.Park(answer.get(), std::clamp(timeout.value_or(forever), {}, forever));
  }
  if (answer->has_arrived) result = kv::Empty();
  kernel.EndCall(span, result.outcome(),
                 !result.ok()                ? kv::internal::Summary(result)
                 : answer->thrown == nullptr ? "returns"
                                             : "throws");
  kernel.Yield();
  if (result.ok() && answer->thrown != nullptr) std::rethrow_exception(answer->thrown);
  return result;
}

}  // namespace lockstep::sim::app
