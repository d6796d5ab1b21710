// This file encodes a FoundingRecord as text, and parses it.
#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "runtime/group/bootstrap/founding.h"

namespace lockstep::runtime {
namespace {

constexpr std::pair<std::string_view, NodeSet Configuration::*> kSets[] = {
    {"voters", &Configuration::voters},
    {"outgoing-voters", &Configuration::outgoing_voters},
    {"learners", &Configuration::learners},
    {"learners-next", &Configuration::learners_next}};

std::string NameOf(NodeId id) { return absl::StrCat(id.number, ".", id.incarnation); }

template <typename Number>
bool ReadNumber(std::string_view text, int base, Number& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out, base);
  return error == std::errc() && end == text.data() + text.size();
}

bool ReadNode(std::string_view text, NodeId& out) {
  const size_t dot = text.find('.');
  return dot != std::string_view::npos && ReadNumber(text.substr(0, dot), 10, out.number) &&
         ReadNumber(text.substr(dot + 1), 10, out.incarnation) && out.number != 0;
}

bool ReadDisk(std::string_view text, std::map<NodeId, DiskId>& out) {
  const size_t equals = text.find('=');
  NodeId id;
  DiskId disk = 0;
  return equals != std::string_view::npos && ReadNode(text.substr(0, equals), id) &&
         ReadNumber(text.substr(equals + 1), 16, disk) && out.emplace(id, disk).second;
}

bool ReadLine(const std::vector<std::string>& words, FoundingRecord& record) {
  if (words[0] == "disk") return words.size() == 2 && ReadNumber(words[1], 16, record.disk);
  if (words[0] == "formed") return record.formed = words.size() == 1;
  if (words[0] == "auto-leave") return record.founders.auto_leave = words.size() == 1;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[0] == "disks" && !ReadDisk(words[i], record.disks)) return false;
    for (const auto& [name, set] : kSets) {
      NodeId id;
      if (words[0] == name && (!ReadNode(words[i], id) || !(record.founders.*set).insert(id))) return false;
    }
  }
  return true;
}

}  // namespace

std::string ToText(const FoundingRecord& record) {
  std::string text = absl::StrFormat("disk %016x\n", record.disk);
  for (const auto& [name, set] : kSets) {
    const NodeSet& nodes = record.founders.*set;
    if (nodes.empty()) continue;
    absl::StrAppend(&text, std::string(name));
    for (NodeId id : nodes) absl::StrAppend(&text, " ", NameOf(id));
    text += '\n';
  }
  if (record.founders.auto_leave) text += "auto-leave\n";
  if (!record.disks.empty()) {
    text += "disks";
    for (const auto& [id, disk] : record.disks) absl::StrAppendFormat(&text, " %s=%016x", NameOf(id), disk);
    text += '\n';
  }
  if (record.formed) text += "formed\n";
  return text;
}

absl::StatusOr<FoundingRecord> ParseFoundingRecord(std::string_view text) {
  FoundingRecord record;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(std::string(text), '\n', absl::SkipEmpty()))) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (!ReadLine(words, record)) {
      return absl::InvalidArgumentError(absl::StrCat("malformed bootstrap record: '", line.substr(0, 100), "'"));
    }
  }
  return record;
}

}  // namespace lockstep::runtime
