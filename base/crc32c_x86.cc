// For x86-64: the crc32 instruction of SSE 4.2, where the processor has it.
#include <nmmintrin.h>

#include <array>
#include <cstring>

#include "base/crc32c.h"

namespace lockstep {
namespace {

// The instruction takes three cycles, and one can begin in each: so three parts are summed side by side.
constexpr size_t kPartBytes = 1024;

__attribute__((target("sse4.2"))) uint64_t ExtendByWord(uint64_t sum, const char* at) {
  uint64_t word = 0;
  std::memcpy(&word, at, 8);
  return _mm_crc32_u64(sum, word);
}

// What a sum becomes when a part of zeros follows, by its bytes. Sums are linear: a part that is summed by itself can
// be added to that of what comes before it.
class PartBehind {
 public:
  __attribute__((target("sse4.2"))) PartBehind() {
    for (size_t byte = 0; byte < sums_.size(); ++byte) {
      for (uint32_t value = 0; value < 256; ++value) {
        uint64_t sum = value << (8 * byte);
        for (size_t i = 0; i < kPartBytes; i += 8) sum = _mm_crc32_u64(sum, 0);
        sums_[byte][value] = static_cast<uint32_t>(sum);
      }
    }
  }
  uint64_t operator()(uint64_t sum) const {
    return sums_[0][sum & 255] ^ sums_[1][sum >> 8 & 255] ^ sums_[2][sum >> 16 & 255] ^ sums_[3][sum >> 24 & 255];
  }

 private:
  std::array<std::array<uint32_t, 256>, 4> sums_{};
};

__attribute__((target("sse4.2"))) uint32_t ExtendByInstruction(uint32_t crc, std::string_view bytes) {
  uint64_t sum = static_cast<uint32_t>(~crc);
  const char* at = bytes.data();
  size_t left = bytes.size();
  if (left >= 3 * kPartBytes) {
    static const PartBehind behind;
    for (; left >= 3 * kPartBytes; left -= 3 * kPartBytes, at += 3 * kPartBytes) {
      uint64_t second = 0;
      uint64_t third = 0;
      for (size_t i = 0; i < kPartBytes; i += 8) {
        sum = ExtendByWord(sum, at + i);
        second = ExtendByWord(second, at + kPartBytes + i);
        third = ExtendByWord(third, at + 2 * kPartBytes + i);
      }
      sum = behind(behind(sum) ^ second) ^ third;
    }
  }
  for (; left >= 8; left -= 8, at += 8) {
    sum = ExtendByWord(sum, at);
  }
  auto narrow = static_cast<uint32_t>(sum);
  for (; left > 0; --left, ++at) narrow = _mm_crc32_u8(narrow, static_cast<unsigned char>(*at));
  return ~narrow;
}

}  // namespace

uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes) {
  static const bool kHasInstruction = __builtin_cpu_supports("sse4.2") != 0;
  return kHasInstruction ? ExtendByInstruction(crc, bytes) : ExtendCrc32cPortable(crc, bytes);
}

}  // namespace lockstep
