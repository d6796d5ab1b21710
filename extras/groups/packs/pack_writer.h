// PackWriter makes all changes to a store's directory: it recovers, appends to, seals and removes packs, and keeps the
// reserve, a file that sets space aside for garbage collection on a full disk. It records each change in the catalog
// once it is durable. All methods block, and only one may run at a time.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_WRITER_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_WRITER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "extras/groups/packs/catalog.h"
#include "extras/groups/packs/pack_file.h"
#include "extras/groups/packs/pack_store.h"
#include "runtime/files.h"

namespace lockstep::runtime::packs {

// All threads of a store use one SharedState. `mutex` guards the other members, and is never held during I/O.
struct SharedState {
  mutable std::mutex mutex;
  Catalog catalog;
  PackStoreStats counters;
  std::optional<PackId> active;  // New records are appended to this pack.
  std::vector<PackId> obsolete;  // These packs have left the catalog, but their files still exist.
  // Recovery could not account for all bytes of these packs, so they may hold entries that are missing.
  std::set<PackId> doubtful;
  std::set<PackId> kept;  // These packs have a mark that exempts them from garbage collection.
  bool collection_enabled = false;
  bool collection_paused = false;
  uint64_t eager_room_bytes = 0;
};

class PackWriter {
 public:
  // The arguments must outlive this object.
  PackWriter(Files& files, const PackStoreOptions& options, SharedState& state)
      : files_(files), options_(options), state_(state) {}

  // Adds the existing packs to the catalog. They are sealed: appends go to a new pack.
  absl::Status Recover();

  // Appends `data` durably. After an error, a prefix of it may have been stored.
  absl::Status Append(std::span<const Datum> data);
  // Closes the active pack, if there is one, to further appends.
  void Seal();
  // Durably exempts a pack from garbage collection.
  absl::Status Keep(PackId id);
  // Removes the files of the obsolete packs.
  absl::Status RemoveObsolete();

  // Returns the size of the reserve file (space set aside for garbage collection), or 0 if there is none.
  uint64_t reserved_bytes() const { return reserved_bytes_; }
  // Turns the reserve file (space set aside for garbage collection on a full disk) into a sealed pack that holds the
  // records that `fill` adds. The records must fit into the file.
  absl::Status WriteIntoReserve(const std::function<absl::Status(RecordWriter&)>& fill);

  // Returns the path of a pack. This method is thread-safe, and does not block.
  std::string PathOf(PackId id) const { return PathOf(PackName(id)); }

 private:
  struct ActivePack {
    PackId id;
    uint64_t synced_bytes = 0;
    size_t records = 0;
    uint64_t uncached_bytes = 0;  // This many leading bytes of the pack have been evicted from the page cache.
  };

  std::string PathOf(const std::string& name) const;
  PackId NextId();
  void SetActive(std::optional<ActivePack> active);
  absl::StatusOr<std::unique_ptr<File>> OpenActive();
  absl::Status AppendToOnePack(std::span<const Datum>& data);
  bool IsFull(uint64_t bytes, size_t records) const;
  void Publish(PackId id, uint64_t file_bytes, std::span<const Record> records, uint64_t written_bytes);
  void PublishRecovered(PackId id, const RecoveredPack& pack);
  void WriteIndex(PackId id);
  bool HasGrownSinceRecovery(PackId id);
  void AdjustReserve();

  Files& files_;
  const PackStoreOptions& options_;
  SharedState& state_;
  bool has_directory_ = false;
  uint64_t last_number_ = 0;
  std::optional<ActivePack> active_;
  uint64_t reserved_bytes_ = 0;
  std::map<PackId, uint64_t> recovered_bytes_;  // Holds the sizes that Recover found.
};

}  // namespace lockstep::runtime::packs

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_PACK_WRITER_H_
