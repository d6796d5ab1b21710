// These functions manage the share of the process's limit on file descriptors that is reserved for storage and other
// essential uses.
#ifndef LOCKSTEP_RUNTIME_POSIX_OPEN_FILES_H_
#define LOCKSTEP_RUNTIME_POSIX_OPEN_FILES_H_

#include <cstdint>

namespace lockstep::runtime {

// FileReserve describes the file descriptors that incoming connections must not use: those numbered `begin` and
// above. `limit` is the process's limit on open files. ReserveOf sets aside a quarter of it (at most 2,000) for the
// storage engine, plus `reserved` more. The reserve is smaller if it would otherwise take most of a low limit.
struct FileReserve {
  uint64_t begin = 0;
  uint64_t limit = 0;
};
FileReserve ReserveOf(uint32_t reserved);

// Returns the lowest free descriptor number, or a number above any limit if none is free. `fd` is any open descriptor.
uint64_t NextDescriptor(int fd);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_OPEN_FILES_H_
