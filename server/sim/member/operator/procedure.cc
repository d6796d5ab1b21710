#include "server/sim/member/operator/procedure.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kRetryMicros = 40'000;

}  // namespace

Procedure::Procedure(Context& context, Fleet& fleet, Api& api)
    : StepQueue(context, kRetryMicros, [&context](const std::string& line) { context.Log(0, line); }),
      fleet_(fleet),
      api_(api) {}

void Procedure::RetryOnMember(std::string what, std::function<void(const Host&, Done)> attempt) {
  Retry(std::move(what), [this, attempt = std::move(attempt)](Done done) {
    const Host* const host = fleet_.PickListeningMember();
    if (host == nullptr) return done(false);
    attempt(*host, std::move(done));
  });
}

}  // namespace lockstep::sim::member
