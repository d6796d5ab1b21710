#include "spec/linearizability/format/field_roles.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/format/event_time.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/outcome_roles.h"
#include "spec/linearizability/format/reading_table.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

// Hint says what a field's name suggests. It makes the field less likely to be an argument, an outcome or a result.
enum class Hint : uint8_t {
  kNone,
  kMeasure,  // The field is a time, a duration or a count of attempts.
  kSerial,   // The field numbers the requests.
  kClient,
  kRemark,  // The field names a server, for example.
};

Hint HintOf(std::string_view name) {
  size_t last_word = 0;
  for (size_t i = 1; i < name.size(); ++i) {
    if (name[i - 1] == '_' || name[i - 1] == '-' || (absl::ascii_islower(name[i - 1]) && absl::ascii_isupper(name[i])))
      last_word = i;
  }
  const std::string plain = Normalized(name);
  if (IsOneOf(plain, {"clientid", "client"})) return Hint::kClient;
  if (IsOneOf(plain, {"id", "index", "opid", "operationid", "requestid", "reqid", "traceid", "seq"}))
    return Hint::kSerial;
  if (IsOneOf(plain, {"node", "nodeid", "server", "serverid", "endpoint", "host", "leader", "term", "thread", "debug",
                      "comment", "replica", "replicaid", "member", "peer"}))
    return Hint::kRemark;
  const bool is_measure = IsOneOf(InSmallLetters(name.substr(last_word)), {"time", "timestamp", "ts", "at", "ns", "us",
                                                                           "ms", "latency", "duration", "elapsed"});
  return is_measure || IsOneOf(plain, {"attempts", "retries"}) ? Hint::kMeasure : Hint::kNone;
}

// A Sample holds the first few different values of a field.
struct Sample {
  static constexpr size_t kSizeMax = 9;
  void Add(const std::string& text) {
    ++count;
    if (texts.size() < kSizeMax) texts.insert(text);
  }
  bool is_full() const { return texts.size() == kSizeMax; }
  size_t count = 0;
  std::set<std::string> texts;
};

// A Clock finds out whether a field's values behave like the times of events.
struct Clock {
  void Add(long double time, uint32_t process, bool invokes) {
    ++(invokes ? invocations : completions);
    runs_back = runs_back || time < latest;
    earliest = std::min(earliest, time);
    latest = std::max(latest, time);
    const auto [last, is_first] = last_of.try_emplace(process, time);
    falls += !invokes && time < last->second;
    rises += !invokes && time > last->second;
    last->second = time;
  }
  size_t invocations = 0, completions = 0;
  size_t rises = 0, falls = 0;  // These count the operations that end later, and earlier, than they begin.
  long double earliest = 1e300L, latest = -1e300L;
  bool runs_back = false;
  absl::flat_hash_map<uint32_t, long double> last_of;
};

}  // namespace

struct FieldRoles::Field {
  std::string name;
  Hint hint = Hint::kNone;
  uint32_t line = 0;
  bool has_collections = false, has_flags = false, has_words = false, has_outcome_words = false;
  Sample requests, responses;
  absl::flat_hash_set<size_t> request_hashes;
  absl::flat_hash_map<uint32_t, size_t> open_hashes;  // This maps a process to the value of its open invocation.
  bool may_replace_result = false;                    // If true, a read without a result has the field.
  bool repeats = false;                               // If true, two invocations have the same value.
  bool tells_more = false;                            // If true, a completion has a value that its invocation had not.
  Sample beside_results, outcomes;  // These values come with a nonzero result, and with any other completion.
  size_t on_reads = 0, on_others = 0, on_successes = 0;
  Sample set_on_reads, set_on_others;  // These have only the nonzero values.
  std::vector<uint32_t> lines;         // These operations may depend on the field as an argument.
  Clock clock;
  absl::flat_hash_set<size_t> write_hashes;  // These are the nonzero values on successful writes, with their keys.
  size_t counted_writes = 0;
  bool is_of_additions = false;  // If true, a function other than a read, a write, a cas or a delete has the field.
};

