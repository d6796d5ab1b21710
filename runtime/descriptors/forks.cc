#include "runtime/descriptors/forks.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include <map>
#include <mutex>

namespace lockstep::runtime {
namespace {

struct HiddenDescriptors {
  // The object is never destroyed, because the destructors of global variables close descriptors too.
  static HiddenDescriptors& OfProcess() {
    static auto* const hidden = new HiddenDescriptors;
    return *hidden;
  }

  HiddenDescriptors() {
    pthread_atfork([] { OfProcess().mutex.lock(); }, [] { OfProcess().mutex.unlock(); },
                   [] { OfProcess().ReplaceInChild(); });
  }

  // The numbers stay in use, so that a destructor in the child does not close another file. They stop being hidden,
  // because the child may close and reuse them before it forks again.
  void ReplaceInChild() {
    const int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (auto& [fd, is_own] : all) {
      if (is_own && null >= 0) dup3(null, fd, O_CLOEXEC);
      is_own = false;
    }
    if (null >= 0) close(null);
    mutex.unlock();
  }

  std::mutex mutex;
  std::map<int, bool> all;  // The value is false for a descriptor that this process has inherited.
};

}  // namespace

int HideFromChildren(int fd) {
  if (fd < 0) return fd;
  HiddenDescriptors& hidden = HiddenDescriptors::OfProcess();
  const std::lock_guard lock(hidden.mutex);
  hidden.all[fd] = true;
  return fd;
}

void ReleaseHidden(int fd) {
  HiddenDescriptors& hidden = HiddenDescriptors::OfProcess();
  {
    const std::lock_guard lock(hidden.mutex);
    const auto entry = hidden.all.extract(fd);
    if (entry.empty() || !entry.mapped()) return;
  }
  int listens = 0;
  socklen_t size = sizeof listens;
  const bool is_socket = getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0;
  if (!is_socket) flock(fd, LOCK_UN);
  if (listens != 0) shutdown(fd, SHUT_RDWR);
}

}  // namespace lockstep::runtime
