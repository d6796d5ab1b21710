#include "server/member/monitoring/latency_monitor.h"

#include <algorithm>
#include <array>
#include <variant>

namespace lockstep::server {
namespace {

struct Wording {
  const char* message;
  const char* check;
};

const Wording& WordingOf(runtime::StepTimes::Operation operation) {
  static constexpr auto kWordings = std::to_array<Wording>({
      {"slow sync", "the latency of the data directory's disk, and what else writes to it"},
      {"slow apply", "large transactions and deletions, the CPU, and with the disk engine the disk and --cache-bytes"},
      {"late reply to heartbeats", "whether that member runs, its CPU, and the network to it"},
  });
  return kWordings[static_cast<size_t>(operation)];
}

}  // namespace

LatencyMonitor::LatencyMonitor(const Settings& settings, const LogLines& log, PeerMonitor::NameOf name_of)
    : heartbeat_micros_(settings.heartbeat_micros),
      unit_micros_(runtime::ReportUnitMicros(settings.election_timeout_micros)),
      log_(log),
      name_of_(std::move(name_of)),
      times_([this](const runtime::StepTimes::Sample& sample) { OnFinished(sample); }),
      blocked_loop_(log, unit_micros_, "blocked event loop"),
      silent_leader_(log, unit_micros_, "late heartbeats") {}

void LatencyMonitor::OnStep(const Input& input, const State& state, const EffectSink& effects) {
  CheckLoop(input.now.micros);
  times_.OnStep(input.now.micros, input.event, state, effects);
  const auto* const received = std::get_if<input::Receive>(&input.event);
  if (received == nullptr || received->message.source != state.leader) return;
  heard_ = state.leader;
  heard_micros_ = input.now.micros;
}

void LatencyMonitor::Poll(int64_t now_micros, const State& state) {
  CheckLoop(now_micros);
  int64_t sync_micros = 0;
  times_.VisitOpen(now_micros, [this, &sync_micros](const runtime::StepTimes::Sample& sample) {
    if (sample.operation == runtime::StepTimes::Operation::kSync) sync_micros = sample.micros();
    Judge(sample, /*is_finished=*/false);
  });
  stalls_.Poll(now_micros, sync_micros);
  CheckLeader(now_micros, state);
  blocked_loop_.Poll(now_micros);
  silent_leader_.Poll(now_micros);
  // Only a leader can tell whether a peer has recovered.
  std::erase_if(watched_, [&state](const auto& entry) {
    const NodeId peer = entry.first.second;
    return peer != kNoNode && (state.role != Role::kLeader || !state.configuration().IsMember(peer));
  });
  for (auto& [key, watched] : watched_) watched.symptom.Poll(now_micros);
}

LatencyMonitor::Watched& LatencyMonitor::Find(const runtime::StepTimes::Sample& sample) {
  const std::pair key(sample.operation, sample.peer);
  if (const auto found = watched_.find(key); found != watched_.end()) return found->second;
  Symptom::Fields subject;
  if (sample.peer != kNoNode) subject.emplace_back("member", name_of_(sample.peer));
  const Symptom symptom(log_, unit_micros_, WordingOf(sample.operation).message, std::move(subject));
  return watched_.emplace(key, Watched{{}, symptom}).first->second;
}

void LatencyMonitor::OnFinished(const runtime::StepTimes::Sample& sample) {
  if (sample.operation == runtime::StepTimes::Operation::kSync) syncs_.Add(sample.micros());
  if (sample.operation == runtime::StepTimes::Operation::kHeartbeat) round_trips_[sample.peer].Add(sample.micros());
  Judge(sample, /*is_finished=*/true);
}

void LatencyMonitor::Judge(const runtime::StepTimes::Sample& sample, bool is_finished) {
  Watched& watched = Find(sample);
  if (is_finished) watched.baseline.Learn(sample.micros(), unit_micros_);
  // The time for which this member did not run is not the fault of its disk or its peers.
  const int64_t from = std::max(sample.from_micros, awake_micros_);
  if (!watched.baseline.IsSlow(sample.until_micros - from, unit_micros_)) return;
  watched.symptom.Observe(from, sample.until_micros, [&] {
    return Symptom::Fields{{is_finished ? "took" : "unfinished-after", SecondsText(sample.micros())},
                           {"check", WordingOf(sample.operation).check}};
  });
}

void LatencyMonitor::CheckLoop(int64_t now_micros) {
  const int64_t late = stalls_.CheckLoop(now_micros);
  if (late == 0) return;
  blocked_loop_.Observe(now_micros - late, now_micros, [late] {
    return Symptom::Fields{
        {"took", SecondsText(late)},
        {"check", "CPU limits and load, swapping, pauses of the process or its machine, and very large requests"}};
  });
  awake_micros_ = now_micros;
}

void LatencyMonitor::CheckLeader(int64_t now_micros, const State& state) {
  if (state.role == Role::kLeader) heard_ = kNoNode;
  const int64_t due = std::max(heard_micros_, awake_micros_) + heartbeat_micros_;
  if (heard_ == kNoNode || now_micros - due <= runtime::Baseline::Ceiling(unit_micros_)) return;
  silent_leader_.Observe(due, now_micros, [&] {
    return Symptom::Fields{{"member", name_of_(heard_)},
                           {"silent-for", SecondsText(now_micros - heard_micros_)},
                           {"check", "that leader's log, whether it runs, and the network to it"}};
  });
}

}  // namespace lockstep::server
