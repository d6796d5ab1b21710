#include "cli/check/dialects.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "spec/linearizability/testing/naive_checker.h"
#include "spec/linearizability/testing/random_history.h"

namespace lockstep::cli {
namespace {

namespace lin = linearizability;
using Kind = lin::OperationKind;
using lin::Outcome;

// The value 0 stands for nil. Times are ticks.
struct Op {
  uint32_t client, key;
  Kind kind;
  Outcome outcome;
  int64_t begin, end, value, expected;
  int request, attempt = 1;
  uint32_t site = 0;
  bool has_other_status = false;  // If true, the write succeeded with a status of its own.
  bool is_put_if_absent = false;
};

// Plants a bug that would vanish if a site were taken for a key, a status for a failure, or a condition were dropped.
void PlantBug(uint32_t bug, std::vector<Op>& ops) {
  for (Op& op : ops) {
    if (bug == 0) op.site = std::exchange(op.key, 0);
    if (op.kind != Kind::kWrite) continue;
    op.has_other_status = bug == 1 && op.outcome == Outcome::kFail;
    if (op.has_other_status) op.outcome = Outcome::kOk;
    op.is_put_if_absent = bug == 2 && op.outcome != Outcome::kFail;
    if (op.is_put_if_absent) op.kind = Kind::kCompareAndSet, op.expected = 0;
  }
}

std::vector<Op> MakeOps(const lin::Choose& choose) {
  const bool has_cas = choose(3) == 0, has_deletes = !has_cas && choose(2) == 0;
  const lin::HistoryShape shape{.operations = 4 + choose(5),
                                .processes = 1 + choose(3),
                                .keys = 1 + choose(2),
                                .values = 4,
                                .cas_percent = has_cas ? 30u : 0u,
                                .unknown_percent = 20,
                                .lies_percent = choose(2) * 30,
                                .least_value = 11};
  const lin::History history = MakeHistory(shape, choose).history;
  const auto number = [&](lin::Value value) -> int64_t {
    const bool is_integer = history.values().TypeOf(value) == lin::ValuePool::Type::kInteger;
    return is_integer && !(has_deletes && history.values().AsInteger(value) == 11) ? history.values().AsInteger(value)
                                                                                   : 0;
  };
  std::vector<Op> ops;
  for (lin::OperationId id = 0; id < history.size(); ++id) {
    const lin::Operation& from = history.operation(id);
    const int64_t end = from.complete == lin::kNever ? history.told_unknown(id) : from.complete;
    const bool reads = from.kind == Kind::kRead;
    Op op{from.process,
          from.key,
          from.kind,
          from.outcome,
          4 * int64_t{from.invoke} + 4,
          4 * end + 4,
          number(reads ? from.result : from.argument),
          number(from.expected),
          static_cast<int>(id)};
    if (op.kind == Kind::kWrite && op.value == 0) op.kind = Kind::kDelete;
    if (op.kind != Kind::kCompareAndSet && choose(8) == 0) op.outcome = reads ? Outcome::kUnknown : Outcome::kFail;
    if (op.outcome == Outcome::kOk && ops.size() < 6 && choose(12) == 0) {
      ops.push_back(op);
      ops.back().outcome = Outcome::kUnknown;
      ops.back().end = op.begin + 1;
      op.begin += 2;
      ++op.attempt;
    }
    ops.push_back(op);
  }
  PlantBug(choose(8), ops);
  return ops;
}

// Returns each event as its time, its operation, and whether it is the completion.
std::vector<std::tuple<int64_t, size_t, bool>> EventsOf(const std::vector<Op>& ops) {
  std::vector<std::tuple<int64_t, size_t, bool>> events;
  for (size_t i = 0; i < ops.size(); ++i)
    events.insert(events.end(), {{ops[i].begin, i, false}, {ops[i].end, i, true}});
  std::ranges::sort(events);
  return events;
}

bool IsLinearizable(const std::vector<Op>& ops, lin::Semantics::FailedCompareAndSet failed_cas) {
  lin::HistoryBuilder builder(lin::HistoryBuilder::AfterUnknown::kProcessContinues);
  const auto value = [&](int64_t number) { return number == 0 ? lin::kNil : builder.values().Integer(number); };
  for (const auto& [time, index, completes] : EventsOf(ops)) {
    const Op& op = ops[index];
    const bool reads = op.kind == Kind::kRead;
    const absl::Status status =
        completes ? builder.Complete(op.client, {op.outcome, reads ? value(op.value) : lin::kUnknownValue})
                  : builder.Invoke(op.client, {op.kind == Kind::kDelete ? Kind::kWrite : op.kind,
                                               builder.InternKey(absl::StrCat(op.key)), value(reads ? 0 : op.value),
                                               value(op.expected)});
    if (!status.ok()) std::abort();
  }
  return NaivelyLinearizable(std::move(builder).Finish(), {.failed_cas = failed_cas});
}

// This maps the path of each field to its value in JSON.
using Object = std::vector<std::pair<std::string, std::string>>;

std::string InQuotes(const std::string& text) { return "\"" + text + "\""; }

std::string AsObject(const Object& fields, bool is_edn) {
  std::vector<std::string> members;
  std::map<std::string, Object> inner;
  const auto add = [&](const std::string& name, const std::string& value) {
    members.push_back(is_edn ? absl::StrCat(":", name, " ", value) : absl::StrCat(InQuotes(name), ":", value));
  };
  for (const auto& [path, value] : fields) {
    const size_t dot = path.find('.');
    if (dot == std::string::npos) add(path, is_edn ? absl::StrReplaceAll(value, {{"null", "nil"}}) : value);
    if (dot != std::string::npos) inner[path.substr(0, dot)].emplace_back(path.substr(dot + 1), value);
  }
  for (const auto& [name, object] : inner) add(name, AsObject(object, is_edn));
  return "{" + absl::StrJoin(members, ",") + "}";
}

class Writer {
 public:
  explicit Writer(uint64_t seed) : choose_(lin::FromSeed(seed)), ops_(MakeOps(choose_)) {}

