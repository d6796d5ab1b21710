// CheckFile checks one input of `lockstep check`. It selects the checker for the input and, if the input is ambiguous,
// also checks its other plausible interpretations.
#ifndef LOCKSTEP_CLI_CHECK_CHECK_FILE_H_
#define LOCKSTEP_CLI_CHECK_CHECK_FILE_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/check/check_verdict.h"
#include "cli/check/directories.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/declared/declared_model.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/transactions/anomaly.h"

namespace lockstep::cli {

struct FileCheckOptions {
  linearizability::format::ReadOptions read;
  linearizability::CheckOptions check;  // The `semantics` field is overridden by what the history file specifies.
  std::optional<linearizability::transactions::Consistency> consistency;
  const linearizability::declared::DeclaredModel* model = nullptr;  // Null selects the built-in models.
  double seconds = 0;                                               // Limits the time of the check; 0 means no limit.
  bool report = false;
  // The next three fields name output files. A file whose name is empty is not written.
  std::string page;
  std::string certificate;
  std::string copy;
};

// Returns the map of the history, which lists what has no meaning yet.
absl::StatusOr<std::string> MapOfSource(const linearizability::format::Source& source, const FileCheckOptions& options);

// Reads the history, with the declared model if there is one.
absl::StatusOr<linearizability::format::HistoryFile> ReadSource(const linearizability::format::Source& source,
                                                                const FileCheckOptions& options);

// Works like CheckFile for a file that is already open, or for joined files. `name` is shown in the verdict.
FileVerdict CheckSource(const std::string& name, const linearizability::format::Source& source,
                        const FileCheckOptions& options, std::string* write_error);

// Works like MapOfSource for the file with this name.
absl::StatusOr<std::string> MapOfFile(const std::string& name, const FileCheckOptions& options);

// Checks a history file, or the directory of an etcd report. An error is returned as a verdict with the status
// kUnusable. If the check completes but an output file cannot be written, *write_error says why.
FileVerdict CheckFile(const std::string& name, const FileCheckOptions& options, std::string* write_error);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_CHECK_FILE_H_
