// A history as a file gives it: the operations, what they mean, and what the file did not say.
//
// Idea: no format states its semantics in full, so every reader fills in a stated default and says so; a flag or a
// file's own header overrides it.
// Contract: `assumed` names each default that this history's verdict can depend on.
// Left to others: reading and writing (read.h, write.h), deciding (../check.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_HISTORY_FILE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_HISTORY_FILE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/history.h"

namespace lockstep::linearizability::format {

enum class Format : uint8_t { kEdn, kJson, kNdjson, kJepsenLog, kProtobuf, kJepsenText, kIntervals, kEtcdReport };

// "edn", "json", "ndjson", "jepsen-log", "protobuf", "jepsen-text", "intervals", "etcd-report".
std::string_view Name(Format format);
std::optional<Format> FormatOf(std::string_view name);
// The models' names as `--model` and the files' headers spell them: "register", "key-value", ...
std::optional<ModelKind> ModelOf(std::string_view name);

// In which order a file's events happened, where their times say another one than their places.
enum class EventOrder : uint8_t { kFile, kTime };

// How to order two records of one client if the second begins at the time at which the first ends.
enum class Ties : uint8_t { kOverlap, kClientOrder };

// What it means if a successful read or dequeue has no result field.
enum class MissingResult : uint8_t { kUnknown, kNull };

class CustomFunctions;

// What the caller says about a file; nothing said means the format's default, or what the file's header says.
struct ReadOptions {
  std::optional<Format> format;        // default: told from the content
  std::optional<ModelKind> model;      // default: inferred, where only one model fits the operations
  std::optional<std::string> initial;  // a value as EDN spells it: nil, 0, "", [1 2]
  std::vector<std::pair<std::string, std::string>> initial_by_key;  // likewise, for single keys
  std::optional<Semantics::NilRead> nil_read;
  std::optional<Semantics::FailedCompareAndSet> failed_cas;
  bool independent = false;         // each value is a pair [key value], as jepsen.independent writes it
  std::optional<EventOrder> order;  // default: the file's, unless it is several logs one behind the other
  std::optional<Ties> ties;         // default: kOverlap
  std::optional<MissingResult> missing_result;  // default: kUnknown
  std::vector<std::string> ignored_fields;      // Fields that the caller declares irrelevant.
  CustomFunctions* functions = nullptr;         // Replaces the built-in functions; see custom_functions.h.
  FieldMap map;
  std::optional<bool> missing_flag;            // This is the value of a flag such as "ok" in records that omit it.
  std::optional<bool> last_return_is_timeout;  // If true, an empty output at the file's greatest time is no response.
  std::optional<bool> duration_is_rounded_down;  // If true, a whole duration may have lost a fraction.
  std::optional<bool> drain_is_ordered;        // If true, a drain removed its elements in order, just before it ended.
  std::optional<bool> key_types_differ;        // If true, the keys 1 and "1" differ, and so do :x and "x".
  std::optional<bool> value_types_differ;      // If true, the values true and "true" differ, and so do #a 1 and #b 1.
  std::optional<std::string> missing_key;      // This is the key of the operations that name none.
  bool unquotes_integers = false;              // If true, a string such as "7" is read as that integer.
  std::optional<std::string> nil_cell;         // If set, a CSV cell that spells nil in another way is a text.
};

// What somebody who is no client did: the nemesis, or whoever wrote a note. `position`: the client's event before which
// it stands.
struct Note {
  Position position = 0;
  std::string text;  // "nemesis: start-partition"
};

// Another way in which the file can be meant.
struct Reading {
  std::string words;   // this way: "with its events in the order of the file",
  std::string option;  // and the option that says so: "--order=file"
  std::string other_words;
  std::string other_option;
  ReadOptions other;
  // The verdict that the other reading can overturn. A stricter reading can only overturn a pass.
  enum class Overturns : uint8_t { kEither, kPass, kViolation };
  Overturns overturns = Overturns::kEither;
  // Set if the other reading changes only the semantics, so that the file need not be read again.
  std::optional<Semantics> semantics;
};

// A Caveat describes input that the check leaves out, although the verdict may depend on it.
struct Caveat {
  std::string words;
  std::string option;  // This option removes the caveat. It is empty if none does.
  Reading::Overturns overturns = Reading::Overturns::kEither;
};

// This option removes the caveat about operations without a key.
inline constexpr char kMissingKeyOption[] = "--missing-key=KEY";

struct HistoryFile {
  std::string name;
  Format format = Format::kEdn;
  History history;
  Semantics semantics;
  // When each event happened, by Position, in units of `time_unit_ns`; -1 where not told. Empty if no event tells.
  std::vector<int64_t> times;
  int64_t time_unit_ns = 1;
  bool times_have_fractions = false;  // If true, `times` counts millionths of the file's numbers, or of seconds.
  // If `times` cannot hold the times exactly, this does, with NaN where none is given. It is empty otherwise.
  std::vector<long double> exact_times;
  // What was inferred or taken by default, a phrase for each: "initial value nil (default)".
  std::vector<std::string> assumed;
  size_t events_ignored = 0;  // of the nemesis and others that are no client
  std::vector<Note> notes;    // the first of those
  // The records and fields that were left out, with their counts: "field \"shard\" (12 times)".
  std::vector<std::string> ignored;
  // What the file leaves open and the verdict may depend on.
  std::vector<Reading> doubts;
  bool looks_independent = false;   // some read was invoked with a value [key nil]
  bool is_independent = false;      // Values were read as pairs [key value].
  bool initial_is_assumed = false;  // nobody said what keys began with
  bool nil_read_is_assumed = false;  // A read returned nil, and nobody said what that means.
  // A compare-and-set failed, nobody said what that means, and nothing shows that failures have other causes.
  bool failed_cas_may_be_fact = false;
  std::vector<Caveat> caveats;
  bool quotes_integers = false;  // If true, the file has a string such as "7" and may also have that integer.
  std::optional<std::string> nil_cell;  // If CSV cells spell nil in several ways, this one is nil for certain.
  bool has_parts = false;               // If true, the events come from several files, arrays or tables.
  bool has_header = false;      // If true, the file states its own semantics.
  bool splits_clients = false;  // If true, a client has overlapping operations, which belong to different processes.
  bool has_clients = true;      // If false, some records name no client, and their processes are made up.
  bool has_invocations = true;  // If false, the file has only completions, and the history's real-time order is made up.
};

// What one format takes for granted where neither file nor flag says.
Semantics DefaultSemantics(Format format);

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_HISTORY_FILE_H_
