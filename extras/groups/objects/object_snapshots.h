// ObjectSnapshots wraps a replica's SnapshotStore. A snapshot does not contain the objects' data, but only lists
// the chunks that hold it. This class keeps the stored chunks consistent with those lists:
//
//     receive a snapshot --> pin and verify its chunks --> fetch and sync the others --> install it --> acknowledge
//
// A received snapshot gets its name on the disk only after its chunks are durable, so a crash at any point leaves a
// snapshot whose chunks are all there. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_SNAPSHOTS_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_SNAPSHOTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "extras/groups/objects/chunk_fetcher.h"
#include "extras/groups/objects/chunk_pins.h"
#include "extras/groups/objects/object_state.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/snapshot_store.h"

namespace lockstep::runtime::objects {

class ObjectSnapshots final : public SnapshotStore {
 public:
  // All arguments outlive this object.
  ObjectSnapshots(const ReplicaHost& host, SnapshotStore& store, const ObjectState& state, ChunkPins& pins,
                  ChunkFetcher& fetcher)
      : host_(host), store_(store), state_(state), pins_(pins), fetcher_(fetcher) {}

  const std::optional<Snapshot>& current() const override { return store_.current(); }
  // Takes a snapshot after waiting for `compaction_delay_micros`, which gives slow followers time to catch up. The
  // delay is needed because an object group's log retains no entries that a snapshot covers. Such entries would
  // keep deleted data on the disk for as long as the group is idle.
  void Take(LogPosition last_included, const ConfigurationEntry& configuration, std::unique_ptr<SnapshotSource> source,
            Taken done) override;
  void StoreChunk(LogPosition last_included, uint64_t offset, const Payload& chunk, Completion done) override;
  void Install(const Snapshot& snapshot, Completion done) override;
  void ReadChunk(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) override;
  void Retain(const std::vector<LogPosition>& in_use) override { store_.Retain(in_use); }
  absl::Status Bind(const std::function<uint64_t()>& origin) override { return store_.Bind(origin); }
  void DropBefore(Index index) override { store_.DropBefore(index); }
  absl::StatusOr<std::unique_ptr<SnapshotSource>> OpenCurrent() override { return store_.OpenCurrent(); }

  // Keeps the chunks of the snapshot at `index` pinned for a few fetch timeouts, because a peer is receiving it.
  void KeepForPeer(Index index);
  // Reports that the state machine has been restored from the current snapshot.
  void OnRestored();
  // Releases the pins that no snapshot needs any more. It must be called periodically.
  void ReleaseUnused();
  // Cancels a Take that is still waiting for `compaction_delay_micros` to pass.
  void Stop() { delayed_.reset(); }

  bool is_installing() const { return is_installing_; }
  // Counts the batches of chunks that installations have found in the packs and read.
  uint64_t verified_batches() const { return verified_batches_; }

 private:
  using Entries = std::vector<DataReference>;
  struct Installation;

  void PinListed(const Snapshot& snapshot, std::shared_ptr<SnapshotSource> source, const Completion& done);
  void VerifyAndFetch(const std::shared_ptr<Installation>& job);
  void OnFetched(const Snapshot& snapshot, Entries listed, const absl::Status& status, const Completion& done);
  void KeepFetched(Index index, Entries listed, const absl::Status& why, const Completion& done);
  Index current_index() const { return current().has_value() ? current()->last_included.index : 0; }

  const ReplicaHost& host_;
  SnapshotStore& store_;
  const ObjectState& state_;
  ChunkPins& pins_;
  ChunkFetcher& fetcher_;
  std::unique_ptr<SnapshotSource> delayed_;
  bool is_installing_ = false;
  // Maps each snapshot that peers are receiving to the time until which its chunks are kept.
  std::map<Index, int64_t> kept_until_micros_;
  // Keeps the chunks of received snapshots pinned while those snapshots may be on the disk but the state machine has
  // not been restored from them. A restart would restore the newest of these snapshots.
  std::map<Index, Entries> received_;
  // Pins the chunks that were fetched for a failed snapshot installation, so that a retry need not fetch them again.
  Entries fetched_;
  Index fetched_for_ = 0;
  Index verified_through_ = 0;  // An installation has verified the chunks that it found for the snapshot at this index.
  uint64_t verified_batches_ = 0;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_SNAPSHOTS_H_
