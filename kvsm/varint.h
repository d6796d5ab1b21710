// Byte strings that are prefixed with their length as a varint.
#ifndef LOCKSTEP_KVSM_VARINT_H_
#define LOCKSTEP_KVSM_VARINT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.h"
#include "base/varint.h"

namespace lockstep::kvsm {

using lockstep::AppendVarint;
using lockstep::TakeVarint;

// Bytes behind a varint that says how many they are.
inline void AppendSized(std::string& to, std::string_view bytes) {
  AppendVarint(to, bytes.size());
  to.append(bytes);
}

inline bool TakeSized(std::string_view& rest, std::string_view& bytes) {
  ByteReader in(rest);
  const std::string_view taken = in.Sized();
  if (!in.ok()) return false;
  bytes = taken;
  rest = in.rest();
  return true;
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_VARINT_H_
