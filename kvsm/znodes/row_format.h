// This file defines the names and values of rows. Integers in names are big-endian, and those in values are varints.
//
//     row      name                  value
//     head     "h"                   format version, zxid, clock, log time + 1
//     lease    "l" owner             deadline
//     session  "s" id                timeout, owner, epoch, last number, password
//     node     "t" depth path        kind, is data null, czxid, mzxid, ctime, mtime, version, aversion,
//                                    session or TTL, size of ACL, ACL, data
//     branch   "t" depth path NUL    children created, pzxid, deadline
//
// When rows are sorted by name, every row comes after the rows that it refers to. A node has a branch row only if one
// of that row's fields differs from its default. The row is separate so that creating a child does not rewrite the
// parent's data.
#ifndef LOCKSTEP_KVSM_ZNODES_ROW_FORMAT_H_
#define LOCKSTEP_KVSM_ZNODES_ROW_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kvsm/znodes/rows.h"

namespace lockstep::znodes {

inline constexpr uint64_t kRowFormatVersion = 1;

inline constexpr std::string_view kHeadRowName = "h";
inline constexpr char kLeaseTag = 'l';
inline constexpr char kSessionTag = 's';
inline constexpr char kTreeTag = 't';

// Times, TTLs and timeouts are limited so that no sum of them overflows.
inline constexpr int64_t kClockMillisMax = int64_t{1} << 60;
inline constexpr int64_t kTtlMillisMax = (int64_t{1} << 40) - 1;

// A container node is deleted only after it has been empty for this long, so that a client that is about to create a
// child in it does not fail.
inline constexpr int64_t kContainerGraceMillis = 10'000;

// A TreeKey orders nodes by depth and then by path, like the names of their rows. The children of a node are therefore
// adjacent to each other, and come later than the node.
struct TreeKey {
  uint32_t depth = 0;
  std::string_view path;
};

struct TreeRowName {
  TreeKey key;
  bool is_branch = false;
};

struct NodeValue {
  NodeKind kind = NodeKind::kPersistent;
  Stat stat;  // Of the Stat fields, only czxid, mzxid, ctime, mtime, version and aversion are stored.
  int64_t session_or_ttl = 0;
  std::string_view acl;  // Holds the Jute encoding of the ACL.
  std::optional<std::string_view> data;
};

struct BranchValue {
  int32_t children_created = 0;
  Zxid pzxid = 0;
  int64_t due_millis = 0;

  // Returns true if all fields have the defaults for a node created at `czxid`. Such a node needs no branch row.
  bool IsDefault(Zxid czxid) const { return children_created == 0 && pzxid == czxid && due_millis == 0; }
};

// These functions replace the contents of `name` with a row's name.
void SetIdRowName(char tag, int64_t id, std::string& name);
void SetTreeRowName(const TreeRowName& row, std::string& name);

// These functions return nullopt if `name` is malformed or belongs to another kind of row. They do not check paths.
std::optional<int64_t> ParseIdRowName(char tag, std::string_view name);
std::optional<TreeRowName> ParseTreeRowName(std::string_view name);

// These functions replace the contents of `value` with a row's encoded value.
void SetHeadValue(const HeadRow& head, std::string& value);
void SetLeaseValue(int64_t deadline_millis, std::string& value);
void SetSessionValue(const SessionRow& session, std::string& value);
void SetNodeValue(const NodeValue& node, std::string& value);
void SetBranchValue(const BranchValue& branch, std::string& value);

// These functions return nullopt if `value` is malformed or a field is out of its range.
std::optional<int64_t> ParseLeaseValue(std::string_view value);
std::optional<SessionRow> ParseSessionValue(SessionId id, std::string_view value);
std::optional<NodeValue> ParseNodeValue(std::string_view value);
std::optional<BranchValue> ParseBranchValue(std::string_view value);

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_ROW_FORMAT_H_
