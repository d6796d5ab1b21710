// EtcdBackup streams the key-value state as an etcd database file, while later commands continue to be applied.
//
// The page layout must be known before the first page is written (bbolt_writer.h), so every key version is visited
// twice. The "base" is the set of versions that were current at the revision of the last compaction. etcd's file
// orders all versions by revision, but the state machine orders the base by key, so the backup sorts the base in
// an in-memory index from revisions to keys. If the base does not fit into that index, it is handled one range of
// revisions (a "window") at a time, and each window costs two scans of the base.
//
// Leases are stored with their remaining time. Znodes get a bucket that etcd ignores. Members and auth tokens are
// not included.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_BACKUP_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_BACKUP_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/machine.h"
#include "kvsm/version_reader.h"
#include "kvsm/znode_reader.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/files/bbolt_writer.h"

namespace lockstep::server {

class EtcdBackup final : public runtime::SnapshotSource {
 public:
  // At this size, the in-memory index from revisions to keys holds about two million keys of 30 bytes each.
  static constexpr size_t kIndexBytesDefault = 128 << 20;

  // Backs up the state as it is now. The in-memory index from revisions to keys uses at most about `index_bytes_max`.
  explicit EtcdBackup(std::shared_ptr<kvsm::Machine> machine, size_t index_bytes_max = kIndexBytesDefault);
  ~EtcdBackup() override;
  EtcdBackup(const EtcdBackup&) = delete;
  EtcdBackup& operator=(const EtcdBackup&) = delete;

  bool Seek() override;
  // Returns the next bytes of the file, and ignores `bytes_wanted`. It advances the backup step by step until a step
  // produces output or the file ends.
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override;

 private:
  enum class Part : uint8_t {
    kPlanLeases,
    kPlanZnodes,
    kGatherBase,
    kSortBase,
    kPlanBase,
    kPlanChanges,
    kWriteLeases,
    kWriteZnodes,
    kWriteZnodeBranches,
    kWriteBase,
    kWriteChanges,
    kWriteBranches,
    kEnd
  };
  using Place = std::pair<kvsm::Revision, uint32_t>;
  // An Indexed is one entry of the in-memory index, which maps revisions to keys. It is packed tightly, because the
  // more entries fit into memory, the fewer scans of the store are needed.
  struct Indexed {
    Place place() const { return {revision, sub}; }
    std::string_view key() const { return {key_data.get(), key_bytes}; }
    // Returns the number of bytes of memory that this index entry uses.
    size_t bytes() const;
    bool operator<(const Indexed& other) const { return place() < other.place(); }

    kvsm::Revision revision = 0;
    uint32_t sub = 0;
    uint32_t record_bytes = 0;
    size_t key_bytes = 0;
    std::unique_ptr<char[]> key_data;
  };
  // A Bucket holds a small bbolt bucket, such as the users or the alarms. EtcdBackup's constructor copies all of its
  // entries into memory.
  struct Bucket {
    std::string_view name;
    std::vector<std::pair<std::string, std::string>> entries;  // The entries are sorted by key.
    BboltTree tree;
  };

  // Advances the backup by one time slice (kvsm::Slice).
  void Step();
  // Starts to fill `base_`, the in-memory index from revisions to keys, with as many key versions as fit, from
  // revision `first` on. The index covers only the versions that survived the last compaction. Once it is sorted,
  // the backup continues with phase `then`.
  void BeginWindow(Place first, Part then);
  void GatherBase();
  void AddToWindow(const kvsm::VersionView& version);
  void SortBase(const kvsm::Slice& slice);
  // Removes the entry with the lowest revision from the index.
  void ForgetFirst();
  void PlanBase(const kvsm::Slice& slice);
  // Requests the next keys of the index from the disk.
  void PrefetchBase() const;
  void WriteBase(const kvsm::Slice& slice);
  // Visits the key versions written since the last compaction, from next_change_ on, until the time slice expires.
  // Returns true if more remain.
  template <typename Visit>
  bool ForChanges(const kvsm::Slice& slice, Visit visit);
  // Visits the entries of the lease bucket until the time slice expires. Returns true if more remain.
  bool ForLeases(const kvsm::Slice& slice, absl::FunctionRef<void(std::string_view key, std::string_view value)> visit);
  // Visits the entries of the znode bucket until the time slice expires. Returns true if more remain; otherwise it
  // sets `rows` to null.
  bool ForZnodes(std::unique_ptr<kvsm::ZnodeReader>& rows, kvsm::Engine::RowVisitor visit);
  // Writes the remaining branch pages of `tree` until the time slice expires. Returns true if more remain.
  bool WriteBranches(BboltTree& tree, const kvsm::Slice& slice);
  // Writes the start of the file: the meta pages, the root tree and the small buckets. Requires: all entries have been
  // passed to BboltTree::Plan.
  void WriteFront();

  const std::shared_ptr<kvsm::Machine> machine_;
  const kvsm::Revision compacted_;  // Holds the revision of the last compaction, or 0 if there was none.
  const kvsm::Revision last_;
  const int64_t log_millis_;
  const size_t index_bytes_max_;
  std::vector<Bucket> buckets_;
  BboltTree leases_;
  BboltTree znodes_;
  BboltTree keys_;

  Part part_ = Part::kPlanLeases;
  kvsm::FrozenLeases frozen_;
  bool at_negative_ids_ = false;
  // The znodes are read twice, by one reader to plan the page layout and by another to write the pages. Both readers
  // are null if there are no znodes.
  std::unique_ptr<kvsm::ZnodeReader> znodes_to_plan_;
  std::unique_ptr<kvsm::ZnodeReader> znodes_to_write_;
  uint64_t next_znode_entry_ = 0;
  std::unique_ptr<kvsm::VersionReader> reader_;  // Scans the versions that survived compaction, if any remain to write.
  // Holds the index entries for the current range of revisions. They are gathered in a max-heap, so that the newest one
  // can be evicted when the index is full. They are then heapsorted, because a heapsort can pause after any step.
  std::deque<Indexed> base_;
  size_t unsorted_ = 0;  // This many entries at the front of `base_` are not sorted yet and still form a heap.
  size_t index_bytes_ = 0;
  Place window_first_;
  // `base_` holds the key versions of one range of revisions (a window) at a time. This is the revision and
  // sub-revision at which the next window starts, or empty if all remaining versions fit into the current one.
  std::optional<Place> window_end_;
  Part after_window_ = Part::kPlanBase;
  size_t next_base_ = 0;
  kvsm::ChangePosition next_change_;
  kvsm::Revision newest_ = 1;  // Holds the revision of the last change, or that of an empty store.
  std::string record_;         // This buffer is reused to avoid allocations.
  std::string next_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_BACKUP_H_
