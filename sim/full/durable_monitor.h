// DurableMonitor wraps a durable state machine, and reports each log index at which its state is committed, opened or
// restored. The simulator then compares that state with the other nodes' states at the same index.
#ifndef LOCKSTEP_SIM_FULL_DURABLE_MONITOR_H_
#define LOCKSTEP_SIM_FULL_DURABLE_MONITOR_H_

#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "runtime/machine/durable_machine.h"

namespace lockstep::sim {

class DurableMonitor final : public runtime::DurableMachine {
 public:
  // `reached` is called whenever the current state may become durable or be copied, such as on Open, Commit, Sync
  // and Copy. Its argument is the log index that the state machine is at. `restored` is called at the end of each
  // Restore, even a failed one. `machine` must outlive this object.
  DurableMonitor(runtime::DurableMachine& machine, std::function<void(Index)> reached, std::function<void()> restored)
      : machine_(machine), reached_(std::move(reached)), restored_(std::move(restored)) {}

  absl::StatusOr<LogPosition> Open(std::vector<runtime::Note>& notes) override {
    auto last = machine_.Open(notes);
    if (last.ok()) Reach(last->index);
    return last;
  }
  absl::Status Commit(LogPosition last, std::span<const runtime::Note> notes) override {
    absl::Status status = machine_.Commit(last, notes);
    if (status.ok()) Reach(last.index);
    return status;
  }
  // Passes the log index of the state machine's last storage commit to the constructor's `reached` callback,
  // because a sync makes exactly the state at that index durable.
  std::function<absl::Status()> Sync() override {
    Reach(last_);
    return machine_.Sync();
  }
  absl::Status Restore(LogPosition last, std::span<const runtime::Note> notes,
                       runtime::SnapshotSource& source) override {
    absl::Status status = machine_.Restore(last, notes, source);
    if (status.ok()) last_ = last.index;
    restored_();
    return status;
  }
  std::string checkpoint_form() const override { return machine_.checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override {
    Reach(last_);
    return machine_.Copy();
  }
  absl::Status RestoreFiles(LogPosition last, const runtime::Checkpoint& files,
                            std::vector<runtime::Note>& notes) override {
    absl::Status status = machine_.RestoreFiles(last, files, notes);
    if (status.ok()) last_ = last.index;
    restored_();
    return status;
  }

 private:
  void Reach(Index index) {
    last_ = index;
    if (index > 0) reached_(index);
  }

  runtime::DurableMachine& machine_;
  const std::function<void(Index)> reached_;
  const std::function<void()> restored_;
  Index last_ = 0;  // Holds the log index of the latest Open, Commit or Restore.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_DURABLE_MONITOR_H_
