// These functions make arbitrary bytes, such as the evidence of a violation, safe to embed in JSON and XML,
// and to print.
#ifndef LOCKSTEP_CLI_ESCAPE_H_
#define LOCKSTEP_CLI_ESCAPE_H_

#include <string>

namespace lockstep::cli {

// Returns `raw` with U+FFFD in place of each invalid UTF-8 sequence.
std::string ValidUtf8(const std::string& raw);

// Returns `raw` as valid UTF-8 in which each control character, except for newline and tab, is written as in JSON
// (\u001b). So are Unicode's bidirectional controls and invisible separators. JSON stays valid.
std::string TerminalText(const std::string& raw);

// Escapes `raw` for an element or a quoted attribute. XML 1.0 has no way to write most control characters, U+FFFE or
// U+FFFF, so they become question marks.
std::string XmlText(const std::string& raw);

}  // namespace lockstep::cli

#endif  // LOCKSTEP_CLI_ESCAPE_H_
