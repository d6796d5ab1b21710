// SnapshotStore: where a node keeps snapshots of its state, its own and those it is sent.
//
// A snapshot is an image: a file that is made once, by whoever took it, with checksums of every block and of the whole,
// and sent and stored as it is. The last good one stays until the next is durable and verified. What the content means
// is the state machine's matter; when one is taken, sent or installed, the core's. Between machines that keep their
// states on disk alike a snapshot may be their files instead: a checkpoint.
#ifndef LOCKSTEP_RUNTIME_SNAPSHOT_STORE_H_
#define LOCKSTEP_RUNTIME_SNAPSHOT_STORE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/files.h"
#include "runtime/payload.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {

class SnapshotStore {
 public:
  virtual ~SnapshotStore() = default;

  // The current snapshot, if there is one; its `bytes` are the image's.
  virtual const std::optional<Snapshot>& current() const = 0;

  // Makes an image of what `source` yields: it is read on the host's thread, a piece at a time, between its other work.
  // Once the image is durable it is current. Requires: none is being taken.
  using Taken = std::function<void(absl::StatusOr<Snapshot>)>;
  virtual void Take(LogPosition last_included, const ConfigurationEntry& configuration,
                    std::unique_ptr<SnapshotSource> source, Taken done) = 0;

  // Stores a part of an image that another node sends; offset 0 begins anew.
  virtual void StoreChunk(LogPosition last_included, uint64_t offset, const Payload& chunk, Completion done) = 0;
  // Opens the content of the image that StoreChunk has stored, before Install. The source verifies what it reads, and
  // is to be read in the background. Errors: DataLoss if the image is damaged or is not that of `snapshot`.
  using Opened = std::function<void(absl::StatusOr<std::shared_ptr<SnapshotSource>>)>;
  virtual void OpenIncoming(const Snapshot& /*snapshot*/, const Opened& done) {
    done(absl::UnimplementedError("this snapshot store cannot read a snapshot before it is installed"));
  }
  // Verifies what has been stored; if it is the whole and undamaged image of `snapshot`, makes it durable and current.
  // Errors: DataLoss if it is not.
  virtual void Install(const Snapshot& snapshot, Completion done) = 0;

  // Bytes [offset, offset + bytes) of the image of the snapshot at `last_included`.
  // Errors: NotFound if it is kept no longer; DataLoss if it turns out damaged, which is seen at the latest when it is
  // sent a second time.
  using ChunkRead = std::function<void(absl::StatusOr<Payload>)>;
  virtual void ReadChunk(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) = 0;
  // Snapshots that are being sent: they stay, all others but the current one go.
  virtual void Retain(const std::vector<LogPosition>& in_use) = 0;

  // A current snapshot of an earlier state than that after `index` goes: the state machine's own files have that state.
  // Whoever is being sent it is sent all of it.
  virtual void DropBefore(Index /*index*/) {}

  // Ties the store to one group among all that have the same ids. `origin` returns that group's random identity, or 0
  // while it is unknown, and is called here and by Take. Errors: FailedPrecondition if another group has taken the
  // current snapshot.
  virtual absl::Status Bind(const std::function<uint64_t()>& /*origin*/) { return absl::OkStatus(); }

  // ---- Checkpoints. By default the store takes none.

  virtual bool takes_checkpoints() const { return false; }
  // Makes `checkpoint` current, for other nodes and as long as this process lasts: the state machine here has that
  // state on disk. Requires: takes_checkpoints().
  virtual Snapshot Offer(LogPosition last_included, const ConfigurationEntry& configuration,
                         std::shared_ptr<const Checkpoint> /*checkpoint*/) {
    return {last_included, configuration, 0};
  }
  // The form of the current snapshot, if it is a checkpoint; else empty.
  virtual std::string checkpoint_form() const { return {}; }

  // The content of the current snapshot. It verifies what it reads; it may be read in the background.
  // Errors: NotFound if there is none.
  virtual absl::StatusOr<std::unique_ptr<SnapshotSource>> OpenCurrent() = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_SNAPSHOT_STORE_H_
