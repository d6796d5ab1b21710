#include "spec/linearizability/format/spelling.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace lockstep::linearizability::format {

std::string InSmallLetters(std::string_view word) {
  std::string small(word);
  for (char& c : small) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return small;
}

std::string Normalized(std::string_view name) {
  std::string plain = InSmallLetters(name.substr(name.starts_with(':') ? 1 : 0));
  std::erase_if(plain, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return plain;
}

bool IsWordCharacter(char c) { return absl::ascii_isalnum(c) || (c & 0x80) != 0; }

std::string LettersOf(std::string_view text) {
  std::string letters = InSmallLetters(text);
  std::erase_if(letters, [](char c) { return !IsWordCharacter(c); });
  return letters;
}

bool IsOneOf(std::string_view word, Names names) { return std::ranges::contains(names, word); }

std::string Spelling(const Datum& datum) {
  if (datum.kind == Datum::Kind::kMap) return datum.integer == 0 ? "{}" : "{...}";
  return datum.kind == Datum::Kind::kInteger ? std::to_string(datum.integer) : std::string(datum.text);
}

bool IsZeroValue(const Data& data, uint32_t index) {
  const Datum& datum = data[index];
  if (datum.kind == Datum::Kind::kBoolean || datum.kind == Datum::Kind::kInteger ||
      datum.kind == Datum::Kind::kVector) {
    return datum.integer == 0;
  }
  if (datum.kind == Datum::Kind::kNumber) return datum.text.find_first_not_of("-0.") == std::string_view::npos;
  if (datum.kind == Datum::Kind::kSet) return datum.integer == 0;
  if (datum.kind != Datum::Kind::kMap) return datum.kind == Datum::Kind::kNil || datum.text.empty();
  for (uint32_t key = index + 1; key < datum.next; key = data[data[key].next].next) {
    if (!IsZeroValue(data, data[key].next)) return false;
  }
  return true;
}

double NanosecondsOf(std::string_view word) {
  if (IsOneOf(word, {"ns", "nano", "nanos"})) return 1;
  if (IsOneOf(word, {"us", "micros"})) return 1e3;
  if (IsOneOf(word, {"ms", "millis"})) return 1e6;
  return IsOneOf(word, {"s", "sec", "secs", "seconds"}) ? 1e9 : 0;
}

}  // namespace lockstep::linearizability::format
