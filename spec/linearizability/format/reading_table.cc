#include "spec/linearizability/format/reading_table.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "spec/linearizability/format/source.h"
#include "spec/linearizability/one_line.h"

namespace lockstep::linearizability::format {
namespace {

absl::Status AddEntries(const std::string& entries, ReadOptions* options) {
  for (const absl::string_view part : absl::StrSplit(entries, ',')) {
    const std::string entry(absl::StripAsciiWhitespace(part));
    constexpr std::string_view kIgnore = "ignore=";
    if (entry.starts_with(kIgnore) && entry != kIgnore) {
      options->ignored_fields.push_back(entry.substr(kIgnore.size()));
    } else if (absl::Status status = options->map.Add(entry); !status.ok()) {
      return status;
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AddMapArgument(const std::string& argument, ReadOptions* options) {
  if (argument.contains('=')) return AddEntries(argument, options);
  const absl::StatusOr<Source> source = Source::Open(argument);
  if (!source.ok()) {
    return {source.status().code(),
            absl::StrCat("--map: ", source.status().message(), "; give a file, or entries such as key=FIELD")};
  }
  const std::string_view text = source->text();
  for (size_t at = text.starts_with("\xEF\xBB\xBF") ? 3 : 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find_first_of("\r\n", at), text.size());
    const std::string line(absl::StripAsciiWhitespace(absl::string_view(text.data() + at, end - at)));
    if (line.empty() || line[0] == '#') continue;
    if (const absl::Status status = AddEntries(line, options); !status.ok())
      return source->ErrorAt(at, std::string(status.message()));
  }
  return absl::OkStatus();
}

std::string WriteMap(const HistoryFile& file, const ReadOptions& options) {
  std::string certain, remarks, doubtful;
  std::set<std::string> written, offered;
  const auto write = [&](const std::string& role, const std::string& text) {
    const std::string entry = role + "=" + text;
    if (written.insert(entry).second) certain += OneLine(entry) + "\n";
  };
  for (const auto* entries : {&options.map.paths, &options.map.functions, &options.map.outcomes}) {
    for (const auto& [role, text] : *entries) write(role, text);
  }
  for (const std::string& name : options.ignored_fields) write("ignore", name);
  if (!options.map.pair.empty()) write("pair", options.map.pair);
  if (!options.map.phase.empty()) write("phase", options.map.phase);
  if (options.map.nil) write("nil", *options.map.nil);
  if (options.map.scale) write("scale", absl::StrCat(*options.map.scale));
  // Stating a role would rule out the other fields that may have it.
  std::set<std::string> contested;
  for (const TableRow& row : file.table) {
    for (const std::string& other : row.others) {
      if (row.role == "ignore") contested.insert(other.substr(0, other.find('=')));
    }
  }
  if (!contested.empty()) contested.insert({"outcome", "error", "input", "output", "ignore"});
  for (const TableRow& row : file.table) {
    const std::string entry = row.role + "=" + row.text;
    if (!row.others.empty()) {
      doubtful += "\n# " + OneLine(entry) + "\n";
      for (const std::string& other : row.others) doubtful += "# " + OneLine(other) + "\n";
      offered.insert(row.role == "ignore" ? "--ignore-field=" + ShellWord(row.text) : MapOption(entry));
    } else if (row.is_remark || contested.contains(row.role) || entry.find(',') != std::string::npos ||
               OneLine(entry) != entry) {
      if (!written.contains(entry)) remarks += "# " + OneLine(row.role.empty() ? row.text : entry) + "\n";
    } else {
      write(row.role, row.text);
    }
  }
  std::string text =
      "# This is how " + OneLine(file.name) + " is read. Edit it, and pass it as --map FILE.\n" + certain;
  if (!remarks.empty()) text += "\n# These roles follow from the names and values in each record.\n" + remarks;
  if (!doubtful.empty())
    text += "\n# These roles are not certain. In each group, remove the # from the line that is right.\n" + doubtful;
  for (const Reading& doubt : file.doubts) {
    if (!offered.contains(doubt.option) && doubt.overturns != Reading::Overturns::kNeither)
      text += "\n# An option settles a further doubt: " + OneLine(doubt.option + " or " + doubt.other_option) + "\n";
  }
  return text;
}

std::string ShellWord(std::string_view text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("_-.,=:/+@%").find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  return "'" + absl::StrReplaceAll(std::string(text), {{"'", "'\\''"}}) + "'";
}

}  // namespace lockstep::linearizability::format
