// Checks a history file against a user-defined model that was parsed from a text file (declared_model.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_HISTORY_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_HISTORY_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/format/survey.h"
#include "spec/linearizability/impasse.h"
#include "spec/linearizability/report/basis.h"

namespace lockstep::linearizability::declared {

struct DeclaredVerdict {
  Verdict verdict = Verdict::kUnknown;
  size_t operations = 0;
  // For a violation, `words` describes the response that no linearization explains. For an unknown verdict, it gives
  // the reason, unless the budget simply ran out.
  std::string words;
  report::Basis basis;
  // As in HistoryFile, these list the assumptions about the file, its ignored input, and its other interpretations.
  std::vector<std::string> assumed;
  std::vector<std::string> ignored;
  std::vector<format::Reading> doubts;
  std::vector<format::Caveat> caveats;
  // These are for report::MakePage. For a violation, `report.lines` begins with `words`. The report refers to the
  // model.
  format::HistoryFile file;
  OwnReport report;
};

// Reads `source` as ReadHistory does and checks it. `expired` may be null; see check.h.
// Errors: InvalidArgument with a position in the history if an event matches no rule; with a position in the model if
// no order was found and a rule could not be evaluated; and for options that apply only to built-in models.
absl::StatusOr<DeclaredVerdict> CheckDeclared(const format::Source& source, const format::ReadOptions& options,
                                              const DeclaredModel& model, const Budget& budget,
                                              const Expired* expired = nullptr);

// Reads `source` as CheckDeclared does. The operations of the result are placeholders.
absl::StatusOr<format::HistoryFile> ReadDeclared(const format::Source& source, format::ReadOptions options,
                                                 const DeclaredModel& model);

// Works like CheckDeclared, with default options. If `format` is nullopt, the format is detected.
inline absl::StatusOr<DeclaredVerdict> CheckDeclared(const format::Source& source, std::optional<format::Format> format,
                                                     const DeclaredModel& model, const Budget& budget,
                                                     const Expired* expired = nullptr) {
  return CheckDeclared(source, format::ReadOptions{.format = format}, model, budget, expired);
}

// Works like SurveyFile, but counts the functions and the fields that `model` uses as known.
absl::StatusOr<format::Survey> SurveyDeclared(const format::Source& source, format::ReadOptions options,
                                              const DeclaredModel& model);

}  // namespace lockstep::linearizability::declared

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_DECLARED_DECLARED_HISTORY_H_
