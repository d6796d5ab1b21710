// These helpers read and write protobuf's wire format directly, for messages that are too large or too frequent to
// build and copy with the protobuf library.
#ifndef LOCKSTEP_KVSM_FIELDS_H_
#define LOCKSTEP_KVSM_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "kvsm/varint.h"

namespace lockstep::kvsm {

struct Field {
  // These constants are the wire types, which form the lowest three bits of a tag.
  static constexpr uint64_t kVarint = 0;
  static constexpr uint64_t kBytes = 2;

  uint64_t number = 0;
  uint64_t value = 0;      // Only a varint field sets this value.
  std::string_view bytes;  // Points to the contents of a bytes or message field.
};

// Appends a varint field, unless `value` is 0.
inline void AppendNumberField(std::string& to, int number, uint64_t value) {
  if (value == 0) return;
  AppendVarint(to, static_cast<uint64_t>(number) << 3 | Field::kVarint);
  AppendVarint(to, value);
}

// Appends the tag and the length of a length-delimited field.
inline void AppendFieldHead(std::string& to, int number, uint64_t bytes) {
  AppendVarint(to, static_cast<uint64_t>(number) << 3 | Field::kBytes);
  AppendVarint(to, bytes);
}

// Removes the first field from `message`. Returns false if there is none, or if it is neither a varint nor bytes.
inline bool TakeField(std::string_view& message, Field& field) {
  uint64_t tag = 0;
  if (!TakeVarint(message, tag)) return false;
  field = {.number = tag >> 3};
  if (tag % 8 == Field::kVarint) return TakeVarint(message, field.value);
  return tag % 8 == Field::kBytes && TakeSized(message, field.bytes);
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_FIELDS_H_
