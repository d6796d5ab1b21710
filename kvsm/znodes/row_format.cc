#include "kvsm/znodes/row_format.h"

#include <algorithm>
#include <initializer_list>
#include <limits>

#include "base/byte_reader.h"
#include "base/varint.h"
#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

// Stored counters may not exceed this value, so that incrementing them can never overflow.
constexpr int64_t kCounterMax = int64_t{1} << 62;
constexpr int64_t kDeadlineMax = kClockMillisMax + kTtlMillisMax;

void SetVarints(std::initializer_list<int64_t> numbers, std::string& value) {
  value.clear();
  for (const int64_t number : numbers) AppendVarint(value, static_cast<uint64_t>(number));
}

// FieldReader parses the fields of a row's value in order. Once a field is missing or out of range, ok() is false.
class FieldReader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  int64_t Between(int64_t min, int64_t max) {
    const auto number = static_cast<int64_t>(Varint());
    return Require(number >= min && number <= max) ? number : min;
  }
  int64_t Long() { return Between(std::numeric_limits<int64_t>::min(), std::numeric_limits<int64_t>::max()); }
  int32_t Int() {
    return static_cast<int32_t>(Between(std::numeric_limits<int32_t>::min(), std::numeric_limits<int32_t>::max()));
  }
};

}  // namespace

// ---- Encoding and parsing row names.

void SetIdRowName(char tag, int64_t id, std::string& name) {
  name.assign(1, tag);
  JuteWriter(name).Long(id);
}

void SetTreeRowName(const TreeRowName& row, std::string& name) {
  name.assign(1, kTreeTag);
  JuteWriter(name).Int(static_cast<int32_t>(row.key.depth));
  name.append(row.key.path);
  if (row.is_branch) name.push_back('\0');
}

std::optional<int64_t> ParseIdRowName(char tag, std::string_view name) {
  if (name.size() != 1 + sizeof(int64_t) || name.front() != tag) return std::nullopt;
  return JuteReader(name.substr(1)).Long();
}

std::optional<TreeRowName> ParseTreeRowName(std::string_view name) {
  if (!name.starts_with(kTreeTag)) return std::nullopt;
  JuteReader in(name.substr(1));
  TreeRowName row;
  row.key.depth = static_cast<uint32_t>(in.Int());
  row.key.path = in.rest();
  if (row.key.path.empty()) return std::nullopt;
  row.is_branch = row.key.path.back() == '\0';
  if (row.is_branch) row.key.path.remove_suffix(1);
  return row;
}

// ---- Values.

void SetHeadValue(const HeadRow& head, std::string& value) {
  SetVarints({kRowFormatVersion, head.zxid, head.clock_millis, head.log_millis + 1}, value);
}

std::optional<HeadRow> DecodeHeadRow(std::string_view name, std::string_view value) {
  if (name != kHeadRowName) return std::nullopt;
  FieldReader in(value);
  in.Between(kRowFormatVersion, kRowFormatVersion);
  HeadRow head;
  head.zxid = in.Between(0, kCounterMax);
  head.clock_millis = in.Between(0, kClockMillisMax);
  head.log_millis = in.Between(0, kClockMillisMax + 1) - 1;
  if (!in.done()) return std::nullopt;
  return head;
}

void SetLeaseValue(int64_t deadline_millis, std::string& value) { SetVarints({deadline_millis}, value); }

std::optional<int64_t> ParseLeaseValue(std::string_view value) {
  FieldReader in(value);
  const int64_t deadline_millis = in.Between(0, kDeadlineMax);
  if (!in.done()) return std::nullopt;
  return deadline_millis;
}

void SetSessionValue(const SessionRow& session, std::string& value) {
  SetVarints({session.timeout_millis, session.owner, session.epoch, session.last_number}, value);
  value.append(session.password.data(), session.password.size());
}

std::optional<SessionRow> ParseSessionValue(SessionId id, std::string_view value) {
  FieldReader in(value);
  SessionRow session{.id = id};
  session.timeout_millis = static_cast<int32_t>(in.Between(1, std::numeric_limits<int32_t>::max()));
  session.owner = in.Long();
  session.epoch = in.Between(1, kCounterMax);
  session.last_number = in.Between(0, kCounterMax);
  if (!in.ok() || id == 0 || in.rest().size() != session.password.size()) return std::nullopt;
  std::ranges::copy(in.rest(), session.password.begin());
  return session;
}

