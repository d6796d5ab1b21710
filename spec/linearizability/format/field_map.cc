#include "spec/linearizability/format/field_map.h"

#include <algorithm>
#include <climits>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/reading_table.h"
#include "spec/linearizability/format/value_reader.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::linearizability::format {
namespace {

std::string_view Translate(const FieldMap::Entries& entries, const Datum& datum) {
  for (const auto& [meaning, text] : entries) {
    if (text == Spelling(datum)) return meaning;
  }
  return datum.text;
}

bool MatchesPattern(std::string_view pattern, std::string_view text) {
  const size_t first = pattern.find('*'), last = pattern.rfind('*');
  if (first == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, first))) return false;
  text.remove_prefix(first);
  for (size_t at = first; at != last; at = pattern.find('*', at + 1)) {
    const std::string_view part = pattern.substr(at + 1, pattern.find('*', at + 1) - at - 1);
    if (!text.contains(part)) return false;
    text.remove_prefix(text.find(part) + part.size());
  }
  return text.ends_with(pattern.substr(last + 1));
}

bool IsTimeSuffix(std::string_view suffix) {
  // A spreadsheet's header puts the unit in brackets.
  if (suffix.ends_with(')') || suffix.ends_with(']')) {
    const size_t open = suffix.find_first_of("([");
    return open != std::string_view::npos && IsTimeSuffix(suffix.substr(0, open)) &&
           IsTimeSuffix(suffix.substr(open + 1, suffix.size() - open - 2));
  }
  for (const std::string_view word : {"timestamp", "time", "ts", "at", "unix", "mono"}) {
    if (suffix.starts_with(word)) suffix.remove_prefix(word.size());
  }
  return IsOneOf(suffix,
                 {"", "ns", "us", "ms", "s", "nano", "nanos", "micros", "millis", "tick", "sec", "secs", "seconds"});
}

}  // namespace

std::string Normalized(std::string_view name) {
  std::string plain = InSmallLetters(name);
  std::erase_if(plain, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return plain;
}

bool IsOneOf(std::string_view word, Names names) { return std::ranges::contains(names, word); }

std::string Spelling(const Datum& datum) {
  if (datum.kind == Datum::Kind::kMap) return datum.integer == 0 ? "{}" : "{...}";
  return datum.kind == Datum::Kind::kInteger ? std::to_string(datum.integer) : std::string(datum.text);
}

bool IsZeroValue(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Datum::Kind::kBoolean || datum.kind == Datum::Kind::kInteger ||
      datum.kind == Datum::Kind::kVector) {
    return datum.integer == 0;
  }
  if (datum.kind == Datum::Kind::kNumber) return datum.text.find_first_not_of("-0.") == std::string_view::npos;
  if (datum.kind == Datum::Kind::kSet) return datum.integer == 0;
  if (datum.kind != Datum::Kind::kMap) return datum.kind == Datum::Kind::kNil || datum.text.empty();
  for (uint32_t key = index + 1; key < datum.next; key = data[data[key].next].next) {
    if (!IsZeroValue(data, data[key].next)) return false;
  }
  return true;
}

