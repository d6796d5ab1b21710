// These functions encode and decode the row in which an on-disk state stores the position of its last applied entry.
#ifndef LOCKSTEP_RUNTIME_MACHINE_POSITION_ROW_H_
#define LOCKSTEP_RUNTIME_MACHINE_POSITION_ROW_H_

#include <optional>
#include <string>
#include <string_view>

#include "base/little_endian.h"
#include "core/log.h"

namespace lockstep::runtime {

inline std::string EncodePosition(LogPosition last) {
  std::string row;
  AppendLittle(row, last.index);
  AppendLittle(row, last.term);
  return row;
}

// Returns nullopt if `row` is malformed.
inline std::optional<LogPosition> DecodePosition(std::string_view row) {
  if (row.size() != sizeof(Index) + sizeof(Term)) return std::nullopt;
  return LogPosition{LoadLittle<Index>(row.data()), LoadLittle<Term>(row.data() + sizeof(Index))};
}

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MACHINE_POSITION_ROW_H_
