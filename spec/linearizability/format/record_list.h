// RecordList finds the records of whole operations in a file, and loads any of them as an object. A record is a JSON
// object, a row of a CSV table, or a call and its return in Porcupine's list of events:
//
//     {"ClientId": 0, "Kind": false, "Value": {"op": "get"}, "Id": 7}
//     {"ClientId": 0, "Kind": true, "Value": {"value": 1}, "Id": 7}
//
// With FieldMap::pair, any two objects may be a call and its return. Their record has the fields of both.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_LIST_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_LIST_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "spec/linearizability/format/csv.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Returns true if the object data[root] is an event of Porcupine.
bool IsPorcupineEvent(const Data& data, uint32_t root);

class RecordList {
 public:
  // The records begin at the offset `begin`, or in joined files at the beginning of each. `options` must outlive the
  // list.
  RecordList(const Source& source, size_t begin, const ReadOptions& options);
  RecordList(const RecordList&) = delete;
  RecordList& operator=(const RecordList&) = delete;

  // Finds the records, and reports the input around them to `taker`. Errors: InvalidArgument with the position.
  absl::Status Scan(EventTaker& taker);

  size_t size() const { return places_.size(); }
  size_t offset(size_t record) const { return places_[record].offset; }
  // Replaces `data` with the record. It is valid until the next call.
  void Load(size_t record, Data& data);

 private:
  struct Place {
    size_t offset = 0;
    // For events, these give the return, if there is one, and its place among the calls.
    size_t return_offset = 0;
    int64_t calls_before_return = 0;
  };

  struct Part {
    Source source;
    size_t begin;
    std::optional<CsvTable> csv;
  };

  absl::Status ScanObject(const Data& data);
  absl::Status ScanEvent(size_t offset, const std::string& id, bool returns, const Datum* time);
  void LoadObject(size_t offset, Data& data) const;
  void LoadPair(size_t record, Data& data);
  uint32_t TimeOfPaired(const Data& data) const;

  const ReadOptions& options_;
  std::deque<Part> parts_;
  std::map<std::string, size_t> open_;  // This maps the id of each open call to its record.
  bool lacks_times_ = false, has_equal_times_ = false, times_decrease_ = false;
  std::optional<long double> last_time_;
  std::set<std::string> return_phases_;  // This holds up to two of the phases of returns.
  std::vector<Place> places_;
  bool has_events_ = false;
  Data call_, return_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_LIST_H_
