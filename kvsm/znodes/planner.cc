#include "kvsm/znodes/planner.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "kvsm/znodes/path.h"
#include "kvsm/znodes/quota.h"

namespace lockstep::znodes {
namespace {

constexpr size_t kShortAclMax = 4;

// Returns true if the path has a slash and no NUL, which is enough for a create or delete to look up the parent. The
// path is fully validated later.
bool HasParentPath(std::string_view path) { return path.contains('/') && !path.contains('\0'); }

bool IsVersionMatch(int32_t expected, int32_t actual) { return expected == kAnyVersion || expected == actual; }

bool IsSequential(CreateMode mode) {
  return mode == CreateMode::kPersistentSequential || mode == CreateMode::kEphemeralSequential ||
         mode == CreateMode::kPersistentSequentialWithTtl;
}

bool IsBelowQuotaPath(std::string_view path) {
  return path.starts_with(kQuotaPath) && path.substr(kQuotaPath.size()).starts_with('/');
}

}  // namespace

Error Planner::Plan(const Operation& operation, Step& step) {
  step.operation = &operation;
  if (IsCreate(operation.op)) return PlanCreate(operation, step);
  if (operation.op == OpCode::kDelete) return PlanDelete(operation, step);
  if (operation.op == OpCode::kSetAcl) return PlanSetAcl(operation, step);
  return PlanSetDataOrCheck(operation, step);
}

// Returns the kind of znode that a create request makes. Clients normally send an opcode and a create mode that agree.
// If they disagree, the opcode decides whether the znode is a container. Within a multi, the mode decides instead.
std::optional<NodeKind> Planner::KindOf(const Operation& create) const {
  const auto mode = static_cast<CreateMode>(create.mode);
  if (mode < CreateMode::kPersistent || mode > CreateMode::kPersistentSequentialWithTtl) return std::nullopt;
  if (mode == CreateMode::kPersistentWithTtl || mode == CreateMode::kPersistentSequentialWithTtl) {
    if (create.ttl_millis <= 0 || create.ttl_millis > kTtlMillisMax) return std::nullopt;
    return NodeKind::kTtl;
  }
  if (!options_.is_multi && create.op == OpCode::kCreateTtl) return std::nullopt;
  if (options_.is_multi ? mode == CreateMode::kContainer : create.op == OpCode::kCreateContainer) {
    return NodeKind::kContainer;
  }
  const bool is_ephemeral = mode == CreateMode::kEphemeral || mode == CreateMode::kEphemeralSequential;
  return is_ephemeral ? NodeKind::kEphemeral : NodeKind::kPersistent;
}

Error Planner::PlanCreate(const Operation& operation, Step& step) {
  const std::optional<NodeKind> kind = KindOf(operation);
  if (!kind.has_value() || !HasParentPath(operation.path)) return Error::kBadArguments;
  if (!Resolve(operation.acl, step.acl)) return Error::kInvalidAcl;
  const std::string_view parent_path = ParentPath(operation.path);
  std::optional<Facts> parent = Look(parent_path);
  if (!parent.has_value()) return Error::kNoNode;
  if (!IsPermitted(parent->acl, kPermitCreate)) return Error::kNoAuth;
  std::string& path = step.created_path;
  path = operation.path;
  if (IsSequential(static_cast<CreateMode>(operation.mode))) {
    absl::StrAppendFormat(&path, "%010d", parent->children_created);
  }
  if (!IsValidPath(path)) return Error::kBadArguments;
  if (Look(path).has_value()) return Error::kNodeExists;
  if (parent->is_ephemeral) return Error::kNoChildrenForEphemerals;
  // Reject nodes below /zookeeper/quota. ZooKeeper's tools create them to set a quota, and accepting them would promise
  // a limit that nothing enforces.
  if (IsBelowQuotaPath(path)) return Error::kBadArguments;
  if (options_.no_space) return Error::kNoSpace;

  step.kind = *kind;
  step.parent = parent->node;
  parent->children_created = WrappingAdd(parent->children_created, 1);
  ++parent->child_count;
  Assume(parent_path, parent);
  Assume(path, Facts{.acl = step.acl.list(), .is_ephemeral = *kind == NodeKind::kEphemeral});
  return Error::kOk;
}

Error Planner::PlanDelete(const Operation& operation, Step& step) {
  if (!HasParentPath(operation.path) || IsSystemPath(operation.path)) return Error::kBadArguments;
  const std::string_view parent_path = ParentPath(operation.path);
  std::optional<Facts> parent = Look(parent_path);
  if (!parent.has_value()) return Error::kNoNode;
  if (!IsPermitted(parent->acl, kPermitDelete)) return Error::kNoAuth;
  const std::optional<Facts> facts = Look(operation.path);
  if (!facts.has_value()) return Error::kNoNode;
  if (!IsVersionMatch(operation.version, facts->version)) return Error::kBadVersion;
  if (facts->child_count > 0) return Error::kNotEmpty;

  step.node = facts->node;
  step.parent = parent->node;
  --parent->child_count;
  Assume(parent_path, parent);
  Assume(operation.path, std::nullopt);
  return Error::kOk;
}

Error Planner::PlanSetDataOrCheck(const Operation& operation, Step& step) {
  const bool is_check = operation.op == OpCode::kCheck;
  std::optional<Facts> facts = Look(operation.path);
  // An existing node always has a valid path, so the path is validated only if no node is found.
  if (!facts.has_value()) return IsValidPath(operation.path) ? Error::kNoNode : Error::kBadArguments;
  if (!IsPermitted(facts->acl, is_check ? kPermitRead : kPermitWrite)) return Error::kNoAuth;
  if (!IsVersionMatch(operation.version, facts->version)) return Error::kBadVersion;
  if (is_check) return Error::kOk;
  if (options_.no_space) return Error::kNoSpace;

  step.node = facts->node;
  facts->version = NextVersion(facts->version);
  Assume(operation.path, facts);
  return Error::kOk;
}

// Checks a setACL operation. It cannot be part of a multi, so no later operation needs to see the new ACL, and the
// planner does not record it.
Error Planner::PlanSetAcl(const Operation& operation, Step& step) {
  if (!IsValidPath(operation.path)) return Error::kBadArguments;
  if (!Resolve(operation.acl, step.acl)) return Error::kInvalidAcl;
  step.node = tree_.Find(operation.path);
  if (step.node == nullptr) return Error::kNoNode;
  if (!IsPermitted(step.node->acl.list(), kPermitAdmin)) return Error::kNoAuth;
  if (!IsVersionMatch(operation.version, step.node->aversion)) return Error::kBadVersion;
  const size_t bytes = step.acl.encoded().size();
  if (!options_.no_space || bytes <= step.node->acl.encoded().size()) return Error::kOk;
  // The releases that do not know the marker refuse all growth.
  const bool is_marked = std::ranges::contains(identities_, kSaslAllowed);
  return is_marked && bytes <= kFullStoreAclBytesMax ? Error::kOk : Error::kNoSpace;
}

bool Planner::Resolve(std::span<const Acl> requested, SharedAcl& acl) {
  work_.Spend(requested.size() / kShortAclMax);
  if (!ResolveAcl(requested, identities_, scratch_)) return false;
  work_.SpendBytes(scratch_.size());
  acl_bytes_ += scratch_.size();
  if (acl_bytes_ > kTransactionAclBytesMax) return false;
  acl = tree_.acls().Intern(scratch_);
  return true;
}

bool Planner::IsPermitted(std::span<const Acl> acl, int32_t permission) {
  if (acl.size() <= work_.Threshold(kShortAclMax)) return (GrantedPermissions(acl, identities_) & permission) != 0;
  const auto [granted, is_new] = granted_.try_emplace(acl.data());
  if (is_new) {
    granted->second = GrantedPermissions(acl, identities_);
    work_.Spend(acl.size() / kShortAclMax);
  }
  return (granted->second & permission) != 0;
}

std::optional<Planner::Facts> Planner::Look(std::string_view path) const {
  if (const auto assumed = assumed_.find(path); assumed != assumed_.end()) return assumed->second;
  Node* const node = tree_.Find(path);
  if (node == nullptr) return std::nullopt;
  return Facts{.node = node,
               .acl = node->acl.list(),
               .version = node->version,
               .children_created = node->children_created(),
               .child_count = node->child_count(),
               .is_ephemeral = node->kind() == NodeKind::kEphemeral};
}

void Planner::Assume(std::string_view path, std::optional<Facts> facts) {
  if (!options_.is_multi) return;
  assumed_.insert_or_assign(std::string(path), facts);
  work_.Spend(1);
}

}  // namespace lockstep::znodes
