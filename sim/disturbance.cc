#include "sim/disturbance.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "sim/excuses.h"
#include "sim/world.h"

namespace lockstep::sim {

bool Disturbance::Includes(Fault fault) const {
  if (!kind.has_value()) return false;
  const bool is_power_loss = fault == Fault::kLoseUnsynced && kind == Fault::kTornWrite;
  return fault == kind || fault == trigger || is_power_loss;
}

bool StrikesOnce(Fault fault) { return std::string_view(RowOf(fault).description).ends_with("per interval"); }

Fault TriggerOf(Fault kind, Stack stack) {
  switch (kind) {
    case Fault::kLoseUnsynced:
    case Fault::kTornWrite:
    case Fault::kHalfOpen:
    case Fault::kWrongName:
    case Fault::kCrashAtStartup:
    case Fault::kStatFailure:
    case Fault::kLoadFailure:
      return Fault::kCrash;
    case Fault::kUnreachable:
    case Fault::kCancel:
      return Fault::kIsolateLeader;
    case Fault::kSnapshotFailure:
      return RowOf(Fault::kSnapshot).known(stack) ? Fault::kSnapshot : kind;
    default:
      return kind;
  }
}

// A calm world answers within a few delays. What waits for a whole election timeout has waited for a timer.
bool IsOverdue(const World& world, uint32_t server, int64_t asked_micros) {
  const int64_t since = std::max(asked_micros, world.disturbance.duties[server].prompt_since);
  return world.now > since + world.scenario.election_timeout_micros;
}

void CheckCall(World& world, uint32_t server, int64_t begun_micros, std::string_view call, std::string_view error) {
  if (!world.scenario.has_disturbances() || world.over) return;
  if (begun_micros < world.disturbance.duties[server].succeeds_since) {
    if (!error.empty()) Take(world, Excuse::kDisturbedCall);
    return;
  }
  const int64_t millis = (world.now - begun_micros) / 1000;
  if (!error.empty()) {
    FailPromise(
        world, "NoCallFails", server,
        absl::StrCat(std::string(call), " should succeed, but ends after ", millis, " ms with: ", std::string(error)));
  } else if (server != 0 && IsOverdue(world, server, begun_micros)) {
    FailPromise(world, "CallsPrompt", server,
                absl::StrCat(std::string(call), " takes ", millis, " ms, although nothing has hindered it for ",
                             (world.now - world.disturbance.duties[server].prompt_since) / 1000, " ms"));
  }
}

void FailPromise(World& world, const char* property, uint32_t server, std::string_view what) {
  if (!world.checks.liveness) return;
  const Disturbance& last = world.disturbance;
  std::string evidence = absl::StrCat(std::string(what), " (the election timeout is ",
                                      world.scenario.election_timeout_micros / 1000, " ms");
  if (last.micros != 0) {
    absl::StrAppend(&evidence, "; the last disturbance was ", ToString(last.trigger), " at ", last.begin_micros / 1000,
                    " ms, for ", last.micros / 1000, " ms");
  }
  // An adapter's author knows, and may waive, one property of progress.
  world.Fail(world.scenario.stack == Stack::kAdapter ? "Liveness" : property, {server, 0}, evidence + ")");
}

}  // namespace lockstep::sim
