#include "spec/linearizability/format/ignored_input.h"

namespace lockstep::linearizability::format {

void IgnoredInput::Add(std::string_view what) {
  constexpr size_t kDescriptionsMax = 32;
  auto it = counts_.find(what);
  if (it == counts_.end()) it = counts_.emplace(counts_.size() < kDescriptionsMax ? what : "other input", 0).first;
  ++it->second;
}

std::vector<std::string> IgnoredInput::Phrases() const {
  std::vector<std::string> phrases;
  phrases.reserve(counts_.size());
  for (const auto& [what, count] : counts_) {
    phrases.push_back(what + (count == 1 ? " (once)" : " (" + std::to_string(count) + " times)"));
  }
  return phrases;
}

std::string Quoted(std::string_view text) {
  constexpr size_t kBytesMax = 60;
  std::string quoted = "\"";
  for (const char c : text) {
    const bool continues_character = (static_cast<unsigned char>(c) & 0xc0) == 0x80;
    if (quoted.size() > kBytesMax + (continues_character ? 3 : 0)) return quoted + "...\"";
    quoted += static_cast<unsigned char>(c) < ' ' || c == '\x7f' ? ' ' : c;
  }
  return quoted + "\"";
}

}  // namespace lockstep::linearizability::format
