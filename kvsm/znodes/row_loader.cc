#include "kvsm/znodes/row_loader.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "kvsm/znodes/path.h"

namespace lockstep::znodes {
namespace {

constexpr size_t kNameBytesInErrorMax = 200;
constexpr const char* kMalformedRow = "is malformed";

}  // namespace

absl::Status RowLoader::Add(std::string_view name, std::string_view value) {
  if (!status_.ok()) return status_;
  tables_.work.Spend(1);
  tables_.work.SpendBytes(name.size() + value.size());
  if (const char* const problem = AddRow(name, value)) {
    const std::string shown = absl::CHexEscape(std::string(name.substr(0, kNameBytesInErrorMax)));
    status_ = absl::DataLossError(absl::StrCat("the znode row \"", shown, "\" ", problem));
  }
  last_name_ = name;
  return status_;
}

absl::Status RowLoader::Finish() const {
  if (!status_.ok()) return status_;
  for (const std::string_view path : {kRootPath, kSystemPath, kConfigPath, kQuotaPath}) {
    if (tables_.tree.Find(path) == nullptr) {
      return absl::DataLossError(absl::StrCat("the znode rows lack the node ", std::string(path)));
    }
  }
  if (tables_.sessions.HasUnusedLease()) return absl::DataLossError("the znode rows have a lease without sessions");
  return absl::OkStatus();
}

const char* RowLoader::AddRow(std::string_view name, std::string_view value) {
  if (last_name_.empty()) {
    if (name != kHeadRowName) return "is not preceded by the head row";
    const std::optional<HeadRow> head = DecodeHeadRow(name, value);
    if (!head.has_value()) return "is malformed, or has the format of a later release";
    tables_.head = *head;
    return nullptr;
  }
  if (name <= last_name_) return "is out of order";
  if (const std::optional<TreeRowName> row = ParseTreeRowName(name)) {
    return row->is_branch ? AddBranch(row->key, value) : AddNode(row->key, value);
  }
  if (const std::optional<SessionId> id = ParseIdRowName(kSessionTag, name)) {
    const std::optional<SessionRow> session = ParseSessionValue(*id, value);
    if (!session.has_value()) return kMalformedRow;
    tables_.sessions.LoadSession(*session);
    return nullptr;
  }
  if (const std::optional<OwnerId> owner = ParseIdRowName(kLeaseTag, name)) {
    const std::optional<int64_t> deadline_millis = ParseLeaseValue(value);
    if (!deadline_millis.has_value()) return kMalformedRow;
    tables_.sessions.LoadLease(*owner, *deadline_millis);
    return nullptr;
  }
  return "is of an unknown kind";
}

const char* RowLoader::AddNode(const TreeKey& key, std::string_view value) {
  if (!IsValidPath(key.path) || DepthOf(key.path) != key.depth) return "has an invalid path";
  const std::optional<NodeValue> fields = ParseNodeValue(value);
  if (!fields.has_value()) return kMalformedRow;
  if (fields->kind != NodeKind::kPersistent && IsSystemPath(key.path)) return "is a system node that is not persistent";
  if (fields->kind == NodeKind::kEphemeral && tables_.sessions.Find(fields->session_or_ttl) == nullptr) {
    return "is an ephemeral node without its session";
  }
  if (key.depth > 0) {
    const std::string_view parent_path = ParentPath(key.path);
    if (last_parent_ == nullptr || last_parent_->path() != parent_path) last_parent_ = tables_.tree.Find(parent_path);
    if (last_parent_ == nullptr) return "has no parent";
    if (last_parent_->kind() == NodeKind::kEphemeral) return "has an ephemeral parent";
  }
  Node::Pointer node = Node::New(key.path, fields->kind, fields->data);
  node->acl = tables_.tree.acls().Intern(fields->acl);
  if (!node->acl.has_value()) return "has a malformed ACL";
  node->czxid = fields->stat.czxid;
  node->mzxid = fields->stat.mzxid;
  node->ctime = fields->stat.ctime;
  node->mtime = fields->stat.mtime;
  node->version = fields->stat.version;
  node->aversion = fields->stat.aversion;
  node->session_or_ttl = fields->session_or_ttl;
  last_node_ = &tables_.tree.LoadNode(last_parent_, std::move(node));
  return nullptr;
}

const char* RowLoader::AddBranch(const TreeKey& key, std::string_view value) {
  if (last_node_ == nullptr || last_node_->depth() != key.depth || last_node_->path() != key.path) {
    return "belongs to no node";
  }
  const std::optional<BranchValue> branch = ParseBranchValue(value);
  if (!branch.has_value() || branch->IsDefault(last_node_->czxid)) return kMalformedRow;
  tables_.tree.LoadBranch(*last_node_, *branch);
  return nullptr;
}

}  // namespace lockstep::znodes