struct FieldRoles::Sighting {
  const Data& data;
  const Event& event;
  uint32_t line;
  bool reads, has_result;
};

namespace {

// Proposer lists the plausible roles of one field.
class Proposer {
 public:
  using Field = FieldRoles::Field;
  struct Values {
    absl::flat_hash_set<std::string> written, read;
  };

  Proposer(const std::string& path, const Field& field, const FieldRoles::Totals& totals, const Values& values,
           const ReadOptions& options, HistoryFile* file)
      : path_(path),
        field_(field),
        totals_(totals),
        values_(values),
        options_(options),
        file_(*file),
        ignore_("--ignore-field=" + ShellWord(field.name)),
        row_{"ignore", field.name} {}

  void AsTime(const std::string& other_path, const Clock& other) {
    const Clock& clock = field_.clock;
    if (totals_.has_records || options_.order == EventOrder::kFile || clock.invocations < totals_.operations) return;
    if (totals_.with_time == totals_.operations && field_.hint != Hint::kMeasure) return;
    if (&other == &clock) {
      const bool is_clock = clock.rises != 0 || field_.hint == Hint::kMeasure || clock.earliest > 1e9L;
      if (clock.runs_back && is_clock && clock.completions != 0 && 10 * clock.falls <= clock.invocations)
        Propose("the time", {{"time", path_}});
    } else if (clock.completions == 0 && other.invocations == 0 && other.completions != 0 &&
               other.earliest >= clock.earliest && (clock.runs_back || other.runs_back) && clock.falls == 0) {
      Propose("the time of invocations", {{"call", path_}, {"return", other_path}});
    }
  }

  void Run() && {
    const Clock& clock = field_.clock;
    if (totals_.has_records && totals_.with_end == 0 && clock.completions != 0) {
      Propose("the end time", {{"return", path_}});
      Propose("the duration", {{"duration", path_}});
      Withhold("may say when the operation ended, which no other field does", Reading::Overturns::kPass);
    }
    const bool is_time = !totals_.has_records && clock.invocations == totals_.operations && clock.falls == 0 &&
                         2 * clock.rises > clock.completions && field_.requests.texts.size() > 1;
    if (!IsLabel() && !is_time) {
      if (field_.on_reads != 0 || !IsRevision()) AsKey();
      AsOutcome();
      AsArgumentOrResult();
    }
    if (is_doubtful_ && field_.hint == Hint::kNone) {
      file_.doubts.push_back({"without the field " + Quoted(field_.name), ignore_, "", MapOption("ROLE=" + path_),
                              options_, Reading::Overturns::kNeither});
    }
    row_.is_remark = is_doubtful_;
    file_.table.push_back(std::move(row_));
  }

 private:
  bool IsFree(const std::string& role) const {
    return std::ranges::count(options_.map.paths, role, &FieldMap::Entries::value_type::first) == 0;
  }
  // Returns true if at least half of the values occur in `others`.
  static bool Overlaps(const Sample& sample, const absl::flat_hash_set<std::string>& others) {
    const size_t common = std::ranges::count_if(sample.texts, [&](const auto& text) { return others.contains(text); });
    return common != 0 && 2 * common >= sample.texts.size();
  }
  bool IsResponse() const { return field_.responses.count != 0 && (totals_.has_records || field_.tells_more); }

  bool IsLabel() const {
    const Sample& sample = field_.requests.count != 0 ? field_.requests : field_.responses;
    return sample.texts.size() == 1 && sample.count >= totals_.operations && field_.on_reads + field_.on_others > 1 &&
           (field_.requests.count == 0 || !field_.tells_more) &&
           (!field_.has_outcome_words || field_.beside_results.count != 0) &&
           !(field_.may_replace_result && field_.set_on_reads.count == 0);
  }

