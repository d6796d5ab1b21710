// Rows: what belongs to a state besides its versions, by name. A crash leaves all that a turn has set, or nothing.
//
// Usually they are written in the one piece that ends their turn. A turn with very many writes them as it goes, each
// time with an undo record of what they were before. Its end removes these records; a start that finds some applies
// them.
#ifndef LOCKSTEP_KVSM_DISK_ROWS_H_
#define LOCKSTEP_KVSM_DISK_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "kvsm/disk/database.h"
#include "kvsm/engine.h"

namespace lockstep::kvsm {

class Rows {
 public:
  // Whatever is to be written is added to `batch`.
  Rows(const DiskDatabase& database, StateNumber state, rocksdb::WriteBatch& batch)
      : database_(database), state_(state), batch_(batch) {}

  // An empty value removes the row.
  void Set(std::string_view name, std::string_view value);
  size_t unwritten() const { return unwritten_.size(); }
  // Those in the files whose names begin so, in their order.
  void Scan(std::string_view begin, Engine::RowVisitor visitor) const;

  // Adds all that has been set to the batch, for good: the turn ends.
  void Write();
  // The same for some of them within a turn, with an undo record. Requires: the batch has none of these rows yet.
  void WriteUndoably();
  // Adds a row that belongs with the versions in the batch, whether their turn ends or not.
  void WriteOne(std::string_view name, std::string_view value);
  // At a start: takes back what a turn has written that never ended. False: an undo record is damaged.
  bool Undo();

 private:
  const DiskDatabase& database_;
  const StateNumber state_;
  rocksdb::WriteBatch& batch_;
  std::map<std::string, std::string, std::less<>> unwritten_;
  int64_t undo_records_ = 0;  // Of this turn.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_DISK_ROWS_H_
