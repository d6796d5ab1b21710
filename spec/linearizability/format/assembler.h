// Turns a file's events into a history: what each function and value means, and which defaults were taken.
//
// Idea: all formats meet here, so that a history means the same in each of them. FORMATS.md tells the meaning.
// Contract: events come in file order, which is the order of time. Whatever cannot be understood is an error with its
// place; events of the nemesis and other processes that are no client are counted and left out.
// Left to others: parsing events (event.h), values (value_reader.h), the rules of a valid history (../history.h).
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ASSEMBLER_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ASSEMBLER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "spec/linearizability/format/cell_texts.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/history_file.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/infer.h"
#include "spec/linearizability/format/settings.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {

class Assembler final : public EventTaker {
 public:
  // Requires: `source` and `options` outlive the assembler.
  Assembler(const Source& source, Format format, const ReadOptions& options);
  Assembler(const Assembler&) = delete;
  Assembler& operator=(const Assembler&) = delete;

  // The next event. Every process but the nemesis is a client.
  // Errors: InvalidArgument with its place.
  absl::Status Add(const Data& data, Event event) override;

  // A header, the map data[map] (settings.h). Errors: InvalidArgument with its place, also behind an event.
  absl::Status AddHeader(const Data& data, uint32_t map) override;

  void BeginPart() override;
  void Ignore(std::string_view what) override { ignored_input_.Add(what); }
  void Unused(const UnusedField& field, uint32_t line) override;

  // Returns true if no event so far can have had a field or an outcome without a meaning.
  bool is_plain() const { return is_plain_; }
  // Returns true if a value so far was a string such as "7".
  bool has_quoted_integer() const { return reader_.has_quoted_integer(); }

  // The history of all events. Errors: as SettleSemantics (settings.h).
  absl::StatusOr<HistoryFile> Finish() &&;

 private:
  // Of an event's value: with jepsen.independent the key is the first half of it.
  struct Parts {
    uint32_t key = Event::kAbsent;
    uint32_t value = Event::kAbsent;
  };
  absl::StatusOr<Parts> PartsOf(const Data& data, const Event& event) const;

  static bool IsNil(const Data& data, uint32_t index) {
    return index == Event::kAbsent || data[index].kind == Datum::Kind::kNil;
  }
  static std::string ProcessName(const Event& event);
  absl::Status NumberProcess(Event* event);
  // Renames the event's process if an earlier part has one of that name, whose operation this event does not end.
  void SeparateProcess(Event* event);
  // Supplies the function of an event that names none, as in Elle's files.
  absl::Status InferFunction(const Data& data, Event* event) const;
  // Notes a failure whose meaning is in doubt.
  void NoteFailure(const Event& event);
  // Applies a status or an error such as "not found" to a completion. Returns true if that makes its result nil.
  bool ApplyAbsence(const Data& data, Event* event);
  void DoubtFailures(HistoryFile* file) const;
  // Works like AddClientEvent, once the event has its final type, key and value.
  absl::Status AddSettledEvent(const Data& data, const Event& event, uint32_t client);
  // Returns the key for an invocation that names none.
  Key MissingKey(const Event& event);
  // Adds the caveats and the other readings that the fields give rise to.
  void FinishFields(HistoryFile* file);
  // The argument of a read without a key may be the key, unless it is empty or anticipates the result.
  void AccountForReadArgument(const Data& data, const Event& event);
  absl::Status AddClientEvent(const Data& data, Event event, uint32_t client);
  bool HasSteps(const Data& data, const Event& event) const;
  // Reports the event's value, or a part of it, as unused.
  void UnusedValue(const Event& event, UnusedField::Place place);
  // A drain becomes one dequeue for each of its elements, and one that finds the queue empty (assembler_drains.cc).
  absl::Status AddDrain(const Data& data, Event event);
  void FinishDrains(HistoryFile* file) const;
  absl::Status AddCustom(const Data& data, Event event, uint32_t client);
  absl::Status Invoke(const Data& data, const Event& event);
  absl::Status ReadArgument(const Data& data, const Event& event, uint32_t value, Invocation* invocation);
  absl::Status ReadTransaction(const Data& data, const Event& event, uint32_t value, bool answers, Transaction* out);

  absl::Status Complete(const Data& data, const Event& event);
  // The part of an `ok` that repeats the invocation must agree with it; the answer goes into *completion.
  absl::Status ReadAnswer(const Data& data, const Event& event, const Parts& parts, const Operation& open,
                          Completion* completion);
  absl::Status AnswerTransaction(const Data& data, const Event& event, uint32_t value, Completion* completion);
  absl::Status CheckRepeated(const Data& data, const Event& event, uint32_t value, const Operation& open);

  void NoteRead(const Data& data, uint32_t value);
  // Notes whether the invocation of a read looks like those of jepsen.independent.
  void NotePairs(const Data& data, uint32_t value);
  void NoteTime(const Event& event);
  uint32_t LineOf(const Event& event) { return event.line != 0 ? event.line : lines_.LineOf(event.offset); }

  const Source& source_;
  Format format_;
  const ReadOptions& options_;
  LineCounter lines_;
  HistoryBuilder builder_;
  ValueReader reader_;
  Header header_;
  Evidence evidence_;
  Relevant relevant_;

  std::vector<int64_t> times_;
  bool times_have_fractions_ = false;
  Position events_ = 0;
  size_t ignored_ = 0;
  IgnoredInput ignored_input_;
  UnusedFields unused_;
  bool is_plain_ = true;
  std::map<std::string, uint32_t> vague_failures_;  // This maps each Event::vague_failure to its first line.
  bool has_unknown_outcomes_ = false;
  uint32_t refusable_line_ = 0;  // On this line, a compare-and-set failed that may have been refused.
  CellTexts cell_texts_{options_};
  uint32_t part_ = 1;  // Parts without events are not counted.
  Position part_begin_ = 0;
  std::string header_text_;
  absl::flat_hash_set<uint32_t> first_processes_;  // These are the processes of the first part.
  // This maps a process's name in the file to the last part that has it, and to its other name there, if any.
  std::map<std::string, std::pair<uint32_t, std::string>> aliases_;
  bool splits_clients_ = false;
  std::vector<long double> exact_times_;
  uint8_t time_forms_ = 0;
  bool finds_nothing_ = false;                              // If true, a status or an error has made a result nil.
  absl::flat_hash_map<uint32_t, Value> read_arguments_;     // This maps a process to the argument of its open read.
  uint32_t keyless_line_ = 0;                               // The first invocation without a key is on this line.
  std::optional<bool> writes_pairs_;                        // This is true if each write so far has written a pair.
  bool has_invocations_ = true;
  bool drain_overlaps_ = false;
  uint32_t unfinished_drains_ = 0;
  absl::flat_hash_map<Position, Position> drain_begins_;  // These invocations belong at the beginning of their drain.
  bool result_missing_ = false;
  bool has_header_ = false;
  std::vector<Note> notes_;
  absl::flat_hash_map<std::string, uint32_t> named_;  // Processes: numbered downwards from the greatest.
  bool process_missing_ = false;
  bool asks_pairs_ = false;                // some read was invoked with a value [x nil]
  Transaction transaction_;                // of the event at hand
  // By process: the open transaction as it was invoked, and the prefix of its keys.
  absl::flat_hash_map<uint32_t, std::pair<Transaction, std::string>> open_transactions_;
};

}  // namespace lockstep::linearizability::format

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_FORMAT_ASSEMBLER_H_
