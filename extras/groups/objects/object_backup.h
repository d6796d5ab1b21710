// ObjectBackup adds the file `chunks` to the backup of an object group (FORMAT.md), and restores packs from it.
//
//     pause garbage collection --> save the state --> pin its chunks, and resume --> copy them in batches --> unpin
//
// The group keeps serving meanwhile, and one batch is in memory at a time. A chunk that cannot be read is taken from a
// peer. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_BACKUP_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_BACKUP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/host/bulk_backup.h"
#include "extras/groups/host/replica_machine.h"
#include "extras/groups/objects/chunk_fetcher.h"
#include "extras/groups/objects/log_salvager.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/storage/snapshots/image.h"

namespace lockstep::runtime::objects {

// Reads the whole backup of a group of any kind, including the chunks of an object group, and returns its header. It
// blocks, and may run on any thread. Errors: NotFound if there is no backup; DataLoss if it is damaged or incomplete.
absl::StatusOr<ImageHeader> VerifyGroupBackup(Files& backup);

class ObjectBackup final : public BulkBackup {
 public:
  // The references outlive this object. `pack_options` are those of the replica's PackStore.
  ObjectBackup(const ReplicaHost& host, ChunkFetcher& fetcher, LogSalvager& salvager, PackStoreOptions pack_options)
      : host_(host), fetcher_(fetcher), salvager_(salvager), pack_options_(std::move(pack_options)) {}

  void Save(Files& destination, std::function<void(Completion)> save_state, Completion done) override;
  void Restore(Files& backup, Completion done) override;
  void Salvage(const SurvivorLog& log, Completion done) override { salvager_.Salvage(log, std::move(done)); }
  // Ends a pending Save, because the replica stops.
  void Stop();

  uint64_t copied_bytes() const { return copied_bytes_; }

 private:
  struct Saving;
  struct Restoring;

  // Returns a callback that runs `next` after a success, and otherwise ends the backup.
  Completion Then(std::function<void()> next);
  void ListChunks();
  void LoadBatch();
  void WriteBatch();
  void End(const absl::Status& status);
  void RestoreBatch(const std::shared_ptr<Restoring>& job, const Completion& done);

  const ReplicaHost& host_;
  ChunkFetcher& fetcher_;
  LogSalvager& salvager_;
  const PackStoreOptions pack_options_;
  std::shared_ptr<Saving> saving_;
  Completion saved_;
  uint64_t copied_bytes_ = 0;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_BACKUP_H_
