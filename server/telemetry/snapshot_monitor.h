// SnapshotMonitor logs when a snapshot is sent to a member, and when a received snapshot has been installed.
#ifndef LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_MONITOR_H_
#define LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_MONITOR_H_

#include <cstdint>
#include <functional>
#include <string>

#include "core/effect.h"
#include "core/input.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

class SnapshotMonitor {
 public:
  // `name_of` returns a member's name for the log. `log` and `seldom` must outlive this object.
  SnapshotMonitor(const LogLines& log, SeldomLines& seldom, std::function<std::string(NodeId)> name_of)
      : log_(log), seldom_(seldom), name_of_(std::move(name_of)) {}

  // Call this from DriverObserver::OnStep.
  void OnStep(const Input& input, const EffectSink& effects);

 private:
  const LogLines& log_;
  SeldomLines& seldom_;
  const std::function<std::string(NodeId)> name_of_;
  int64_t begun_micros_ = 0;  // Holds the arrival time of the first chunk of the incoming snapshot.
  uint64_t bytes_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_MONITOR_H_
