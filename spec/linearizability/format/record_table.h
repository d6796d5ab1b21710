// A RecordTable holds the first records of a file as columns, so that role_inference.h can compare its fields.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TABLE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// A table has one TableCell for all values with the same text, so cells are compared by their address.
struct TableCell {
  std::string text;
  Datum::Kind kind = Datum::Kind::kNil;
  bool is_set = false;                // If false, the value is null, false, 0 or empty.
  std::optional<long double> number;  // A date counts nanoseconds.
  bool is_date = false;
};

// A Column has a cell for each record. It is null where the record lacks the field.
using Column = std::vector<const TableCell*>;

inline bool IsFilled(const TableCell* cell) { return cell != nullptr && cell->is_set; }
inline bool IsGiven(const TableCell* cell) { return cell != nullptr && cell->kind != Datum::Kind::kNil; }
inline bool IsFlag(const TableCell* cell) { return cell != nullptr && cell->kind == Datum::Kind::kBoolean; }
inline bool IsUnused(const Column& column) {
  return std::ranges::all_of(column, [](const TableCell* cell) { return cell == nullptr; });
}
// Returns the number of different values other than null.
size_t CountDistinct(const Column& column);

class RecordTable {
 public:
  enum class Fields : uint8_t { kByRole, kAsWritten };

  RecordTable() = default;
  RecordTable(const RecordTable&) = delete;
  RecordTable& operator=(const RecordTable&) = delete;

  // Replaces the contents with the records of `source`. With kAsWritten, all their outer fields are in `rest`. Returns
  // false if the file is no list of objects, or has too many fields.
  bool Load(const Source& source, const ReadOptions& options, Fields fields = Fields::kByRole);

  size_t size() const { return kinds.size(); }
  size_t Count(const std::function<bool(size_t)>& holds) const;
  bool Reads(size_t row) const { return kinds[row] == OperationKind::kRead; }
  bool Writes(size_t row) const { return kinds[row] == OperationKind::kWrite; }
  bool Exchanges(size_t row) const { return kinds[row] == OperationKind::kCompareAndSet; }
  bool HasResult(size_t row) const {
    return (Reads(row) || kinds[row] == OperationKind::kDequeue) && IsFilled(result[row]);
  }

  std::vector<std::optional<OperationKind>> kinds;
  // These columns have the parts that --map or a usual name identifies. `result` includes the value of a flat record.
  Column client, call, end, duration, function, key, argument, result, status, error, ok, swapped, found, old, fresh;
  std::map<std::string, Column> rest;  // This has the other fields, by their paths.

 private:
  const TableCell* Intern(const Data& data, uint32_t index);
  void AddToRest(const Data& data, uint32_t index, bool flattens);

  std::map<std::pair<int, std::string>, TableCell> cells_;
};

// Recency says whether a register may have held a value during an operation, judging only by the times of the writes.
class Recency {
 public:
  struct Roles {
    const Column* written;                      // This has the value of a plain write.
    const Column *key, *scope = nullptr;        // Each pair of their values is a register.
    const Column* swapped = nullptr;            // If set, this replaces the table's column.
    const TableCell* write_function = nullptr;  // If set, the records with this function are the plain writes.
  };
  Recency(const RecordTable& table, const Roles& roles);

  // Returns true if the register of the record `row` may have held `value` while it ran. An empty value means nil.
  bool MayHold(size_t row, const TableCell* value) const;

 private:
  using Register = std::pair<const TableCell*, const TableCell*>;
  // A Staircase maps a time to the greatest other time among the writes up to it.
  using Staircase = std::vector<std::pair<long double, long double>>;

  Register RegisterOf(size_t row) const { return {(*roles_.key)[row], roles_.scope ? (*roles_.scope)[row] : nullptr}; }

  const Roles roles_;
  std::vector<std::pair<long double, long double>> times_;
  std::map<Register, Staircase> begin_by_end_;                               // This has the writes that took effect.
  std::map<std::pair<Register, const TableCell*>, Staircase> end_by_begin_;  // This has all writes of each value.
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_TABLE_H_
