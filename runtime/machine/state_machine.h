// StateMachine: what an embedding program replicates.
//
// Deterministic: the same commands in the same order give the same state and the same replies on every node, whatever
// the machine, the time or the process. None of these calls comes while another is under way, and a machine needs no
// lock. They come on the host's thread, or on one of the machine's own (DriverOptions::machine_thread).
//
// An exception from Lookup becomes an error reply. An exception from a call that changes or saves the state stops the
// node (DriverObserver::OnStopped).
#ifndef LOCKSTEP_RUNTIME_MACHINE_STATE_MACHINE_H_
#define LOCKSTEP_RUNTIME_MACHINE_STATE_MACHINE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/types.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {

struct Command {
  Index index = 0;
  Term term = 0;
  std::string_view bytes;
  // A SessionMachine sets these two for the machine that it wraps; without one they are 0. Both come from the log, so
  // they are the same on every replica and in every replay.
  int64_t log_millis = 0;        // This clock never goes back, and advances only while there is a leader.
  uint32_t cluster_version = 0;  // Every member supports this version of the state machine.
  // These describe the command as it is in the log, with the headers that wrapping machines have removed from the front
  // of `bytes`. With the position, they identify a command in bulk storage. The checksum has been verified.
  std::string_view logged = {};
  uint32_t logged_crc32c = 0;
};

class SessionMachine;

// Of a state machine whose commands say when they were proposed, so that the log tells time (sessions.h, for one).
class TimedCommands {
 public:
  virtual ~TimedCommands() = default;
  // The time of the state as it is now.
  virtual int64_t log_millis() const = 0;
  // `command` as it is when proposed at `millis`. The result is what the leader appends to the log.
  virtual std::string ProposedAt(int64_t millis, std::string_view command) const = 0;
  // Returns this object if it is a SessionMachine, and otherwise null.
  virtual SessionMachine* AsSessionMachine() { return nullptr; }
};

class DataStore;
class DurableMachine;

class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Applies commands in order. Adds one reply for each to `replies`; a command that cannot be done is replied to like
  // any other, for whatever it was: it is in the log of every node.
  virtual void Apply(std::span<const Command> commands, std::vector<std::string>& replies) = 0;

  // What the host calls: Apply, or a part of it that is good for one turn, since votes and heartbeats wait as long as
  // it takes. Returns how many of the commands have been applied, with a reply for each. The others come again in a
  // later turn, before any others; the first of them may have begun: until it is whole, Lookup answers from the state
  // before it, and neither Freeze nor Restore is called.
  virtual size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) {
    Apply(commands, replies);
    return commands.size();
  }

  // Work for another thread, after which these commands, the next to be applied, need not wait for a disk; null: they
  // need not anyway. It reads, and changes no answer; what else is asked of the machine may come meanwhile.
  // Whenever ApplySome has returned 0, this is called again with the command at which it has stopped.
  virtual std::function<void()> Prefetch(std::span<const Command> /*commands*/) { return nullptr; }

  // Whether a call may take more than some milliseconds. The machine then has a thread of its own, whatever the options
  // say: votes, heartbeats and the log must not wait for it. The same for as long as the machine lives.
  virtual bool takes_long() const { return false; }

  // On its own thread: these questions come next. A machine on disk may read for all of them side by side.
  virtual void ExpectLookups(std::span<const std::string> /*queries*/) {}

  // Answers a question about the state without changing it.
  virtual absl::StatusOr<std::string> Lookup(std::string_view query) = 0;

  // Offers a query to a machine that may have to wait for a disk or a peer. Returns false to get it through Lookup
  // instead. Otherwise `done` must run once, after this call and on the host's thread, with the reply for the state as
  // of this call. Only a machine that has data() and no thread of its own is offered queries. It must not throw.
  using LookupDone = std::function<void(absl::StatusOr<std::string>)>;
  virtual bool StartLookup(std::string_view /*query*/, const LookupDone& /*done*/) { return false; }

  // Returns false if the result of Freeze only refers to data in data(). A backup would lack that data, and is refused.
  virtual bool snapshots_are_complete() const { return true; }

  // The state as it is now, to be read between later calls of Apply, which do not change what it yields.
  virtual std::unique_ptr<SnapshotSource> Freeze() = 0;

  // Replaces the state by what a Freeze yielded, here or on another node. May run in the background; until it has
  // ended no other call is made. After an error the state is of no more use.
  virtual absl::Status Restore(SnapshotSource& source) = 0;

  // Restore has succeeded: the state is that one from now on. Always on the host's thread, before any other call. A
  // machine around another one passes it on.
  virtual void OnRestored() {}

  // Where it keeps large commands itself, outside the log; null: nowhere, the log has everything. The same for as long
  // as the machine lives. What is applied is whole in either case.
  virtual DataStore* data() { return nullptr; }

  // Not null: the leader says in each command when it was proposed, whatever its proposer's clock says. The same for as
  // long as the machine lives.
  virtual TimedCommands* timed() { return nullptr; }

  // Not null: its state is on disk, and a start goes on from there (durable_machine.h). The same for as long as the
  // machine lives.
  virtual DurableMachine* durable() { return nullptr; }

  // Returns the SessionMachine that receives this machine's commands unchanged, or null. A wrapper that forwards timed()
  // need not override it.
  virtual SessionMachine* session_machine() { return timed() != nullptr ? timed()->AsSessionMachine() : nullptr; }
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_STATE_MACHINE_H_