  Dialect Write() && {
    ChooseConventions();
    ChooseNames();
    std::vector<std::pair<uint32_t, Object>> rows;
    for (const auto& [time, index, completes] : EventsOf(ops_)) {
      if (HasEvents() || completes) rows.emplace_back(ops_[index].client, Row(index, completes));
    }
    if (is_joined_) std::ranges::stable_sort(rows, {}, &std::pair<uint32_t, Object>::first);
    if (layout_ == kCsv) WriteCsv(rows);
    for (const auto& [client, row] : rows) out_.text += layout_ == kCsv ? "" : AsObject(row, is_edn_) + "\n";
    // In Jepsen's files, a cas that fails with an error is by definition not a failed comparison.
    using FailedCas = lin::Semantics::FailedCompareAndSet;
    const bool is_fact = layout_ != kEvents || !is_edn_ || outcomes_ != kWordsAndErrors;
    out_.settings.insert(is_fact ? "--failed-cas=fact" : "--failed-cas=dropped");
    out_.is_linearizable = IsLinearizable(ops_, is_fact ? FailedCas::kFact : FailedCas::kDropped);
    return std::move(out_);
  }

 private:
  enum Layout { kFlat, kNested, kCsv, kEvents, kPairs, kPorcupine };
  enum Outcomes { kWords, kCodes, kErrors, kWordsAndErrors };
  enum Absence { kNull, kZero, kFlag, kOutcome, kOmitted };
  enum Timeout { kSaysSo, kNoEnd, kGreatestEnd };
  enum Clock { kTicks, kNanoseconds, kSeconds, kZoned, kZoneless };

  bool HasEvents() const { return layout_ >= kEvents; }
  bool HasTypes() const { return layout_ == kEvents; }
  std::string Pick(const std::vector<std::string>& texts) {
    return texts[choose_(static_cast<uint32_t>(texts.size()))];
  }
  std::string Word() {
    std::string word = "x";
    for (int i = 0; i < 5; ++i) word += static_cast<char>('a' + choose_(26));
    return word;
  }

