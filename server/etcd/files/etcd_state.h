// EtcdState reads an etcd database file and converts it to an image, which is the snapshot format of the key-value
// state machine (kvsm/image.h). The base of an image is the set of versions that have survived the last compaction.
//
//     bucket    holds                                   becomes
//     key       every version: an mvccpb.KeyValue       the base, by key, and the changes since the compaction
//     lease     etcd's leases                           leases, which restart with their recorded remaining time
//     auth...   users and roles                         the same, without tokens
//     alarm     alarms                                  the same
//     meta      compacted revision, applied index
//     lockstep.znodes, which only Lockstep writes       the znodes and their sessions
//
// Members are not imported, because the caller of a restore specifies them.
//
// The database is streamed. etcd orders versions by revision and an image orders its base by key, so Open reads the
// versions once to sort the base, and Read reads them again for the changes. Leases and users are kept in memory.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_STATE_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_STATE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "kvsm/command.pb.h"
#include "kvsm/engine.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/etcd/restore/latest_versions.h"

namespace lockstep::server {

class EtcdState final : public runtime::SnapshotSource {
 public:
  // Opens a database in memory. `database` is the whole file, without a trailing digest. Errors: DataLoss, with the
  // location of the damage.
  static absl::StatusOr<std::unique_ptr<EtcdState>> Open(std::string database);
  // Opens a database of any size. `spill` configures the external sort of its keys. Errors: DataLoss; any error from
  // reading `database` or from the sort's temporary file.
  static absl::StatusOr<std::unique_ptr<EtcdState>> Open(FileInput database, SpillOptions spill);

  // Returns the index of the last log entry that was applied to the database.
  uint64_t log_index() const { return log_index_; }

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override;

 private:
  enum class Part : uint8_t { kHead, kZnodes, kBase, kChanges, kEnd };

  explicit EtcdState(SpillOptions spill) : base_(std::move(spill)) {}
  absl::Status Load(FileInput database);
  absl::Status ReadMeta();
  absl::Status ReadLeases();
  absl::Status ReadAuth();
  absl::Status ReadAlarms();
  absl::Status ReadKeys();
  absl::Status DetectZnodes();
  // Appends the next row of the znode bucket to the snapshot data in `image`. After the last row, it sets `part_` to
  // the phase that writes the keys.
  absl::Status AppendZnodeRow(std::string& image);
  // Parses an entry of etcd's "key" bucket. `place` is its bbolt key (a revision), and `record` is its value.
  absl::Status ParseVersion(std::string_view place, std::string_view record, kvsm::VersionView& version) const;
  void Append(kvsm::VersionView version, bool is_base, std::string& image) const;

  std::string database_;  // Holds the database file if Open received it as a string, and is otherwise empty.
  std::optional<BboltReader> file_;
  uint64_t log_index_ = 0;
  kvsm::proto::SnapshotHead head_;
  absl::btree_map<int64_t, std::pair<int64_t, int64_t>>
      leases_;           // Maps a lease id to the lease's TTL and remaining time, in seconds.
  LatestVersions base_;  // Holds the newest version of each key as of the compacted revision.
  // Lists the keys that are attached to a lease that no longer exists, each with the revision and sub-revision of the
  // version that names the lease. etcd never expires such keys, so the converted snapshot stores them without a lease.
  absl::btree_map<std::string, std::pair<kvsm::Revision, uint32_t>, std::less<>> leaseless_;

  Part part_ = Part::kHead;
  std::optional<BboltReader::Cursor> znodes_;
  uint64_t znode_rows_ = 0;  // Counts the rows of the znode bucket that have been converted so far.
  std::optional<BboltReader::Cursor> changes_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_STATE_H_
