// A Story is the beginning of a failure's page: a few events as sentences, the violation, and tables.
#ifndef LOCKSTEP_TRACES_VIEW_STORY_H_
#define LOCKSTEP_TRACES_VIEW_STORY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "nlohmann/json.hpp"

namespace lockstep::traces::view {

// A scenario file whose expectation fails is shown as a violation of this name.
inline constexpr char kUnexpected[] = "not as expected";

enum class Weight : uint8_t { kBackground, kCause, kEssential };

// A Sentence says what the trace shows at one event. It needs no other sentence, because any may be left out.
struct Sentence {
  int at = -1;  // This is the number of the event or row, or -1 if the page has none.
  int64_t micros = 0;
  std::string text;
  Weight weight = Weight::kEssential;
};

struct StoryTable {
  struct Row {
    std::vector<std::string> cells;
    bool is_marked = false;
  };
  std::string title;
  std::vector<std::string> head;
  std::vector<Row> rows;
};

struct Story {
  std::vector<Sentence> sentences;
  Sentence violation;
  std::string meaning;  // This says why the violation matters.
  std::vector<StoryTable> tables;
  std::vector<int> hidden_faults;  // These events or rows are faults that the story does not involve.
};

// Orders `sentences` by their events, and drops repetitions. If too many remain, it drops the lightest, earliest first.
void Shorten(std::vector<Sentence>& sentences);

// Returns the data that story.js shows. It leaves out the tables' empty columns.
nlohmann::ordered_json ToJson(const Story& story);

// Returns "node 1" or "nodes 1, 2 and 3".
std::string NodesInWords(const std::set<uint32_t>& nodes);
// Returns a time such as "1.250 s".
std::string SecondsInWords(int64_t micros);
// Returns the beginning of a long `text`, and all of a short one.
std::string Clipped(absl::string_view text);
// Returns the number that follows the first `prefix` in `text` that has one.
std::optional<uint64_t> NumberAfter(absl::string_view text, absl::string_view prefix);
// Returns the request and the command of a log line "request ID proposes COMMAND" (sim/request_note.h).
std::optional<std::pair<uint64_t, std::string>> ReadRequestNote(absl::string_view line);

// An EntryNote is the other line of that header, "entry INDEX of term TERM in group GROUP holds COMMAND".
struct EntryNote {
  uint64_t index = 0, term = 0, group = 0;
  std::string command;
};
std::optional<EntryNote> ReadEntryNote(absl::string_view line);

}  // namespace lockstep::traces::view

#endif  // LOCKSTEP_TRACES_VIEW_STORY_H_
