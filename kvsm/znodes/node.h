// Node is the in-memory form of one znode. A childless znode with little data takes a single allocation, which
// includes its path and data.
#ifndef LOCKSTEP_KVSM_ZNODES_NODE_H_
#define LOCKSTEP_KVSM_ZNODES_NODE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "kvsm/znodes/acl.h"
#include "kvsm/znodes/protocol.h"
#include "kvsm/znodes/rows.h"

namespace lockstep::znodes {

// Adds with wraparound on overflow, as Java does.
inline int32_t WrappingAdd(int32_t a, int32_t b) {
  return static_cast<int32_t>(static_cast<uint32_t>(a) + static_cast<uint32_t>(b));
}

// Returns the version that follows `version`. It skips -1, which in a request means "any version".
inline int32_t NextVersion(int32_t version) { return version == -2 ? 0 : WrappingAdd(version, 1); }

// A Branch holds the fields that a znode needs only if it is a parent, a container or a TTL node.
struct Branch {
  Branch* parent = nullptr;  // The root has no parent.
  Zxid pzxid = 0;
  // A container or TTL node expires once the state machine's clock (HeadRow::clock_millis) passes this time.
  int64_t due_millis = 0;
  int32_t children_created = 0;
  int32_t child_count = 0;
  int32_t descendant_count = 0;
};

class Node {
 public:
  struct Deleter {
    void operator()(Node* node) const;
  };
  using Pointer = std::unique_ptr<Node, Deleter>;

  // Requires: `path` is valid.
  static Pointer New(std::string_view path, NodeKind kind, std::optional<std::string_view> data);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  std::string_view path() const { return {tail(), path_size_}; }
  uint32_t depth() const { return depth_; }
  NodeKind kind() const { return kind_; }
  std::optional<std::string_view> data() const;
  size_t data_size() const { return data_size_; }
  void SetData(std::optional<std::string_view> data);

  int32_t child_count() const { return branch == nullptr ? 0 : branch->child_count; }
  int32_t children_created() const { return branch == nullptr ? 0 : branch->children_created; }
  Stat stat() const;

  Zxid czxid = 0;
  Zxid mzxid = 0;
  int64_t ctime = 0;
  int64_t mtime = 0;
  int32_t version = 0;
  int32_t aversion = 0;
  int64_t session_or_ttl = 0;  // Holds the session of an ephemeral node, or the TTL of a TTL node in milliseconds.
  SharedAcl acl;
  std::unique_ptr<Branch> branch;  // If `branch` is null, pzxid equals czxid and all other Branch fields are 0.

 private:
  Node() = default;
  ~Node() = default;

  // The path is stored directly after the object. It is followed by `inline_bytes_` bytes, which hold either the node's
  // data or a pointer to the data.
  const char* tail() const { return reinterpret_cast<const char*>(this + 1); }
  char* tail() { return reinterpret_cast<char*>(this + 1); }
  bool is_data_inline() const { return data_size_ <= inline_bytes_; }
  char* heap_data() const;

  // A tree search reads only these fields and the path. They come last, next to the path, for cache locality.
  uint32_t data_size_ = 0;
  uint32_t path_size_ = 0;
  uint32_t depth_ = 0;
  uint8_t inline_bytes_ = 0;
  NodeKind kind_ = NodeKind::kPersistent;
  bool is_data_null_ = true;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_NODE_H_