absl::Status FieldMap::Add(std::string_view entries) {
  for (const absl::string_view entry : absl::StrSplit(absl::string_view(entries.data(), entries.size()), ',')) {
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(absl::StripAsciiWhitespace(entry), absl::MaxSplits('=', 1));
    const std::string& name = pair.first;
    if (double factor = 0; name == "scale" && absl::SimpleAtod(pair.second, &factor) && factor > 0 && factor < 1e20) {
      scale = factor;
      continue;
    }
    if (name == "nil" && (pair.second == "\"\"" || IntegerIn(pair.second))) {
      nil = pair.second;
      continue;
    }
    if (IsOneOf(name, {"pair", "phase"}) && !pair.second.empty()) {
      (name == "pair" ? this->pair : phase) = pair.second;
      continue;
    }
    Entries* list = nullptr;
    if (KindOf(name)) list = &functions;
    if (IsOneOf(name, {"invoke", "ok", "fail", "unknown", "absent"})) list = &outcomes;
    if (IsOneOf(name, {"client", "call", "return", "op", "key", "input", "output", "outcome", "old", "found", "error",
                       "records", "time", "duration", "scope", "new", "swapped"}))
      list = &paths;
    if (list == nullptr || pair.second.empty() || pair.second == "FIELD") {
      return absl::InvalidArgumentError(
          absl::StrCat("--map: cannot use ", Quoted(std::string(entry)),
                       "; give the name of a field after client=, call=, return=, duration=, time=, op=, key=, "
                       "scope=, input=, output=, outcome=, old=, new=, swapped=, found=, error=, pair=, phase=, "
                       "records= or ignore=; a value after "
                       "invoke=, ok=, fail=, unknown=, absent= or a function such as read=; an integer or \"\" after "
                       "nil=; or a positive number after scale="));
    }
    if (std::ranges::contains(*list, pair)) continue;
    if (std::ranges::count(paths, name, &Entries::value_type::first) != 0) {
      return absl::InvalidArgumentError(absl::StrCat("--map: ", name, " is given twice; keep one"));
    }
    for (const auto& [meaning, text] : *list) {
      if (list == &paths || text != pair.second || meaning == name) continue;
      return absl::InvalidArgumentError(
          absl::StrCat("--map: ", Quoted(text), " cannot mean both ", meaning, " and ", name, "; keep one"));
    }
    list->push_back(pair);
  }
  return absl::OkStatus();
}

std::string_view FieldMap::OutcomeOf(const Datum& datum) const { return Translate(outcomes, datum); }
std::string_view FieldMap::FunctionOf(const Datum& datum) const { return Translate(functions, datum); }

std::string_view FieldMap::MeaningOf(std::string_view kind, std::string_view text) const {
  const Entries::value_type* best = nullptr;
  for (const auto& entry : outcomes) {
    if (entry.second == text) return entry.first;
    const bool matches = entry.second == kind || MatchesPattern(entry.second, text);
    if (matches && (best == nullptr || entry.second.size() > best->second.size())) best = &entry;
  }
  return best == nullptr ? std::string_view() : best->first;
}

Fields::Fields(const Data& data, uint32_t root, const FieldMap& map, const std::vector<std::string>& ignored)
    : data_(data), ignored_(ignored) {
  Enter(root);
  for (const auto& [role, path] : map.paths) {
    uint32_t at = root, object = root;
    // A name may contain dots itself, as the columns of a table do.
    const bool is_one_name = FieldOf(data, root, path) != kAbsent;
    for (const absl::string_view part : absl::StrSplit(path, absl::MaxSplits('.', is_one_name ? 0 : INT_MAX))) {
      object = at;
      Enter(at);
      const std::string name = Normalized({part.data(), part.size()});
      const auto field =
          std::ranges::find_if(fields_, [&](const Field& f) { return f.object == at && f.name == name; });
      at = field == fields_.end() ? kAbsent : data[field->key].next;
      if (at == kAbsent) continue;
      field->is_taken = true;
      field->is_on_path = part.data() + part.size() != path.data() + path.size();
    }
    mapped_.push_back({role, object, at});
  }
}

void Fields::Enter(uint32_t object) {
  if (object == kAbsent || data_[object].kind != Datum::Kind::kMap) return;
  if (std::ranges::find(fields_, object, &Field::object) != fields_.end()) return;
  for (uint32_t key = object + 1; key < data_[object].next; key = data_[data_[key].next].next) {
    fields_.push_back({Normalized(data_[key].text), key, object});
  }
}

bool Fields::IsIgnored(const Field& field) const { return std::ranges::contains(ignored_, data_[field.key].text); }

bool Fields::IsMapped(std::string_view role) const { return std::ranges::count(mapped_, role, &Mapped::role) != 0; }

uint32_t Fields::ObjectOf(std::string_view role) const {
  return std::ranges::find(mapped_, role, &Mapped::role)->object;
}

