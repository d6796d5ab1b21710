// SnapshotWatch: tells which member is sent a snapshot, and when one that has come is in place.
#ifndef LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_WATCH_H_
#define LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_WATCH_H_

#include <cstdint>
#include <functional>
#include <string>

#include "core/effect.h"
#include "core/input.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

class SnapshotWatch {
 public:
  // `name_of` says how a member is called in lines. All outlive this object.
  SnapshotWatch(const LogLines& log, SeldomLines& seldom, std::function<std::string(NodeId)> name_of)
      : log_(log), seldom_(seldom), name_of_(std::move(name_of)) {}

  // As DriverObserver::OnStep is called.
  void OnStep(const Input& input, const EffectSink& effects);

 private:
  const LogLines& log_;
  SeldomLines& seldom_;
  const std::function<std::string(NodeId)> name_of_;
  int64_t begun_micros_ = 0;  // When the first part came of the one that is coming.
  uint64_t bytes_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_TELEMETRY_SNAPSHOT_WATCH_H_
