// These functions use the varint encoding of Protocol Buffers: seven bits in each byte, least significant first.
#ifndef LOCKSTEP_BASE_VARINT_H_
#define LOCKSTEP_BASE_VARINT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep {

// Appends `number` to a string or a vector of bytes.
template <typename Bytes>
void AppendVarint(Bytes& to, uint64_t number) {
  using Byte = typename Bytes::value_type;
  for (; number >= 0x80; number >>= 7) to.push_back(static_cast<Byte>(number | 0x80));
  to.push_back(static_cast<Byte>(number));
}

// Returns the number of bytes that AppendVarint appends.
constexpr size_t VarintBytes(uint64_t number) {
  size_t bytes = 1;
  for (; number >= 0x80; number >>= 7) ++bytes;
  return bytes;
}

// Removes a varint from the front of `bytes`. Returns false, and leaves `bytes` unchanged, if there is no complete one.
inline bool TakeVarint(std::string_view& bytes, uint64_t& number) {
  number = 0;
  for (size_t i = 0; i < bytes.size() && i < 10; ++i) {
    const auto byte = static_cast<unsigned char>(bytes[i]);
    number |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if ((byte & 0x80) == 0) {
      bytes.remove_prefix(i + 1);
      return true;
    }
  }
  return false;
}

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_VARINT_H_
