// This file quotes the arguments of the commands that are suggested to a user.
#ifndef LOCKSTEP_BASE_SHELL_WORD_H_
#define LOCKSTEP_BASE_SHELL_WORD_H_

#include <string>
#include <string_view>

#include "absl/strings/ascii.h"

namespace lockstep {

// Escapes `text` so that a POSIX shell reads it as one word. It adds no single quotes, because messages put those
// around a whole command.
inline std::string ShellWord(std::string_view text) {
  constexpr std::string_view kPlain = "_-+=/.,:@%";
  if (text.empty()) return "\"\"";
  std::string word;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '\n') {
      word += "\"\n\"";
      continue;
    }
    if (byte < 0x80 && !absl::ascii_isalnum(byte) && kPlain.find(c) == std::string_view::npos) word += '\\';
    word += c;
  }
  return word;
}

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_SHELL_WORD_H_
