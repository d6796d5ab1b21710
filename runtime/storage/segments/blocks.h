// Both logs write whole blocks, so each write begins with the bytes that its first block already holds.
#ifndef LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_BLOCKS_H_
#define LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_BLOCKS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.h"

namespace lockstep::runtime::segments {

inline constexpr uint64_t kBlockBytes = 4096;

inline uint64_t RoundDownToBlock(uint64_t bytes) { return bytes / kBlockBytes * kBlockBytes; }
inline uint64_t RoundUpToBlock(uint64_t bytes) { return RoundDownToBlock(bytes + kBlockBytes - 1); }

// Returns the last `bytes` bytes of the concatenation of `parts` and `last`.
inline std::string TailOf(const std::vector<SharedBytes>& parts, std::string_view last, size_t bytes) {
  std::string tail(last.substr(last.size() - std::min(bytes, last.size())));
  for (size_t i = parts.size(); i > 0 && tail.size() < bytes; --i) {
    const std::string_view part = parts[i - 1].view();
    tail.insert(0, part.substr(part.size() - std::min(bytes - tail.size(), part.size())));
  }
  return tail;
}

}  // namespace lockstep::runtime::segments

#endif  // LOCKSTEP_RUNTIME_STORAGE_SEGMENTS_BLOCKS_H_
