// These functions recognize files that are parts of one run, and name the lines of files that have been joined.
//
// A part means nothing alone: its reads return what other parts wrote, and a stale read may need two parts to show.
#ifndef LOCKSTEP_CLI_CHECK_RUN_PARTS_H_
#define LOCKSTEP_CLI_CHECK_RUN_PARTS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/source.h"

namespace lockstep::cli {

// An Outline holds what relates a history to others. Each vector has sorted hashes.
struct Outline {
  std::vector<size_t> clients, keys;
  std::vector<size_t> written, unwritten;  // These are pairs of a key and a value. The latter are only read.
  bool has_unnamed_key = false;            // Such a history may have keys that only a longer one would reveal.
  linearizability::format::Format format = linearizability::format::Format::kEdn;
  bool is_sequential = true;
  std::optional<std::pair<double, double>> times;  // These are the first and the last time.
  bool has_distant_epoch = false;                  // If true, the clock was not started for this history.
};

// If `has_values` is false, the values of `file` are not those of its text, as with a declared model.
Outline OutlineOf(const linearizability::format::HistoryFile& file, bool has_values);

// Returns why the two histories look like parts of one run, or an empty string if they do not.
std::string WhyOneRun(const Outline& a, const Outline& b);

// Replaces each "line N" in a message about `source` with its file and its line there. Quoted text stays as it is.
std::string WithFileNames(const std::string& text, const linearizability::format::Source& source);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_CHECK_RUN_PARTS_H_
