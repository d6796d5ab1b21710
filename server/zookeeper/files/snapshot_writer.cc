#include "server/zookeeper/files/snapshot_writer.h"

#include <algorithm>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/path.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "server/zookeeper/files/conversion.h"
#include "server/zookeeper/files/stream.h"

namespace lockstep::zookeeper::files {
namespace {

constexpr int32_t kSnapshotVersion = 2;
constexpr int64_t kDatabaseId = -1;
constexpr size_t kDefaultJuteBufferBytes = (1 << 20) - 1;
constexpr size_t kRememberedAclOverheadBytes = 96;

int64_t EncodeOwner(const znodes::NodeValue& node) {
  if (node.kind == znodes::NodeKind::kContainer) return kContainerOwner;
  return node.kind == znodes::NodeKind::kTtl ? kTtlOwnerMark | node.session_or_ttl : node.session_or_ttl;
}

bool NamesIpv6(const znodes::Acl& entry) { return entry.id.scheme == "ip" && entry.id.id.contains(':'); }

}  // namespace

absl::Status SnapshotWriter::AddRow(std::string_view name, std::string_view value) {
  if (name <= last_name_ || !TryAddRow(name, value)) {
    return absl::DataLossError(absl::StrCat("the znode row \"", absl::CHexEscape(std::string(name.substr(0, 200))),
                                            "\" is malformed, or has the format of a later release"));
  }
  last_name_ = name;
  return absl::OkStatus();
}

bool SnapshotWriter::TryAddRow(std::string_view name, std::string_view value) {
  if (last_name_.empty()) {
    const std::optional<znodes::HeadRow> head = znodes::DecodeHeadRow(name, value);
    last_zxid_ = head.value_or(znodes::HeadRow()).zxid;
    return head.has_value();
  }
  // ZooKeeper has no leases: it gives every session a full timeout when it starts.
  if (znodes::ParseIdRowName(znodes::kLeaseTag, name).has_value()) return true;
  if (const auto id = znodes::ParseIdRowName(znodes::kSessionTag, name)) {
    const std::optional<znodes::SessionRow> session = znodes::ParseSessionValue(*id, value);
    if (!session.has_value()) return false;
    const bool is_former = znodes::IsFormer(*session);
    const Session& added =
        sessions_[*id] = {session->timeout_millis, !is_former && session->password == PasswordOf(*id)};
    // Its client may hold a lock that an earlier recovery has lost.
    if (is_former) AddLockHolder(added);
    if (!added.is_resumable) return true;
    znodes::JuteWriter(sections_[kSessions]).Long(*id).Int(session->timeout_millis);
    ++resumable_sessions_;
    return true;
  }
  const std::optional<znodes::TreeRowName> row = znodes::ParseTreeRowName(name);
  if (!row.has_value() || !znodes::IsValidPath(row->key.path)) return false;
  if (row->is_branch) {
    const std::optional<znodes::BranchValue> branch = znodes::ParseBranchValue(value);
    if (!branch.has_value() || row->key.path != path_) return false;
    EndNode(&*branch);
    return true;
  }
  if (!znodes::ParseNodeValue(value).has_value()) return false;
  EndNode(nullptr);
  path_ = row->key.path;
  value_ = value;
  return true;
}

void SnapshotWriter::EndNode(const znodes::BranchValue* branch) {
  if (path_.empty()) return;
  const std::string path = std::exchange(path_, {});
  znodes::NodeValue node = znodes::ParseNodeValue(value_).value_or(znodes::NodeValue());
  const bool is_ephemeral = node.kind == znodes::NodeKind::kEphemeral;
  // This node lists our members. An ensemble fills it again.
  if (path == znodes::kConfigPath) node.data = "";
  const znodes::Stat& stat = node.stat;
  znodes::JuteWriter out(sections_[is_ephemeral ? kEphemerals : kNodes]);
  out.String(path == znodes::kRootPath ? "" : path).Buffer(node.data).Long(NumberOf(node.acl));
  out.Long(stat.czxid).Long(stat.mzxid).Long(stat.ctime).Long(stat.mtime);
  out.Int(stat.version).Int(branch != nullptr ? branch->children_created : 0).Int(stat.aversion);
  out.Long(EncodeOwner(node)).Long(branch != nullptr ? branch->pzxid : stat.czxid);
  ++(is_ephemeral ? ephemerals_ : nodes_);
  field_bytes_max_ = std::max({field_bytes_max_, path.size(), node.data.value_or("").size()});
  if (is_ephemeral) {
    if (const auto owner = sessions_.find(node.session_or_ttl); owner != sessions_.end()) AddLockHolder(owner->second);
    ephemeral_bytes_[static_cast<uint64_t>(node.session_or_ttl) % ephemeral_bytes_.size()] +=
        sizeof(int32_t) + path.size();
  }
  if (node.kind == znodes::NodeKind::kTtl) ttl_nodes_.Add(path);
  if (std::ranges::any_of(znodes::JuteReader(node.acl).Acls(), NamesIpv6)) ipv6_acls_.Add(path);
}

void SnapshotWriter::AddLockHolder(const Session& session) {
  holder_millis_max_ = std::max(holder_millis_max_, session.timeout_millis);
  if (!session.is_resumable) keeps_sessions_ = false;
}

int64_t SnapshotWriter::NumberOf(std::string_view acl) {
  if (const auto known = acl_numbers_.find(acl); known != acl_numbers_.end()) return known->second;
  if (acl_bytes_ > acl_bytes_max_) {
    acl_numbers_.clear();
    acl_bytes_ = 0;
  }
  acl_bytes_ += acl.size() + kRememberedAclOverheadBytes;
  acl_numbers_.emplace(acl, ++acls_);
  znodes::JuteWriter(sections_[kAcls]).Long(acls_);
  sections_[kAcls] += acl;
  return acls_;
}

absl::Status SnapshotWriter::EndRows() {
  EndNode(nullptr);
  return nodes_ > 0 ? absl::OkStatus() : absl::DataLossError("the znode rows lack the root node");
}

void SnapshotWriter::Assemble(absl::FunctionRef<void(size_t section, Append)> copy, Append out) const {
  uint32_t checksum = 1;
  const auto append = [&](std::string_view bytes) {
    checksum = ExtendAdler32(checksum, bytes);
    out(bytes);
  };
  std::string fields(kSnapshotMagic);
  znodes::JuteWriter writer(fields);
  writer.Int(kSnapshotVersion).Long(kDatabaseId).Int(static_cast<int32_t>(sessions()));
  append(std::exchange(fields, {}));
  if (keeps_sessions_) copy(kSessions, append);
  writer.Int(acls_);
  append(std::exchange(fields, {}));
  copy(kAcls, append);
  copy(kNodes, append);
  // An ephemeral node has no children, so it may come last.
  if (keeps_sessions_) copy(kEphemerals, append);
  writer.String("/");
  append(std::exchange(fields, {}));
  writer.Long(checksum).String("/");
  out(fields);
}

std::vector<std::string> SnapshotWriter::Warnings() const {
  std::vector<std::string> warnings;
  if (const int64_t left_out = std::ssize(sessions_) - sessions(); left_out > 0) {
    warnings.push_back(absl::StrCat(
        left_out, " of ", sessions_.size(),
        " sessions cannot be resumed, because ZooKeeper knows only the passwords of sessions that it opened. They are "
        "left out with their ephemeral nodes, and their clients are told that they have expired"));
  }
  if (field_bytes_max_ > kDefaultJuteBufferBytes) {
    warnings.push_back(
        absl::StrCat("a node has ", field_bytes_max_, " bytes: start ZooKeeper with a larger jute.maxbuffer"));
  }
  if (keeps_sessions_ && std::ranges::max(ephemeral_bytes_) > kDefaultJuteBufferBytes) {
    warnings.emplace_back(
        "set closeSessionTxn.enabled=false in zoo.cfg before the first start: a session has so many ephemeral nodes "
        "that ZooKeeper could not read the transaction that ends it, and would stop for good");
  }
  ttl_nodes_.Report(
      "set extendedTypesEnabled=true in zoo.cfg before the first start, or ZooKeeper's leader deletes the TTL nodes "
      "with their children",
      warnings);
  ipv6_acls_.Report("ACL entries with IPv6 addresses match no client in ZooKeeper 3.8", warnings);
  return warnings;
}

}  // namespace lockstep::zookeeper::files
