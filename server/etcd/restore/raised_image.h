// RaisedImage raises the revision of a state (kvsm/image.h) and ZooKeeper's zxid, as a stream. It also compacts the
// state at the new revision, so that only the newest version of each key remains, and renews every lease.
//
// A recovery cannot know which revisions the lost writes had, nor how far an earlier recovery from the same data got.
// It therefore continues at the Unix time in microseconds, which no cluster overtakes with its writes.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_RAISED_IMAGE_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_RAISED_IMAGE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "kvsm/image.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/restore/latest_versions.h"

namespace lockstep::server {

// A Raise says where a revision or a zxid continues.
struct Raise {
  // --bump-revision must leave a number at or below this value, so that later writes cannot overflow it.
  static constexpr int64_t kBumpedMax = int64_t{1} << 62;

  // Returns the number that replaces `last`. `name` names it in errors. Errors: InvalidArgument if it is too large.
  absl::StatusOr<int64_t> From(int64_t last, std::string_view name) const;

  int64_t bump = 0;         // If this is positive, it is added, and the time is not used.
  int64_t wall_millis = 0;  // Holds the time of the recovery.
};

class RaisedImage final : public runtime::SnapshotSource, private kvsm::ImageParser::Handler {
 public:
  // `source` must outlive this object.
  RaisedImage(runtime::SnapshotSource& source, Raise raise, SpillOptions spill)
      : source_(source), raise_(raise), latest_(std::move(spill)) {}

  // Errors: DataLoss if the source is not an image; those of the source, of Raise::From and of the disk.
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override;

  // Returns the new revision. It is known after the first successful Read.
  int64_t revision() const { return revision_; }

 private:
  enum class Phase : uint8_t { kParsing, kMerging, kDone };

  absl::Status OnHead(const kvsm::proto::SnapshotHead& old_head) override;
  absl::Status OnLease(kvsm::LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) override;
  absl::Status OnZnodeRow(std::string_view name, std::string_view value) override;
  absl::Status OnVersion(const kvsm::VersionView& version, bool /*is_base*/) override { return latest_.Add(version); }
  absl::Status ParsePiece(size_t bytes_wanted);
  absl::Status MergeKey();

  runtime::SnapshotSource& source_;
  const Raise raise_;
  kvsm::ImageParser parser_{*this};
  LatestVersions latest_;
  Phase phase_ = Phase::kParsing;
  int64_t revision_ = 0;
  int64_t log_millis_ = 0;
  std::string output_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_RAISED_IMAGE_H_
