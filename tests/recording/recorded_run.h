// This file records a simulated run with the production recorder (runtime/recording), on one disk for each member.
#ifndef LOCKSTEP_TESTS_RECORDING_RECORDED_RUN_H_
#define LOCKSTEP_TESTS_RECORDING_RECORDED_RUN_H_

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
#include "sim/observer.h"

namespace lockstep::sim {

// Steps holds a hash of the result of each step of a Raft core.
using Steps = std::vector<Fingerprint>;

// RecordedRun records a simulation. As in production, a crash loses the records that were not yet written to disk.
class RecordedRun final : public Observer {
 public:
  // `bytes_max` limits the size of each member's recording.
  explicit RecordedRun(uint64_t bytes_max, int64_t election_timeout_micros = 0)
      : bytes_max_(bytes_max), election_timeout_micros_(election_timeout_micros) {}

  void OnStart(const StartEvent& event) override;
  void OnStep(const StepEvent& event) override;
  void OnCrash(const CrashEvent& event) override;
  bool wants_answers() const override { return true; }
  void OnAnswer(NodeId node, const traces::proto::Told& told) override;
  // If set, this function corrupts responses before they are recorded.
  std::function<void(traces::proto::Told& told)> plant;

  // Stops the recorders, writes the recordings below `directory`, and returns the members' directories.
  std::vector<std::string> Save(const std::string& directory);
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
  };
  Member& At(NodeId id, int64_t micros, int64_t wall_micros);

  const uint64_t bytes_max_;
  const int64_t election_timeout_micros_;
  std::map<uint32_t, Member> members_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_TESTS_RECORDING_RECORDED_RUN_H_
