#include "server/lockstepd/started_daemon.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::runtime {
namespace {

// Returns a URL with a loopback port that is currently free.
std::string FreePort() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  LOCKSTEP_CHECK(bind(fd, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  LOCKSTEP_CHECK(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  close(fd);
  return absl::StrCat("http://127.0.0.1:", ntohs(address.sin_port));
}

int ListenForNotices(const std::string& path) {
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  unlink(path.c_str());
  LOCKSTEP_CHECK(bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
  const timeval timeout{60, 0};
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  return fd;
}

bool HasSignalDescriptor(pid_t pid) {
  std::error_code ignored;  // Errors are ignored, because the process may close a descriptor at any time.
  for (const auto& entry : std::filesystem::directory_iterator(absl::StrCat("/proc/", pid, "/fd"), ignored)) {
    if (std::filesystem::read_symlink(entry, ignored) == "anon_inode:[signalfd]") return true;
  }
  return false;
}

}  // namespace

StartedDaemon::StartedDaemon(const std::string& directory, const std::function<void()>& before,
                             const std::vector<std::string>& flags)
    : directory_(directory), notices_(ListenForNotices(directory + "/notify")) {
  const std::string client = FreePort();
  const std::string peer = FreePort();
  pid_ = fork();
  LOCKSTEP_CHECK(pid_ >= 0);
  if (pid_ > 0) return;
  setenv("NOTIFY_SOCKET", (directory + "/notify").c_str(), 1);
  dup2(open((directory + "/errors").c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), STDERR_FILENO);
  if (before != nullptr) before();
  std::vector<std::string> arguments{"lockstepd",
                                     "--name=m1",
                                     absl::StrCat("--data-dir=", directory, "/data"),
                                     "--listen-client-urls=" + client,
                                     "--advertise-client-urls=" + client,
                                     "--listen-peer-urls=" + peer,
                                     "--initial-advertise-peer-urls=" + peer,
                                     "--initial-cluster=m1=" + peer};
  arguments.insert(arguments.end(), flags.begin(), flags.end());
  std::vector<char*> pointers(arguments.size() + 1);  // The last pointer stays null to end the list.
  std::transform(arguments.begin(), arguments.end(), pointers.begin(), [](std::string& text) { return text.data(); });
  execv("server/lockstepd/lockstepd", pointers.data());
  _exit(127);
}

StartedDaemon::~StartedDaemon() {
  if (pid_ > 0) {
    Signal(SIGKILL);
    Wait();
  }
  close(notices_);
}

std::string StartedDaemon::NextNotice() {
  char text[256];
  const ssize_t size = recv(notices_, text, sizeof text, 0);
  return size < 0 ? "" : std::string(text, static_cast<size_t>(size));
}

void StartedDaemon::Signal(int signal) const { kill(pid_, signal); }

void StartedDaemon::AwaitCatchesSignals() const {
  // Wait for the daemon's signalfd, which it opens after it has blocked SIGTERM. Checking its signal mask instead
  // would be unreliable, because glibc briefly blocks all signals in some calls, such as fork.
  for (int attempt = 0; !HasSignalDescriptor(pid_); ++attempt) {
    LOCKSTEP_CHECK(attempt < 6'000);
    usleep(10'000);
  }
}

int StartedDaemon::Wait() {
  int status = 0;
  LOCKSTEP_CHECK(waitpid(std::exchange(pid_, -1), &status, 0) > 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

std::string StartedDaemon::Errors() const {
  std::ifstream file(directory_ + "/errors");
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

}  // namespace lockstep::runtime
