// ChunkStore is the DataStore that the log of an object replica uses. It stores the commands that carry data in
// the PackStore, monitors the disk's free space, and requests the repair of damaged entries. All other commands
// stay in the log, so a deletion needs no space on the data disk.
//
// The const methods are thread-safe. The others follow DataStore's contract.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_STORE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_STORE_H_

#include <atomic>
#include <functional>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "extras/groups/objects/pack_label.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::objects {

// Returns a logged command without its session header, which is what a SessionMachine passes to the state
// machine that it wraps. Returns an empty string if there is no such inner command.
std::string_view InnerCommand(std::string_view logged);
// Returns true if a logged command is a valid Chunk or Put with at least one byte of data.
bool CarriesData(std::string_view logged);

class ChunkStore final : public DataStore {
 public:
  using RepairEntry = std::function<bool(const DataReference&, const Repaired&)>;
  ChunkStore(const ReplicaHost& host, PackLabel& label, RepairEntry repair)
      : host_(host), label_(label), repair_(std::move(repair)) {}

  bool Takes(uint32_t bytes) const override { return bytes > 0; }
  bool TakesCommand(std::string_view command) const override { return CarriesData(command); }
  absl::Status Open(std::span<const DataReference> held) override;
  absl::Status Store(std::span<const Datum> data) override;
  absl::StatusOr<SharedBytes> Load(const DataReference& reference) override { return host_.packs.Load(reference); }
  bool Repair(const DataReference& reference, const Repaired& done) override { return repair_(reference, done); }
  void Forget(std::span<const DataReference> references) override;

  // Measures the free space again. It may block, and is thread-safe.
  void MeasureSpace();

  bool is_open() const { return is_open_; }
  // Returns true if the data disk had less than `free_bytes_min` free when any replica of the process last measured it.
  bool is_full() const { return lacked_space_ || host_.disk.free_bytes < host_.options.free_bytes_min; }
  // Returns the lowest log index among the stored entries that the Raft log still refers to, or 0 if there is none.
  Index oldest_held() const { return oldest_held_; }

 private:
  void PublishOldestHeld();

  const ReplicaHost& host_;
  PackLabel& label_;
  const RepairEntry repair_;
  std::atomic<bool> is_open_ = false;
  std::atomic<bool> lacked_space_ = false;  // A write has failed for lack of space since the last measurement.
  std::atomic<Index> oldest_held_ = 0;
  std::set<std::pair<Index, Term>> held_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_STORE_H_
