#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/project/tidy/rules.h"

namespace lockstep::tidy {
namespace {

std::string GuardName(std::string_view path) {
  std::string guard = "LOCKSTEP_";
  for (char c : path) {
    guard += std::isalnum(static_cast<unsigned char>(c)) != 0
                 ? static_cast<char>(std::toupper(static_cast<unsigned char>(c)))
                 : '_';
  }
  return guard + "_";
}

bool IsConditional(std::string_view line) {
  if (!line.starts_with('#')) return false;
  line.remove_prefix(std::min(line.find_first_not_of("# \t"), line.size()));
  return line.starts_with("if") || line.starts_with("elif") || line.starts_with("else") ||
         line.starts_with("pragma once");
}

// The words are put together here so that this file does not contain them.
std::vector<std::string> ForbiddenTexts() {
  const std::string slash = "/";
  return {std::string("TO") + "DO", std::string("FIX") + "ME", std::string("XX") + "X:", slash + "work" + slash,
          slash + "root" + slash,   slash + "home" + slash,    slash + "Users" + slash};
}

}  // namespace

void CheckPreprocessor(const SourceTree& tree, Violations& violations) {
  for (const SourceFile& file : tree) {
    if (!IsCpp(file.path)) continue;
    const bool is_header = file.path.ends_with(".h");
    const std::string guard = absl::StrCat("#ifndef ", GuardName(file.path));
    bool has_guard = false;
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string_view line = file.code[i];
      if (is_header && line == guard) {
        has_guard = true;
      } else if (IsConditional(line)) {
        violations.push_back(
            absl::StrCat(file.path, ":", i + 1, ": conditional compilation; what is tested must be what runs"));
      }
    }
    if (is_header && !has_guard) {
      violations.push_back(absl::StrCat(file.path, ":1: no guard '", guard, "'"));
    }
  }
}

void CheckText(const SourceTree& tree, Violations& violations) {
  const std::vector<std::string> forbidden = ForbiddenTexts();
  for (const SourceFile& file : tree) {
    for (size_t i = 0; i < file.lines.size(); ++i) {
      for (const std::string& text : forbidden) {
        if (file.lines[i].find(text) == std::string::npos) continue;
        violations.push_back(
            absl::StrCat(file.path, ":", i + 1, ": '", text, "'; finish the work, or name no machine's path"));
      }
    }
  }
}

void CheckReadmeCount(const SourceTree& tree, Violations& violations) {
  const auto count = std::ranges::count_if(
      tree, [](const SourceFile& file) { return std::filesystem::path(file.path).filename() == "README.md"; });
  if (count <= kReadmesMax) return;
  violations.push_back(absl::StrCat("README.md:1: the tree has ", count, " READMEs, and may have ", kReadmesMax,
                                    "; make the new one a section of the nearest README above it"));
}

void CheckClassNames(const SourceTree& tree, Violations& violations) {
  std::map<std::vector<std::string>, std::string> definers;
  for (const SourceFile& file : tree) {
    if (!file.path.ends_with(".h") || file.path.find("/testing/") != std::string::npos) continue;
    std::vector<std::string> scope;
    for (size_t i = 0; i < file.code.size(); ++i) {
      if (file.lines[i].starts_with("}  // namespace") && !scope.empty()) scope.pop_back();
      if (file.code[i].starts_with(' ') || !file.code[i].ends_with(" {")) continue;
      const std::vector<std::string> words = absl::StrSplit(file.code[i], ' ');
      if (words[0] == "namespace") scope.push_back(words[1]);
      if (words[0] != "class" && words[0] != "struct") continue;
      std::vector<std::string> name = scope;
      name.push_back(words[words[1].starts_with("[[") ? 2 : 1]);
      const std::string& first = definers.try_emplace(name, file.path).first->second;
      if (first == file.path) continue;
      violations.push_back(
          absl::StrCat(file.path, ":", i + 1, ": ", first, " also defines ", name.back(), "; rename one"));
    }
  }
}

Violations CheckAll(const SourceTree& tree) {
  Violations violations;
  CheckIncludes(tree, violations);
  CheckOrder(tree, violations);
  CheckPurity(tree, violations);
  CheckStackQuestions(tree, violations);
  CheckPreprocessor(tree, violations);
  CheckText(tree, violations);
  CheckReadmeCount(tree, violations);
  CheckClassNames(tree, violations);
  return violations;
}

}  // namespace lockstep::tidy
