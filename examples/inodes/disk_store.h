// DiskStore keeps the tables of an inode tree in RocksDB, so the tree can be larger than memory.
#ifndef LOCKSTEP_EXAMPLES_INODES_DISK_STORE_H_
#define LOCKSTEP_EXAMPLES_INODES_DISK_STORE_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "examples/inodes/inode_store.h"
#include "lockstep/disk.h"

namespace inodes {

class DiskStore final : public InodeStore {
 public:
  // Opens the store. The fields `tables`, `load` and `replaced` of `options` are ignored, because the store supplies
  // its own. Errors: those of DiskTables::Make.
  static absl::StatusOr<std::unique_ptr<DiskStore>> Make(lockstep::DiskTablesOptions options);

  Entry Find(InodeId parent, std::string_view name) override;
  void Expect(const std::vector<Edge>& edges) override;
  std::optional<Inode> Get(InodeId id) override;
  void Scan(InodeId parent, const Visitor& visitor) override;
  void Add(InodeId parent, std::string_view name, const Entry& entry) override;
  void Remove(InodeId parent, std::string_view name, const Entry& entry) override;
  InodeId TakeIds(uint64_t count) override;
  void EndBatch() override;
  std::unique_ptr<lockstep::SnapshotSource> Freeze() override;
  absl::Status Restore(lockstep::SnapshotSource& source) override { return tables_->Load(source); }
  lockstep::DurableMachine* durable() override { return tables_->lasts() ? tables_.get() : nullptr; }

 private:
  DiskStore() = default;
  InodeId last_id();
  absl::Status Load(lockstep::SnapshotSource& source);

  std::unique_ptr<lockstep::DiskTables> tables_;
  std::optional<InodeId> last_id_;  // Caches the last allocated inode id. If empty, it must be read from RocksDB.
  bool has_taken_ids_ = false;      // Is true if the current batch of commands has allocated inode ids.
};

}  // namespace inodes

#endif  // LOCKSTEP_EXAMPLES_INODES_DISK_STORE_H_
