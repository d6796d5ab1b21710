// CellTexts keeps different cells of a CSV table from becoming one key or value unnoticed.
//
// A cell has no type, so 3.1 and 3.10 may be one number or two names. Keys, and values with a fraction, are their text.
// Other values that are spelled in two ways, such as 1 and 1.0 or True and true, are equal. Where the file makes the
// opposite plausible, that becomes another reading. --key-types and --value-types settle both questions.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CELL_TEXTS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CELL_TEXTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"

namespace lockstep::linearizability::format {

class CellTexts {
 public:
  explicit CellTexts(const ReadOptions& options) : options_(options) {}

  // Notes the cells of the event's key and value. If some must be texts, returns a copy of `data` in which they are.
  std::optional<Data> Apply(const Data& data, const Event& event);
  // Adds the other readings to `file`.
  void Finish(HistoryFile* file) const;

 private:
  // Spellings holds the cells that have one meaning.
  struct Spellings {
    std::string first;
    std::map<std::string, bool> is_written;
    bool is_fraction = false;
  };

  // These return true if the cell must be a text.
  bool NoteKey(const Datum& datum);
  bool NoteValue(const Data& data, uint32_t index, bool is_written);

  const ReadOptions& options_;
  absl::flat_hash_map<std::string, Spellings> values_;
  absl::flat_hash_map<std::string, std::string> keys_;  // This maps a key without its blanks to its first cell.
  std::string key_example_;
  bool writes_collections_ = false;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_CELL_TEXTS_H_