// Most znodes have the ACL that grants everything to anyone, so that ACL is stored as an empty string.
void SetNodeValue(const NodeValue& node, std::string& value) {
  const std::string_view acl = node.acl == OpenAclEncoding() ? std::string_view() : node.acl;
  const Stat& stat = node.stat;
  SetVarints({static_cast<int64_t>(node.kind), node.data.has_value() ? 0 : 1, stat.czxid, stat.mzxid, stat.ctime,
              stat.mtime, stat.version, stat.aversion, node.session_or_ttl, static_cast<int64_t>(acl.size())},
             value);
  value.append(acl);
  if (node.data.has_value()) value.append(*node.data);
}

std::optional<NodeValue> ParseNodeValue(std::string_view value) {
  FieldReader in(value);
  NodeValue node;
  node.kind = static_cast<NodeKind>(in.Between(0, static_cast<int64_t>(NodeKind::kTtl)));
  const bool is_data_null = in.Between(0, 1) == 1;
  node.stat.czxid = in.Long();
  node.stat.mzxid = in.Long();
  node.stat.ctime = in.Long();
  node.stat.mtime = in.Long();
  node.stat.version = in.Int();
  node.stat.aversion = in.Int();
  node.session_or_ttl = node.kind == NodeKind::kEphemeral ? in.Long()
                        : node.kind == NodeKind::kTtl     ? in.Between(1, kTtlMillisMax)
                                                          : in.Between(0, 0);
  node.acl = in.Sized();
  if (node.acl.empty()) node.acl = OpenAclEncoding();
  if (!is_data_null) node.data = in.rest();
  if (is_data_null ? !in.done() : !in.ok()) return std::nullopt;
  return node;
}

void SetBranchValue(const BranchValue& branch, std::string& value) {
  SetVarints({branch.children_created, branch.pzxid, branch.due_millis}, value);
}

std::optional<BranchValue> ParseBranchValue(std::string_view value) {
  FieldReader in(value);
  BranchValue branch;
  branch.children_created = in.Int();
  branch.pzxid = in.Long();
  branch.due_millis = in.Between(0, kDeadlineMax);
  if (!in.done()) return std::nullopt;
  return branch;
}

// ---- Encoding the head, a session or a znode as rows (names and values).

void EncodeRows(const HeadRow& head, RowVisitor visitor) {
  std::string value;
  SetHeadValue(head, value);
  visitor(kHeadRowName, value);
}

void EncodeRows(const SessionRow& session, RowVisitor visitor) {
  std::string name;
  std::string value;
  SetIdRowName(kSessionTag, session.id, name);
  SetSessionValue(session, value);
  visitor(name, value);
}

// Deadlines are measured on the state machine's clock (HeadRow::clock_millis), which starts at 0 in a newly built
// state. A node's deadline therefore equals its TTL, and a container's deadline equals its grace period.
void EncodeRows(const NodeRow& node, RowVisitor visitor) {
  std::string acl;
  JuteWriter(acl).Acls(node.acl);
  NodeValue fields{.kind = node.kind, .stat = node.stat, .acl = acl, .data = node.data};
  BranchValue branch{.children_created = node.children_created, .pzxid = node.stat.pzxid};
  if (node.kind == NodeKind::kEphemeral) fields.session_or_ttl = node.stat.ephemeral_owner;
  if (node.kind == NodeKind::kTtl) fields.session_or_ttl = branch.due_millis = node.ttl_millis;
  if (node.kind == NodeKind::kContainer && node.children_created != 0) branch.due_millis = kContainerGraceMillis;

  const TreeKey key{DepthOf(node.path), node.path};
  std::string name;
  std::string value;
  SetTreeRowName({key, /*is_branch=*/false}, name);
  SetNodeValue(fields, value);
  visitor(name, value);
  if (branch.IsDefault(node.stat.czxid)) return;
  SetTreeRowName({key, /*is_branch=*/true}, name);
  SetBranchValue(branch, value);
  visitor(name, value);
}

}  // namespace lockstep::znodes
