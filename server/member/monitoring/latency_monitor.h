// LatencyMonitor times the member's disk, state machine, heartbeats and event loop. It logs what is slow, also while
// that still hangs, and keeps the histograms.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_LATENCY_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_LATENCY_MONITOR_H_

#include <cstdint>
#include <map>
#include <utility>

#include "runtime/durations.h"
#include "runtime/timing/episode.h"
#include "runtime/timing/stalls.h"
#include "runtime/timing/step_times.h"
#include "server/member/settings.h"
#include "server/telemetry/peer_monitor.h"
#include "server/telemetry/symptom.h"

namespace lockstep::server {

class LatencyMonitor {
 public:
  // `log` must outlive this object.
  LatencyMonitor(const Settings& settings, const LogLines& log, PeerMonitor::NameOf name_of);

  void OnStep(const Input& input, const State& state, const EffectSink& effects);
  // Call this every `poll_micros()`. A late call shows that the event loop was blocked.
  void Poll(int64_t now_micros, const State& state);

  int64_t poll_micros() const { return stalls_.poll_micros(); }
  const runtime::Stalls& stalls() const { return stalls_; }
  const runtime::Durations& syncs() const { return syncs_; }
  const std::map<NodeId, runtime::Durations>& round_trips() const { return round_trips_; }
  // Returns the age of the oldest unfinished sync at the last Poll, or 0.
  int64_t open_sync_micros() const { return stalls_.open_sync_micros(); }
  // Returns for how long the event loop has been blocked since the start.
  int64_t blocked_micros() const { return stalls_.blocked_micros(); }

 private:
  struct Watched {
    runtime::Baseline baseline;
    Symptom symptom;
  };

  Watched& Find(const runtime::StepTimes::Sample& sample);
  void OnFinished(const runtime::StepTimes::Sample& sample);
  void Judge(const runtime::StepTimes::Sample& sample, bool is_finished);
  void CheckLoop(int64_t now_micros);
  void CheckLeader(int64_t now_micros, const State& state);

  const int64_t heartbeat_micros_;
  const int64_t unit_micros_;
  const LogLines& log_;
  const PeerMonitor::NameOf name_of_;
  runtime::StepTimes times_;
  runtime::Durations syncs_;
  std::map<NodeId, runtime::Durations> round_trips_;
  std::map<std::pair<runtime::StepTimes::Operation, NodeId>, Watched> watched_;
  Symptom blocked_loop_;
  Symptom silent_leader_;
  runtime::Stalls stalls_{unit_micros_};
  int64_t awake_micros_ = 0;  // The event loop was last blocked until this time.
  NodeId heard_;              // This is the last leader that was heard, or kNoNode if this member has led since.
  int64_t heard_micros_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_LATENCY_MONITOR_H_
