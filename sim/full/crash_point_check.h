// CrashPointCheck checks that a durable state machine survives a power loss in the middle of its work.
//
// A run's own crashes rarely fall within a restore, or between a write and its sync. This check therefore copies the
// disk at one such point between two snapshots, and cuts the power of the copy. It does not change the run.
#ifndef LOCKSTEP_SIM_FULL_CRASH_POINT_CHECK_H_
#define LOCKSTEP_SIM_FULL_CRASH_POINT_CHECK_H_

#include <cstdint>
#include <string>

#include "core/log.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "sim/full/application.h"

namespace lockstep::sim {

class CrashPointCheck {
 public:
  // `application` and `disk` must outlive this object, which serves one process.
  CrashPointCheck(Application& application, const runtime::MemoryDisk& disk, uint64_t seed)
      : application_(application), disk_(disk), entropy_(seed) {}

  // Notes that the process is about to sync `path`, or to change its name.
  void OnCrashPoint(const std::string& path, bool is_restoring);

  // Notes that the state after `last` has become durable, and checks one of the points since the previous call.
  // Returns a description of the violation, or an empty string.
  std::string OnDurable(LogPosition last);

 private:
  Application& application_;
  const runtime::MemoryDisk& disk_;
  runtime::MemoryEntropy entropy_;
  LogPosition durable_;
  uint64_t points_ = 0;  // Each of this many points is equally likely to be the chosen one.
  runtime::MemoryDisk chosen_disk_;
  std::string chosen_point_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_CRASH_POINT_CHECK_H_
