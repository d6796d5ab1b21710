// Snapshotter: a node's snapshots, taken, sent, received and installed, one of each at a time.
//
// Installing goes: verify and make current; wait until nothing is being applied; empty the log, durably; restore the
// state machine. A crash between two of these is made good by the next start: the core drops a log that the snapshot
// replaces, and Writes empties it on disk before anything else is written. A failure before the last of them changes
// nothing for the core; a failure of the last one ends the node.
//
// The state of a machine that keeps it on disk is its own snapshot, once it is synced: the log is compacted for it, and
// no image is written. Only when another node needs one, it is: of the state as it is then. Where all members keep
// their states alike, the files are sent instead, as they are (snapshot_source.h).
#ifndef LOCKSTEP_RUNTIME_DRIVER_SNAPSHOTTER_H_
#define LOCKSTEP_RUNTIME_DRIVER_SNAPSHOTTER_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "core/effect.h"
#include "core/input.h"
#include "runtime/driver/applier.h"
#include "runtime/driver/host.h"
#include "runtime/driver/machine_calls.h"
#include "runtime/driver/writes.h"
#include "runtime/lifetime.h"
#include "runtime/machine/durable_machine.h"

namespace lockstep::runtime {

class Snapshotter {
 public:
  struct Callbacks {
    std::function<void(Event)> input;
    std::function<void(Envelope)> send;
    // The state machine holds the state after this.
    std::function<void(const Snapshot&)> restored;
    // It holds the state with which the node began.
    std::function<void()> ready;
    std::function<void(const absl::Status&)> storage;  // Trouble with the disk.
    std::function<void(absl::Status)> failed;          // The node cannot go on.
    // The log was to be emptied: commit that.
    std::function<void()> collected;
    // The configuration at a place in the log, if the log has it and every member takes checkpoints.
    std::function<std::optional<ConfigurationEntry>(LogPosition)> covers;
  };
  Snapshotter(const Host& host, const MachineCalls& calls, Writes& writes, const Applier& applier, Callbacks callbacks,
              uint64_t cluster = 0)
      : host_(host),
        calls_(calls),
        writes_(writes),
        applier_(applier),
        callbacks_(std::move(callbacks)),
        cluster_(cluster) {}
  ~Snapshotter() { lifetime_.End(); }

  // Takes a snapshot of the state machine as it is now, the state after `last_included`; the core hears how that went.
  // While another one is being taken this one fails at once.
  void Take(LogPosition last_included, const ConfigurationEntry& configuration);
  // The same, as an image, for `peer`: the core's snapshot is a state on disk.
  // The image replaces a checkpoint of the same position.
  void TakeImage(LogPosition last_included, const ConfigurationEntry& configuration, NodeId peer);

  // The same as a checkpoint, of the state that there is by then.
  void TakeCheckpoint(NodeId peer);

  // Returns true, once, if the last attempt to take a snapshot for a peer has failed.
  bool TakePeerFailure() { return std::exchange(has_failed_peer_, false); }

  bool taking() const { return taking_; }
  // Returns the error of the last attempt to take a snapshot, unless the core's snapshot, at `index`, makes up for it.
  absl::Status ErrorAfter(Index index) const { return failed_index_ > index ? error_ : absl::OkStatus(); }
  // A state machine has at most one frozen state at a time, so no image is taken while one is being exported.
  void SetExporting(bool exporting) { exporting_ = exporting; }

