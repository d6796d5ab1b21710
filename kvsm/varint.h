// Byte strings that are prefixed with their length as a varint.
#ifndef LOCKSTEP_KVSM_VARINT_H_
#define LOCKSTEP_KVSM_VARINT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "core/varint.h"

namespace lockstep::kvsm {

using lockstep::AppendVarint;
using lockstep::TakeVarint;

// Bytes behind a varint that says how many they are.
inline void AppendSized(std::string& to, std::string_view bytes) {
  AppendVarint(to, bytes.size());
  to.append(bytes);
}

inline bool TakeSized(std::string_view& rest, std::string_view& bytes) {
  uint64_t size = 0;
  if (!TakeVarint(rest, size) || size > rest.size()) return false;
  bytes = rest.substr(0, size);
  rest.remove_prefix(size);
  return true;
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_VARINT_H_
