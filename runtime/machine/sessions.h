// Sessions: commands that take effect exactly once, however often they are sent. [Thesis §6.3]
//
// A client registers a session and numbers its commands. A command that comes again, from another node or after a
// change of leader or a snapshot, is answered from the session's memory: that is part of the replicated state, the same
// on every node. A session ends when its client has been silent for the time it asked for, as the log tells time: every
// command says when it was proposed, and log time is the latest of those. The leader's node writes that into the
// command: log time goes on as the leader's clock does and never jumps, whatever the date is anywhere. SessionMachine
// wraps any state machine; around one that keeps its state on disk, sessions are on disk, too.
#ifndef LOCKSTEP_RUNTIME_MACHINE_SESSIONS_H_
#define LOCKSTEP_RUNTIME_MACHINE_SESSIONS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/state_machine.h"

namespace lockstep::runtime {

using SessionId = uint64_t;  // The name (epoch.h) of the entry that registered it.

// ---- Commands, as SessionMachine understands them. `millis` is when they are proposed: anything, since the leader's
// node puts its own in place of it.

std::string EncodePlainCommand(int64_t millis, std::string_view command);
// Begins a session that ends after `ttl_millis` of silence.
std::string EncodeRegisterSession(int64_t millis, int64_t ttl_millis);
// Command `sequence` of a session, numbered upwards from 1; `first_open` is the first one whose reply the client still
// wants: those before it are forgotten.
std::string EncodeSessionCommand(int64_t millis, SessionId session, uint64_t sequence, uint64_t first_open,
                                 std::string_view command);
std::string EncodeEndSession(int64_t millis, SessionId session);
// Raises the cluster version. Only the leader's node proposes this command (group/cluster_version.h).
std::string EncodeClusterVersion(uint32_t version);

// Returns true if `bytes` have the form of one of the first four commands. Other bytes may have it by chance.
bool IsSessionCommand(std::string_view bytes);
// Returns true if `bytes` come from one of the first four functions and have not been proposed yet. Those functions put
// a 20-bit mark above the time, which tells their results from a program's own binary commands.
bool IsMarkedSessionCommand(std::string_view bytes);
// Returns the session that a command of EncodeSessionCommand or EncodeEndSession names, and otherwise 0.
SessionId SessionOfCommand(std::string_view bytes);
// Returns true if `bytes` are a command of EncodeRegisterSession.
bool RegistersSession(std::string_view bytes);
// Returns the bytes that turn a snapshot of a machine into one of a new SessionMachine around it, when put in front.
std::string EmptySessionTable();
// Returns true if these notes of a state on disk were written by a SessionMachine.
bool HasSessionNotes(std::span<const Note> notes);

// The reply inside a reply of SessionMachine; of EncodeRegisterSession the new session's id as text.
// Errors: NotFound if the session has ended (whether the command had taken effect before is not known); AlreadyExists
// if it took effect and its reply is forgotten; ResourceExhausted if too many sessions, or commands of one, are open;
// InvalidArgument for a command that is none.
absl::StatusOr<std::string> DecodeSessionReply(std::string_view reply);

// The numbers of one client's session. Not for use by several threads.
class SessionClient {
 public:
  explicit SessionClient(SessionId session) : session_(session) {}
  // The number of the next command. It is to be sent, unchanged, until it is answered.
  uint64_t Begin();
  std::string Encode(uint64_t sequence, int64_t millis, std::string_view command) const;
  // The command has been answered.
  void End(uint64_t sequence) { open_.erase(sequence); }