  // Attaches the bytes of an InstallSnapshot message, then sends it. Drops it if it repeats one whose bytes are still
  // being read, because each repetition would delay the next chunk, and so cause more of them.
  void SendChunk(Message message, uint64_t group);
  // Notes that a peer whose log matches up to `match_index` is being sent the image at `image_index`. If that peer has
  // installed an earlier image, the log did not reach back to it for long enough, and is now kept longer.
  void NoteTransfer(Index image_index, Index match_index);
  // Snapshots that are being sent; others may go. To be called with each heartbeat.
  void Retain(const std::vector<LogPosition>& in_use);
  // This node does not lead any more, and sends nothing.
  void StopSending();
  // Entries of so many bytes are being applied.
  void Count(uint64_t bytes) { bytes_since_image_ += bytes; }
  // Returns true if the log after the last image, which has `entries` entries, is still smaller than that image.
  // Waiting for it keeps the cost of snapshots proportional to the writes, however large the state is.
  bool IsLogStillSmall(uint64_t entries) const;

  // The node starts: the state machine is restored to the current snapshot. Where that has a thread of its own, this
  // only begins it. Errors: those of the snapshot and of the state machine.
  absl::Status RestoreAtStart();

  void StoreChunk(const effect::StoreSnapshotChunk& chunk, const Payload& bytes);
  void Install(const effect::InstallSnapshot& install, uint64_t total_bytes);
  // To be called whenever the applier has become idle.
  void OnApplierIdle();
  // The state machine is being restored: it may not be asked anything.
  bool restoring() const { return restoring_; }

 private:
  // What the state machine has made of one moment.
  struct Frozen {
    std::unique_ptr<SnapshotSource> image;  // If it was wanted.
    std::function<absl::Status()> sync;     // Of a state on disk: as DurableMachine::Sync.
  };
  // `done` gets it on the host's thread.
  void Freeze(bool wants_image, std::function<void(Frozen)> done);
  void WriteImage(LogPosition last_included, const ConfigurationEntry& configuration,
                  std::unique_ptr<SnapshotSource> source);
  void EndTaking(LogPosition last_included, const absl::StatusOr<uint64_t>& bytes);
  // Once the core knows that the state of the copied files is applied.
  void OfferCheckpoint();
  // Whether the log must still reach back to the last image: else whoever is sent it needs another one at once.
  bool NeedsLog() const;
  uint64_t LogBytesMax() const;
  void ReleaseLog();
  void Verified(const absl::Status& status);
  void Emptied(const absl::Status& status);
  void Restore(LogPosition last);
  void RestoreFrom(LogPosition last, std::shared_ptr<SnapshotSource> source);
  void Restored(LogPosition last, const absl::Status& status);
  void EndInstall(bool ok);

  const Host& host_;
  const MachineCalls& calls_;
  Writes& writes_;
  const Applier& applier_;
  const Callbacks callbacks_;
  const uint64_t cluster_;
  Lifetime lifetime_;
  bool taking_ = false;
  bool exporting_ = false;
  bool has_failed_peer_ = false;
  absl::Status error_;
  Index failed_index_ = 0;
  // On its way from the state machine's thread.
  const std::shared_ptr<Frozen> frozen_ = std::make_shared<Frozen>();
  std::set<NodeId> waiting_;                      // These peers need an image of the state on disk.
  std::optional<DurableMachine::Copied> copied_;  // These files are about to be offered to them.
  bool is_needed_ = false;                        // It is true while a peer needs the log after the last image.
  int unused_ = 0;                                // No peer has been sent that image for this many heartbeats.
  uint64_t bytes_since_image_ = 0;                // This many bytes have been applied since it was begun.
  Index sent_index_ = 0;                          // This is the first image that was sent while the log was needed.
  bool extends_log_ = false;                      // A peer has installed such an image, and has needed another.
  std::optional<Snapshot> installing_;
  // To be installed once the state machine has the state that the node began with: its size is the second.
  std::optional<std::pair<effect::InstallSnapshot, uint64_t>> next_install_;
  bool verified_ = false;  // What is being installed is current, but the log is not emptied yet.
  bool restoring_ = false;
  bool is_full_ = false;  // The disk of the state to be restored.
  // Holds the peer, the term, the snapshot's index and the offset of each message whose chunk is being read.
  std::set<std::tuple<NodeId, Term, Index, uint64_t>> reading_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_SNAPSHOTTER_H_
