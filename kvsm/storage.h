// Storage creates the storage engines of the key-value store, and recovers the persistent state after a restart.
//
// Each engine holds one complete state of the store, and one state is active at a time. While a snapshot is restored,
// a new state is built beside the active one, and then replaces it. With persistent storage, the old state may be
// deleted (Dismantle) only after the new one has been synced.
#ifndef LOCKSTEP_KVSM_STORAGE_H_
#define LOCKSTEP_KVSM_STORAGE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/engine.h"

namespace lockstep::runtime {
class Checkpoint;
}  // namespace lockstep::runtime

namespace lockstep::kvsm {

class Storage {
 public:
  virtual ~Storage() = default;

  // Returns a new, empty engine. With persistent storage, a restart recovers this engine's data instead of the previous
  // engine's once the new engine has made its first commit (EndTurn).
  virtual std::unique_ptr<Engine> MakeEngine() = 0;

  // Returns the total size of the files, including unused space, or 0 if there are no files.
  virtual int64_t stored_bytes() const { return 0; }

  // Returns ResourceExhausted while changes wait in memory because the disk is full. The call is cheap.
  virtual absl::Status space() const { return absl::OkStatus(); }
  // Retries the writes that a full disk has refused.
  virtual void RetryWrites() const {}

  // Changes the size of the caches. A storage that Replace returns has the original size.
  virtual void SetCacheBytes(uint64_t /*bytes*/) const {}

  // A Poll returns the result of background work, or nullopt while the work is still running.
  using Poll = std::function<std::optional<absl::Status>()>;
  // Starts to rewrite the files in the background, so that the space of removed versions returns to the file system.
  virtual Poll Defragment() const {
    return [] { return absl::OkStatus(); };
  }

  // ---- Persistence. By default, nothing is persistent.

  // Returns true if the state survives a restart.
  virtual bool is_persistent() const { return false; }
  // Recovers the state as of one of the completed commits (EndTurn). Returns null if none is stored. Errors: DataLoss.
  virtual absl::StatusOr<std::unique_ptr<Engine>> OpenEngine() { return nullptr; }
  // Returns a background task that makes everything durable that EndTurn has committed.
  virtual std::function<absl::Status()> Sync() {
    return [] { return absl::OkStatus(); };
  }

  // ---- Checkpoints. A checkpoint holds a persistent state as files (runtime/snapshot_source.h). By default,
  // checkpoints are not supported.

  // Returns the format of the checkpoint files, or an empty string if checkpoints are not supported.
  virtual std::string checkpoint_form() const { return {}; }
  struct Copied {
    std::shared_ptr<const runtime::Checkpoint> files;
    std::string row;
  };
  // Returns a background task that creates a checkpoint of the state as of the last commit, or of a later commit. The
  // task also returns the value of the engine's row `name` in that checkpoint.
  virtual std::function<absl::StatusOr<Copied>()> Copy(const std::string& /*name*/) {
    return [] { return absl::UnimplementedError("this storage engine cannot create checkpoints"); };
  }
  // Installs a checkpoint and returns the storage that replaces this one. This storage's engines remain readable.
  virtual absl::StatusOr<std::shared_ptr<Storage>> Replace(const runtime::Checkpoint& /*files*/) {
    return absl::UnimplementedError("this storage engine cannot install checkpoints");
  }
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_STORAGE_H_
