// Tree holds the znodes. It keeps their counters and indexes consistent, but leaves validating requests to its callers.
#ifndef LOCKSTEP_KVSM_ZNODES_TREE_H_
#define LOCKSTEP_KVSM_ZNODES_TREE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "kvsm/work.h"
#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/journal.h"
#include "kvsm/znodes/node.h"
#include "kvsm/znodes/row_format.h"

namespace lockstep::znodes {

// A Stamp holds the zxid and the times of a transaction.
struct Stamp {
  Zxid zxid = 0;
  int64_t wall_millis = 0;
  int64_t clock_millis = 0;  // Holds the state machine's clock (HeadRow::clock_millis), which never goes back.
};

// All znodes are in one B-tree, ordered by depth and then by path. No method recurses, so a deep path cannot overflow
// the stack.
class Tree final : public RowSource {
 public:
  // A NodeScanner returns false to stop the scan.
  using NodeScanner = absl::FunctionRef<bool(const Node& node)>;

  // Creates a tree without any node. The arguments must outlive the tree.
  Tree(Journal& journal, kvsm::Work& work) : journal_(journal), work_(work) {}

  AclTable& acls() { return acls_; }
  int64_t size() const { return static_cast<int64_t>(nodes_.size()); }
  int64_t ephemeral_count() const { return static_cast<int64_t>(ephemerals_.size()); }
  // Returns the size of the paths, data and ACLs, plus a fixed amount for each node.
  int64_t bytes() const { return bytes_; }

  // Returns null if there is no such node. `path` need not be valid.
  Node* Find(std::string_view path) const;
  // These methods scan nodes in the order of their paths.
  void ScanChildren(const Node& parent, NodeScanner scanner) const;
  void ScanEphemerals(SessionId session, std::string_view prefix, NodeScanner scanner) const;
  // Returns the session's first ephemeral node, or null.
  Node* FirstEphemeral(SessionId session) const;
  // Returns the container or TTL node with the earliest deadline if that deadline has passed, and otherwise null.
  Node* FirstDue(int64_t clock_millis) const;

  // Adds a znode. Requires: its `acl` and `session_or_ttl` are set, and no znode has its path yet.
  Node& Create(Node& parent, Node::Pointer node, const Stamp& stamp);
  // Requires: `node` has no children.
  void Delete(Node& parent, Node& node, const Stamp& stamp);
  void SetData(Node& node, std::optional<std::string_view> data, int32_t version, const Stamp& stamp);
  void SetAcl(Node& node, SharedAcl acl);

  // These methods load stored rows, in the order of their names, and do not notify the journal. `parent` is null for
  // the root.
  Node& LoadNode(Node* parent, Node::Pointer node);
  void LoadBranch(Node& node, const BranchValue& value);

  void ReadRow(std::string_view name, std::string& value) const override;
  bool ScanRows(std::string_view after, RowScanner scanner) const override;

  // Frees nodes until the work budget `slice` is used up. Returns true if more remain.
  bool Dismantle(const kvsm::Slice& slice);

 private:
  struct RowOrder {
    using is_transparent = void;
    static TreeKey KeyOf(const TreeKey& key) { return key; }
    static TreeKey KeyOf(const Node::Pointer& node) { return {node->depth(), node->path()}; }
    template <typename A, typename B>
    bool operator()(const A& a, const B& b) const {
      const TreeKey left = KeyOf(a);
      const TreeKey right = KeyOf(b);
      return left.depth != right.depth ? left.depth < right.depth : left.path < right.path;
    }
  };

  // Indexed is an entry of a secondary index. Entries are ordered by `number`, and then by the node's path.
  struct Indexed {
    int64_t number = 0;
    Node* node = nullptr;
  };
  struct IndexOrder {
    using is_transparent = void;
    using Key = std::pair<int64_t, std::string_view>;
    bool operator()(const Indexed& a, const Indexed& b) const {
      return a.number != b.number ? a.number < b.number : a.node->path() < b.node->path();
    }
    bool operator()(const Indexed& a, const Key& b) const { return Key(a.number, a.node->path()) < b; }
    bool operator()(const Key& a, const Indexed& b) const { return a < Key(b.number, b.node->path()); }
  };

  Node*& CacheSlot(std::string_view path) const;
  Branch& BranchOf(Node& node);
  // These methods update the counters and indexes for a node that joins or leaves the tree.
  void Link(Node* parent, Node& node);
  void Unlink(Node& parent, Node& node);
  // Schedule adds a childless container or TTL node to the deadline index `scheduled_`, and Unschedule removes it. A
  // node must not be in that index while its Branch changes.
  void Schedule(Node& node);
  void Unschedule(Node& node);
  void WillChange(const Node& node, bool is_branch);

  Journal& journal_;
  kvsm::Work& work_;
  AclTable acls_;
  absl::btree_set<Node::Pointer, RowOrder> nodes_;
  absl::btree_set<Indexed, IndexOrder> ephemerals_;  // Indexes the ephemeral nodes by session.
  absl::btree_set<Indexed, IndexOrder> scheduled_;   // Indexes the nodes that can expire, by deadline.
  // This direct-mapped cache holds results of Find, indexed by a hash of the path. Unlike a hash table, it needs no
  // rehashing, and colliding paths cost only a search of `nodes_`. Its size is a power of two.
  mutable std::vector<Node*> cache_ = {nullptr};
  int64_t bytes_ = 0;
  std::string row_name_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_TREE_H_
