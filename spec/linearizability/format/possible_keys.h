// PossibleKeys finds the bookkeeping fields, such as `node`, that may be the key of operations that name none.
//
// A name cannot settle this, so each such field becomes another reading of the file, which must get the same verdict.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_POSSIBLE_KEYS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_POSSIBLE_KEYS_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "spec/linearizability/format/datum.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/unused_fields.h"

namespace lockstep::linearizability::format {

class PossibleKeys {
 public:
  explicit PossibleKeys(const ReadOptions& options) : options_(options) {}

  // Takes the field whose name is data[field], of an invocation of `function` that has no key.
  void Add(const Data& data, uint32_t field, std::string_view function, const std::string& parent = "");
  // Adds a reading to `file` for each field that tells operations apart, or a caveat if --map cannot make it the key.
  void Finish(HistoryFile* file);

 private:
  struct Candidate {
    std::string name, path;
    Bookkeeping kind = Bookkeeping::kOther;
    bool can_be_mapped = false;
    std::vector<uint64_t> values;  // This holds a hash for each operation that has the field.
  };

  const ReadOptions& options_;
  std::map<std::string, Candidate> candidates_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_POSSIBLE_KEYS_H_
