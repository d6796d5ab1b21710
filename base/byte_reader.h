// ByteReader takes fields from the front of untrusted bytes. After the first missing or invalid field, ok() is false
// and every result is zero or empty, so a parser needs only one check at its end. Views point into the input.
#ifndef LOCKSTEP_BASE_BYTE_READER_H_
#define LOCKSTEP_BASE_BYTE_READER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/big_endian.h"
#include "base/varint.h"

namespace lockstep {

class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  // Returns true if all fields were valid and no bytes are left.
  bool done() const { return ok_ && rest_.empty(); }
  std::string_view rest() const { return rest_; }

  void Fail() {
    ok_ = false;
    rest_ = {};
  }
  // Fails unless `condition` holds, and returns ok().
  bool Require(bool condition) {
    if (!condition) Fail();
    return ok_;
  }

  std::string_view Bytes(uint64_t count) {
    if (!Require(count <= rest_.size())) return {};
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return bytes;
  }
  template <size_t kCount>
  std::array<char, kCount> Array() {
    std::array<char, kCount> bytes{};
    Bytes(kCount).copy(bytes.data(), kCount);
    return bytes;
  }
  template <typename Number>
  Number Big() {
    const std::string_view bytes = Bytes(sizeof(Number));
    return ok_ ? LoadBig<Number>(bytes) : 0;
  }
  uint64_t Varint(uint64_t max = UINT64_MAX) {
    uint64_t number = 0;
    return Require(TakeVarint(rest_, number) && number <= max) ? number : 0;
  }
  // Takes a varint, and then that many bytes.
  std::string_view Sized() { return Bytes(Varint()); }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace lockstep

#endif  // LOCKSTEP_BASE_BYTE_READER_H_
