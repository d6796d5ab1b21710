#include "tests/sim/recording/recorded_run.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

namespace lockstep::sim {

WrongClocks WrongClocks::Draw(Choices& draws, int64_t jump_from_micros, int64_t jump_until_micros) {
  const auto amount = [&draws] {
    constexpr int64_t kLeast[] = {200'000, 2'000'000, 60'000'000, 1'200'000'000};
    const int64_t least = kLeast[draws.Below(std::size(kLeast))], sign = draws.Below(2) == 0 ? 1 : -1;
    return sign * draws.Between(least, 3 * least);
  };
  return {.offset_micros = amount(),
          .drift_ppm = draws.Between(-500, 500),
          .jump_at_micros = draws.Between(jump_from_micros, jump_until_micros),
          .jump_micros = amount(),
          .uptime_micros = draws.Between(1'000'000, 1'000'000'000'000)};
}

int64_t RecordedRun::Recorded(uint32_t number, int64_t micros) {
  const auto wrong = wrong_clocks_.find(number);
  if (wrong == wrong_clocks_.end() || wrong->second.uptime_micros == 0 || members_[number].has_leases) return micros;
  const int64_t running = micros - members_[number].started_micros;
  const WrongClocks& clocks = wrong->second;
  return clocks.uptime_micros + running + running * clocks.drift_ppm / 1'000'000 +
         (clocks.jumps_monotonic && micros >= clocks.jump_at_micros ? clocks.jump_micros : 0);
}

RecordedRun::Member& RecordedRun::At(NodeId id, int64_t micros) {
  Member& member = members_[id.number];
  member.clock.micros = Recorded(id.number, micros + member.ahead_micros);
  member.clock.wall_micros = micros;
  if (const auto wrong = wrong_clocks_.find(id.number); wrong != wrong_clocks_.end()) {
    const WrongClocks& clocks = wrong->second;
    member.clock.wall_micros += kEpochMicros + clocks.offset_micros + micros * clocks.drift_ppm / 1'000'000 +
                                (micros >= clocks.jump_at_micros ? clocks.jump_micros : 0);
  }
  return member;
}

void RecordedRun::OnStart(const StartEvent& event) {
  members_[event.node.number].started_micros = event.time_micros;
  members_[event.node.number].has_leases = event.state.options.lease_micros != 0;
  first_start_micros_ = std::min(first_start_micros_, event.time_micros);
  Member& member = At(event.node, event.time_micros);
  member.files = std::make_unique<runtime::MemoryFiles>(member.disk, member.scheduler, member.faults);
  runtime::RecorderOptions options;
  options.bytes_max = bytes_max_;
  options.election_timeout_micros = election_timeout_micros_;
  options.heartbeat_micros = heartbeat_micros_;
  member.recorder = std::make_unique<runtime::Recorder>(*member.files, member.clock, options);
  member.recorder->OnStarted(event.durable, event.state, event.effects);
  member.scheduler.Advance(0);
}

void RecordedRun::OnStep(const StepEvent& event) {
  Input input = event.input;
  const bool is_timed = input.now.micros != 0;
  if (is_timed) members_[event.node.number].ahead_micros = input.now.micros - event.time_micros;
  Member& member = At(event.node, event.time_micros);
  if (is_timed || !wrong_clocks_.empty()) input.now.micros = member.clock.micros;
  member.steps.push_back(FingerprintOf(event.state));
  member.recorder->OnStep(input, event.state, event.effects);
  member.scheduler.Advance(0);
}

void RecordedRun::OnCrash(const CrashEvent& event) {
  Member& member = At(event.node, event.time_micros);
  std::map<std::string, std::string> content;
  for (const std::string& path : member.disk.Paths()) content[path] = member.disk.Content(path);
  member.recorder.reset();
  member.files.reset();
  for (auto& [path, bytes] : content) member.disk.SetContent(path, std::move(bytes));
}

void RecordedRun::OnAnswer(NodeId node, const traces::proto::Told& told) {
  const auto at = members_.find(node.number);
  if (at == members_.end() || at->second.recorder == nullptr) return;
  traces::proto::Told kept = told;
  if (plant) plant(kept);
  kept.set_begin_micros(Recorded(node.number, kept.begin_micros()));
  kept.set_end_micros(Recorded(node.number, kept.end_micros()));
  at->second.recorder->Keep(kept);
}

std::vector<std::string> RecordedRun::Save(const std::string& directory) {
  std::vector<std::string> directories;
  for (auto& [number, member] : members_) {
    member.recorder.reset();
    member.files.reset();
    directories.push_back(directory + "/" + std::to_string(number));
    std::filesystem::remove_all(directories.back());
    std::filesystem::create_directories(directories.back() + "/recording");
    for (const std::string& path : member.disk.Paths()) {
      std::ofstream(directories.back() + "/" + path, std::ios::binary) << member.disk.Content(path);
    }
  }
  return directories;
}

}  // namespace lockstep::sim
