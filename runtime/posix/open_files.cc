#include "runtime/posix/open_files.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

namespace lockstep::runtime {
namespace {

uint64_t FileLimit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024;
}

}  // namespace

FileReserve ReserveOf(uint32_t reserved) {
  constexpr uint64_t kRoomy = 600;
  const uint64_t limit = FileLimit();
  // The storage engine's open files take up to an eighth of the descriptor limit, and number at most 1,000. The
  // engine needs twice as many while it replaces its database with a checkpoint.
  constexpr uint64_t kStorageFilesMax = 2000;
  const uint64_t storage = std::min(limit / 4, kStorageFilesMax);
  const uint64_t others = reserved * std::min(limit, kRoomy) / kRoomy;
  return {limit - std::min(limit, storage + others), limit};
}

uint64_t NextDescriptor(int fd) {
  const int next = fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (next < 0) return UINT64_MAX;
  // ThreadSanitizer does not see F_DUPFD, so it would take a plain close for a race with the number's last user.
  syscall(SYS_close, next);
  return static_cast<uint64_t>(next);
}

}  // namespace lockstep::runtime
