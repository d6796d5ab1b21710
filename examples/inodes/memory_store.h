// MemoryStore keeps the tables of an inode tree in memory.
//
// Snapshots are copy-on-write. A snapshot reads the live table of directory entries in order. Before the store changes
// or removes an entry that the snapshot has not read yet, it saves the old value for the snapshot.
//
// In this example, the snapshot has read a and b. Then c is changed to c', and e is removed. The snapshot goes on to
// read the saved c, the live d, the saved e and the live f.
//
//     live table     a  b  c' d     f
//     saved values         c     e
#ifndef LOCKSTEP_EXAMPLES_INODES_MEMORY_STORE_H_
#define LOCKSTEP_EXAMPLES_INODES_MEMORY_STORE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "examples/inodes/inode_store.h"

namespace inodes {

class MemoryStore final : public InodeStore {
 public:
  MemoryStore() = default;
  MemoryStore(const MemoryStore&) = delete;
  MemoryStore& operator=(const MemoryStore&) = delete;

  Entry Find(InodeId parent, std::string_view name) override;
  std::optional<Inode> Get(InodeId id) override;
  void Scan(InodeId parent, const Visitor& visitor) override;
  void Add(InodeId parent, std::string_view name, const Entry& entry) override;
  void Remove(InodeId parent, std::string_view name, const Entry& entry) override;
  InodeId TakeIds(uint64_t count) override { return std::exchange(last_id_, last_id_ + count) + 1; }
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override;
  absl::Status Restore(lockstep::SnapshotSource& source) override;

 private:
  using Key = std::pair<InodeId, std::string>;
  using Edges = std::map<Key, Entry>;
  class Frozen;

  // Saves the edge's old value in each open snapshot. Call it before changing the edge.
  void SaveOldValue(const Key& key);

  std::shared_ptr<Edges> edges_ = std::make_shared<Edges>();
  std::vector<std::weak_ptr<Frozen>> frozen_;  // Lists the snapshots that are still being read.
  std::map<InodeId, Edges::const_iterator> inodes_;
  InodeId last_id_ = kRoot;
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_MEMORY_STORE_H_
