// InodeStore is the interface to the two tables of an inode tree, in memory or on disk.
//
//     inode table   2 -> directory, "data" in 1          3 -> file, "a" in 2
//     edge table    (1, "data") -> directory 2           (2, "a") -> file 3          that is, /data/a
//
// With these tables, moving a directory changes one edge, however much the directory contains.
#ifndef LOCKSTEP_EXAMPLES_INODES_INODE_STORE_H_
#define LOCKSTEP_EXAMPLES_INODES_INODE_STORE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "lockstep/node.h"

namespace inodes {

using InodeId = uint64_t;
inline constexpr InodeId kRoot = 1;

// An Entry is the child inode to which an edge (parent, name) points.
struct Entry {
  InodeId id = 0;  // The id is 0 if there is no such edge.
  bool is_directory = false;
};

struct Inode {
  InodeId parent = 0;
  std::string name;
  bool is_directory = false;
};

class InodeStore {
 public:
  virtual ~InodeStore() = default;

  virtual Entry Find(InodeId parent, std::string_view name) = 0;
  // Expect announces that Find will be called for these edges, so that a store can read them in parallel.
  using Edge = std::pair<InodeId, std::string_view>;
  virtual void Expect(const std::vector<Edge>& /*edges*/) {}
  // Returns the inode `id`. Returns nullopt for the root, which has no edge.
  virtual std::optional<Inode> Get(InodeId id) = 0;
  // Scan visits a directory's entries in the byte order of their names, until the visitor returns false.
  using Visitor = std::function<bool(std::string_view name, const Entry& entry)>;
  virtual void Scan(InodeId parent, const Visitor& visitor) = 0;

  // Add inserts a new edge with its inode. Remove deletes an existing edge and its inode.
  virtual void Add(InodeId parent, std::string_view name, const Entry& entry) = 0;
  virtual void Remove(InodeId parent, std::string_view name, const Entry& entry) = 0;
  // Allocates `count` consecutive inode ids that were never used, and returns the first.
  virtual InodeId TakeIds(uint64_t count) = 0;
  // The state machine calls this at the end of each batch of commands.
  virtual void EndBatch() {}

  // A snapshot has the last allocated id, and then one line for each edge in order: parent, child, directory flag and
  // name.
  virtual std::unique_ptr<lockstep::SnapshotSource> Freeze() = 0;
  virtual absl::Status Restore(lockstep::SnapshotSource& source) = 0;
  // Returns null unless the store keeps its state on disk and recovers it from there after a restart.
  virtual lockstep::DurableMachine* durable() { return nullptr; }
};

void AppendLine(InodeId parent, std::string_view name, const Entry& entry, std::string& to);
// ReadLines parses a snapshot incrementally. Errors: DataLoss if the input is not a snapshot, or if `add` returns
// false.
using AddLine = std::function<bool(InodeId parent, std::string_view name, const Entry& entry)>;
absl::Status ReadLines(lockstep::SnapshotSource& source, const std::function<void(InodeId last_id)>& begin,
                       const AddLine& add);

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_INODE_STORE_H_
