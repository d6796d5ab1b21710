#include "traces/view/story.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"

namespace lockstep::traces::view {

void Shorten(std::vector<Sentence>& sentences) {
  constexpr size_t kSentencesMax = 9;
  const auto rank = [](const Sentence* sentence) { return std::tuple(sentence->weight, sentence->at); };
  std::vector<const Sentence*> ranked;
  ranked.reserve(sentences.size());
  for (const Sentence& sentence : sentences) ranked.push_back(&sentence);
  std::ranges::stable_sort(ranked, std::greater(), rank);
  std::set<const Sentence*> chosen;
  for (const Sentence* sentence : ranked) {
    if (chosen.size() == kSentencesMax) break;
    // A repeated sentence has the place of its first occurrence.
    const auto is_same = [sentence](const Sentence& other) {
      return other.at == sentence->at && other.text == sentence->text;
    };
    chosen.insert(&*std::ranges::find_if(sentences, is_same));
  }
  std::vector<Sentence> kept;
  kept.reserve(chosen.size());
  for (const Sentence* sentence : chosen) kept.push_back(*sentence);
  std::ranges::stable_sort(kept, {}, &Sentence::at);
  sentences = std::move(kept);
}

nlohmann::ordered_json ToJson(const Story& story) {
  using Json = nlohmann::ordered_json;
  const auto of_sentence = [](const Sentence& sentence) {
    return Json{{"at", sentence.at}, {"time", sentence.micros}, {"text", sentence.text}};
  };
  Json sentences = Json::array(), tables = Json::array();
  for (const Sentence& sentence : story.sentences) sentences.push_back(of_sentence(sentence));
  for (const StoryTable& table : story.tables) {
    const auto used = [&table](const std::vector<std::string>& cells) {
      std::vector<std::string> kept;
      for (size_t i = 0; i < cells.size(); ++i) {
        const auto has_cell = [i](const StoryTable::Row& row) { return !row.cells[i].empty(); };
        if (std::ranges::any_of(table.rows, has_cell)) kept.push_back(cells[i]);
      }
      return kept;
    };
    Json rows = Json::array();
    for (const StoryTable::Row& row : table.rows)
      rows.push_back({{"cells", used(row.cells)}, {"marked", row.is_marked}});
    if (!rows.empty()) tables.push_back({{"title", table.title}, {"head", used(table.head)}, {"rows", rows}});
  }
  return {{"sentences", sentences},
          {"violation", of_sentence(story.violation)},
          {"meaning", story.meaning},
          {"tables", tables},
          {"hidden", story.hidden_faults}};
}

std::string NodesInWords(const std::set<uint32_t>& nodes) {
  if (nodes.size() < 2) return nodes.empty() ? "no node" : absl::StrCat("node ", *nodes.begin());
  return absl::StrCat("nodes ", absl::StrJoin(nodes.begin(), std::prev(nodes.end()), ", "), " and ", *nodes.rbegin());
}

std::string SecondsInWords(int64_t micros) { return absl::StrFormat("%.3f s", static_cast<double>(micros) / 1e6); }

std::string Clipped(absl::string_view text) {
  constexpr size_t kBytesMax = 160;
  if (text.size() <= kBytesMax) return std::string(text);
  size_t end = kBytesMax;
  while (end > 0 && (text[end] & 0xc0) == 0x80) --end;  // A character of UTF-8 stays whole.
  return absl::StrCat(text.substr(0, end), "...");
}

std::optional<uint64_t> NumberAfter(absl::string_view text, absl::string_view prefix) {
  for (size_t at = text.find(prefix); at != absl::string_view::npos; at = text.find(prefix, at + 1)) {
    uint64_t number = 0;
    if (std::from_chars(text.data() + at + prefix.size(), text.data() + text.size(), number).ec == std::errc())
      return number;
  }
  return std::nullopt;
}

std::optional<std::pair<uint64_t, std::string>> ReadRequestNote(absl::string_view line) {
  const std::optional<uint64_t> id = NumberAfter(line, "request ");
  if (!id.has_value() || !absl::ConsumePrefix(&line, absl::StrCat("request ", *id, " proposes "))) return std::nullopt;
  return std::pair(*id, std::string(line));
}

std::optional<EntryNote> ReadEntryNote(absl::string_view line) {
  if (!absl::StartsWith(line, "entry ")) return std::nullopt;
  EntryNote note;
  note.index = NumberAfter(line, "entry ").value_or(0);
  note.term = NumberAfter(line, " of term ").value_or(0);
  note.group = NumberAfter(line, " in group ").value_or(0);
  const std::string start =
      absl::StrCat("entry ", note.index, " of term ", note.term, " in group ", note.group, " holds ");
  if (!absl::ConsumePrefix(&line, start)) return std::nullopt;
  note.command = std::string(line);
  return note;
}

}  // namespace lockstep::traces::view