  // Returns true if the field numbers the writes, and its values are not those of the store.
  bool IsRevision() const {
    const Clock& clock = field_.clock;
    const Sample& values = field_.set_on_others;
    const size_t distinct = field_.write_hashes.size();
    return totals_.has_records && !field_.is_of_additions && !field_.has_words && distinct >= 3 &&
           4 * distinct >= 3 * field_.counted_writes && clock.completions >= values.count &&
           (distinct > 2 * values_.written.size() || !Overlaps(values, values_.written)) &&
           clock.latest - clock.earliest <= 100.0L * totals_.operations;
  }

  void Propose(const std::string& role, const FieldMap::Entries& entries) {
    ReadOptions other = options_;
    for (const auto& entry : entries) {
      const bool is_outcome = IsOneOf(entry.first, {"ok", "fail", "unknown", "absent"});
      (is_outcome ? other.map.outcomes : other.map.paths).push_back(entry);
      if (!is_outcome && !IsFree(entry.first)) return;
    }
    const std::string text = absl::StrJoin(entries, ",", absl::PairFormatter("="));
    file_.doubts.push_back({"without the field " + Quoted(field_.name), ignore_,
                            absl::StrCat("with ", Quoted(field_.name), " as ", role), MapOption(text),
                            std::move(other)});
    file_.doubts.back().is_likely = field_.hint == Hint::kNone && entries[0].first != "client";
    row_.others.push_back(text);
    is_doubtful_ = true;
  }

  void Withhold(const std::string& why, Reading::Overturns overturns, std::vector<uint32_t> lines = {}) {
    file_.caveats.push_back({absl::StrCat("line ", field_.line, ": the field ", Quoted(field_.name), " is unused, but ",
                                          why, "; pass ", ignore_),
                             ignore_, overturns, std::move(lines)});
    is_doubtful_ = true;
  }

  void AsKey() {
    const Sample& requests = field_.requests;
    const bool is_widespread = 2 * requests.count >= totals_.operations || (field_.on_reads && field_.on_others);
    const bool varies =
        requests.texts.size() > 1 || field_.has_outcome_words ||
        (field_.set_on_reads.count + field_.set_on_others.count != 0 && requests.count < totals_.operations);
    if (requests.count == 0 || !is_widespread || !varies || field_.has_flags) return;
    // The values show whether a name such as "ns" or "index" means a namespace.
    const bool has_few_values = !requests.is_full() && 4 * requests.texts.size() <= requests.count;
    const Hint hint = IsScopeName(path_) && (field_.has_words || has_few_values) ? Hint::kNone : field_.hint;
    if (hint == Hint::kClient || (hint == Hint::kMeasure && !field_.has_words)) return;
    // A field that differs in every record names the record.
    if (!field_.repeats && (requests.count >= totals_.operations || field_.hint == Hint::kSerial || requests.is_full()))
      return;
    const bool has_keys = totals_.with_key != 0;
    if (field_.repeats && totals_.with_client == 0 && !field_.has_collections &&
        (field_.hint == Hint::kNone || totals_.transactions != 0))
      Propose("the client", {{"client", path_}});
    if (has_keys && hint != Hint::kNone) return;
    if (field_.has_collections || options_.independent || !IsFree(has_keys ? "scope" : "key")) {
      Withhold("may be a key, or a part of one; move it to the field \"key\" if so", Reading::Overturns::kEither);
    } else {
      Propose(has_keys ? "a part of the key" : "the key", {{has_keys ? "scope" : "key", path_}});
    }
  }

