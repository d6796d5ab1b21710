// This program compares the processor's CRC32C with the portable one. It needs no library, so it can be cross-compiled.
#include <string>
#include <string_view>

#include "base/crc32c.h"

int main() {
  using lockstep::Crc32c;
  using lockstep::ExtendCrc32c;
  using lockstep::ExtendCrc32cPortable;
  std::string bytes;
  for (int i = 0; i < 300; ++i) bytes += static_cast<char>(i * i / 7);
  for (size_t offset = 0; offset < 9; ++offset) {
    for (size_t size = 0; offset + size <= bytes.size(); ++size) {
      const std::string_view part = std::string_view(bytes).substr(offset, size);
      if (ExtendCrc32c(size, part) != ExtendCrc32cPortable(size, part)) return 1;
    }
  }
  return Crc32c("123456789") == 0xe3069283 ? 0 : 1;
}