  void ChooseConventions() {
    is_plain_ = choose_(6) == 0;
    layout_ = static_cast<Layout>(choose_(6));
    is_edn_ = layout_ != kCsv && layout_ != kPorcupine && choose_(3) == 0;
    outcomes_ = static_cast<Outcomes>(choose_(4));
    absence_ = static_cast<Absence>(choose_(5));
    if ((absence_ == kFlag && HasTypes()) || (absence_ == kOmitted && layout_ == kCsv)) absence_ = kNull;
    timeout_ = HasEvents() ? kSaysSo : static_cast<Timeout>(choose_(3));
    clock_ = static_cast<Clock>(choose_(5));
    has_duration_ = !HasEvents() && timeout_ != kGreatestEnd && choose_(3) == 0;
    if (timeout_ == kGreatestEnd && clock_ >= kZoned) timeout_ = kNoEnd;
    is_joined_ = layout_ != kPorcupine && choose_(3) == 0;
    has_text_values_ = choose_(2) == 0;
    has_keys_ = std::ranges::any_of(ops_, [](const Op& op) { return op.key != 0; }) || choose_(2) == 0;
    is_padded_ = (layout_ == kNested || layout_ == kPorcupine) && absence_ == kZero;
    if (choose_(4) == 0) keys_ = {"timeout", "leader"};
    const bool has_codes = outcomes_ == kCodes, has_own_words = choose_(3) == 0;
    const auto status = [&](const char* code, const std::vector<std::string>& usual) {
      return has_codes ? code : has_own_words ? Word() : Pick(usual);
    };
    statuses_ = {{"ok", status("200", {"ok", "SUCCESS"})},
                 {"fail", status("409", {"fail", "aborted"})},
                 {"unknown", status("503", {"unknown", "timeout"})},
                 {"absent", status("404", {"not_found", "absent"})},
                 {"other", has_codes ? "208" : Word()}};
    errors_ = {
        {"fail", Pick({"precondition failed for @", "rejected: no quorum needed", Word()})},
        {"unknown", Pick({"context deadline exceeded", "get @: i/o timeout", "lost contact with 10.0.0.1:2379",
                          "node not found", Word()})},
        {"absent", Pick({"rpc error: code = NotFound desc = @", "no such key: @", "'@'", "connect miss", Word()})}};
    out_.settings = {"--nil-read=value", "--missing-flag=true", "--last-return=response", "--duration=exact"};
    if (absence_ >= kOutcome) out_.settings.insert("--missing-result=nil");
    if (absence_ == kZero) out_.settings.insert(has_text_values_ ? "nil=\"\"" : "nil=0");
    for (const std::string function : {"read", "write", "cas", "delete"}) {
      functions_[function] = !is_plain_ && choose_(4) == 0 ? Word() : function;
      out_.meanings[functions_[function]] = function;
    }
    out_.meanings.insert({{"put_if_absent", "cas"}, {"send", "invoke"}, {"recv", "return"}});
  }

  // Gives the role a field, which has a usual name in three cases of four.
  void Name(const std::string& role, const std::string& parent, const std::vector<std::string>& usual) {
    const std::string name =
        !is_plain_ && choose_(4) == 0 && !(layout_ == kPorcupine && role == "client") ? Word() : Pick(usual);
    paths_[role] = parent + name;
    const std::string inner = layout_ == kPorcupine && !parent.empty() ? parent == in_ ? "input." : "output." : parent;
    out_.roles[inner + name] = role == "input" && parent.empty() ? "value" : role;
  }

  void ChooseNames() {
    if (layout_ == kNested) in_ = Pick({"Input.", "request."}), result_ = Pick({"Output.", "response."});
    if (layout_ == kPorcupine) in_ = "in.", result_ = "out.";
    if (!HasEvents()) Name("call", "", {"start", "Call", "begin_time", "invoked_at"});
    Name("op", in_, {"op", "f"});
    Name("input", in_, {"value"});
    if (in_.empty()) paths_["output"] = paths_["input"];
    Name("client", "", {HasTypes() ? "process" : "ClientId", "client"});
    if (!in_.empty()) Name("output", result_, {"value", "result"});
    for (const auto& [path, role] : out_.roles) {
      if (is_padded_ && role == "output")
        out_.waivers = absl::StrCat("ignore=cas.", path, "\nignore=delete.", path, "\n");
    }
    if (has_keys_) Name("key", in_, {"key", "k"});
    if (HasTypes() || layout_ == kPairs) Name("time", "", {"time", "timestamp", "ts", "wall_time"});
    if (layout_ == kPairs) Name("phase", "", {"dir", "event"});
    if (layout_ == kPairs && choose_(2) == 0) Name("pair", "", {"id", "request_id"});
    if (has_keys_ && choose_(4) == 0) Name("scope", in_, {"table", "db"});
    if (!HasTypes() && choose_(2) == 0) Name("old", in_, {"old", "expected"});
    const std::string duration = Pick({"duration", "latency_ms", "elapsed_us"});
    if (has_duration_) Name("duration", "", {duration});
    if (!HasEvents() && !has_duration_) Name("return", "", {"end", "Return", "finished_at"});
    if (has_duration_) {
      const std::string& name = paths_["duration"];
      const double start_unit = clock_ == kTicks ? 1e6 : clock_ == kSeconds ? 1e9 : 1;
      duration_unit_ = name == "latency_ms" ? 1e6 : name == "elapsed_us" ? 1e3 : clock_ >= kZoned ? 1e6 : start_unit;
      const std::map<double, std::string> units = {{1, "ns"}, {1e3, "us"}, {1e6, "ms"}, {1e9, "s"}};
      out_.units = {{paths_["call"], units.at(start_unit)}, {name, units.at(duration_unit_)}};
    }
    if (outcomes_ != kErrors && !(HasTypes() && outcomes_ == kWordsAndErrors))
      Name("outcome", result_, {"status", "outcome"});
    if (outcomes_ >= kErrors) Name("error", result_, {"error", "err"});
    if (absence_ == kFlag) Name("found", result_, {"found", "exists"});
    for (const char* extra : {"node", "trace", "region", "run", "attempt", "serial", "final?", "dc"}) {
      if ((is_plain_ || choose_(5) != 0) && (extra != std::string("dc") || std::ranges::none_of(ops_, &Op::site)))
        continue;
      const std::string name = choose_(3) == 0 ? Word() : extra;
      extras_[extra] = name;
      out_.roles[name] = "ignore";
    }
  }

