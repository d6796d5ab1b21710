// These functions format the bytes of operations and replies for reports.
#ifndef LOCKSTEP_SIM_OWN_QUOTED_H_
#define LOCKSTEP_SIM_OWN_QUOTED_H_

#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace lockstep::sim {

// Escapes the bytes of `text` that are not valid UTF-8, which a trace cannot hold.
std::string AsUtf8(std::string_view text);

// Returns `bytes` escaped and shortened to about one line.
inline std::string Printable(std::string_view bytes) {
  constexpr size_t kBytesMax = 200;
  const std::string text = AsUtf8(absl::Utf8SafeCEscape(std::string(bytes.substr(0, kBytesMax))));
  return bytes.size() <= kBytesMax ? text : absl::StrCat(text, "... (", bytes.size(), " bytes)");
}

inline std::string Quoted(std::string_view bytes) { return absl::StrCat("'", Printable(bytes), "'"); }

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_OWN_QUOTED_H_
