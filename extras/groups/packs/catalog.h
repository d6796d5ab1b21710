// Catalog is the in-memory state of a PackStore: where each entry is stored, whether the log or a pin still
// refers to it (it is then live), and how much of each pack file is live. It does no I/O, and is not
// thread-safe.
#ifndef LOCKSTEP_EXTRAS_GROUPS_PACKS_CATALOG_H_
#define LOCKSTEP_EXTRAS_GROUPS_PACKS_CATALOG_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <vector>

#include "absl/container/btree_map.h"
#include "extras/groups/packs/pack_format.h"
#include "runtime/data_store.h"

namespace lockstep::runtime::packs {

struct Pack {
  PackId id;
  uint64_t file_bytes = 0;
  // Holds the size of the live records, which are those that the log or a pin refers to, even if they are damaged.
  uint64_t live_bytes = 0;
  uint64_t damaged_bytes = 0;  // Holds the size of the live records that cannot be read.
  // Lists all records in ascending order of offset, including those that a newer copy has superseded.
  std::vector<Record> records;
};

struct Location {
  PackId pack;
  Record record;

  friend bool operator==(const Location&, const Location&) = default;
};

class Catalog {
 public:
  // Adds durable records to the end of a pack, which is created if it is new. A record supersedes an earlier copy of
  // its entry, unless it is torn.
  void AddRecords(PackId id, uint64_t file_bytes, std::span<const Record> records);
  // Removes a pack file from the catalog. Requires: the pack has no live bytes.
  void RemovePack(PackId id);

  void SetInLog(const DataReference& reference, bool in_log);
  void Pin(const DataReference& reference);
  void Unpin(const DataReference& reference);
  // Records whether a read found the copy at `location` damaged. It does nothing if the entry has since moved.
  void SetDamaged(const Location& location, bool damaged);

  // Returns the current copy of an entry, even if it is damaged.
  std::optional<Location> Find(const DataReference& reference) const;
  bool IsIntact(const DataReference& reference) const;
  // Returns the pack's live records from `offset` on, until their size reaches `bytes_max`.
  std::vector<Record> ListLive(PackId id, uint64_t offset, uint64_t bytes_max, bool with_damaged) const;
  std::vector<DataReference> ListMissing(size_t count_max) const;

  const std::map<PackId, Pack>& packs() const { return packs_; }
  uint64_t disk_bytes() const { return disk_bytes_; }
  uint64_t live_entries() const { return live_entries_; }
  uint64_t missing_entries() const { return missing_.size(); }

 private:
  struct Entry {
    Pack* pack = nullptr;  // The pointer is null if no pack file holds the entry.
    uint32_t offset = 0;
    uint32_t pins : 30 = 0;
    bool in_log : 1 = false;
    bool damaged : 1 = false;

    bool live() const { return in_log || pins > 0; }
    bool IsAt(PackId id, const Record& record) const {
      return pack != nullptr && pack->id == id && offset == record.offset;
    }
  };
  struct ByPosition {
    bool operator()(const DataReference& a, const DataReference& b) const {
      return std::tie(a.position.index, a.position.term, a.bytes, a.crc32c) <
             std::tie(b.position.index, b.position.term, b.bytes, b.crc32c);
    }
  };

  // Applies `change` to an entry, and keeps the totals up to date. Every modification goes through this method.
  template <typename Change>
  void Update(const DataReference& reference, const Change& change);

  std::map<PackId, Pack> packs_;
  // An entry is in this map if a pack file holds it, or if the log or a pin refers to it.
  absl::btree_map<DataReference, Entry, ByPosition> entries_;
  std::set<DataReference, ByPosition> missing_;
  uint64_t disk_bytes_ = 0;
  uint64_t live_entries_ = 0;
};

}  // namespace lockstep::runtime::packs

#endif  // LOCKSTEP_EXTRAS_GROUPS_PACKS_CATALOG_H_
