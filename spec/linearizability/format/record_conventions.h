// Infers from all records of a file how its program writes a false flag and an operation that timed out.
//
// Go omits a false flag if its field is tagged `omitempty`, so a flag that is sometimes true and never false may be
// false where it is missing. Porcupine needs an end time for every operation, so programs give one that timed out
// a time after all others.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_CONVENTIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_CONVENTIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/interval_record.h"

namespace lockstep::linearizability::format {

class RecordConventions {
 public:
  explicit RecordConventions(const ReadOptions& options) : options_(options) {}

  // Notes a record that was parsed without a context. Returns the number of its function.
  uint32_t Add(const IntervalRecord& record);

  // The next two functions require that all records have been added.
  RecordContext ContextOf(uint32_t function, uint32_t line) const;
  // Adds the assumptions that ContextOf makes, and the plausible alternatives, to `file`.
  void Describe(HistoryFile* file) const;

 private:
  struct Function {
    std::optional<OperationKind> kind;
    uint8_t ever_true = 0, ever_false = 0, ever_missing = 0;
    bool is_ever_blank = false;
    bool is_ever_silent = false, is_ever_acknowledged = false;
    bool ever_has_old = false, ever_lacks_old = false;
    bool has_nonzero_result = false, has_output_object = false;
  };

  static uint8_t Omitted(const Function& function);
  static bool IsClear(const Function& function);
  static bool HasSilentRecords(const Function& function);

  const ReadOptions& options_;
  std::map<std::string, uint32_t, std::less<>> numbers_;
  std::vector<Function> functions_;
  bool ok_is_general_ = false;
  bool reads_nil_as_ok_ = false;
  bool is_padded_ = false;
  bool writes_have_results_ = false;
  bool has_whole_durations_ = false;
  std::optional<long double> last_end_;
  std::optional<long double> blank_begin_;  // This is the earliest begin of a blank record that ends at last_end_.
  std::optional<long double> last_begin_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_RECORD_CONVENTIONS_H_
