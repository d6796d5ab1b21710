#include "spec/linearizability/format/field_map.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/shell_word.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

constexpr std::string_view kRoleNames[] = {
    "call",     "return", "time",   "duration", "op",   "phase",     "value",   "input",  "output",  "old",     "new",
    "previous", "key",    "client", "scope",    "pair", "if-absent", "outcome", "error",  "success", "swapped", "found",
    "timeout",  "guards", "else",   "branch",   "rev",  "records",   "skip",    "ignore", ""};
static_assert(std::size(kRoleNames) == static_cast<size_t>(Role::kUnknown) + 1);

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

std::pair<std::string, std::string> SplitEntry(std::string_view entry) {
  std::pair<std::string, std::string> pair = absl::StrSplit(std::string(entry), absl::MaxSplits('=', 1));
  absl::StripAsciiWhitespace(&pair.first);
  absl::StripAsciiWhitespace(&pair.second);
  return pair;
}

// Returns the list for meanings with this name, or null. Some names are roles unless they stand below a field.
std::vector<FieldMap::Meaning>* MeaningsNamed(const std::string& name, bool is_below_field, FieldMap& map) {
  if (KindOf(name) || name == "drain") return &map.functions;
  if (IsOneOf(name, {"invoke", "ok", "fail", "mismatch", "unknown", "absent"})) return &map.outcomes;
  if (!is_below_field) return nullptr;
  return name == "unit" ? &map.units : IsOneOf(name, {"return", "skip"}) ? &map.outcomes : nullptr;
}

absl::Status AddMeaning(FieldMap::Meaning meaning, std::vector<FieldMap::Meaning>& meanings) {
  if (meaning.name == "unit" && NanosecondsOf(meaning.text) == 0)
    return absl::InvalidArgumentError("--map: give ns, us, ms or s after unit=");
  if (meaning.text.empty()) return absl::InvalidArgumentError("--map: give a value after " + meaning.name + "=");
  for (const FieldMap::Meaning& other : meanings) {
    if (other.text != meaning.text || other.field != meaning.field || other.name == meaning.name) continue;
    return absl::InvalidArgumentError(absl::StrCat("--map: ", Quoted(other.text), " cannot mean both ", other.name,
                                                   " and ", meaning.name, "; keep one"));
  }
  meanings.push_back(std::move(meaning));
  return absl::OkStatus();
}

absl::Status AddEntry(const std::string& name, const std::string& text, FieldMap& map) {
  const auto* role = std::ranges::find(kRoleNames, name);
  if (auto* meanings = MeaningsNamed(name, /*is_below_field=*/false, map)) return AddMeaning({name, text}, *meanings);
  if (double factor = 0; name == "scale" && absl::SimpleAtod(text, &factor) && factor > 0 && factor < 1e20) {
    map.scale = factor;
  } else if (name == "nil" && !text.empty()) {
    map.nil = text;
  } else if (role != std::end(kRoleNames) && !name.empty() && !text.empty()) {
    map.paths.push_back({static_cast<Role>(role - kRoleNames), text});
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("--map: cannot use ", Quoted(name + "=" + text),
                     "; give a field after a role such as key=, a value after a meaning such as ok= or read=, a value "
                     "after nil=, or a positive number after scale=; --print-map lists the roles and meanings"));
  }
  return absl::OkStatus();
}

// Adds a line of a file. *field is the path in the last line that was not indented.
absl::Status AddLine(std::string_view indented, std::string* field, FieldMap& map) {
  const std::string line(absl::StripAsciiWhitespace(std::string(indented)));
  if (line.empty() || line[0] == '#') return absl::OkStatus();
  const bool is_indented = absl::ascii_isspace(indented[0]);
  const auto [name, text] = SplitEntry(line);
  if (!is_indented) *field = line[0] == '?' || std::ranges::contains(kRoleNames, name) ? text : "";
  if (line[0] == '?') return absl::OkStatus();
  if (line.starts_with("--")) {
    map.options.push_back(line);
    map.lines += line + "\n";
    return absl::OkStatus();
  }
  auto* meanings = is_indented && !field->empty() ? MeaningsNamed(name, /*is_below_field=*/true, map) : nullptr;
  if (meanings == nullptr) return map.Add(line);
  if (!map.lines.contains("=" + *field + "\n")) map.lines += "?=" + *field + "\n";
  map.lines += "  " + line + "\n";
  return AddMeaning({name, text, *field}, *meanings);
}

}  // namespace

std::string MapOption(std::string_view entries) { return "--map " + ShellWord(entries); }

std::string_view Name(Role role) { return kRoleNames[static_cast<size_t>(role)]; }

absl::Status FieldMap::Add(std::string_view entries) {
  for (const absl::string_view entry : absl::StrSplit(absl::string_view(entries.data(), entries.size()), ',')) {
    const auto [name, text] = SplitEntry({entry.data(), entry.size()});
    if (absl::Status status = AddEntry(name, text, *this); !status.ok()) return status;
    absl::StrAppend(&lines, name, "=", text, "\n");
  }
  return absl::OkStatus();
}

absl::Status FieldMap::AddArgument(const std::string& argument) {
  if (argument.contains('=')) return Add(argument);
  const absl::StatusOr<Source> source = Source::Open(argument);
  if (!source.ok()) {
    return {source.status().code(),
            absl::StrCat("--map: ", source.status().message(), "; give a file, or entries such as key=FIELD")};
  }
  const std::string_view text = source->text();
  std::string field;
  for (size_t at = source->begin(), end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find_first_of("\r\n", at), text.size());
    if (const absl::Status status = AddLine(text.substr(at, end - at), &field, *this); !status.ok())
      return source->ErrorAt(at, std::string(status.message()));
  }
  return absl::OkStatus();
}

bool FieldMap::Has(Role role) const { return std::ranges::contains(paths, role, &Path::role); }
bool FieldMap::HasOutcome(std::string_view name) const { return std::ranges::contains(outcomes, name, &Meaning::name); }

const FieldMap::Meaning* FindMeaning(const std::vector<FieldMap::Meaning>& meanings, std::string_view function,
                                     std::string_view path, std::string_view text) {
  const auto rank = [&](const FieldMap::Meaning& one) {
    return std::tuple(one.text == text, one.text.size(), one.field.size());
  };
  const FieldMap::Meaning* best = nullptr;
  for (const FieldMap::Meaning& meaning : meanings) {
    if (!MatchesPattern(meaning.text, text) || (best != nullptr && rank(meaning) <= rank(*best))) continue;
    const std::string field = Normalized(meaning.field), plain = Normalized(path);
    if (field.empty() || field == plain || field == Normalized(function) + "." + plain) best = &meaning;
  }
  return best;
}

}  // namespace lockstep::linearizability::format
