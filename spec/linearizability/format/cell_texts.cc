#include "spec/linearizability/format/cell_texts.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spec/linearizability/format/ignored_input.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/spelling.h"
#include "spec/linearizability/format/value_reader.h"

namespace lockstep::linearizability::format {
namespace {

// Returns a text that is the same for all spellings of a value. It is empty for nil.
std::string MeaningOfCell(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Datum::Kind::kNumber) return CanonicalNumber(datum.text);
  if (datum.kind == Datum::Kind::kText) return "'" + std::string(datum.text);
  if (datum.kind < Datum::Kind::kVector) return Spelling(datum);
  const bool is_map = datum.kind == Datum::Kind::kMap;
  std::vector<std::string> items;
  for (uint32_t child = index + 1; child < datum.next; child = data[child].next) {
    items.push_back(MeaningOfCell(data, child));
    if (is_map) items.back() += ":" + MeaningOfCell(data, ++child);
  }
  if (is_map) std::ranges::sort(items);
  return absl::StrCat(is_map ? "{" : "[", absl::StrJoin(items, ","), "]");
}

std::string WithoutBlanks(std::string_view cell) { return std::string(absl::StripAsciiWhitespace(std::string(cell))); }

}  // namespace

bool CellTexts::NoteKey(const Datum& datum) {
  if (options_.key_types_differ.has_value()) return *options_.key_types_differ;
  const std::string cell(*datum.cell);
  const std::string& first = keys_.try_emplace(WithoutBlanks(cell), cell).first->second;
  if (first != cell && key_example_.empty()) key_example_ = Quoted(first) + " and " + Quoted(cell);
  return datum.kind != Datum::Kind::kText && datum.kind != Datum::Kind::kInteger;
}

bool CellTexts::NoteValue(const Data& data, uint32_t index, bool is_written) {
  if (options_.value_types_differ == false) return false;
  const Datum& datum = data[index];
  const std::string meaning = MeaningOfCell(data, index), cell(datum.cell.value_or(datum.text));
  const auto [entry, is_new] = values_.try_emplace(meaning);
  Spellings& spellings = entry->second;
  if (is_new) spellings = {cell, {}, datum.kind == Datum::Kind::kNumber && !IntegerIn(meaning)};
  spellings.is_written[cell] |= is_written;
  if (spellings.is_fraction || !options_.value_types_differ.has_value()) return spellings.is_fraction;
  if (datum.kind == Datum::Kind::kNil) return options_.nil_cell && cell != options_.nil_cell;
  return datum.kind == Datum::Kind::kText || cell != spellings.first;
}

std::optional<Data> CellTexts::Apply(const Data& data, const Event& event) {
  using K = OperationKind;
  std::optional<Data> copy;
  const auto make_text = [&](uint32_t index, bool keeps_blanks) {
    if (!copy) copy = data;
    Datum& datum = copy->at(index);
    const std::string_view cell = datum.cell.value_or(datum.text);
    datum.kind = Datum::Kind::kText;
    datum.text = copy->Keep(keeps_blanks ? std::string(cell) : WithoutBlanks(cell));
  };
  std::vector<uint32_t> keys = event.key_parts;
  if (keys.empty() && event.key != Event::kAbsent && data[event.key].cell) keys = {event.key};
  for (const uint32_t key : keys) {
    if (data[key].cell && !data[key].cell->empty() && NoteKey(data[key]))
      make_text(key, options_.key_types_differ == true);
  }
  if (event.value == Event::kAbsent) return copy;
  const uint32_t end = data[event.value].next;
  const bool invokes = event.type == Event::Type::kInvoke;
  for (uint32_t i = event.value, cell_end = 0; i < end; ++i) {
    const Datum& datum = data[i];
    if (datum.cell) cell_end = datum.next;
    if (!datum.cell && (i >= cell_end || (datum.kind != Datum::Kind::kNumber))) continue;
    const std::optional<K> kind = KindOf(event.f);
    const bool reads = kind == K::kRead || kind == K::kDequeue;
    const bool stores = kind == K::kWrite || kind == K::kEnqueue || kind == K::kAdd || kind == K::kAppend;
    // An empty cell in an event that has no value only fills the column.
    if (datum.kind == Datum::Kind::kNil && i == event.value && datum.cell->empty() &&
        !(invokes ? stores : reads && event.type == Event::Type::kOk))
      continue;
    if (datum.kind >= Datum::Kind::kVector) {
      // Other collections are no values, but pairs, steps, or the contents of a set or a list.
      const bool is_value = !options_.independent && !ValueReader::LooksLikeSteps(data, i);
      writes_collections_ = writes_collections_ || (is_value && (kind == K::kWrite || kind == K::kEnqueue));
      if (!is_value || !writes_collections_ || !(reads || stores)) continue;
    }
    if (NoteValue(data, i, invokes && !reads)) make_text(i, options_.value_types_differ == true);
  }
  return copy;
}

void CellTexts::Finish(HistoryFile* file) const {
  std::string kept_apart, merged;
  for (const auto& [meaning, spellings] : values_) {
    const auto& cells = spellings.is_written;
    if (cells.size() < 2) continue;
    if (meaning.empty()) file->nil_cell = cells.contains("") ? "" : spellings.first;
    // A program that writes a number in two ways means two values.
    if (spellings.is_fraction && std::ranges::all_of(cells, [](const auto& cell) { return cell.second; })) continue;
    const std::string example = Quoted(cells.begin()->first) + " and " + Quoted(cells.rbegin()->first);
    std::string& least = spellings.is_fraction ? kept_apart : merged;
    if (least.empty() || example < least) least = example;
  }
  const auto doubt = [&](const std::string& example, std::optional<bool> ReadOptions::*differ,
                         const std::string& option, bool are_apart) {
    if (example.empty() || (options_.*differ).has_value()) return;
    const char* const words[] = {" are equal", " differ"};
    const char* const choices[] = {"=merged", "=distinct"};
    file->doubts.push_back({"if the cells " + example + words[are_apart], option + choices[are_apart],
                            absl::StrCat("if they", words[!are_apart]), option + choices[!are_apart], options_});
    file->doubts.back().other.*differ = !are_apart;
  };
  doubt(kept_apart, &ReadOptions::value_types_differ, "--value-types", true);
  doubt(merged, &ReadOptions::value_types_differ, "--value-types", false);
  doubt(key_example_, &ReadOptions::key_types_differ, "--key-types", false);
}

}  // namespace lockstep::linearizability::format
