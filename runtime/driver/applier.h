// Applier: hands committed commands to the state machine, in order, a slice at a time.
//
// Payloads come from the cache or, where it no longer holds them, from the log. Between slices other work has its turn;
// a state machine may want to stop within one, or within a command, or has a thread of its own. One that keeps its
// state on disk commits after each slice.
#ifndef LOCKSTEP_RUNTIME_DRIVER_APPLIER_H_
#define LOCKSTEP_RUNTIME_DRIVER_APPLIER_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/types.h"
#include "runtime/driver/host.h"
#include "runtime/driver/machine_calls.h"
#include "runtime/driver/payload_cache.h"
#include "runtime/lifetime.h"

namespace lockstep::runtime {

// After at most so long a state machine tries again to write its state to a disk that was full.
inline constexpr int64_t kFullDiskMicros = 100'000;

class Applier {
 public:
  struct Callbacks {
    // A command has been applied.
    std::function<void(Index, std::string reply)> reply;
    // Everything up to `last` has been.
    std::function<void(Index last)> applied;
    // A payload is damaged, or the state machine has failed: nothing more can be applied.
    std::function<void(absl::Status)> failed;
    // The disk is too full for the state machine's state (an error), or no longer (OK).
    std::function<void(const absl::Status&)> storage;
    // A slice has been applied and committed, and the next one has not begun.
    std::function<void()> slice_ended;
  };
  Applier(const Host& host, const DriverOptions& options, const MachineCalls& calls, const PayloadCache& cache,
          Callbacks callbacks)
      : host_(host), options_(options), calls_(calls), cache_(cache), callbacks_(std::move(callbacks)) {}
  ~Applier() { Stop(); }

  // Applies nothing more.
  void Stop() { lifetime_.End(); }

  // Applies [first, last], whose terms and kinds `log` tells. Requires: idle(); `log` keeps them until then.
  // The entries up to `committed` are committed and durable, so they may be read ahead.
  void Apply(Index first, Index last, const Log& log, Index committed = 0);
  // Ends a slice at `index`, unless one that reaches further has begun.
  void EndSliceAt(Index index) { boundary_ = index; }
  bool idle() const { return next_ > last_ && !committing_; }
  // The state machine has been restored to the state after `index`.
  void Restored(Index index) {
    applied_ = index;
    is_marked_ = false;
    read_.clear();
    read_through_ = 0;
  }
  // The state machine's state is that after this entry, if it is whole.
  Index applied() const { return applied_; }
  // No command has been begun and not ended, and a state on disk is the one after applied().
  bool is_whole() const { return done_ == batch_->commands.size() && !committing_; }
  // The state waits for space on its disk.
  bool is_full() const { return is_full_; }

 private:
  // The slice under way: up to `slice_last_`, and how many of its commands are done.
  struct Batch {
    std::vector<Payload> payloads;  // What the commands refer to.
    std::vector<Command> commands;
  };

  void ApplySlice();
  // Reads up to `apply_bytes_max` of the log at once. With one read for each slice, a node that has fallen behind its
  // cache could stay slower than its leader for ever.
  void ReadAhead();
  void ApplyCommands(Index last, std::vector<Payload> payloads);
  // Runs the `work` that StateMachine::Prefetch has returned for commands of `batch` on another thread.
  void AwaitPrefetch(std::function<void()> work, std::shared_ptr<const Batch> batch, std::function<void()> then);
  void Begin(Index last, std::shared_ptr<const Batch> batch);
  void ApplySome();
  void ApplyAll();
  // Returns true if the state machine has not thrown and has added `applied` replies. Otherwise it stops the node.
  bool CheckApplied(const absl::Status& status, size_t applied);
  // So many more commands are done.
  void EndSome(size_t applied);
  // Takes a state on disk to the end of the slice; once it is there, GoOn.
  void Commit();
  void Committed(const absl::Status& status);
  void GoOn();
  void ApplyLater();
  // The end of the slice that begins at next_, all of which is either in the cache or has been read.
  Index EndOfSlice() const;

  const Host& host_;
  const DriverOptions& options_;
  const MachineCalls& calls_;
  const PayloadCache& cache_;
  const Callbacks callbacks_;
  Lifetime lifetime_;
  const Log* log_ = nullptr;
  Index next_ = 1;  // To be applied next ...
  Index last_ = 0;  // ... up to here.
  Index applied_ = 0;
  Index committed_ = 0;
  // Holds the payloads that have been read for the commands from `next_` to `read_through_`, the last one first.
  std::vector<Payload> read_;
  Index read_through_ = 0;
  Index slice_last_ = 0;
  Index boundary_ = 0;
  std::shared_ptr<const Batch> batch_ = std::make_shared<Batch>();
  size_t done_ = 0;
  std::vector<std::string> replies_;
  bool has_applied_ = false;  // In this turn: what else there is waits for the next.
  bool committing_ = false;
  bool is_marked_ = false;  // A commit has written the cluster note since the state was opened or restored.
  bool is_full_ = false;    // So the last Commit said.
  int64_t retry_micros_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_APPLIER_H_
