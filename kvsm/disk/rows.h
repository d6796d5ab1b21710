// Rows stores the state machine's metadata as name-value pairs (rows). The rows of one commit are atomic: after a
// crash, either all of them are present or none are.
//
// Rows are normally part of the commit's own atomic write. If a commit has very many rows, they are written early,
// together with undo records of their old values. The commit removes the undo records, and recovery applies any that
// it finds.
//
// All rows with a prefix can be dropped at once. A marker row then hides them until they have been collected.
#ifndef LOCKSTEP_KVSM_DISK_ROWS_H_
#define LOCKSTEP_KVSM_DISK_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/disk/database.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

class Rows {
 public:
  // Rows adds all of its writes to `batch`.
  Rows(const DiskDatabase& database, StateNumber state, rocksdb::WriteBatch& batch)
      : database_(database), state_(state), batch_(batch) {}

  // Sets a row. An empty value removes the row.
  void Set(std::string_view name, std::string_view value);
  size_t unwritten() const { return unwritten_.size(); }
  // Visits, in order, the rows in the database whose names start with `begin`.
  void Scan(std::string_view begin, Engine::RowVisitor visitor) const;

  // Adds all pending rows to the batch for its commit, and removes the undo records.
  void Write();
  // Moves the first pending rows, in name order and up to `rows_per_undo_record` of them, into a write batch that will
  // reach the database before the commit. It adds an undo record of their old values, which recovery restores if a
  // crash prevents the commit. A miss (kvsm/cache_misses.h) leaves all as it was.
  // Requires: the batch has none of these rows yet.
  void WriteUndoably(const Work& work);
  // Adds one row to the batch immediately, without an undo record. The row is written atomically with the key versions
  // in the batch, even if the batch is written before its commit and that commit never happens.
  void WriteOne(std::string_view name, std::string_view value);
  // Rolls back the rows of an uncommitted batch at startup. Returns false if an undo record is corrupt.
  bool Undo();

  // Drops the rows whose names start with `prefix`. Requires: no such prefix starts with another.
  void Drop(std::string_view prefix);
  bool has_dropped() const { return !dropped_.empty(); }
  bool IsDropped(std::string_view name) const { return FindDropped(name) != dropped_.end(); }
  // Removes the rows of the dropped prefix of `name` one by one, so that the prefix can be used again.
  // After a miss, the next call resumes. Requires: IsDropped(name), and the batch is empty.
  void Reuse(std::string_view name, const Work& work);
  // Returns true if there are dropped rows, and no change of a row awaits its commit.
  bool can_collect() const { return has_dropped() && unwritten_.empty() && undo_records_ == 0; }
  // Adds the removal of up to `rows_max` dropped rows to the batch. Requires: can_collect(), and the batch is empty.
  void Collect(size_t rows_max, const Work& work);
  // Reads the markers at startup.
  void LoadDropped();

 private:
  // Maps each dropped prefix to the name at which its collection continues.
  using Dropped = std::map<std::string, std::string, std::less<>>;
  using Setter = void (Rows::*)(std::string_view name, std::string_view value);

  // Returns the value of the row at each of `places`, which ascend. A row that does not exist has an empty value.
  static std::vector<std::string> ReadAll(const DiskDatabase& database, const std::vector<std::string>& places);
  // Removes up to `rows_max` rows of the dropped `prefix` through `set`, and the marker after the last of them.
  void RemoveDropped(const std::string& prefix, size_t rows_max, Setter set, const Work& work);
  Dropped::const_iterator FindDropped(std::string_view name) const;
  CacheMisses::Miss MissAt(const std::string& place) const;

  const DiskDatabase& database_;
  const StateNumber state_;
  rocksdb::WriteBatch& batch_;
  std::map<std::string, std::string, std::less<>> unwritten_;
  Dropped dropped_;
  int64_t undo_records_ = 0;  // Counts the undo records written since the last commit.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_ROWS_H_
