// This file computes CRC32C on AArch64, with the CRC instructions if the processor has them.
#include <sys/auxv.h>

#include <cstring>

#include "base/crc32c.h"

namespace lockstep {
namespace {

// This bit equals HWCAP_CRC32, which only the headers of an AArch64 system define.
constexpr uint64_t kHasCrcInstructions = 1 << 7;

// The instructions are written in assembly, because g++ and clang enable their intrinsics in different ways.
uint32_t ExtendByInstruction(uint32_t crc, std::string_view bytes) {
  uint32_t sum = ~crc;
  for (; bytes.size() >= sizeof(uint64_t); bytes.remove_prefix(sizeof(uint64_t))) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), sizeof(word));
    asm(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(sum) : "r"(word));
  }
  for (const char byte : bytes) {
    asm(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(sum) : "r"(static_cast<uint32_t>(byte)));
  }
  return ~sum;
}

}  // namespace

uint32_t ExtendCrc32c(uint32_t crc, std::string_view bytes) {
  static const bool kHasInstruction = (getauxval(AT_HWCAP) & kHasCrcInstructions) != 0;
  return kHasInstruction ? ExtendByInstruction(crc, bytes) : ExtendCrc32cPortable(crc, bytes);
}

}  // namespace lockstep
