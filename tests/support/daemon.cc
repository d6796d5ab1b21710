#include "tests/support/daemon.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "core/check.h"

namespace lockstep::tests {
namespace {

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

std::vector<std::string> CommandOf(const DaemonMember& member, const std::string& directory,
                                   const std::vector<std::string>& flags) {
  std::vector<std::string> command{member.program,
                                   "--name=" + member.name,
                                   absl::StrCat("--data-dir=", directory, "/data"),
                                   "--listen-client-urls=" + member.client_url,
                                   "--advertise-client-urls=" + member.client_url,
                                   "--listen-peer-urls=" + member.peer_url,
                                   "--initial-advertise-peer-urls=" + member.peer_url,
                                   "--initial-cluster=" + member.initial_cluster};
  command.insert(command.end(), flags.begin(), flags.end());
  return command;
}

}  // namespace

std::string LockstepdPath() { return BuiltProgram("server/lockstepd/lockstepd"); }

StartedDaemon::StartedDaemon(const std::string& directory, const std::function<void()>& before,
                             const std::vector<std::string>& flags, const DaemonMember& member)
    : directory_(directory),
      notices_(ListenForNotices(directory + "/notify")),
      process_(CommandOf(member, directory, flags), [&] {
        setenv("NOTIFY_SOCKET", (directory + "/notify").c_str(), 1);
        dup2(open((directory + "/errors").c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), STDERR_FILENO);
        if (before != nullptr) before();
      }) {}

StartedDaemon::~StartedDaemon() { close(notices_); }

std::string StartedDaemon::NextNotice() {
  char text[256];
  const ssize_t size = recv(notices_, text, sizeof text, 0);
  return size < 0 ? "" : std::string(text, static_cast<size_t>(size));
}

void StartedDaemon::AwaitCatchesSignals() const {
  // Wait for the daemon's signalfd, which it opens after it has blocked SIGTERM. Checking its signal mask instead
  // would be unreliable, because glibc briefly blocks all signals in some calls, such as fork.
  for (int attempt = 0; !HasSignalDescriptor(process_.pid()); ++attempt) {
    LOCKSTEP_CHECK(attempt < 6'000);
    usleep(10'000);
  }
}

std::string StartedDaemon::Errors() const {
  std::ifstream file(directory_ + "/errors");
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

DaemonCluster::DaemonCluster(const std::string& program, size_t members, const std::string& cert_file,
                             const std::string& key_file)
    : flags_{"--election-timeout=1000", "--heartbeat-interval=100", "--bcrypt-cost=4", "--cert-file=" + cert_file,
             "--key-file=" + key_file},
      daemons_(members) {
  std::string peers;
  for (size_t i = 0; i < members; ++i) {
    client_urls_.push_back(absl::StrCat(cert_file.empty() ? "http://" : "https://", NewAddress()));
    members_.push_back({.program = program, .name = absl::StrCat("m", i), .client_url = client_urls_[i]});
    absl::StrAppend(&peers, i == 0 ? "" : ",", members_[i].name, "=", members_[i].peer_url);
  }
  for (size_t i = 0; i < members; ++i) {
    members_[i].initial_cluster = peers;
    Start(i);
  }
}

void DaemonCluster::Start(size_t member) {
  const std::string directory = absl::StrCat(directory_, "/", members_[member].name);
  std::filesystem::create_directory(directory);
  daemons_[member] = std::make_unique<StartedDaemon>(directory, nullptr, flags_, members_[member]);
}

}  // namespace lockstep::tests
