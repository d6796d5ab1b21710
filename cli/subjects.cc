#include "cli/subjects.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "traces/application.h"

namespace lockstep::cli {

std::string SpacedWords(std::string_view text) {
  std::string words = " ";
  for (const char c : text) {
    if (absl::ascii_isalnum(c) || !absl::ascii_isascii(c)) {
      words += absl::ascii_tolower(c);
    } else if (words.back() != ' ') {
      words += ' ';
    }
  }
  return words.back() == ' ' ? words : words + ' ';
}

std::vector<Subject> SubjectsOf(std::string_view evidence, const std::function<bool(const Subject&)>& occurs) {
  constexpr size_t kTokensMax = 60;
  constexpr size_t kPlainBytesMin = 3;
  constexpr std::string_view kProse = " the and not for then else with from was has ";
  // The simulator's own words around a failure of progress name nothing.
  if (const size_t at = evidence.find(traces::kLacksProgress); at != evidence.npos)
    evidence.remove_prefix(at + traces::kLacksProgress.size());
  if (const size_t at = evidence.find(" waits in "); at != evidence.npos)
    evidence = evidence.substr(0, evidence.rfind(';', at));
  std::vector<std::string> tokens = absl::StrSplit(std::string(evidence), absl::ByAnyChar(" ,;="), absl::SkipEmpty());
  tokens.resize(std::min(tokens.size(), kTokensMax));
  std::vector<Subject> subjects;
  for (size_t i = 0; i < tokens.size(); ++i) {
    Subject subject{SpacedWords(tokens[i])};
    const bool is_word = std::ranges::count(subject.words, ' ') == 2;
    subject.is_plain = is_word && tokens[i].find_first_of("0123456789'\"") == std::string::npos;
    if (subject.is_plain && (subject.words.size() < kPlainBytesMin + 2 || kProse.find(subject.words) != kProse.npos))
      continue;
    // A number belongs to the word before it.
    if (is_word && i > 0 && absl::ascii_isdigit(subject.words[1]))
      subject.words = SpacedWords(tokens[i - 1] + subject.words);
    while (subject.words.size() > 1 && !occurs(subject)) subject.words.erase(0, subject.words.find(' ', 1));
    if (subject.words.size() > 1 && std::ranges::count(subjects, subject.words, &Subject::words) == 0)
      subjects.push_back(subject);
  }
  return subjects;
}

}  // namespace lockstep::cli
