// KeyIndex: all keys in order, each with its versions, and how many of them are there: a B+tree with counts.
//
//                inner:  | "k" : 40 | "t" : 37 |          the first key below a child that is not the first,
//                        /          |           \         and how many keys below each child are there
//     leaf: a b c ... j  ->  k l ... s  ->  t u v         leaves are linked, so that a scan does not climb
//
// A key whose newest version is a deletion stays in the tree until it is removed, but does not count. A leaf compares
// eight bytes of each key, from where the keys of the leaf begin to differ, before it looks at the keys themselves.
#ifndef LOCKSTEP_KVSM_MEMORY_KEY_INDEX_H_
#define LOCKSTEP_KVSM_MEMORY_KEY_INDEX_H_

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "kvsm/memory/versions.h"
#include "kvsm/work.h"

namespace lockstep::kvsm {

class KeyIndex {
 public:
  KeyIndex();
  // Frees all versions.
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  // Cost: O(log keys), as the others.
  const Versions* Find(std::string_view key) const;
  // Loads what looking for these keys needs into the processor's cache, for all of them side by side.
  void Expect(std::span<const std::string_view> keys) const;
  // Adds the newest version of its key, and the key if it is not in the tree. Returns the one that was the newest;
  // null: there was none. The thresholds of `work` scale the size at which nodes are split.
  const Version* Add(Version* version, const Work& work);
  // Lets `change` alter the versions of `key`; if none are left, removes the key. Requires: the key is in the tree.
  void Change(std::string_view key, absl::FunctionRef<void(Versions&)> change);

  // Lets `change` add newest versions to the keys from the first that is not below `begin`, in order, until it returns
  // false.
  void ChangeFrom(std::string_view begin, absl::FunctionRef<bool(Versions&)> change);

  // Visits the keys from the first that is not below `begin`, in order, until `visitor` returns false.
  void Scan(std::string_view begin, absl::FunctionRef<bool(const Versions&)> visitor) const;
  // The first key that is there and not below `key`; null: there is none.
  const Versions* FindThere(std::string_view key) const;
  // How many keys below `key` are there.
  int64_t CountBefore(std::string_view key) const;
  int64_t count() const { return count_; }

  // Frees versions, leaf by leaf, until `slice` is over; false: none are left. Nothing but this may be called after it.
  bool FreeSome(const Slice& slice, Work& work);

 private:
  static constexpr int kLeafSlots = 64;
  static constexpr int kChildren = 64;
  static constexpr int kFanOutMin = 4;  // Tests lower the fan-out of both kinds of node to this.
  static constexpr int kDepthMax = 16;

  struct Node {
    bool is_leaf;
    uint16_t size = 0;
  };
  struct Leaf : Node {
    size_t common = 0;  // Bytes that all keys of the leaf have in common, or fewer.
    Leaf* previous = nullptr;
    Leaf* next = nullptr;
    std::array<uint64_t, kLeafSlots> heads;  // The eight bytes of each key after those.
    std::array<Versions, kLeafSlots> slots;
  };
  struct Inner : Node {
    std::array<Node*, kChildren> children;
    std::array<int64_t, kChildren> counts;
    std::array<std::string, kChildren> first_keys;  // Of the first child it is not used.
  };
  // The way from the root to a place in a leaf.
  struct Path {
    std::array<Inner*, kDepthMax> inner;
    std::array<int, kDepthMax> child;
    int depth = 0;
    Leaf* leaf = nullptr;
    int slot = 0;
    bool found = false;
  };

  Path Seek(std::string_view key) const;
  static int ChildOf(const Inner& inner, std::string_view key);
  // The first slot of the leaf whose key is not below `key`.
  static int SlotOf(const Leaf& leaf, std::string_view key, bool* found);
  static uint64_t HeadOf(std::string_view key, size_t common);
  static void SetHeads(Leaf& leaf);
  static void InsertSlot(Leaf& leaf, int at, Versions versions);
  static int64_t CountOf(const Node& node);
  void AddCount(const Path& path, int64_t delta);
  void SplitLeaf(Path& path, int children_max);
  void InsertChild(Path& path, int level, std::string first_key, Node* left, Node* right, int children_max);
  void RemoveLeaf(Path& path);
  static void FreeNode(Node* node);

  Node* root_;
  int64_t count_ = 0;
  Leaf* freed_next_ = nullptr;  // Of FreeSome.
  bool freeing_ = false;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_MEMORY_KEY_INDEX_H_
