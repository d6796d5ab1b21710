#include "spec/linearizability/format/csv.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/field_map.h"
#include "spec/linearizability/format/json.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

std::string_view CsvLineAt(std::string_view text, size_t at) {
  constexpr size_t kLineBytesMax = 8192;
  const std::string_view line = text.substr(at, kLineBytesMax);
  return line.substr(0, line.find_first_of("\r\n"));
}

// Returns the offset of the first line after the one at `at` that has more than blanks and separators.
size_t NextCsvLine(std::string_view text, size_t at, const std::string& separators) {
  const size_t content = text.find_first_not_of(separators + "\r\n \t", text.find_first_of("\r\n", at));
  return content == std::string_view::npos ? text.size() : text.find_last_of("\r\n", content) + 1;
}

}  // namespace

void AddCell(const std::string& text, size_t offset, Data& data) {
  const std::string word = absl::AsciiStrToLower(text);
  if (text.empty() || IsOneOf(text, {"null", "nil", "None", "<nil>"})) return data.Add(Datum::Kind::kNil, offset);
  if (word == "true" || word == "false")
    return data.Add(Datum::Kind::kBoolean, offset, word == "true" ? "true" : "false", word == "true");
  if (absl::ascii_isdigit(text[0]) || text[0] == '-' || text[0] == '[' || text[0] == '{') {
    const std::string wrapped = "[" + text + "]";
    JsonScanner scanner(wrapped);
    Data parsed;
    if (scanner.Read(parsed) && scanner.AtEnd() && parsed[0].integer == 1) {
      const uint32_t shift = data.size() - 1;
      for (uint32_t i = 1; i < parsed.size(); ++i) {
        Datum datum = parsed[i];
        datum.offset = offset;
        if (!datum.text.empty()) datum.text = data.Keep(std::string(datum.text));
        data.AddShifted(datum, shift);
      }
      return;
    }
  }
  data.Add(Datum::Kind::kText, offset, data.Keep(text));
}

std::optional<CsvTable> CsvTable::WithHeaderAt(const Source& source, size_t begin, char separator) {
  CsvTable table(source, separator);
  table.header_ = CsvLineAt(source.text(), begin);
  table.first_row_ = begin;
  if (std::ranges::count(table.header_, separator) < 2 || table.header_.contains(':') ||
      table.header_.starts_with("; ") || !table.Split(&table.first_row_, &table.names_).ok())
    return std::nullopt;
  std::vector<Cell>& names = table.names_;
  // The data frames of Python and R begin with an unnamed column that numbers the rows.
  if (names[0].text.empty()) names[0].text = "#";
  if (names.back().text.empty()) names.back().text = "unnamed";  // The lines end with a separator.
  const auto is_name = [](const Cell& cell) {
    return absl::ascii_isalpha(cell.text[0]) || cell.text[0] == '_' || cell.text == "#" || (cell.text[0] & 0x80) != 0;
  };
  if (names.size() < 3 || !std::ranges::all_of(names, is_name)) return std::nullopt;
  table.is_padded_ = std::ranges::any_of(names, [](const Cell& name) { return !name.padded.empty(); });
  table.first_row_ = table.SkipComments(table.first_row_);
  return table;
}

std::optional<CsvTable> CsvTable::At(const Source& source, size_t begin) {
  constexpr size_t kTitlesMax = 8;
  const std::string_view text = source.text();
  std::string separators = ",;\t";
  std::optional<CsvTable> first;
  std::vector<size_t> titles;
  for (size_t at = begin; at < text.size() && titles.size() <= kTitlesMax; at = NextCsvLine(text, at, ",;\t")) {
    std::string_view line = CsvLineAt(text, at);
    line.remove_prefix(std::min(line.find_first_not_of(" \t\""), line.size()));
    const bool is_comment =
        line.starts_with("# ") || (line.starts_with('#') && line.find('{') == std::string_view::npos);
    if (!is_comment && (line.find_first_of("{}") != std::string_view::npos || line.find_first_of("[(") == 0)) break;
    if (line.starts_with("sep=") && line.size() > 4) {
      separators = line.substr(4, 1);
      continue;
    }
    for (const char separator : separators) {
      std::optional<CsvTable> table = WithHeaderAt(source, at, separator);
      if (!table) continue;
      const size_t columns = table->names_.size();
      // A line that fills the columns is no title.
      if (std::ranges::any_of(titles, [&](size_t title) { return table->CountCells(title).second >= columns; }))
        return first;
      table->title_lines_ = titles.size();
      if (table->first_row_ == text.size() || table->CountCells(table->first_row_).first == columns) return table;
      if (!first) first = table;
    }
    if (!is_comment && line.find_first_not_of(",;\t") != std::string_view::npos) titles.push_back(at);
  }
  return first;
}

