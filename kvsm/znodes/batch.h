// A batch is the body of a CommandKind::kZnodes log entry. It holds what one server collected from its connections in
// one event loop iteration. All fields are encoded in Jute, ZooKeeper's serialization format.
//
//     batch    | no_space | owner | sequence | lease_millis | wall_millis | record ... |
//     record   | 1, Open |  or  | 2, Write or Note |  or  | 3, Expire |
//
// The server that accepted a session's latest connection is the session's owner. Every batch, even an empty one, renews
// its owner's lease. While the lease is valid, only the owner expires its sessions, when their clients fall silent.
// After it has lapsed, each session expires one session timeout later, as measured by the timestamps in the log. Pings
// therefore need no log entry.
#ifndef LOCKSTEP_KVSM_ZNODES_BATCH_H_
#define LOCKSTEP_KVSM_ZNODES_BATCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

// An OwnerId identifies one server process, and changes when the server restarts. It is drawn at random, and is never
// 0. Servers of releases up to 0.3.0 have positive ids, and rely on each new leader to extend their leases. Later ones
// have negative ids, and do not.
using OwnerId = int64_t;

// An extension (State::ExtendLeases) leaves at least this much time on every lease.
inline constexpr int64_t kLeaseExtensionMillis = 3000;

struct BatchHeader {
  bool no_space = false;  // The leader's disk is full, so requests that add data fail with kNoSpace.
  OwnerId owner = 0;
  int64_t sequence = 0;  // The sending server recognizes its own batch by this number. The state machine ignores it.
  int32_t lease_millis = 0;
  int64_t wall_millis = 0;  // The nodes that the batch changes get this time as their ctime or mtime.
};

// Open creates or resumes a session. If it succeeds, the server that sent the batch becomes the session's owner, the
// timeout is replaced, and the session's epoch is incremented, which fences off writes from earlier connections. It
// fails if a new session's id is already in use, or if the session to resume has ended or the password is wrong.
struct Open {
  // The sending server finds the client's connection by this number. The state machine ignores it.
  int64_t connection = 0;
  bool is_new = false;
  SessionId session = 0;
  Password password{};
  int32_t timeout_millis = 0;
};

// Write carries a client request that is replicated through the log (IsWrite). It takes effect only if `epoch` is the
// session's current epoch and `number` is the next sequence number in that epoch, counting from 1. A request that fails
// also uses up its sequence number.
struct Write {
  SessionId session = 0;
  int64_t epoch = 0;
  int64_t number = 0;
  std::string_view identities;  // Holds the client's identities, encoded by JuteWriter::Ids.
  OpCode op = OpCode::kCheck;
  std::string_view body;
};

// Expire ends a session whose client was silent for its timeout, unless the session has since been resumed (new epoch).
struct Expire {
  SessionId session = 0;
  int64_t epoch = 0;
};

// A Note tells the other servers something, and has no effect on the state. It is encoded as a ping's Write for session
// 0, with the epoch and number 0 and no identities, which has no effect in any release.
struct Note {
  std::string_view body;
};

using Record = std::variant<Open, Write, Expire, Note>;

void AppendBatchHeader(const BatchHeader& header, std::string& batch);
void AppendRecord(const Record& record, std::string& batch);

// These functions return nullopt if the input is malformed. The views in a record point into the reader's input.
std::optional<BatchHeader> TakeBatchHeader(JuteReader& in);
std::optional<Record> TakeRecord(JuteReader& in);

// Returns true if `batch` is a header followed by complete records.
bool IsWellFormedBatch(std::string_view batch);

// Returns a copy of `batch` in which the header's `no_space` flag is set. Requires: `batch` is well-formed.
std::string WithNoSpace(std::string_view batch);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_BATCH_H_
