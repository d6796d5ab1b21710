// This file records a simulated run with the production recorder (runtime/recording), on one disk for each member.
#ifndef LOCKSTEP_TESTS_SIM_RECORDING_RECORDED_RUN_H_
#define LOCKSTEP_TESTS_SIM_RECORDING_RECORDED_RUN_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/fingerprint.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "runtime/recording/recorder.h"
#include "sim/choices.h"
#include "sim/observer.h"

namespace lockstep::sim {

// Steps holds a hash of the result of each step of a Raft core.
using Steps = std::vector<Fingerprint>;

// WrongClocks describes how a member's clocks differ from the simulator's.
struct WrongClocks {
  // Draws an offset of up to an hour, a drift, and a jump between the two true times.
  static WrongClocks Draw(Choices& draws, int64_t jump_from_micros, int64_t jump_until_micros);

  int64_t offset_micros = 0;  // The wall clock is ahead by this much at first.
  int64_t drift_ppm = 0;      // Both clocks run this much too fast.
  int64_t jump_at_micros = 0;
  int64_t jump_micros = 0;
  // If this is not 0, the monotonic clock shows it at each start, as after a reboot. It is 0 for a monotonic clock that
  // stays the simulator's, which it also does in a core with leases, whose steps depend on the time.
  int64_t uptime_micros = 0;
  bool jumps_monotonic = false;  // The monotonic clock jumps too. This requires an uptime.
};

// RecordedRun records a simulation. As in production, a crash loses the records that were not yet written to disk.
class RecordedRun final : public Observer {
 public:
  // `bytes_max` limits the size of each member's recording.
  explicit RecordedRun(uint64_t bytes_max, int64_t election_timeout_micros = 0, int64_t heartbeat_micros = 0)
      : bytes_max_(bytes_max), election_timeout_micros_(election_timeout_micros), heartbeat_micros_(heartbeat_micros) {}

  // This is the true Unix time at which a run with wrong clocks begins.
  static constexpr int64_t kEpochMicros = 1'800'000'000'000'000;
  // Call this before the run, for all members or for none.
  void SetClocks(uint32_t number, const WrongClocks& clocks) { wrong_clocks_[number] = clocks; }

  void OnStart(const StartEvent& event) override;
  void OnStep(const StepEvent& event) override;
  void OnCrash(const CrashEvent& event) override;
  bool wants_answers() const override { return true; }
  void OnAnswer(NodeId node, const traces::proto::Told& told) override;
  // If set, this function corrupts responses before they are recorded.
  std::function<void(traces::proto::Told& told)> plant;

  // Stops the recorders, writes the recordings below `directory`, and returns the members' directories.
  std::vector<std::string> Save(const std::string& directory);
  int64_t first_start_micros() const { return first_start_micros_; }
  // Requires: the member runs.
  runtime::Recorder& RecorderOf(uint32_t number) { return *members_.at(number).recorder; }
  const Steps& StepsOf(uint32_t number) const { return members_.at(number).steps; }

 private:
  class NodeClock final : public runtime::Clock {
   public:
    Now ReadMonotonic() const override { return {micros, 0}; }
    int64_t ReadWallMillis() const override { return wall_micros / 1000; }
    int64_t micros = 0;
    int64_t wall_micros = 0;
  };
  struct Member {
    NodeClock clock;
    runtime::MemoryClock scheduler;
    runtime::DiskFaults faults;
    runtime::MemoryDisk disk;
    std::unique_ptr<runtime::MemoryFiles> files;
    std::unique_ptr<runtime::Recorder> recorder;
    Steps steps;
    int64_t ahead_micros = 0;    // The node's simulated clock was ahead by this much at its last step.
    int64_t started_micros = 0;  // This is the true time of the last start.
    bool has_leases = false;
  };
  // Sets the member's clocks for the true time `micros`.
  Member& At(NodeId id, int64_t micros);
  // Returns what the recorded monotonic clock shows when the node's simulated one shows `micros`.
  int64_t Recorded(uint32_t number, int64_t micros);

  const uint64_t bytes_max_;
  const int64_t election_timeout_micros_;
  const int64_t heartbeat_micros_;
  std::map<uint32_t, WrongClocks> wrong_clocks_;
  std::map<uint32_t, Member> members_;
  int64_t first_start_micros_ = INT64_MAX;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_TESTS_SIM_RECORDING_RECORDED_RUN_H_