std::pair<size_t, size_t> CsvTable::CountCells(size_t at) const {
  std::vector<Cell> cells;
  if (!Split(&at, &cells).ok()) return {0, 0};
  return {cells.size(), std::ranges::count_if(cells, [](const Cell& cell) { return !cell.text.empty(); })};
}

size_t CsvTable::SkipComments(size_t at) const {
  const std::string_view text = source_->text();
  while (at < text.size() && text[at] == '#') {
    // A row may begin with a cell such as #1.
    if (const auto [cells, filled] = CountCells(at); cells == names_.size() && filled > 1) break;
    at = NextCsvLine(text, at, {separator_});
  }
  return at;
}

absl::Status CsvTable::Split(size_t* at, std::vector<Cell>* cells) const {
  const std::string_view text = source_->text();
  const std::string stops = {separator_, '\r', '\n'};
  const auto skip = [&](const char* blanks) { *at = std::min(text.find_first_not_of(blanks, *at), text.size()); };
  for (bool has_more = true; has_more;) {
    const size_t begin = *at;
    skip(" ");
    Cell cell{*at, ""};
    if (text.substr(*at).starts_with('"')) {
      for (bool is_first = true; text.substr(*at).starts_with('"'); is_first = false) {
        const size_t end = text.find('"', *at + 1);
        if (end == std::string_view::npos) return source_->ErrorAt(cell.offset, "this quoted value is not closed");
        cell.text.append(text.substr(*at + is_first, end - *at - is_first));
        *at = end + 1;
      }
      skip(" ");
      if (*at < text.size() && !stops.contains(text[*at]))
        return source_->Expected(*at, "a separator after the quoted value");
    } else {
      *at = std::min(text.find_first_of(stops, *at), text.size());
      cell.text = text.substr(cell.offset, *at - cell.offset);
      absl::StripTrailingAsciiWhitespace(&cell.text);
      if (cell.text.size() != *at - begin) cell.padded = text.substr(begin, *at - begin);
    }
    cells->push_back(std::move(cell));
    has_more = *at < text.size() && text[*at] == separator_;
    *at += has_more;
  }
  *at = NextCsvLine(text, *at, {separator_});
  return absl::OkStatus();
}

absl::Status CsvTable::ReadRow(size_t* at, Data& data) const {
  const size_t begin = *at;
  std::vector<Cell> cells;
  if (absl::Status status = Split(at, &cells); !status.ok()) return status;
  if (cells.size() != names_.size()) {
    return source_->ErrorAt(begin, absl::StrCat("this row has ", cells.size(), " values, but the header has ",
                                                names_.size(), " names; quote a value that contains the separator"));
  }
  if (source_->text().substr(begin).starts_with("# "))
    return source_->ErrorAt(begin, "this line may be a comment or a row; remove it, or quote its first value");
  *at = SkipComments(*at);
  const uint32_t row = data.Begin(Datum::Kind::kMap, begin);
  for (size_t i = 0; i < cells.size(); ++i) {
    data.Add(Datum::Kind::kText, cells[i].offset, names_[i].text);
    const uint32_t value = data.size();
    AddCell(cells[i].text, cells[i].offset, data);
    const bool has_blanks = !is_padded_ && !cells[i].padded.empty();
    data.at(value).cell = has_blanks ? cells[i].padded : data.Keep(std::move(cells[i].text));
  }
  data.End(row, static_cast<int64_t>(2 * cells.size()));
  return absl::OkStatus();
}

absl::Status CsvTable::ReadRows(EventTaker& taker, const std::function<absl::Status(Data&)>& take) const {
  for (size_t i = 0; i < title_lines_; ++i) taker.Ignore("line before the header");
  Data data;
  for (size_t at = first_row_; at < source_->text().size();) {
    if (CsvLineAt(source_->text(), at) == header_) {
      taker.BeginPart();
      at = SkipComments(NextCsvLine(source_->text(), at, {separator_}));
      continue;
    }
    data.Clear();
    if (absl::Status status = ReadRow(&at, data); !status.ok()) return status;
    if (absl::Status status = take(data); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace lockstep::linearizability::format
