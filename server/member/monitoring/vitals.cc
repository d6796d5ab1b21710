#include "server/member/monitoring/vitals.h"

#include <algorithm>
#include <utility>

#include "runtime/group/group.h"
#include "runtime/recording/recorder.h"
#include "runtime/timing/recorded_notes.h"
#include "server/etcd/service/member_id.h"
#include "server/member/space_guard.h"
#include "server/member/zookeeper_port.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {

Vitals::Vitals(const Sources& sources)
    : from_(sources),
      unit_micros_(runtime::ReportUnitMicros(sources.settings.election_timeout_micros)),
      calls_(sources.log, unit_micros_, sources.calls),
      stall_(sources.settings.election_timeout_micros),
      host_(sources.env.MonitorHost(sources.settings)),
      timer_(sources.env.scheduler()),
      period_begun_micros_(sources.env.clock().ReadMonotonic().micros) {
  timer_.Set(0, [this] { Poll(); });
}

void Vitals::Poll() {
  const int64_t now = from_.env.clock().ReadMonotonic().micros;
  timer_.Set(from_.node_monitor.latency().poll_micros(), [this] { Poll(); });
  const runtime::Group& node = from_.node.group();
  host_->OnLoopRuns();
  from_.node_monitor.latency().Poll(now, node.state());
  calls_.Poll(now, node.state());
  stall_.Poll(node, from_.node_monitor.latency().poll_micros(), from_.machine.pauses());
  if (recorded_names_.empty()) RecordNames(now);
  if (now - period_begun_micros_ >= unit_micros_) EndPeriod(now);
  if (runtime::Recorder* const recorder = from_.node.recorder()) {
    // The member refuses new data before any write fails, so its core does not notice a full disk.
    const absl::Status space = CheckSpace(node, from_.machine);
    if (std::exchange(was_full_, !space.ok()) == space.ok()) recorder->OnStorage(space);
    if (std::exchange(was_recording_, recorder->status().ok()) && !was_recording_)
      from_.seldom.Warn(
          "the recording is suspended, so a replay will lack this time",
          {{"why", absl::StatusCodeToString(recorder->status().code())}, {"check", "the data directory's disk"}});
  }
  RecordLog();
}

void Vitals::RecordLog() const {
  runtime::Recorder* const recorder = from_.node.recorder();
  if (recorder == nullptr) return;
  for (runtime::LogNote& note : from_.log.TakeNotes()) recorder->Log(std::move(note));
}

void Vitals::RecordNames(int64_t now_micros) {
  constexpr int64_t kRepeatMicros = 30'000'000;
  runtime::Recorder* const recorder = from_.node.recorder();
  if (recorder == nullptr || !recorder->status().ok() || !from_.node.group().has_driver())
    return recorded_names_.clear();
  std::map<NodeId, std::string> names;
  for (const auto& [id, member] : from_.machine.state()->members().all()) names[NodeOf(id)] = member.name();
  names[from_.node.group().state().id] = from_.settings.name;
  if (names == recorded_names_ && now_micros - named_micros_ < kRepeatMicros) return;
  for (const auto& [id, name] : names) {
    if (!name.empty()) recorder->Note(traces::proto::NOTE_KIND_OTHER, kNoNode, runtime::NameNote{id, name}.ToText());
  }
  recorded_names_ = std::move(names);
  named_micros_ = now_micros;
}

void Vitals::EndPeriod(int64_t now_micros) {
  RecordNames(now_micros);
  CallMonitor::Period period = calls_.EndPeriod(std::exchange(period_begun_micros_, now_micros), now_micros);
  runtime::ServiceSummary& summary = period.summary;
  if (from_.zookeeper != nullptr) {
    auto served = from_.zookeeper->TakeServed();
    if (!served.error.empty() && (summary.error.empty() || served.failed > summary.failed))
      summary.error = std::move(served.error);
    for (const auto& [reason, calls] : served.refusals) period.AddRefusals(reason, calls);
    summary.calls += served.ended;
    summary.failed += served.failed;
    summary.slowest_micros = std::max(summary.slowest_micros, served.slowest_micros);
  }
  const int64_t blocked = from_.node_monitor.latency().blocked_micros();
  summary.blocked_micros = blocked - std::exchange(blocked_before_micros_, blocked);
  runtime::Recorder* const recorder = from_.node.recorder();
  if (recorder == nullptr) return;
  // Calls fail most while the disk does, which also suspends the recording.
  if (!recorder->status().ok()) return calls_.CarryOver(std::move(period));
  for (const auto& [reason, calls] : period.refusals)
    recorder->Note(traces::proto::NOTE_KIND_OTHER, kNoNode, runtime::RefusalNote{calls, reason}.ToText());
  if (summary != runtime::ServiceSummary()) recorder->Note(traces::proto::NOTE_KIND_OTHER, kNoNode, summary.ToText());
}

std::map<std::string, std::string> Vitals::Checks() const {
  // A slower disk than this makes the calls that wait for it time out.
  const int64_t sync_micros = from_.node_monitor.latency().open_sync_micros();
  // The check also fails as soon as the member sends its clients away for that sync.
  const bool is_stalled = sync_micros > 5 * unit_micros_ || (sync_micros > 0 && stall_.is_stalled());
  std::string disk = is_stalled ? "the disk is stalled: a sync is unfinished after " + SecondsText(sync_micros) : "";
  // A member whose disk is only full stays ready for reads and deletions.
  const absl::Status snapshots = CheckSnapshots(from_.node.group());
  if (disk.empty() && !snapshots.ok() && !absl::IsResourceExhausted(snapshots))
    disk = "the last snapshot has failed: see this member's log";
  return {{"admission", calls_.Overload()},
          {"disk", std::move(disk)},
          {"peer_address", from_.node_monitor.peers().AddressConflict(from_.node.group().state().configuration())}};
}

void Vitals::AddMetrics(MetricsText& metrics) const {
  from_.node_monitor.latency().stalls().AddMetrics(metrics);
  metrics.Counter("lockstep_calls_dropped_total", "Calls that were refused, or expired before their turn.",
                  static_cast<double>(calls_.dropped()));
  host_->AddMetrics(metrics);
}

}  // namespace lockstep::server
