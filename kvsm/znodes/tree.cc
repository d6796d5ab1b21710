#include "kvsm/znodes/tree.h"

#include <functional>
#include <iterator>

#include "kvsm/znodes/path.h"
#include "kvsm/znodes/quota.h"

namespace lockstep::znodes {
namespace {

constexpr size_t kCacheSlotsPerNode = 4;
constexpr size_t kCacheSlotsMax = 1 << 18;

int64_t QuotaBytesOf(const Node& node) {
  return static_cast<int64_t>(kNodeOverheadBytes + node.path().size() + node.data_size() + node.acl.encoded().size());
}

// Returns true if the node will be deleted at its deadline.
bool IsRemovable(const Node& node) {
  if (node.branch == nullptr || node.child_count() > 0) return false;
  return node.kind() == NodeKind::kTtl || (node.kind() == NodeKind::kContainer && node.children_created() != 0);
}

void EncodeNodeValue(const Node& node, std::string& value) {
  SetNodeValue({node.kind(), node.stat(), node.session_or_ttl, node.acl.encoded(), node.data()}, value);
}

// Encodes the row that holds the node's child counter, pzxid and deadline (row_format.h). Leaves `value` empty if the
// node needs no such row.
void EncodeBranchValue(const Node& node, std::string& value) {
  value.clear();
  if (node.branch == nullptr) return;
  const BranchValue branch{node.branch->children_created, node.branch->pzxid, node.branch->due_millis};
  if (!branch.IsDefault(node.czxid)) SetBranchValue(branch, value);
}

}  // namespace

// ---- Searches.

Node* Tree::Find(std::string_view path) const {
  work_.Spend(1);
  work_.SpendBytes(path.size());
  Node*& cached = CacheSlot(path);
  if (cached != nullptr && cached->path() == path) return cached;
  const auto found = nodes_.lower_bound(TreeKey{DepthOf(path), path});
  if (found == nodes_.end() || (*found)->path() != path) return nullptr;
  cached = found->get();
  return cached;
}

Node*& Tree::CacheSlot(std::string_view path) const {
  return cache_[std::hash<std::string_view>()(path) & (cache_.size() - 1)];
}

void Tree::ScanChildren(const Node& parent, NodeScanner scanner) const {
  if (parent.child_count() == 0) return;
  std::string prefix(parent.path());
  if (parent.depth() > 0) prefix.push_back('/');
  auto child = nodes_.lower_bound(TreeKey{parent.depth() + 1, prefix});
  for (int32_t left = parent.child_count(); left > 0 && scanner(**child); --left) ++child;
}

void Tree::ScanEphemerals(SessionId session, std::string_view prefix, NodeScanner scanner) const {
  for (auto at = ephemerals_.lower_bound(IndexOrder::Key(session, prefix)); at != ephemerals_.end(); ++at) {
    if (at->number != session || !at->node->path().starts_with(prefix) || !scanner(*at->node)) return;
  }
}

Node* Tree::FirstEphemeral(SessionId session) const {
  const auto first = ephemerals_.lower_bound(IndexOrder::Key(session, ""));
  return first != ephemerals_.end() && first->number == session ? first->node : nullptr;
}

Node* Tree::FirstDue(int64_t clock_millis) const {
  return !scheduled_.empty() && scheduled_.begin()->number < clock_millis ? scheduled_.begin()->node : nullptr;
}

// ---- Changes.

Node& Tree::Create(Node& parent, Node::Pointer node, const Stamp& stamp) {
  WillChange(*node, /*is_branch=*/false);
  if (node->kind() == NodeKind::kTtl) WillChange(*node, /*is_branch=*/true);
  WillChange(parent, /*is_branch=*/true);
  Node& created = **nodes_.insert(std::move(node)).first;
  created.czxid = created.mzxid = stamp.zxid;
  created.ctime = created.mtime = stamp.wall_millis;
  Link(&parent, created);
  parent.branch->children_created = WrappingAdd(parent.branch->children_created, 1);
  parent.branch->pzxid = stamp.zxid;
  if (created.kind() == NodeKind::kTtl) {
    BranchOf(created).due_millis = stamp.clock_millis + created.session_or_ttl;
    Schedule(created);
  }
  work_.Spend(2);
  work_.SpendBytes(created.path().size() + created.data_size());
  return created;
}

void Tree::Delete(Node& parent, Node& node, const Stamp& stamp) {
  WillChange(parent, /*is_branch=*/true);
  if (node.branch != nullptr) WillChange(node, /*is_branch=*/true);
  WillChange(node, /*is_branch=*/false);
  Unlink(parent, node);
  parent.branch->pzxid = stamp.zxid;
  if (parent.kind() == NodeKind::kContainer) parent.branch->due_millis = stamp.clock_millis + kContainerGraceMillis;
  Schedule(parent);
  work_.Spend(2);
  work_.SpendBytes(node.path().size());
  const TreeKey key{node.depth(), node.path()};
  if (journal_.is_active()) {
    for (const bool is_branch : {false, true}) {
      SetTreeRowName({key, is_branch}, row_name_);
      journal_.DidDelete(row_name_);
    }
  }
  nodes_.erase(nodes_.lower_bound(key));
}

void Tree::SetData(Node& node, std::optional<std::string_view> data, int32_t version, const Stamp& stamp) {
  WillChange(node, /*is_branch=*/false);
  bytes_ -= QuotaBytesOf(node);
  node.SetData(data);
  bytes_ += QuotaBytesOf(node);
  node.version = version;
  node.mzxid = stamp.zxid;
  node.mtime = stamp.wall_millis;
  if (node.kind() == NodeKind::kTtl) {
    WillChange(node, /*is_branch=*/true);
    Unschedule(node);
    BranchOf(node).due_millis = stamp.clock_millis + node.session_or_ttl;
    Schedule(node);
  }
  work_.SpendBytes(node.data_size());
}

void Tree::SetAcl(Node& node, SharedAcl acl) {
  WillChange(node, /*is_branch=*/false);
  bytes_ -= QuotaBytesOf(node);
  node.acl = std::move(acl);
  bytes_ += QuotaBytesOf(node);
  node.aversion = NextVersion(node.aversion);
}

Node& Tree::LoadNode(Node* parent, Node::Pointer node) {
  Node& loaded = **nodes_.insert(nodes_.end(), std::move(node));
  Link(parent, loaded);
  return loaded;
}

void Tree::LoadBranch(Node& node, const BranchValue& value) {
  Branch& branch = BranchOf(node);
  branch.children_created = value.children_created;
  branch.pzxid = value.pzxid;
  branch.due_millis = value.due_millis;
  Schedule(node);
}

Branch& Tree::BranchOf(Node& node) {
  if (node.branch == nullptr) {
    Branch* const parent = node.depth() == 0 ? nullptr : Find(ParentPath(node.path()))->branch.get();
    node.branch = std::make_unique<Branch>(Branch{.parent = parent, .pzxid = node.czxid});
  }
  return *node.branch;
}

void Tree::Link(Node* parent, Node& node) {
  if (cache_.size() < kCacheSlotsMax && cache_.size() < kCacheSlotsPerNode * nodes_.size()) {
    cache_.assign(2 * cache_.size(), nullptr);
  }
  bytes_ += QuotaBytesOf(node);
  if (node.kind() == NodeKind::kEphemeral) ephemerals_.insert({node.session_or_ttl, &node});
  if (parent == nullptr) return;
  Unschedule(*parent);
  ++BranchOf(*parent).child_count;
  for (Branch* above = parent->branch.get(); above != nullptr; above = above->parent) ++above->descendant_count;
}

void Tree::Unlink(Node& parent, Node& node) {
  CacheSlot(node.path()) = nullptr;
  bytes_ -= QuotaBytesOf(node);
  if (node.kind() == NodeKind::kEphemeral) ephemerals_.erase(Indexed{node.session_or_ttl, &node});
  Unschedule(node);
  --parent.branch->child_count;
  for (Branch* above = parent.branch.get(); above != nullptr; above = above->parent) --above->descendant_count;
}

void Tree::Schedule(Node& node) {
  if (IsRemovable(node)) scheduled_.insert({node.branch->due_millis, &node});
}

void Tree::Unschedule(Node& node) {
  if (IsRemovable(node)) scheduled_.erase(Indexed{node.branch->due_millis, &node});
}

// ---- Storing the tree's nodes as key-value rows.

void Tree::WillChange(const Node& node, bool is_branch) {
  if (!journal_.is_active()) return;
  SetTreeRowName({{node.depth(), node.path()}, is_branch}, row_name_);
  journal_.WillChange(row_name_);
}

void Tree::ReadRow(std::string_view name, std::string& value) const {
  value.clear();
  const std::optional<TreeRowName> row = ParseTreeRowName(name);
  const Node* const node = row.has_value() ? Find(row->key.path) : nullptr;
  if (node == nullptr) return;
  if (row->is_branch) {
    EncodeBranchValue(*node, value);
  } else {
    EncodeNodeValue(*node, value);
  }
}

bool Tree::ScanRows(std::string_view after, RowScanner scanner) const {
  const std::optional<TreeRowName> start = ParseTreeRowName(after);
  std::string name;
  std::string value;
  for (auto at = start.has_value() ? nodes_.lower_bound(start->key) : nodes_.begin(); at != nodes_.end(); ++at) {
    const Node& node = **at;
    SetTreeRowName({{node.depth(), node.path()}, /*is_branch=*/false}, name);
    if (name > after) {
      EncodeNodeValue(node, value);
      if (!scanner(name, value)) return false;
    }
    EncodeBranchValue(node, value);
    if (value.empty()) continue;
    SetTreeRowName({{node.depth(), node.path()}, /*is_branch=*/true}, name);
    if (name > after && !scanner(name, value)) return false;
  }
  return true;
}

bool Tree::Dismantle(const kvsm::Slice& slice) {
  cache_.assign(1, nullptr);
  const auto drain = [&](auto& set) {
    while (!set.empty()) {
      set.erase(std::prev(set.end()));
      work_.Spend(1);
      if (slice.is_over()) return true;
    }
    return false;
  };
  return drain(scheduled_) || drain(ephemerals_) || drain(nodes_);
}

}  // namespace lockstep::znodes