uint32_t Fields::Take(std::string_view role, Objects objects, Names names) {
  for (const uint32_t object : objects) Enter(object);
  for (const auto& [name, object, value] : mapped_) {
    if (name == role) return value;
  }
  for (const uint32_t object : objects) {
    Field* best = nullptr;
    const auto* best_name = names.end();
    for (Field& field : fields_) {
      const bool may_contain = field.is_on_path && IsOneOf(role, {"input", "output", "container"});
      if ((field.is_taken && !may_contain) || field.object != object) continue;
      const auto* name = std::find(names.begin(), best_name, field.name);
      if (name == best_name || (name != names.begin() && IsIgnored(field))) continue;
      best = &field;
      best_name = name;
    }
    if (best == nullptr) continue;
    best->is_taken = true;
    return data_[best->key].next;
  }
  return kAbsent;
}

uint32_t Fields::TakeTime(std::string_view role, uint32_t object, Names names) {
  const uint32_t mapped = Take(role, {object}, {});
  if (IsMapped(role)) return mapped;
  for (const std::string_view name : names) {
    for (Field& field : fields_) {
      if (field.is_taken || field.object != object || !field.name.starts_with(name) || IsIgnored(field)) continue;
      const uint32_t value = data_[field.key].next;
      const Datum::Kind kind = TimeDatum(data_, value).kind;
      if (kind == Datum::Kind::kBoolean || kind == Datum::Kind::kMap ||
          !IsTimeSuffix(std::string_view(field.name).substr(name.size())))
        continue;
      field.is_taken = true;
      return value;
    }
  }
  return kAbsent;
}

std::vector<Fields::Field> Fields::Left() const {
  std::vector<Field> left;
  for (const Field& field : fields_) {
    if (!field.is_taken) left.push_back(field);
  }
  return left;
}

std::string ParentPath(const Data& data, uint32_t key) {
  std::string path;
  for (uint32_t at = 1; at < key;) {
    const uint32_t value = data[at].next;
    if (key < data[value].next) path += Spelling(data[at]) + ".";
    at = key < data[value].next ? value + 1 : data[value].next;
  }
  return path;
}

std::vector<std::pair<std::string, uint32_t>> FieldPaths(const Data& data, uint32_t root) {
  constexpr size_t kPathsMax = 40, kNameBytesMax = 60;
  std::vector<std::pair<std::string, uint32_t>> paths = {{"", root}};
  for (size_t i = 0; i < paths.size(); ++i) {
    const auto [path, object] = paths[i];
    if (data[object].kind != Datum::Kind::kMap) continue;
    for (uint32_t key = object + 1; key < data[object].next && paths.size() <= kPathsMax;
         key = data[data[key].next].next) {
      paths.emplace_back(absl::StrCat(path, i == 0 ? "" : ".", Spelling(data[key]).substr(0, kNameBytesMax)),
                         data[key].next);
    }
  }
  paths.erase(paths.begin());
  return paths;
}

absl::Status WithMapHint(const absl::Status& error, const Data& data,
                         const std::vector<std::pair<const char*, uint32_t>>& roles) {
  const auto paths = FieldPaths(data, 0);
  if (paths.empty()) return error;
  std::vector<std::string> entries;
  for (const auto& [role, value] : roles) {
    const auto path = std::ranges::find(paths, value, &std::pair<std::string, uint32_t>::second);
    entries.push_back(absl::StrCat(role, "=", path == paths.end() ? "FIELD" : OneLine(path->first)));
  }
  const auto append_path = [](std::string* text, const auto& path) { *text += OneLine(path.first); };
  return {error.code(), absl::StrCat(error.message(), "\n  fields seen: ", absl::StrJoin(paths, ", ", append_path),
                                     "\n  to name them, start from ", MapOption(absl::StrJoin(entries, ",")),
                                     " and fill in or remove each FIELD")};
}

}  // namespace lockstep::linearizability::format
