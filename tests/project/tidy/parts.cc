#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/project/tidy/rules.h"

namespace lockstep::tidy {
namespace {

constexpr const char* kPartsPath = "tests/project/tidy/parts.txt";
constexpr auto kRowKinds =
    std::to_array<std::string_view>({"centre", "product", "tool", "optional", "support", "except"});

struct PartRow {
  std::string kind;
  std::string part;
  size_t line = 0;
};

struct PartTable {
  std::map<std::string, PartRow> by_prefix;
  // Maps a file and the optional part that it may include to the line that allows it.
  std::map<std::pair<std::string, std::string>, size_t> exceptions;
};

PartTable ParsePartTable(const SourceFile& file, Violations& violations) {
  PartTable table;
  for (size_t line = 1; line <= file.lines.size(); ++line) {
    const std::string& text = file.lines[line - 1];
    if (text.empty() || text.starts_with('#')) continue;
    std::vector<std::string> cells = absl::StrSplit(text, '|', absl::SkipWhitespace());
    for (std::string& cell : cells) absl::StripAsciiWhitespace(&cell);
    if (cells.size() != 3 || std::ranges::find(kRowKinds, cells[0]) == kRowKinds.end()) {
      violations.push_back(absl::StrCat(kPartsPath, ":", line, ": write `kind | part | paths`, with a known kind"));
      continue;
    }
    const std::vector<std::string> paths = absl::StrSplit(cells[2], ' ', absl::SkipEmpty());
    for (const std::string& path : paths) {
      const bool is_new = cells[0] == "except" ? table.exceptions.insert({{path, cells[1]}, line}).second
                                               : table.by_prefix.insert({path, {cells[0], cells[1], line}}).second;
      if (!is_new) violations.push_back(absl::StrCat(kPartsPath, ":", line, ": ", path, " is listed twice; keep one"));
    }
  }
  return table;
}

// Returns the row with the longest prefix of `path`, or null.
const PartRow* FindPartRow(const PartTable& table, std::string_view path) {
  const PartRow* longest = nullptr;
  // The prefixes of one path sort by their length.
  for (const auto& [prefix, row] : table.by_prefix) {
    if (path.starts_with(prefix)) longest = &row;
  }
  return longest;
}

// Returns the path from the root of the file that `line` includes, or an empty string.
std::string IncludedPath(const std::string& line) {
  if (!line.starts_with("#include")) return "";
  const std::vector<std::string> pieces = absl::StrSplit(line, absl::ByAnyChar("\"<>"));
  if (pieces.size() < 3) return "";
  return pieces[1].starts_with("lockstep/") ? "include/" + pieces[1] : pieces[1];
}

void CheckPrefixesExist(const SourceTree& tree, const PartTable& table, Violations& violations) {
  for (const auto& entry : table.by_prefix) {
    if (std::ranges::any_of(tree, [&](const SourceFile& file) { return file.path.starts_with(entry.first); })) continue;
    violations.push_back(
        absl::StrCat(kPartsPath, ":", entry.second.line, ": no path begins with ", entry.first, "; remove it"));
  }
}

}  // namespace

void CheckParts(const SourceTree& tree, Violations& violations) {
  const auto table_file = std::ranges::find(tree, std::string_view(kPartsPath), &SourceFile::path);
  if (table_file == tree.end()) {
    violations.push_back(absl::StrCat(kPartsPath, ":1: the file is missing; restore it"));
    return;
  }
  const PartTable table = ParsePartTable(*table_file, violations);
  CheckPrefixesExist(tree, table, violations);
  auto unused = table.exceptions;
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path)) continue;
    const PartRow* const own = FindPartRow(table, file.path);
    if (own == nullptr) {
      violations.push_back(absl::StrCat(file.path, ":1: the file has no part; add its directory to ", kPartsPath));
      continue;
    }
    if (own->kind != "centre" && own->kind != "product") continue;
    if (IsTest(file.path) || file.path.find("/testing/") != std::string::npos) continue;
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string included = IncludedPath(file.code[i]);
      const PartRow* const other = included.empty() ? nullptr : FindPartRow(table, included);
      if (other == nullptr || other->kind != "optional") continue;
      unused.erase({file.path, other->part});
      if (own->kind != "centre" && table.exceptions.contains({file.path, other->part})) continue;
      violations.push_back(absl::StrCat(file.path, ":", i + 1, ": the ", own->part, " must not include ", included,
                                        "; move the code that needs it to the optional part \"", other->part, "\""));
    }
  }
  for (const auto& [exception, line] : unused) {
    violations.push_back(absl::StrCat(kPartsPath, ":", line, ": ", exception.first, " needs no exception; remove it"));
  }
}

}  // namespace lockstep::tidy
