#include "runtime/descriptors/standard_streams.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

namespace lockstep::runtime {

void FillStandardStreams() {
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (fcntl(stream, F_GETFD) >= 0) continue;
    // A sandbox may lack /dev/null. Nothing can be written to a directory either.
    int filler = open("/dev/null", O_RDWR);
    if (filler < 0) filler = open("/", O_PATH);
    if (filler > STDERR_FILENO) close(filler);
  }
}

int AvoidStandardStreams(absl::FunctionRef<int()> open) {
  FillStandardStreams();
  const int fd = open();
  if (fd < 0 || fd > STDERR_FILENO) return fd;
  // Another thread has closed the stream meanwhile.
  const int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  const int error = errno;
  close(fd);
  errno = error;
  return moved;
}

}  // namespace lockstep::runtime
