// Window converts a time interval of an incident into trace records, for the trace viewer and the trace printer.
#ifndef LOCKSTEP_SIM_INCIDENT_WINDOW_H_
#define LOCKSTEP_SIM_INCIDENT_WINDOW_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <unordered_map>

#include "sim/incident/incident.h"
#include "sim/recording/recorder.h"
#include "traces/trace.pb.h"

namespace lockstep::sim {

class Window final : public IncidentObserver {
 public:
  // Passes the events between the two Unix times to `sink`. Times in the records are relative to `from_micros`.
  Window(int64_t from_micros, int64_t until_micros, std::function<void(const traces::proto::Record&)> sink)
      : from_micros_(from_micros), until_micros_(until_micros), recorder_(std::move(sink)) {}

  void OnMoment(const Happened& happened) override;
  void OnFinding(const Finding& finding) override;
  // Emits the final trace record. It includes the first violation, if that occurred within the time interval.
  void End();

 private:
  void EndSilentLanes(const Happened& happened, int64_t time_micros);
  void TakeStep(const Happened& happened, int64_t time_micros);

  const int64_t from_micros_;
  const int64_t until_micros_;
  Recorder recorder_;
  // Maps the fingerprint of each sent but undelivered message to the id under which `recorder_` knows it.
  std::unordered_map<uint64_t, uint64_t> messages_;
  // Maps each member whose recording has ended abruptly to the time of its last event.
  std::map<NodeId, int64_t> silent_;
  uint64_t last_message_ = 0;
  uint64_t steps_ = 0;
  std::optional<Violation> violation_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_WINDOW_H_