  // A tick is a millisecond.
  std::string Time(int64_t tick) const {
    const std::string date = absl::StrFormat("2026-01-05T10:00:%02d.%03d", tick / 1000, tick % 1000);
    if (clock_ >= kZoned) return InQuotes(date + (clock_ == kZoned ? "+01:00" : ""));
    if (clock_ == kSeconds) return absl::StrFormat("1767607200.%03d", tick);
    return absl::StrCat(clock_ == kTicks ? tick : 1'767'607'200'000'000'000 + tick * 1'000'000);
  }
  std::string Text(int64_t value) const {
    if (value == 0 && absence_ != kZero && absence_ != kFlag) return "null";
    return has_text_values_ ? InQuotes(value == 0 ? "" : absl::StrCat("v", value)) : absl::StrCat(value);
  }
  void Set(const std::string& role, const std::string& value, Object* row) const {
    if (!paths_.contains(role)) return;
    std::erase_if(*row, [&](const auto& field) { return field.first == paths_.at(role); });
    row->emplace_back(paths_.at(role), value);
  }

  void AddRequest(const Op& op, Object* row) const {
    constexpr const char* kFunctions[] = {"read", "write", "cas", "append", "delete"};
    Set("op", InQuotes(op.is_put_if_absent ? "put_if_absent" : functions_.at(kFunctions[static_cast<int>(op.kind)])),
        row);
    Set("key", InQuotes(keys_[paths_.contains("scope") ? 0 : op.key]), row);
    Set("scope", absl::StrCat(op.key), row);
    if (op.kind == Kind::kCompareAndSet && (paths_.contains("old") || (op.is_put_if_absent && !HasTypes()))) {
      if (op.expected != 0) Set("old", Text(op.expected), row);
      Set("input", Text(op.value), row);
    } else if (op.kind == Kind::kCompareAndSet) {
      const std::string expected = op.expected == 0 && absence_ != kZero ? "null" : Text(op.expected);
      Set("input", "[" + expected + "," + Text(op.value) + "]", row);
    } else if (op.kind == Kind::kWrite || (is_padded_ && !HasTypes())) {
      Set("input", Text(op.kind == Kind::kWrite ? op.value : 0), row);
    }
  }

  // Returns the role of the outcome.
  std::string AddResponse(const Op& op, Object* row) {
    const bool has_result = op.kind == Kind::kRead && op.outcome == Outcome::kOk;
    const std::string meaning = op.outcome == Outcome::kFail                          ? "fail"
                                : op.outcome == Outcome::kUnknown                     ? "unknown"
                                : has_result && op.value == 0 && absence_ == kOutcome ? "absent"
                                                                                      : "ok";
    if (has_result && (op.value != 0 || absence_ < kOutcome)) Set("output", Text(op.value), row);
    if (has_result) Set("found", op.value != 0 ? "true" : "false", row);
    if (!has_result && is_padded_ && !HasTypes()) Set("output", Text(0), row);
    if (meaning == "unknown" && timeout_ != kSaysSo) return meaning;
    const std::string status =
        outcomes_ == kWordsAndErrors && meaning != "ok" ? "error" : statuses_[op.has_other_status ? "other" : meaning];
    Set("outcome", outcomes_ == kCodes ? status : InQuotes(status), row);
    if (status != "error") out_.meanings[status] = meaning;
    if (meaning == "ok") return meaning;
    const std::string error = absl::StrReplaceAll(errors_[meaning], {{"@", has_keys_ ? keys_[op.key] : "it"}});
    Set("error", InQuotes(error), row);
    out_.meanings[error] = meaning;
    return meaning;
  }