  // A value that comes with a result means success. If there is none, any value may.
  void AsOutcome() {
    const std::set<std::string>& good = field_.beside_results.texts;
    const std::set<std::string>& other = field_.outcomes.texts;
    if (!IsResponse() || (field_.hint != Hint::kNone && !field_.has_outcome_words) || good.size() > 2) return;
    const bool never_repeats = field_.responses.texts.size() == field_.responses.count;
    if (std::ranges::includes(good, other) || (never_repeats && field_.on_successes > 4)) return;
    const bool is_always_there = field_.on_successes >= (field_.on_others == 0  ? totals_.succeeded_reads
                                                         : field_.on_reads == 0 ? totals_.succeeded_others
                                                                                : totals_.operations);
    if (is_always_there && good.empty() &&
        (field_.outcomes.is_full() || (other.size() == 1 && !other.contains("false") && field_.on_successes > 2)))
      return;
    if (field_.outcomes.is_full() &&
        field_.set_on_others.count > std::max<size_t>(totals_.succeeded_others * 9 / 10, 8))
      return;
    // A status is never empty.
    const bool looks_like_error = field_.on_successes == 0 || good.contains("") || other.contains("") ||
                                  (good.empty() && !field_.has_flags && !is_always_there);
    const bool is_error = !IsFree("outcome") || (looks_like_error && IsFree("error"));
    const std::string role = is_error ? "error" : "outcome";
    const auto propose = [&](FieldMap::Entries entries) {
      entries.insert(entries.begin(), {role, path_});
      Propose("the " + role, entries);
    };
    if (!IsFree(role)) return Withhold("may be an outcome", Reading::Overturns::kEither);
    if (field_.has_flags) {
      for (const auto& [yes, no] : {std::pair("true", "false"), std::pair("false", "true")}) {
        if (good.contains(no)) continue;
        for (const char* meaning : {"fail", "unknown"}) propose({{"ok", yes}, {meaning, no}});
        if (field_.on_reads != 0) propose({{"ok", yes}, {"absent", no}});
      }
      if (!good.contains("false") && !is_error && !other.contains("false")) propose({});
      return;
    }
    FieldMap::Entries successes;
    for (const std::string& text : good) {
      if (!text.empty()) successes.emplace_back("ok", text);
    }
    if (!good.empty() || is_error || other.size() == 1 || other.contains("")) return propose(successes);
    for (const std::string& text : other) propose({{"ok", text}});
  }

  void AsArgumentOrResult() {
    if (field_.hint != Hint::kNone || IsRevision()) return;
    const Sample &on_reads = field_.set_on_reads, &on_others = field_.set_on_others;
    const bool is_output = field_.may_replace_result || (IsResponse() && on_reads.count != 0 &&
                                                         (totals_.results == 0 || Overlaps(on_reads, values_.written)));
    const bool is_input = field_.requests.count != 0 && Overlaps(on_others, values_.read);
    if (is_output && field_.on_successes != 0) Propose("the result", {{"output", path_}});
    if (is_input) Propose("the argument", {{"input", path_}});
    // A field that reads and writes have alike is no argument or result of one function.
    const bool is_common = totals_.transactions != 0
                               ? std::max(field_.requests.count, field_.responses.count) >= totals_.operations
                               : field_.on_reads != 0 && (on_others.count == 0 || (on_reads.count != 0 && !is_output));
    const bool is_of_reads = field_.on_others == 0 && field_.requests.texts.size() > 1 && !field_.has_words &&
                             !field_.has_flags && !totals_.has_records;
    if (!is_common && field_.on_others != 0 && (IsResponse() || on_others.count != 0) &&
        (field_.on_successes != 0 || field_.requests.count != 0)) {
      Withhold("may be an argument or a result that the model lacks; define it with --model=FILE if so",
               Reading::Overturns::kPass);
    }
    if ((!is_common || is_of_reads) && !field_.lines.empty()) {
      Withhold("may be an argument of an operation that the violation needs; define it with --model=FILE if so",
               Reading::Overturns::kViolation, field_.lines);
    }
  }

