// This file chooses what a leader reads from its log for a member that is behind.
//
// The core asks for one page at a time. With one read for each, a member would receive old entries more slowly than the
// others receive new ones, and would never catch up, although its hardware is as fast as theirs.
#ifndef LOCKSTEP_RUNTIME_DRIVER_READ_AHEAD_H_
#define LOCKSTEP_RUNTIME_DRIVER_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/effect.h"
#include "core/state.h"

namespace lockstep::runtime {

// A read of several pages is no larger than one page is by default.
inline constexpr uint64_t kReadAheadBytesMax = Options().append_bytes_max;

// A LogPage describes the entries of one AppendEntries message.
struct LogPage {
  effect::LoadEntries load;
  std::vector<Term> terms;  // Holds the term of each entry.
  ptrdiff_t commands = 0;   // This many of the entries have a payload.
  uint64_t bytes = 0;
};

// Returns the page of `load`, followed by the pages that the core will ask for as soon as it has sent that one. Those
// are committed, fit into the peer's window, and end at `last_max` or earlier.
std::vector<LogPage> ChoosePagesToRead(const State& leader, const effect::LoadEntries& load, Index last_max);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_READ_AHEAD_H_
