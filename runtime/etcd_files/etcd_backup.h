// EtcdBackup: the state of our machine as a database file of etcd, read while later commands are applied.
//
// What is in which page is known before the first page is written (bbolt_writer.h), so every version is looked at
// twice. etcd has them in the order of revisions, the base too, which our machine has in the order of keys: of each key
// in the base its place is remembered meanwhile. Leases tell what is left of them; members are not in it, nor are
// tokens.
#ifndef LOCKSTEP_RUNTIME_ETCD_FILES_ETCD_BACKUP_H_
#define LOCKSTEP_RUNTIME_ETCD_FILES_ETCD_BACKUP_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "kvsm/machine.h"
#include "kvsm/version_reader.h"
#include "runtime/etcd_files/bbolt_writer.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime {

class EtcdBackup final : public SnapshotSource {
 public:
  // Of the state as it is now.
  explicit EtcdBackup(std::shared_ptr<kvsm::Machine> machine);
  ~EtcdBackup() override;
  EtcdBackup(const EtcdBackup&) = delete;
  EtcdBackup& operator=(const EtcdBackup&) = delete;

  bool Seek() override;
  // At least what one turn yields.
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override;

 private:
  enum class Part : uint8_t {
    kPlanLeases,
    kGatherBase,
    kPlanBase,
    kPlanChanges,
    kWriteLeases,
    kWriteBase,
    kWriteChanges,
    kWriteBranches,
    kEnd
  };
  using Place = std::pair<kvsm::Revision, uint32_t>;
  struct Key {
    std::string_view bytes;
    size_t record_bytes = 0;
  };
  // What is noted at once.
  struct Bucket {
    std::string_view name;
    std::vector<std::pair<std::string, std::string>> entries;  // By key.
    BboltTree tree;
  };

  // Goes on for one turn.
  void Step();
  void GatherBase();
  void PlanBase(const kvsm::Slice& slice);
  void WriteBase(const kvsm::Slice& slice);
  // Visits changes from next_change_ on; true: there are more.
  template <typename Visit>
  bool ForChanges(const kvsm::Slice& slice, Visit visit);
  // The same for the entries of the leases.
  bool ForLeases(const kvsm::Slice& slice, absl::FunctionRef<void(std::string_view key, std::string_view value)> visit);
  // All pages are known: writes those that come first.
  void WriteFront();
  std::string_view Keep(std::string_view key);

  const std::shared_ptr<kvsm::Machine> machine_;
  const kvsm::Revision compacted_;  // 0: nothing is.
  const kvsm::Revision last_;
  const int64_t log_millis_;
  std::vector<Bucket> buckets_;
  BboltTree leases_;
  BboltTree keys_;

  Part part_ = Part::kPlanLeases;
  kvsm::FrozenLeases frozen_;
  bool at_negative_ids_ = false;
  std::unique_ptr<kvsm::VersionReader> reader_;
  absl::btree_map<Place, Key> base_;
  std::vector<std::string> kept_;  // The bytes of its keys.
  absl::btree_map<Place, Key>::const_iterator next_base_;
  kvsm::ChangePosition next_change_;
  std::string record_;  // Kept for its space.
  std::string next_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_ETCD_FILES_ETCD_BACKUP_H_
