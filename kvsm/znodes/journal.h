// Journal tracks changes to the name-value rows in which znodes and sessions are stored (rows.h). It is notified before
// each row changes. It serves the disk engine, which needs the rows that have changed, and snapshots, which need the
// rows as they were when the snapshot began.
#ifndef LOCKSTEP_KVSM_ZNODES_JOURNAL_H_
#define LOCKSTEP_KVSM_ZNODES_JOURNAL_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "kvsm/work.h"
#include "kvsm/znodes/rows.h"
#include "kvsm/znodes/state.h"

namespace lockstep::znodes {

// A RowScanner returns false to stop the scan.
using RowScanner = absl::FunctionRef<bool(std::string_view name, std::string_view value)>;

// A RowSource encodes the current rows on demand.
class RowSource {
 public:
  virtual ~RowSource() = default;

  // Sets `value` to the row's value, which is empty if there is no such row.
  virtual void ReadRow(std::string_view name, std::string& value) const = 0;
  // Scans the rows whose names sort after `after`, in name order. `after` must be empty or a well-formed row name, but
  // that row need not exist. Returns false if `scanner` stopped the scan.
  virtual bool ScanRows(std::string_view after, RowScanner scanner) const = 0;
};

class Journal {
 public:
  // The arguments must outlive the journal.
  Journal(const RowSource& source, kvsm::Work& work) : source_(source), work_(work) {}
  ~Journal();
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  // Returns true if changes are tracked or a point-in-time view (Freeze) exists. Otherwise, WillChange and DidDelete
  // need not be called.
  bool is_active() const { return is_tracking_ || !views_.empty(); }
  // Call this method before a row is created, changed or deleted.
  void WillChange(std::string_view name);
  // Call this method after a row has been deleted. It lets a point-in-time view forget a row that was both created and
  // deleted after the view began.
  void DidDelete(std::string_view name);

  // These methods implement the methods of State that have the same names.
  void TrackChangedRows(bool all);
  bool TakeChangedRows(const kvsm::Slice& slice, RowVisitor visitor);
  std::unique_ptr<State::Frozen> Freeze();
  bool Dismantle(const kvsm::Slice& slice);

 private:
  class View;

  const RowSource& source_;
  kvsm::Work& work_;
  std::vector<View*> views_;

  bool is_tracking_ = false;
  absl::btree_set<std::string, std::less<>> changed_;
  // If this optional holds a row name, all rows that sort after it count as changed, in addition to `changed_`.
  std::optional<std::string> all_changed_after_;
  std::string value_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_JOURNAL_H_
