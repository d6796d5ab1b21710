// RecordList finds the records of whole operations in a file, and loads any of them. A record is an object, a row of a
// table, or a call and its return, as in Porcupine's list of events:
//
//     {"ClientId": 0, "Kind": false, "Value": {"op": "get"}, "Id": 7}
//     {"ClientId": 0, "Kind": true, "Value": {"value": 1}, "Id": 7}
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
#include "spec/linearizability/format/fields.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/record_times.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::linearizability::format {

// Returns true if the object data[0] is an event of Porcupine.
bool IsPorcupineEvent(const Data& data);

// A Pairing finds the fields of each object of a file in turn, and matches each return with its call.
class Pairing {
 public:
  struct Call {
    size_t number;                   // This counts the calls and the whole records before it.
    std::string function;            // The function is spelled as in the file.
    std::vector<std::string> texts;  // An error of the return may quote these.
  };
  struct Step {
    const Fields& fields;
    bool calls, returns;       // A whole record does both, and an object that is skipped does neither.
    std::optional<Call> call;  // This is the call that a return ends, if exactly one fits.
  };

  explicit Pairing(FieldFinder& finder) : finder_(finder) {}

  // Takes the object data[0]. The result is valid until the next call.
  Step Add(Data& data);

 private:
  FieldFinder& finder_;
  Data renamed_;
  std::string returned_;  // This is the function of the last return.
  size_t calls_ = 0;
  std::map<std::string, std::map<std::string, Call>> open_;  // This has the open calls by their link and their client.
};

class RecordList {
 public:
  // `options` must outlive the list.
  RecordList(const Source& source, const ReadOptions& options);
  RecordList(const RecordList&) = delete;
  RecordList& operator=(const RecordList&) = delete;

  // Finds the records, and reports the input around them to `taker`. Errors: InvalidArgument with the position.
  absl::Status Scan(EventTaker& taker);

  size_t size() const { return places_.size(); }
  size_t offset(size_t record) const { return places_[record].offset; }
  bool has_pairs() const { return finder_.layout() != Layout::kRecords; }
  const Clocks& clocks() const { return clocks_; }
  // Replaces `data` with the record, and returns its fields. Both are valid until the next call.
  const Fields& Load(size_t record, Data& data);

 private:
  struct Place {
    size_t offset = 0;
    // For a pair, these give the return, if there is one, and its place among the calls.
    size_t return_offset = 0;
    int64_t calls_before_return = 0;
  };

  struct File {
    Source source;
    size_t begin;
    Syntax syntax;
    std::optional<CsvTable> csv;
  };

  absl::Status ScanObject(const Source& source, Data& data, Pairing& pairing, EventTaker& taker);
  // Appends the object at `offset` to `data`, and returns its fields.
  const Fields& LoadObject(size_t offset, Data& data, std::string_view function = {});
  // Adds the fields of a call or of its return to the record.
  void AddHalf(const Fields& half, bool returns);

  const ReadOptions& options_;
  FieldFinder finder_;
  std::deque<File> files_;
  Clocks clocks_;
  std::set<Role> roles_;  // Some record has a value for each of these roles of the map.
  bool lacks_times_ = false, has_equal_times_ = false, times_decrease_ = false;
  bool uses_order_ = false;  // If true, the order of the calls and returns stands for their times.
  std::optional<long double> last_time_;
  std::vector<Place> places_;
  const Column order_column_;
  Fields record_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_LIST_H_
