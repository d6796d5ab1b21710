// Planner decides whether the operations of a transaction succeed, without changing the tree. A multi that fails
// therefore has nothing to undo. If several errors apply, it reports the one that ZooKeeper would report.
#ifndef LOCKSTEP_KVSM_ZNODES_PLANNER_H_
#define LOCKSTEP_KVSM_ZNODES_PLANNER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "kvsm/work.h"
#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/node.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/tree.h"

namespace lockstep::znodes {

// The ACLs that one multi creates may have this many bytes in all. Each entry of the scheme "auth" expands to all of
// the client's logins, so without a limit a small request could take much memory.
inline constexpr size_t kTransactionAclBytesMax = 4 << 20;

// A Step is an operation that the planner has checked, so applying it cannot fail.
struct Step {
  const Operation* operation = nullptr;
  // `node` and `parent` are null if an earlier step of the same multi creates that node, or if the operation does not
  // need it.
  Node* node = nullptr;
  Node* parent = nullptr;
  std::string created_path;  // The path includes the sequence number of a sequential node.
  NodeKind kind = NodeKind::kPersistent;
  SharedAcl acl;
};

class Planner {
 public:
  struct Options {
    bool is_multi = false;
    bool no_space = false;
  };

  // Any change to the tree, other than applying the planned steps, invalidates the planner and its steps.
  Planner(Tree& tree, kvsm::Work& work, Identities identities, Options options, std::string& scratch)
      : tree_(tree), work_(work), identities_(identities), options_(options), scratch_(scratch) {}

  // Checks `operation` against the tree as the earlier steps will leave it. Fills in `step` if it returns kOk.
  Error Plan(const Operation& operation, Step& step);

 private:
  // The Facts struct holds the properties of a node that decide whether an operation succeeds.
  struct Facts {
    Node* node = nullptr;
    std::span<const Acl> acl;
    int32_t version = 0;
    int32_t children_created = 0;
    int32_t child_count = 0;
    bool is_ephemeral = false;
  };

  Error PlanCreate(const Operation& operation, Step& step);
  Error PlanDelete(const Operation& operation, Step& step);
  Error PlanSetDataOrCheck(const Operation& operation, Step& step);
  Error PlanSetAcl(const Operation& operation, Step& step);

  std::optional<NodeKind> KindOf(const Operation& create) const;
  bool Resolve(std::span<const Acl> requested, SharedAcl& acl);
  bool IsPermitted(std::span<const Acl> acl, int32_t permission);
  std::optional<Facts> Look(std::string_view path) const;
  // Makes later steps see a node with `facts` at `path`, or no node if `facts` is empty.
  void Assume(std::string_view path, std::optional<Facts> facts);

  Tree& tree_;
  kvsm::Work& work_;
  const Identities identities_;
  const Options options_;
  std::string& scratch_;
  size_t acl_bytes_ = 0;
  absl::btree_map<std::string, std::optional<Facts>, std::less<>> assumed_;
  // Caches the permissions that each long ACL grants, so that a multi evaluates it only once. The key is the address of
  // the ACL's first entry.
  absl::btree_map<const Acl*, int32_t> granted_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_PLANNER_H_
