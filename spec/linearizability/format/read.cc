#include "spec/linearizability/format/read.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/assembler.h"
#include "spec/linearizability/format/edn.h"
#include "spec/linearizability/format/etcd_report.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/initial_value.h"
#include "spec/linearizability/format/intervals.h"
#include "spec/linearizability/format/jepsen_log.h"
#include "spec/linearizability/format/layout.h"
#include "spec/linearizability/format/map_formats.h"
#include "spec/linearizability/format/protobuf.h"
#include "spec/linearizability/format/survey.h"

namespace lockstep::linearizability::format {
namespace {

// The offset of the first character from `at` on that is no blank, comma or comment of EDN.
size_t FirstCharacter(std::string_view text, size_t at) {
  EdnScanner scanner(text, at);
  scanner.SkipBlanks();
  return scanner.offset();
}

// Sets `has_quoted_integer` if it reads a string such as "7", even if it then fails.
absl::StatusOr<HistoryFile> ReadAs(const Source& source, Format format, const ReadOptions& options,
                                   bool& has_quoted_integer) {
  if (format == Format::kIntervals) {
    if (absl::Status status = RefuseUnknowns(source, options); !status.ok()) return status;
  }
  Assembler assembler(source, format, options);
  const absl::Cleanup note = [&] { has_quoted_integer |= assembler.has_quoted_integer(); };
  bool has_ties = false;
  HistoryFile notes;
  const absl::Status status = format == Format::kIntervals
                                  ? ReadIntervals(source, assembler, options, &has_ties, &notes)
                                  : ReadEvents(source, format, assembler, options);
  // Events that have only the usual fields need no survey.
  const bool has_events = format == Format::kEdn || format == Format::kJson || format == Format::kNdjson;
  if (has_events && (!status.ok() || !assembler.is_plain())) {
    const absl::Status unknowns = RefuseUnknowns(source, options);
    if (IsRefusalOfUnknowns(unknowns) || (status.ok() && !unknowns.ok())) return unknowns;
  }
  if (!status.ok()) return status;
  absl::StatusOr<HistoryFile> file = std::move(assembler).Finish();
  if (!file.ok()) return file;
  file->has_clients &= notes.has_clients;
  file->splits_clients |= notes.splits_clients;
  file->assumed.insert(file->assumed.end(), notes.assumed.begin(), notes.assumed.end());
  file->doubts.insert(file->doubts.end(), notes.doubts.begin(), notes.doubts.end());
  if (has_ties && !options.ties) {
    ReadOptions other = options;
    other.ties = Ties::kClientOrder;
    file->doubts.push_back({"if a client's operations overlap where their times touch", "--ties=overlap",
                            "if they follow each other", "--ties=client-order", other, Reading::Overturns::kPass});
  }
  return file;
}

// Returns true if the object can hold nil, so that a read of nil may be a real answer.
bool CanHoldNil(const HistoryFile& file) {
  const ModelKind model = file.semantics.model;
  if (model == ModelKind::kCounter || model == ModelKind::kBank) return false;
  if (file.semantics.initial == kNil || file.initial_is_assumed) return true;
  return std::ranges::any_of(file.history.operations(), [](const Operation& op) {
    return op.kind == OperationKind::kDelete || op.kind == OperationKind::kDeleteRange ||
           op.kind == OperationKind::kTransaction || (op.kind == OperationKind::kWrite && op.argument == kNil);
  });
}

// Knossos' defaults discard evidence. Where a file may mean that evidence, a pass must also hold with it.
void AddStricterReadings(const ReadOptions& options, HistoryFile* file) {
  if (file->nil_read_is_assumed && file->semantics.nil_read == Semantics::NilRead::kNoAnswer && CanHoldNil(*file)) {
    Reading reading{
        "if a read of nil says nothing", "--nil-read=no-answer", "if it read nil", "--nil-read=value", options,
        Reading::Overturns::kPass,       file->semantics};
    reading.other.nil_read = reading.semantics->nil_read = Semantics::NilRead::kValue;
    file->doubts.push_back(std::move(reading));
  }
  if (file->failed_cas_may_be_fact && file->semantics.failed_cas == Semantics::FailedCompareAndSet::kDropped) {
    Reading reading{"if a failed compare-and-set says nothing",
                    "--failed-cas=dropped",
                    "if it found another value",
                    "--failed-cas=fact",
                    options,
                    Reading::Overturns::kPass,
                    file->semantics};
    reading.other.failed_cas = reading.semantics->failed_cas = Semantics::FailedCompareAndSet::kFact;
    file->doubts.push_back(std::move(reading));
  }
}

// Stores such as Redis and etcd return a number as a string.
void DoubtQuotedIntegers(const ReadOptions& options, HistoryFile* file) {
  if (!file->quotes_integers || options.value_types_differ.has_value()) return;
  file->doubts.push_back({"if values such as 1 and \"1\" differ", "--value-types=distinct", "if they are equal",
                          "--value-types=merged", options});
  file->doubts.back().other.value_types_differ = false;
}

void SettleOrder(const ReadOptions& options, HistoryFile* file) {
  if (file->format == Format::kIntervals) return;  // Its reader delivers the events in order.
  if (file->has_parts && !file->has_invocations) return;
  const Times times = TimesOf(*file);
  if (times == Times::kPartial || times == Times::kNone) {
    const bool needs_times =
        options.order ? options.order == EventOrder::kTime : times == Times::kPartial || file->has_parts;
    if (needs_times && file->history.size() != 0) {
      file->caveats.push_back(
          {"the events cannot be ordered by time, because some have none; name its field with "
           "--map time=FIELD, or pass --order=file",
           "--order=file"});
    }
    return;
  }
  const bool is_clear = times == Times::kJoined || file->has_parts;
  if (times == Times::kForward && options.order != EventOrder::kTime && !is_clear) return;
  const EventOrder order = options.order.value_or(is_clear ? EventOrder::kTime : EventOrder::kFile);
  if (!options.order && is_clear) {
    file->assumed.push_back("several logs, one behind the other: events in the order of their times (--order=time)");
  } else if (!options.order && !is_clear) {
    ReadOptions other = options;
    other.order = EventOrder::kTime;
    file->doubts.push_back({"with its events in the order of the file", "--order=file",
                            "in the order of their times, which run back here and there", "--order=time", other});
  }
  if (order == EventOrder::kTime) OrderByTime(file);
}

bool IsEmptyPart(const Source& part) {
  const std::string_view text = part.text();
  return text.find_first_not_of("[] \t\r\n", SkipJsonComments(text, part.begin())) == std::string_view::npos;
}

absl::StatusOr<Format> FormatOfPart(const Source& source, const ReadOptions& options) {
  const std::string_view text = source.text();
  const size_t begin = source.begin();
  if (IsProtobufHistory(text.substr(begin))) return Format::kProtobuf;
  const auto records_or = [&](Format events) {
    return LayoutOf(source, options) == Layout::kEvents ? events : Format::kIntervals;
  };
  if (SyntaxOf(source) == Syntax::kCsv) return records_or(Format::kNdjson);
  const size_t first = JsonBegin(text, begin).value_or(FirstCharacter(text, begin));
  if (first >= text.size()) return Format::kEdn;
  const char opening = text[first];
  const size_t second = opening == '{' || opening == '[' ? FirstCharacter(text, opening == '[' && JsonBegin(text, first)
                                                                                    ? SkipJsonComments(text, first + 1)
                                                                                    : first + 1)
                                                         : first;
  const size_t third = second < text.size() && text[second] == '{' ? FirstCharacter(text, second + 1) : second;
  const auto is = [&](size_t at, char c) { return at < text.size() && text[at] == c; };
  if ((opening == '{' && is(second, '"') && IsEtcdRecord(source, first)) ||
      (opening == '[' && is(second, '{') && is(third, '"') && IsEtcdRecord(source, second))) {
    return Format::kEtcdReport;
  }
  if (opening == '{' && is(second, '"')) return records_or(Format::kNdjson);
  if (opening == '[' && is(second, '{') && is(third, '"')) return records_or(Format::kJson);
  if (opening == '{' || opening == '[' || opening == '(' || opening == '#') return records_or(Format::kEdn);
  if (const std::optional<Format> lines = JepsenLinesOf(text.substr(first)); lines.has_value()) return *lines;
  return source.Expected(
      first,
      "a history: EDN, JSON, NDJSON, CSV, Jepsen's log or history.txt, or our protobuf (say which with --format)");
}

absl::Status ReadPart(const Source& source, Format format, EventTaker& taker, const ReadOptions& options) {
  const size_t begin = source.begin();
  switch (format) {
    case Format::kEdn:
      return ReadEventObjects(source, Syntax::kEdn, taker, options);
    case Format::kJson:
    case Format::kNdjson:
      return ReadEventObjects(source, SyntaxOf(source) == Syntax::kCsv ? Syntax::kCsv : Syntax::kJson, taker, options);
    case Format::kJepsenLog:
    case Format::kJepsenText:
      return ReadJepsenLog(source, begin, taker);
    case Format::kIntervals:
      return ReadIntervals(source, taker, options);
    case Format::kEtcdReport:
      return source.ErrorAt(begin, "this is a report of etcd's robustness tests, which has its own model");
    case Format::kProtobuf:
      return ReadProtobuf(source, taker);
  }
  return absl::InternalError("no such format");
}

}  // namespace

absl::StatusOr<Format> DetectFormat(const Source& source, const ReadOptions& options) {
  if (!source.is_joined()) return FormatOfPart(source, options);
  std::optional<Format> common;
  for (const Source& part : source.Parts()) {
    if (IsEmptyPart(part)) continue;
    absl::StatusOr<Format> format = FormatOfPart(part, options);
    if (!format.ok()) return format;
    if (*format == Format::kProtobuf || *format == Format::kEtcdReport || *format != common.value_or(*format)) {
      return absl::InvalidArgumentError(absl::StrCat(
          part.name(), ": cannot be joined, because its format is ", std::string(Name(*format)),
          "; join files of one text format (--write converts them), and name the directory of etcd's report"));
    }
    common = *format;
  }
  return common.value_or(Format::kEdn);
}

absl::Status ReadEvents(const Source& source, Format format, EventTaker& taker, const ReadOptions& options) {
  if (!source.is_joined() || format == Format::kIntervals) return ReadPart(source, format, taker, options);
  for (const Source& part : source.Parts()) {
    if (IsEmptyPart(part)) continue;
    taker.BeginPart();
    if (absl::Status status = ReadPart(part, format, taker, options); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<HistoryFile> ReadHistory(const Source& source, const ReadOptions& options) {
  absl::StatusOr<Format> format = options.format ? *options.format : DetectFormat(source, options);
  if (!format.ok()) return format.status();
  bool has_quoted_integer = false;
  absl::StatusOr<HistoryFile> file = ReadAs(source, *format, options, has_quoted_integer);
  if (IsRefusalOfUnknowns(file.status())) return file;
  if (!options.independent && (!file.ok() || file->looks_independent)) {
    // Only jepsen.independent asks for [key nil]: then every value is a pair. Where one is not, it was not meant so.
    ReadOptions pairs = options;
    pairs.independent = true;
    absl::StatusOr<HistoryFile> as_pairs = ReadAs(source, *format, pairs, has_quoted_integer);
    if (as_pairs.ok() && as_pairs->looks_independent) {
      file = std::move(as_pairs);
      file->assumed.push_back(
          "values are pairs [key value], as jepsen.independent writes them (some reads ask for [key nil])");
    }
  }
  const bool may_need_unquoting = file.ok() ? file->quotes_integers : has_quoted_integer;
  if (may_need_unquoting && options.value_types_differ == false && !options.unquotes_integers) {
    ReadOptions merged = options;
    merged.unquotes_integers = true;
    return ReadHistory(source, merged);
  }
  if (file.ok() && file->nil_cell && options.value_types_differ == true && !options.nil_cell) {
    ReadOptions distinct = options;
    distinct.nil_cell = file->nil_cell;
    return ReadHistory(source, distinct);
  }
  if (const std::optional<std::string> zero = file.ok() ? ZeroThatMeansNil(options, *file) : std::nullopt) {
    ReadOptions with_nil = options;
    with_nil.map.nil = zero;
    file = ReadHistory(source, with_nil);
    if (!file.ok()) return file;
    file->assumed.push_back(*zero +
                            " stands for an absent value (it is read, nobody writes it, and nil is never read)");
    return file;
  }
  if (file.ok()) {
    SettleInitialValue(options, &*file);
    AddStricterReadings(options, &*file);
    DoubtQuotedIntegers(options, &*file);
    SettleOrder(options, &*file);
  }
  return file;
}

absl::StatusOr<HistoryFile> ReadHistoryFile(const std::string& name, const ReadOptions& options) {
  absl::StatusOr<Source> source = Source::Open(name);
  if (!source.ok()) return source.status();
  return ReadHistory(*source, options);
}

}  // namespace lockstep::linearizability::format
