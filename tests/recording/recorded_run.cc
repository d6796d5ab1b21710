#include "tests/recording/recorded_run.h"

#include <filesystem>
#include <fstream>
#include <utility>

namespace lockstep::sim {

RecordedRun::Member& RecordedRun::At(NodeId id, int64_t micros, int64_t wall_micros) {
  Member& member = members_[id.number];
  if (micros != 0) member.clock.micros = micros;
  member.clock.wall_micros = wall_micros;
  return member;
}

void RecordedRun::OnStart(const StartEvent& event) {
  Member& member = At(event.node, event.time_micros, event.time_micros);
  member.files = std::make_unique<runtime::MemoryFiles>(member.disk, member.scheduler, member.faults);
  runtime::RecorderOptions options;
  options.bytes_max = bytes_max_;
  options.election_timeout_micros = election_timeout_micros_;
  member.recorder = std::make_unique<runtime::Recorder>(*member.files, member.clock, options);
  member.recorder->OnStarted(event.durable, event.state, event.effects);
  member.scheduler.Advance(0);
}

void RecordedRun::OnStep(const StepEvent& event) {
  Member& member = At(event.node, event.input.now.micros, event.time_micros);
  member.steps.push_back(FingerprintOf(event.state));
  member.recorder->OnStep(event.input, event.state, event.effects);
  member.scheduler.Advance(0);
}

void RecordedRun::OnCrash(const CrashEvent& event) {
  Member& member = At(event.node, 0, event.time_micros);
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