  void AddExtras(const Op& op, Object* row) {
    const std::map<std::string, std::string> values = {
        {"node", InQuotes(absl::StrCat("n", op.request % 3))},
        {"trace", InQuotes(absl::StrCat("t", op.begin * 7919))},
        {"region", InQuotes(op.client % 2 == 0 ? "eu" : "us")},
        {"run", "\"nightly\""},
        {"attempt", absl::StrCat(op.attempt)},
        {"dc", InQuotes(op.site == 0 ? "east" : "west")},
        {"serial", absl::StrCat(1000 + op.request)},
        {"final?", op.kind == Kind::kRead && op.request + 3 >= static_cast<int>(ops_.size()) ? "true" : ""}};
    for (const auto& [extra, name] : extras_) {
      if (!values.at(extra).empty()) row->emplace_back(name, values.at(extra));
    }
  }

  Object Row(size_t index, bool completes) {
    const Op& op = ops_[index];
    Object row;
    Set("client", absl::StrCat(op.client), &row);
    if (layout_ < kPairs || !completes) AddRequest(op, &row);
    const std::string meaning = completes ? AddResponse(op, &row) : "";
    AddExtras(op, &row);
    if (HasTypes()) {
      // With errors alone or a status, the type says only that the call returned. Jepsen's type says how it ended.
      const std::string type = !completes                     ? "invoke"
                               : outcomes_ != kWordsAndErrors ? "return"
                               : meaning == "unknown"         ? "info"
                               : meaning == "ok"              ? "ok"
                                                              : "fail";
      row.emplace_back("type", InQuotes(type));
      if (is_edn_) Set("client", InQuotes(absl::StrCat("c", op.client)), &row);
      Set("time", Time(completes ? op.end : op.begin), &row);
    } else if (layout_ == kPairs) {
      Set("phase", InQuotes(completes ? "recv" : "send"), &row);
      Set("pair", absl::StrCat(op.request), &row);
      Set("time", Time(completes ? op.end : op.begin), &row);
    } else if (layout_ == kPorcupine) {
      for (auto& [path, value] : row) path = absl::StrReplaceAll(path, {{"in.", "Value."}, {"out.", "Value."}});
      if (std::ranges::none_of(row, [](const auto& field) { return field.first.starts_with("Value."); }))
        row.emplace_back("Value", "{}");
      row.insert(row.end(), {{"Kind", completes ? "true" : "false"}, {"Id", absl::StrCat(index)}});
    } else {
      Set("call", Time(op.begin), &row);
      const bool hangs = meaning == "unknown" && timeout_ != kSaysSo;
      Set("return", !hangs ? Time(op.end) : timeout_ == kNoEnd ? "null" : absl::StrCat(INT64_MAX), &row);
      const double duration = static_cast<double>(op.end - op.begin) * 1e6 / duration_unit_;
      Set("duration", hangs ? "null" : absl::StrFormat("%.10g", duration), &row);
    }
    return row;
  }

  void WriteCsv(const std::vector<std::pair<uint32_t, Object>>& rows) {
    std::set<std::string> columns;
    for (const auto& [client, row] : rows) {
      for (const auto& [name, value] : row) columns.insert(name);
    }
    const std::string separator = Pick({",", ";", "\t"}), end = Pick({"\n", "\r\n"});
    out_.text = absl::StrJoin(columns, separator) + end;
    for (const auto& [client, row] : rows) {
      std::map<std::string, std::string> values(row.begin(), row.end());
      std::vector<std::string> cells;
      for (const std::string& column : columns) {
        const std::string& value = values[column];
        const bool is_list = value.starts_with('[');
        cells.push_back(value == "null" ? ""
                        : is_list       ? InQuotes(absl::StrReplaceAll(value, {{"\"\"", "null"}, {"\"", "\"\""}}))
                                        : value);
      }
      out_.text += absl::StrJoin(cells, separator) + end;
    }
  }

  const lin::Choose choose_;
  const std::vector<Op> ops_;
  Layout layout_ = kFlat;
  Outcomes outcomes_ = kWords;
  Absence absence_ = kNull;
  Timeout timeout_ = kSaysSo;
  Clock clock_ = kTicks;
  bool has_duration_ = false, is_joined_ = false, has_text_values_ = false, has_keys_ = false, is_padded_ = false;
  bool is_edn_ = false;
  bool is_plain_ = false;     // If true, the fields have usual names, and only a site is added.
  double duration_unit_ = 1;  // This is in nanoseconds.
  std::vector<std::string> keys_ = {"k1", "k2"};
  std::string in_, result_;  // These are the paths of the input and the output object, with a final dot.
  std::map<std::string, std::string> paths_, extras_, functions_, statuses_, errors_;
  Dialect out_;
};

}  // namespace

Dialect MakeDialect(uint64_t seed) { return Writer(seed).Write(); }

}  // namespace lockstep::cli
