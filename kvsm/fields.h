// Fields of protobuf's encoding, for messages that are too long or too many to be built and copied by its library.
#ifndef LOCKSTEP_KVSM_FIELDS_H_
#define LOCKSTEP_KVSM_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "kvsm/varint.h"

namespace lockstep::kvsm {

struct Field {
  // The lowest three bits of a tag.
  static constexpr uint64_t kVarint = 0;
  static constexpr uint64_t kBytes = 2;

  uint64_t number = 0;
  uint64_t value = 0;      // If it is a number.
  std::string_view bytes;  // If it is bytes, or a message.
};

// Nothing, if `value` is 0.
inline void AppendNumberField(std::string& to, int number, uint64_t value) {
  if (value == 0) return;
  AppendVarint(to, static_cast<uint64_t>(number) << 3 | Field::kVarint);
  AppendVarint(to, value);
}

// All of a field that comes before its bytes.
inline void AppendFieldHead(std::string& to, int number, uint64_t bytes) {
  AppendVarint(to, static_cast<uint64_t>(number) << 3 | Field::kBytes);
  AppendVarint(to, bytes);
}

// Takes a field from the front of `message`. False: there is none, or one that is neither a varint nor bytes.
inline bool TakeField(std::string_view& message, Field& field) {
  uint64_t tag = 0;
  if (!TakeVarint(message, tag)) return false;
  field = {.number = tag >> 3};
  if (tag % 8 == Field::kVarint) return TakeVarint(message, field.value);
  return tag % 8 == Field::kBytes && TakeSized(message, field.bytes);
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_FIELDS_H_
