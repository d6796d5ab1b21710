// Application: what the servers of a run replicate, and what clients' operations are to it, as bytes.
//
// The one door through which something is put on whole nodes. A node knows only this: bytes to propose, queries to look
// up, replies to understand. ModelledApplication (sim/own) is what most people write: a state machine, a model of it,
// and what clients ask. MapApplication is a map of registers under client sessions. An application may bring clients of
// its own, who say what they say by kCall events, and a server of theirs on each node (server/sim/service).
#ifndef LOCKSTEP_SIM_FULL_APPLICATION_H_
#define LOCKSTEP_SIM_FULL_APPLICATION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/machine/state_machine.h"
#include "sim/command.h"
#include "sim/observer.h"
#include "sim/server_disk.h"

namespace lockstep::runtime {
class Driver;
class Peers;
}  // namespace lockstep::runtime

namespace lockstep::sim {

class Conversation;
class Servers;
class Workload;

// What a replica is made with: its node's, of one life.
struct ReplicaHost {
  NodeId node;
  uint32_t life = 0;
  runtime::Clock& clock;
  runtime::Scheduler& scheduler;
  std::function<bool()> ended;      // Nothing it does reaches anybody any more.
  runtime::Files* files = nullptr;  // Not null: the state may be kept there, in files below kStateFolder.
  std::optional<ServerDisk> disk;   // It is set if `files` is, for a storage engine with its own file access.
  // This is the disk even if `disk` is not set, for an application that has no machine in memory.
  std::optional<ServerDisk> spare_disk;
  // Returns the error, if any, with which a read of the snapshot that is about to be restored shall fail.
  std::function<absl::Status()> restore_error;
  // The machine within the sessions passes each command that reaches it to this function.
  std::function<void(const runtime::Command&)> on_command;
  uint32_t supported_version = 0;          // This is the highest cluster version that the process supports.
  std::function<bool()> is_writing_state;  // Returns true while the disk writes a snapshot or a backup.
  int64_t sync_micros = 0;                 // The steady speeds add this much to each sync of the disk.
};
inline constexpr const char* kStateFolder = "state";

// One node's copy, of one life.
class Replica {
 public:
  virtual ~Replica() = default;
  virtual runtime::StateMachine& machine() = 0;
  // The operation that this command, applied just now, has carried out; 0: none (a repetition, a session's begin), or
  // none that the run has a number for.
  virtual uint64_t Executed(const runtime::Command& command, std::string_view reply) = 0;

  // A hash of its state.
  virtual uint64_t Hash();
  // Returns the application version that the node announces to its peers, or 0 for none.
  virtual uint32_t version() const { return 0; }
  // Returns true if the cluster has moved to a higher version. The node's next process must support that version.
  virtual bool is_outdated() const { return false; }

  // The node's driver and connections, which last until Detach.
  virtual void Attach(runtime::Driver& /*driver*/, runtime::Peers& /*peers*/) {}
  virtual void Detach() {}
  // Within the driver's turn.
  virtual void OnRoleChanged() {}
  // What a kCall event brings.
  virtual void Receive(uint64_t /*argument*/) {}
  // What was under way has ended, and the process lives: what it has said leaves.
  virtual void Flush() {}
};

// How the operations of client.h's clients are said, and what they are answered.
class OperationCodec {
 public:
  virtual ~OperationCodec() = default;

  // A client's session, to be proposed before its first command.
  virtual std::string EncodeOpenSession(int64_t wall_millis) = 0;
  virtual std::string EncodeCommand(Payload payload, uint64_t session, int64_t wall_millis) = 0;
  virtual std::string EncodeQuery(uint32_t key) = 0;
  // The command alone, for clients that see to their sessions themselves, and the result of a reply to it.
  virtual std::string EncodePlain(Payload payload) = 0;
  virtual uint64_t DecodePlain(Payload payload, std::string_view reply) = 0;

  // What a reply means: an answer, and its result as a client knows it (observer.h, ClientEvent). Of a session's begin
  // the result is the session.
  struct Meaning {
    Answer answer = Answer::kUnknown;
    uint64_t result = 0;
    bool session_lost = false;
  };
  virtual Meaning DecodeOpenSession(std::string_view reply) = 0;
  virtual Meaning DecodeReply(Payload payload, std::string_view reply) = 0;
  // `found`: false if there is no such key.
  virtual uint64_t DecodeLookup(bool found, std::string_view reply) = 0;
};

class Application {
 public:
  virtual ~Application() = default;
  virtual std::unique_ptr<Replica> MakeReplica(const ReplicaHost& host) = 0;
  // Clients of its own, of these servers, or null: those of client.h. Then there is a codec, and what they talk about;
  // null: registers.
  virtual Workload* MakeWorkload(Servers& /*servers*/) { return nullptr; }
  virtual OperationCodec* codec() { return nullptr; }
  virtual Conversation* conversation() { return nullptr; }
  // The process on this server has ended.
  virtual void Ended(uint32_t /*server*/) {}
  // A kCall event has found no process, or the one it found has ended before it was heard.
  virtual void Refuse(uint64_t /*argument*/) {}
  // Opens the state that a replica left on a copy of its disk, for checks. Null means that it is a FileMachine's.
  // It may throw ProcessExit.
  virtual std::unique_ptr<runtime::StateMachine> OpenStoredState(const ServerDisk& /*disk*/) { return nullptr; }
  // Returns false to skip the comparison of states after the batch that ends at `index`, if hashing a state is slow.
  // States are always compared when they are opened, restored or saved as a snapshot.
  virtual bool ComparesStateAt(Index /*index*/) const { return true; }

  // Returns a new machine without sessions and without the run's checks, for experiments on copies of a node's data. It
  // keeps its state on `disk` if that is not null and the application can. Null means that there are no experiments.
  // It may throw ProcessExit.
  virtual std::unique_ptr<runtime::StateMachine> MakePlainMachine(const ServerDisk* /*disk*/) { return nullptr; }

  // Returns a hash of the state of one of this application's machines.
  virtual uint64_t HashMachineState(runtime::StateMachine& machine);
  // Returns where the states with these hashes differ, as lines to append to a sentence, or an empty string.
  virtual std::string DescribeDifference(uint64_t /*here*/, uint64_t /*there*/) const { return ""; }
  // Returns the same for a state at `index` about which Agrees has returned false.
  std::string DescribeDisagreement(Index index, uint64_t hash) const {
    return DescribeDifference(hash, states_.at(index));
  }
  // Some node's state as of `index` has this hash. Returns whether it had the same everywhere so far.
  bool Agrees(Index index, uint64_t hash) { return states_.try_emplace(index, hash).first->second == hash; }

 private:
  std::map<Index, uint64_t> states_;
};

// A hash of the state of `machine`.
uint64_t HashOf(runtime::StateMachine& machine);

// Registers under sessions: SessionMachine around MapMachine.
std::unique_ptr<Application> MakeMapApplication(const CommandTable& commands, int64_t session_ttl_millis);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_FULL_APPLICATION_H_
