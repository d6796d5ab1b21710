// These functions store integers with the most significant byte first, as network protocols and sorted keys need them.
#ifndef LOCKSTEP_BASE_BIG_ENDIAN_H_
#define LOCKSTEP_BASE_BIG_ENDIAN_H_

#include <bit>
#include <concepts>
#include <cstring>
#include <string>
#include <string_view>

namespace lockstep {

// Converts between the processor's byte order and big-endian order, in either direction.
template <std::integral Number>
constexpr Number ConvertBig(Number number) {
  if constexpr (std::endian::native == std::endian::big || sizeof number == 1) return number;
  if constexpr (sizeof number == 2) return static_cast<Number>(__builtin_bswap16(number));
  if constexpr (sizeof number == 4) return static_cast<Number>(__builtin_bswap32(number));
  return static_cast<Number>(__builtin_bswap64(number));
}

// Decodes the front of `bytes`, which must have at least sizeof(Number) bytes.
template <std::integral Number>
Number LoadBig(std::string_view bytes) {
  Number number = 0;
  std::memcpy(&number, bytes.data(), sizeof number);
  return ConvertBig(number);
}

template <std::integral Number>
void StoreBig(char* to, Number number) {
  number = ConvertBig(number);
  std::memcpy(to, &number, sizeof number);
}

template <std::integral Number>
void AppendBig(std::string& to, Number number) {
  char bytes[sizeof number];
  StoreBig(bytes, number);
  to.append(bytes, sizeof bytes);
}

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_BIG_ENDIAN_H_
