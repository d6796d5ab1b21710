#include "examples/inodes/inode_machine.h"

#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace inodes {
namespace {

constexpr std::string_view kStat = "stat ";

// Removes the text up to and including `end` from the front of `text`, and returns it without `end`.
std::string_view TakeUntil(std::string_view& text, char end) {
  const std::string_view taken = text.substr(0, text.find(end));
  text.remove_prefix(std::min(text.size(), taken.size() + 1));
  return taken;
}

std::vector<std::string_view> Lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) lines.push_back(TakeUntil(text, '\n'));
  return lines;
}

}  // namespace

absl::Status InodeMachine::Do(std::string_view command) {
  const std::string_view word = TakeUntil(command, ' ');
  if (word == "create") return tree_.Create(command).status();
  if (word == "mkdir") return tree_.MakeDirectory(command).status();
  if (word == "delete") return tree_.Delete(command);
  const bool has_lines = command.find('\n') != std::string_view::npos;
  const std::string_view path = TakeUntil(command, '\n');
  if (word == "rename" && has_lines) return tree_.Rename(path, command);
  if (word == "createmany" && has_lines) return tree_.CreateMany(path, Lines(command));
  return absl::InvalidArgumentError("no such command");
}

void InodeMachine::ExpectLookups(std::span<const std::string> questions) {
  std::vector<std::string_view> paths;
  for (const std::string_view question : questions) {
    if (!question.starts_with(kStat)) continue;
    for (const std::string_view path : Lines(question.substr(kStat.size()))) paths.push_back(path);
  }
  tree_.Expect(paths);
}

absl::StatusOr<std::string> InodeMachine::Lookup(std::string_view question) {
  if (question.starts_with(kStat)) {
    std::string answer;
    for (const std::string_view path : Lines(question.substr(kStat.size()))) {
      const auto entry = tree_.Find(path);
      absl::StrAppend(&answer, answer.empty() ? "" : "\n");
      if (entry.ok()) {
        absl::StrAppend(&answer, entry->is_directory ? "directory " : "file ", entry->id);
      } else {
        absl::StrAppend(&answer, entry.status().message());
      }
    }
    return answer;
  }
  if (question.starts_with("path ")) {
    InodeId id = 0;
    std::from_chars(question.data() + 5, question.data() + question.size(), id);
    return tree_.PathOf(id);
  }
  const auto names = tree_.List(question);
  if (!names.ok()) return names.status();
  return absl::StrJoin(*names, "\n");
}

}  // namespace inodes
