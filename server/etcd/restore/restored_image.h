// RestoredImage converts the state in a backup (kvsm/image.h) into the first snapshot of a new cluster, as a stream.
//
// It validates the records, replaces the members and drops the auth tokens. Znodes are validated by building their
// tree, which takes as much memory as in a running member.
//
// A ZooKeeper client may have seen writes that the backup lacks, so each session is disowned, and a stand-in is added
// for the sessions that began after the backup (kvsm/znodes/recovered_sessions.h). They stay for one more timeout,
// because a client that has not reconnected yet may rely on its locks for that long.
#ifndef LOCKSTEP_SERVER_ETCD_RESTORE_RESTORED_IMAGE_H_
#define LOCKSTEP_SERVER_ETCD_RESTORE_RESTORED_IMAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/image.h"
#include "kvsm/znodes/state.h"
#include "runtime/snapshot_store.h"
#include "server/etcd/restore/plan.h"

namespace lockstep::server {

// A ForeignImage is a state that was converted from the files of another system.
class ForeignImage : public runtime::SnapshotSource {
 public:
  // Returns true if the state has every write of a stopped server, so that its revision and its zxid may continue.
  virtual bool is_complete() const = 0;
  // Returns true if its ZooKeeper sessions may continue too.
  virtual bool keeps_sessions() const { return is_complete(); }
};

class RestoredImage final : public runtime::SnapshotSource, private kvsm::ImageParser::Handler {
 public:
  // `backup` must outlive this object.
  RestoredImage(runtime::SnapshotSource& backup, std::vector<RestoredMember> members)
      : backup_(backup), members_(std::move(members)) {}

  // Returns the next bytes of the new snapshot. Errors: DataLoss if the backup is not a valid snapshot; any disk error.
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override;

  // Returns the store's revision in the new snapshot. It is known after the first successful Read.
  int64_t revision() const { return revision_; }

 private:
  absl::Status OnHead(const kvsm::proto::SnapshotHead& head) override;
  absl::Status OnLease(kvsm::LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) override;
  absl::Status OnZnodeRow(std::string_view name, std::string_view value) override;
  absl::Status OnVersion(const kvsm::VersionView& version, bool is_base) override;
  absl::Status ParsePiece(size_t bytes_wanted);

  runtime::SnapshotSource& backup_;
  const std::vector<RestoredMember> members_;
  kvsm::ImageParser parser_{*this};
  kvsm::Work work_;
  std::optional<znodes::State::Loader> znodes_;  // The loader exists only while a backup with znodes is parsed.
  bool has_ended_ = false;
  bool has_stand_in_ = false;
  int64_t revision_ = 0;
  std::string output_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_RESTORE_RESTORED_IMAGE_H_
