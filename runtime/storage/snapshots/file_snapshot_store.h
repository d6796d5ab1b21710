// A SnapshotStore in files. (Their format: FORMAT.md.)
#ifndef LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_
#define LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/files.h"
#include "runtime/lifetime.h"
#include "runtime/snapshot_store.h"
#include "runtime/storage/snapshots/checkpoint_image.h"
#include "runtime/storage/snapshots/image.h"
#include "runtime/storage/snapshots/incoming_image.h"
#include "runtime/storage/snapshots/read_ahead.h"

namespace lockstep::runtime {

struct SnapshotStoreOptions {
  std::string directory = "snapshots";
  ClusterId cluster = 0;
  uint64_t group = 0;
  size_t piece_bytes = 1 << 20;  // Read from a source at a time.
};

class FileSnapshotStore final : public SnapshotStore {
 public:
  // Finds the newest snapshot and removes unfinished files. Other snapshots stay until DropBefore or a newer one.
  // Errors: DataLoss naming the file if that one is damaged as far as can be seen at once; FailedPrecondition if it is
  // another cluster's or of another format; those of the disk.
  static absl::StatusOr<std::unique_ptr<FileSnapshotStore>> Open(Files& files, const SnapshotStoreOptions& options);
  ~FileSnapshotStore() override;

  const std::optional<Snapshot>& current() const override { return current_; }
  void Take(LogPosition last_included, const ConfigurationEntry& configuration, std::unique_ptr<SnapshotSource> source,
            Taken done) override;
  void StoreChunk(LogPosition last_included, uint64_t offset, const Payload& chunk, Completion done) override;
  void OpenIncoming(const Snapshot& snapshot, const Opened& done) override;
  void Install(const Snapshot& snapshot, Completion done) override;
  void ReadChunk(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) override {
    ahead_.Read(last_included, offset, bytes, std::move(done));
  }
  void Retain(const std::vector<LogPosition>& in_use) override;
  void DropBefore(Index index) override;
  absl::Status Bind(const std::function<uint64_t()>& origin) override;
  bool takes_checkpoints() const override { return true; }
  Snapshot Offer(LogPosition last_included, const ConfigurationEntry& configuration,
                 std::shared_ptr<const Checkpoint> checkpoint) override;
  std::string checkpoint_form() const override;
  absl::StatusOr<std::unique_ptr<SnapshotSource>> OpenCurrent() override;

  // Files removed when the store was opened.
  const std::vector<std::string>& removed() const { return removed_; }

 private:
  using Position = std::pair<Index, Term>;
  struct Taking {
    Snapshot snapshot;
    std::unique_ptr<SnapshotSource> source;
    std::shared_ptr<ImageWriter> writer;
    Taken done;
  };
  struct Incoming {
    LogPosition last_included;
    uint64_t bytes = 0;      // Stored, or on their way.
    uint64_t unwritten = 0;  // Of these, the latter.
    std::shared_ptr<IncomingImage> image;
    absl::Status status;  // Of what has been written: the next call tells it.
  };
  // One that is kept to be sent.
  struct Kept {
    std::shared_ptr<const File> file;
    bool is_gone = false;  // It is a checkpoint, and another one is current: its files go with it.
  };

  FileSnapshotStore(Files& files, SnapshotStoreOptions options);

  // Considers only snapshots before the index `limit`.
  absl::Status FindCurrent(Index limit);
  std::string PathOf(LogPosition last_included) const;
  std::string PartPath(std::string_view name) const;
  void OpenWriter();
  std::shared_ptr<const File> FileOf(LogPosition last_included);
  void ReadNow(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done);
  void CopyPiece();
  void CopyLater(std::function<absl::Status()> first);
  void FinishTaking();
  void EndTaking(absl::StatusOr<Snapshot> result);
  ImageHeader HeaderOf(const Snapshot& snapshot) const;
  // `checkpoint` is null for an image.
  void MakeCurrent(const Snapshot& snapshot, std::shared_ptr<const CheckpointImage> checkpoint);
  // The current one goes, once nobody is sent it any more.
  void Retire();
  // Runs `removal`, which removes files of the snapshot at `index`, in the background.
  void RunRemoval(Index index, std::function<absl::Status()> removal);
  void RemoveOthersBefore(Index index);
  void RemoveLater(LogPosition last_included);
  void RemoveLater(LogPosition last_included, std::shared_ptr<const File> checkpoint);

  Files& files_;
  const SnapshotStoreOptions options_;
  Lifetime lifetime_;
  std::function<uint64_t()> origin_ = [] { return uint64_t{0}; };
  uint64_t found_origin_ = 0;  // Holds the origin of the snapshot that Open has found.
  std::optional<Snapshot> current_;
  std::shared_ptr<const CheckpointImage> checkpoint_;  // The current one, if it is none that lies in one file.
  std::map<Position, Kept> open_;                      // Opened when first read.
  int transfers_begun_ = 0;                            // Of the current image.
  // Install has opened the current image in the background, so that the next OpenCurrent does not wait for the disk.
  std::unique_ptr<SnapshotSource> installed_;
  std::optional<Taking> taking_;
  std::optional<Incoming> incoming_;
  // Maps the index of a snapshot that is being installed to the removals of earlier files with the same names. They
  // would run after the installation and remove its files, so they are held, and run only if it fails.
  std::map<Index, std::vector<std::function<absl::Status()>>> installing_;
  ReadAhead ahead_;
  std::vector<std::string> removed_;
  // Holds the files of other snapshots that Open has found. They stay until the node's state has passed them: a newer
  // checkpoint's missing file may be put back, and an older snapshot is needed if the node refuses the current one.
  std::vector<std::pair<Index, std::string>> others_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_STORAGE_SNAPSHOTS_FILE_SNAPSHOT_STORE_H_
