// StateExporter streams the state machine's state at one log position to a sink, for backups and state comparisons.
//
// It freezes the state between two batches of commands, and reads it in chunks while later commands are applied. At
// most one export runs and one waits. An export never runs while a snapshot image is being written.
#ifndef LOCKSTEP_RUNTIME_DRIVER_STATE_EXPORTER_H_
#define LOCKSTEP_RUNTIME_DRIVER_STATE_EXPORTER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/clock.h"
#include "runtime/driver/applier.h"
#include "runtime/driver/host.h"
#include "runtime/driver/machine_calls.h"
#include "runtime/driver/snapshotter.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

// A StateSink receives one exported state. The calls come in order, on a background thread, and may block. An error
// ends the export.
class StateSink {
 public:
  virtual ~StateSink() = default;
  virtual absl::Status Begin(LogPosition position, const ConfigurationEntry& configuration) = 0;
  virtual absl::Status Append(std::string_view piece) = 0;
  virtual absl::Status Finish() = 0;
};

class StateExporter {
 public:
  struct Export {
    // The state is exported as of exactly this log index. If the index is 0, the state is frozen as soon as possible.
    Index index = 0;
    std::shared_ptr<StateSink> sink;
    // This callback runs once, later, with the index of the exported state, unless the exporter has been stopped.
    std::function<void(absl::StatusOr<Index>)> done;
  };

  // All arguments outlive this object.
  StateExporter(const Host& host, const MachineCalls& calls, const State& state, Applier& applier,
                Snapshotter& snapshotter)
      : host_(host),
        calls_(calls),
        state_(state),
        applier_(applier),
        snapshotter_(snapshotter),
        timer_(host.scheduler) {}

  // Adds an export. If an earlier export is still waiting for its log index to be applied, it is aborted, because that
  // index may never be reached.
  void Add(Export wanted);
  // Starts the queued export, if there is one and the state can be frozen now. The driver calls this after it has
  // applied each batch of commands.
  void Poll();
  // Abandons all exports.
  void Stop();

  bool is_running() const { return running_.has_value(); }

 private:
  void Refuse(const Export& refused, const absl::Status& why);
  void Freeze(LogPosition position);
  void ReadPiece();
  // Runs `work` in the background, and then reads the next chunk of the frozen state.
  void ContinueAfter(std::function<absl::Status()> work);
  void End(const absl::Status& status);

  const Host& host_;
  const MachineCalls& calls_;
  const State& state_;
  Applier& applier_;
  Snapshotter& snapshotter_;
  std::optional<Export> waiting_;
  std::optional<Export> running_;
  // The state machine's thread stores the result of StateMachine::Freeze, a point-in-time view of the state, here.
  const std::shared_ptr<std::unique_ptr<SnapshotSource>> frozen_ = std::make_shared<std::unique_ptr<SnapshotSource>>();
  std::unique_ptr<SnapshotSource> source_;
  Timer timer_;
  Lifetime lifetime_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_STATE_EXPORTER_H_
