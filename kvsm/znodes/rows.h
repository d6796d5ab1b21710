// A State is stored as a set of rows, each with a name and a non-empty value. The disk engine, snapshots, backups and
// the state hash all use these rows. This file encodes them for programs that build a state from other data.
#ifndef LOCKSTEP_KVSM_ZNODES_ROWS_H_
#define LOCKSTEP_KVSM_ZNODES_ROWS_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::znodes {

using RowVisitor = absl::FunctionRef<void(std::string_view name, std::string_view value)>;

struct HeadRow {
  Zxid zxid = 0;  // Holds the last zxid that was assigned.
  // Holds the state machine's logical clock, on which all deadlines are measured. It advances with the timestamps of
  // the log's commands, but never goes back.
  int64_t clock_millis = 0;
  // Holds the log timestamp of the command that last updated `clock_millis`, or -1 before the first command. The next
  // command advances `clock_millis` by the time that has passed since this timestamp.
  int64_t log_millis = -1;
};

struct SessionRow {
  SessionId id = 0;
  Password password{};
  int32_t timeout_millis = 0;
  // Identifies the server that holds the session. It is 0 for a session that was imported from ZooKeeper, which
  // expires unless its client resumes it.
  OwnerId owner = 0;
  int64_t epoch = 1;
  // Holds the sequence number of the session's last write since its client created or last resumed it.
  int64_t last_number = 0;
};

enum class NodeKind : uint8_t { kPersistent = 0, kEphemeral = 1, kContainer = 2, kTtl = 3 };

struct NodeRow {
  std::string_view path;
  std::optional<std::string_view> data;
  std::vector<Acl> acl;
  NodeKind kind = NodeKind::kPersistent;
  // The Stat fields cversion, data_length and child_count are ignored, because they are computed from other data.
  Stat stat;
  // The next sequential child gets this number. ZooKeeper's files store it as the cversion.
  int32_t children_created = 0;
  int64_t ttl_millis = 0;
};

// Each of these functions passes the rows of one record to `visitor`. State::Loader accepts rows in the order of their
// names.
void EncodeRows(const HeadRow& head, RowVisitor visitor);
void EncodeRows(const SessionRow& session, RowVisitor visitor);
void EncodeRows(const NodeRow& node, RowVisitor visitor);

// Returns nothing if the row is not a well-formed head row of this format.
std::optional<HeadRow> DecodeHeadRow(std::string_view name, std::string_view value);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_ROWS_H_