  const std::string& path_;
  const Field& field_;
  const FieldRoles::Totals& totals_;
  const Values& values_;
  const ReadOptions& options_;
  HistoryFile& file_;
  const std::string ignore_;
  TableRow row_;
  bool is_doubtful_ = false;
};

Proposer::Values ValuesOf(const History& history) {
  Proposer::Values values;
  const ValuePool& pool = history.values();
  for (const Operation& op : history.operations()) {
    if (op.kind == OperationKind::kTransaction) continue;
    for (const auto& [value, set] : {std::pair(op.argument, &values.written), std::pair(op.result, &values.read)}) {
      if (pool.TypeOf(value) == ValuePool::Type::kInteger) set->insert(pool.ToString(value));
      if (pool.TypeOf(value) != ValuePool::Type::kString) continue;
      const std::string_view text = pool.AsString(value);
      set->emplace(text.substr(text.starts_with(':') ? 1 : 0));
    }
  }
  return values;
}

}  // namespace

bool IsBookkeepingName(std::string_view name) { return HintOf(name) != Hint::kNone; }

bool IsScopeName(std::string_view path) {
  std::string name = Normalized(path.substr(path.rfind('.') + 1));
  for (const std::string_view suffix : {"name", "id"}) {
    if (name.ends_with(suffix)) name.resize(name.size() - suffix.size());
  }
  return IsOneOf(name, {"table", "namespace", "ns", "keyspace", "space", "database", "db", "schema", "bucket",
                        "collection", "index", "tenant", "columnfamily", "cf"});
}

FieldRoles::FieldRoles(const ReadOptions& options) : options_(options) {}
FieldRoles::~FieldRoles() = default;

void FieldRoles::Add(const Data& data, const Event& event, bool has_key, uint32_t line) {
  const std::optional<OperationKind> kind = KindOf(event.f);
  const bool reads = kind == OperationKind::kRead || kind == OperationKind::kDequeue || kind == OperationKind::kRange;
  const bool is_ok = event.type == Event::Type::kOk;
  uint32_t result = event.value;
  if (options_.independent && result != Event::kAbsent && data[result].kind == Datum::Kind::kVector &&
      data[result].integer == 2)
    result = data[result + 1].next;
  const bool has_result = is_ok && reads && result != Event::kAbsent && !IsZeroValue(data, result);
  if (event.type == Event::Type::kInvoke) {
    ++totals_.operations;
    totals_.with_key += has_key;
    totals_.with_time += event.instant.has_value();
    totals_.with_client += event.process_told && !event.lacks_client;
    totals_.with_end += !event.lacks_end;
    totals_.transactions += kind == OperationKind::kTransaction;
    totals_.has_records = event.is_record;
  }
  totals_.results += has_result;
  (reads ? totals_.succeeded_reads : totals_.succeeded_others) += is_ok;
  const Sighting sighting{data, event, line, reads, has_result};
  for (const auto* names : {&event.unknown_fields, &event.bookkeeping_fields}) {
    for (const uint32_t name : *names) Visit(sighting, name, ParentPath(data, name), /*is_remark=*/false);
  }
}

