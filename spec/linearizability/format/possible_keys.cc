#include "spec/linearizability/format/possible_keys.h"

#include <algorithm>
#include <functional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/ignored_input.h"

namespace lockstep::linearizability::format {

void PossibleKeys::Add(const Data& data, uint32_t field, std::string_view function, const std::string& parent) {
  constexpr size_t kCandidatesMax = 64;
  const std::string name(data[field].text);
  if (IsIgnoredField(options_, function, name)) return;
  const uint32_t index = data[field].next;
  const Datum& value = data[index];
  if (value.kind == Datum::Kind::kMap) {
    for (uint32_t inner = index + 1; inner < value.next; inner = data[data[inner].next].next) {
      Add(data, inner, function, absl::StrCat(parent, name, "."));
    }
    return;
  }
  const bool overflows = candidates_.size() >= kCandidatesMax && !candidates_.contains(parent + name);
  const auto [entry, is_new] = candidates_.try_emplace(overflows ? "" : parent + name);
  Candidate& candidate = entry->second;
  if (is_new) candidate.name = name;
  if (is_new && !overflows) {
    candidate.kind = Normalized(name) == "id" ? Bookkeeping::kSerial : BookkeepingOf(name);
    for (const auto& [path, found] : FieldPaths(data, 0)) {
      if (found == index) candidate.path = path;
    }
    const FieldMap map{.paths = {{"key", candidate.path}}};
    candidate.can_be_mapped = Fields(data, 0, map, options_.ignored_fields).Take("key", {}, {}) == index;
  }
  const bool is_word = !value.text.empty() && !absl::ascii_isdigit(value.text[0]) && value.kind != Datum::Kind::kNumber;
  // Ids may be words, but an index that is one names something.
  if (!value.text.empty() && Normalized(name) == "index") candidate.kind = Bookkeeping::kOther;
  if (candidate.kind == Bookkeeping::kClient || (candidate.kind == Bookkeeping::kMeasure && !is_word)) return;
  if (value.kind == Datum::Kind::kNil || value.kind >= Datum::Kind::kVector) candidate.can_be_mapped = false;
  if (value.kind == Datum::Kind::kNil) return;
  uint64_t hash = 0;
  for (uint32_t i = index; i < value.next; ++i) {
    hash = hash * 0x9E3779B97F4A7C15 + std::hash<std::string_view>()(data[i].text) + data[i].integer;
  }
  candidate.values.push_back(hash);
}

void PossibleKeys::Finish(HistoryFile* file) {
  if (std::ranges::count(options_.map.paths, "key", &FieldMap::Entries::value_type::first) != 0) return;
  for (auto& [path, candidate] : candidates_) {
    std::vector<uint64_t>& values = candidate.values;
    std::ranges::sort(values);
    if (values.empty() || (values.front() == values.back() && values.size() >= file->history.size())) continue;
    if (candidate.kind == Bookkeeping::kSerial && std::ranges::adjacent_find(values) == values.end()) continue;
    const std::string field = "the field " + Quoted(candidate.name), option = "--ignore-field=" + candidate.name;
    if (!candidate.can_be_mapped) {
      file->caveats.push_back(
          {absl::StrCat(field, " is unused, but may be a key; move it to the field \"key\", or pass ", option),
           option});
      continue;
    }
    ReadOptions other = options_;
    other.map.paths.emplace_back("key", candidate.path);
    file->doubts.push_back({"without " + field, option, "with it as the key", "--map key=" + candidate.path, other});
  }
}

}  // namespace lockstep::linearizability::format
