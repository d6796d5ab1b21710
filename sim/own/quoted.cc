#include "sim/own/quoted.h"

#include <utf8.h>

#include "absl/strings/escaping.h"

namespace lockstep::sim {

std::string AsUtf8(std::string_view text) {
  std::string valid;
  for (size_t bad = 0; (bad = utf8::find_invalid(text)) != std::string_view::npos; text.remove_prefix(bad + 1)) {
    valid.append(text.substr(0, bad)).append(absl::CEscape(std::string(1, text[bad])));
  }
  return valid.append(text);
}

}  // namespace lockstep::sim
