// This file defines RaiseFileLimit of node.h.
#include <sys/resource.h>

#include <cstdint>

#include "runtime/node/node.h"
#include "runtime/posix/open_files.h"

namespace lockstep::runtime {

uint64_t RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
  }
  return ReserveOf(0).limit;
}

}  // namespace lockstep::runtime
