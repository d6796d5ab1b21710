#include "sim/member/context.h"

#include <iterator>

namespace lockstep::sim::member {
namespace {

Tuning DrawTuning(Choices& choices) {
  constexpr uint32_t kDiskEnginePpm[] = {0, 0, 500'000, 1'000'000};
  Tuning tuning;
  tuning.disk_engine_ppm = kDiskEnginePpm[choices.Below(std::size(kDiskEnginePpm))];
  tuning.engine_variant = choices.Below(1 << 16);
  tuning.links_checkpoints = choices.Below(2) != 0;
  tuning.backups_are_images = choices.Below(2) != 0;
  tuning.checks_state_at_start = choices.Below(4) != 3;
  tuning.threshold_divisor = choices.Below(2) != 0 ? 1000 : 1;
  tuning.calls_per_client = choices.Below(4) == 3 ? 4 : 1;
  constexpr const char* kJwtMethods[] = {nullptr, nullptr, "HS256", "EdDSA"};
  tuning.jwt_method = kJwtMethods[choices.Below(std::size(kJwtMethods))];
  tuning.restricts_hosts = choices.Below(2) != 0;
  tuning.compacts_by_time = choices.Below(4) == 3;
  tuning.logs_everything = choices.Below(4) == 3;
  constexpr uint64_t kRecordingBytes[] = {0, 0, 0, 16 << 10, 1 << 20};
  tuning.recording_bytes = kRecordingBytes[choices.Below(std::size(kRecordingBytes))];
  return tuning;
}

}  // namespace

Context::Context(World& run) : world(run), tuning(DrawTuning(run.choices)), tasks(run.now), wires(run), clusters(1) {
  world.counters.service.resize(kGoalNames.size());
}

void Context::Log(uint32_t server, std::string_view text) const {
  if (world.observer != nullptr && !world.over) world.observer->OnLog(world.now, {server, 0}, text);
}

}  // namespace lockstep::sim::member