 private:
  const SessionId session_;
  uint64_t last_ = 0;
  std::set<uint64_t> open_;
};

// ---- The state machine around another one.

// The same on every node, for good: changing them takes a new kind of command.
inline constexpr size_t kSessionsMax = 100'000;
inline constexpr size_t kOpenCommandsMax = 1024;

class SessionMachine final : public ForwardingMachine, private TimedCommands, private DurableMachine {
 public:
  // `supported_version` is the newest version of `inner`'s commands and state that this program knows. Raise it in
  // each release that adds or changes a command, and let `inner` behave as before until Command::cluster_version has
  // reached it. A node stops, or refuses to start, if its cluster's version is higher.
  explicit SessionMachine(StateMachine& inner, uint16_t supported_version = 0)
      : ForwardingMachine(inner), supported_version_(supported_version) {}

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override;
  // Applies all of the commands: a session's reply is recorded together with its command.
  size_t ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) override {
    Apply(commands, replies);
    return commands.size();
  }
  std::function<void()> Prefetch(std::span<const Command> commands) override;
  std::unique_ptr<SnapshotSource> Freeze() override;
  absl::Status Restore(SnapshotSource& source) override;
  TimedCommands* timed() override { return this; }
  DurableMachine* durable() override { return inner_.durable() != nullptr ? this : nullptr; }
  SessionMachine* session_machine() override { return this; }

  size_t session_count() const { return sessions_.size(); }
  // Within the inner machine's Apply, this is the Command::log_millis of all commands of that call.
  int64_t log_millis() const override { return log_millis_; }
  // These two may be called from any thread.
  uint32_t supported_version() const { return supported_version_; }
  uint32_t cluster_version() const { return cluster_version_; }

 private:
  struct Session {
    int64_t ttl_millis = 0;
    int64_t active_millis = 0;  // Log time of its last command.
    uint64_t first_open = 1;
    std::map<uint64_t, std::string> replies;  // Of commands from first_open on that have taken effect.
  };
  // A command on its way to the inner machine.
  struct Pending {
    size_t reply = 0;       // Its place among the replies.
    SessionId session = 0;  // 0: of none.
    uint64_t sequence = 0;
  };

  // Of a state on disk. A session is a note, and so is the log's time.
  absl::StatusOr<LogPosition> Open(std::vector<Note>& notes) override;
  absl::Status Commit(LogPosition last, std::span<const Note> notes) override;
  std::function<absl::Status()> Sync() override { return inner_.durable()->Sync(); }
  absl::Status Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) override;
  std::string checkpoint_form() const override { return inner_.durable()->checkpoint_form(); }
  std::function<absl::StatusOr<Copied>()> Copy() override { return inner_.durable()->Copy(); }
  absl::Status RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) override;
  std::vector<Note> ChangedNotes() const;
  // Takes its own ones out of `all`; `others` gets the rest.
  absl::Status TakeNotes(std::vector<Note> all, std::vector<Note>& others);

  std::string ProposedAt(int64_t millis, std::string_view command) const override;
  SessionMachine* AsSessionMachine() override { return this; }
  void ApplyOne(const Command& command, std::vector<std::string>& replies);
  void ApplyOfSession(const Command& command, std::string_view body, std::vector<std::string>& replies);
  std::string Register(SessionId id, std::string_view body);
  void Pass(const Command& command, std::string_view bytes, Pending pending, std::vector<std::string>& replies);
  void Flush(std::vector<std::string>& replies);
  void AdvanceTime(int64_t millis);
  void RaiseClusterVersion(uint32_t version, std::vector<std::string>& replies);
  absl::Status CheckVersion(uint64_t version) const;
  void Clear();
  void Change(SessionId id);
  void Touch(SessionId id, Session& session);
  void End(SessionId id);
  static void EncodeSession(SessionId id, const Session& session, std::string& table);
  bool DecodeSession(std::string_view& in);
  std::string EncodeTable() const;
  bool DecodeTable(std::string_view bytes);
  absl::StatusOr<std::string> ReadTable(SnapshotSource& source);

  const uint32_t supported_version_;
  std::atomic<uint32_t> cluster_version_ = 0;
  int64_t log_millis_ = 0;
  std::map<SessionId, Session> sessions_;
  std::set<std::pair<int64_t, SessionId>> by_end_;  // When each session ends if nothing comes.
  std::vector<Command> passing_;
  std::vector<Pending> pending_;
  std::set<SessionId> changed_;  // Since the last Commit, if there are any.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_SESSIONS_H_