void FieldRoles::Visit(const Sighting& sighting, uint32_t name, const std::string& parent, bool is_remark) {
  constexpr size_t kFieldsMax = 128, kHashesMax = 1 << 16;
  const auto& [data, event, line, reads, has_result] = sighting;
  if (IsIgnoredField(options_, event.f, data[name].text)) return;
  const uint32_t index = data[name].next;
  const Datum& value = data[index];
  const std::string path = parent + Spelling(data[name]);
  const bool invokes = event.type == Event::Type::kInvoke, is_ok = event.type == Event::Type::kOk;
  if (value.kind == Datum::Kind::kMap && value.integer != 0 && !data[index + 1].text.empty()) {
    is_remark = is_remark || HintOf(data[name].text) != Hint::kNone;
    if (is_remark && !invokes) return;
    for (uint32_t inner = index + 1; inner < value.next; inner = data[data[inner].next].next)
      Visit(sighting, inner, path + ".", is_remark);
    return;
  }
  auto entry = fields_.find(path);
  if (entry == fields_.end()) {
    overflows_ = overflows_ || fields_.size() == kFieldsMax;
    if (overflows_) return;
    const Hint hint = HintOf(data[name].text);
    entry = fields_.emplace(path, std::make_unique<Field>()).first;
    entry->second->name = Spelling(data[name]);
    entry->second->hint = is_remark && hint == Hint::kNone ? Hint::kRemark : hint;
    entry->second->line = line;
  }
  Field& field = *entry->second;
  std::string text = Spelling(value);
  size_t hash = std::hash<std::string>()(text);
  for (uint32_t i = index + 1; i < value.next; ++i) hash = hash * 31 + std::hash<std::string>()(Spelling(data[i]));
  if (value.next > index + 1) text = absl::StrCat("[", hash, "]");
  const bool is_set = !IsZeroValue(data, index);
  const std::optional<Instant> instant = ParseInstant(value);
  if (instant) field.clock.Add(instant->value, event.process, invokes);
  field.has_collections |= is_set && value.kind >= Datum::Kind::kVector;
  field.has_flags |= value.kind == Datum::Kind::kBoolean;
  field.has_words |= !instant && !value.text.empty() && value.kind != Datum::Kind::kBoolean;
  // A field counts for its operation at the invocation if that has it, and otherwise at the completion.
  if (invokes) field.open_hashes[event.process] = hash;
  const auto asked = field.open_hashes.extract(invokes ? UINT32_MAX : event.process);
  const bool is_new = asked.empty() || asked.mapped() != hash;
  if (is_new) ++(reads ? field.on_reads : field.on_others);
  if (is_new && is_set) (reads ? field.set_on_reads : field.set_on_others).Add(text);
  if (is_ok && is_set && !reads && field.counted_writes < kHashesMax) {
    ++field.counted_writes;
    const size_t key = event.key == Event::kAbsent ? 0 : std::hash<std::string>()(Spelling(data[event.key]));
    field.write_hashes.insert(hash * 31 + key);
    const std::optional<OperationKind> kind = KindOf(event.f);
    field.is_of_additions |=
        kind != OperationKind::kWrite && kind != OperationKind::kCompareAndSet && kind != OperationKind::kDelete;
  }
  if (invokes) {
    if (value.kind == Datum::Kind::kNil) return;
    field.requests.Add(text);
    field.repeats = field.repeats || field.request_hashes.contains(hash);
    if (field.request_hashes.size() < kHashesMax) field.request_hashes.insert(hash);
    if (is_set && field.hint == Hint::kNone) field.lines.push_back(line);
    return;
  }
  field.responses.Add(text);
  field.tells_more |= is_new;
  field.may_replace_result |= is_ok && reads && event.value == Event::kAbsent && (is_new || event.is_record);
  field.on_successes += is_ok;
  // The outcome of any other completion is already known, and no further field can change it.
  const bool is_open = std::ranges::any_of(event.reasons, &Event::Reason::decides);
  if (!is_ok && !is_open && !(reads && (event.type == Event::Type::kFail || !event.reasons.empty()))) return;
  if (is_ok || is_set) (has_result ? field.beside_results : field.outcomes).Add(text);
  field.has_outcome_words |= !has_result && !instant && !value.text.empty() &&
                             StatusWord(text) != OutcomeWord::kOther && StatusWord(text) != OutcomeWord::kOk;
}

void FieldRoles::Finish(HistoryFile* file) const {
  const bool has_unknown =
      std::ranges::any_of(fields_, [](const auto& one) { return one.second->hint == Hint::kNone; });
  const Proposer::Values values = has_unknown ? ValuesOf(file->history) : Proposer::Values();
  for (const auto& [path, field] : fields_) {
    Proposer proposer(path, *field, totals_, values, options_, file);
    for (const auto& [other_path, other] : fields_) proposer.AsTime(other_path, other->clock);
    std::move(proposer).Run();
  }
  if (!overflows_) return;
  file->caveats.push_back(
      {"the file has too many unused fields to try their roles; remove them, or name the objects "
       "that hold them with --ignore-field"});
}

}  // namespace lockstep::linearizability::format
