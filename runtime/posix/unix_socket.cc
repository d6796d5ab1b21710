#include "runtime/posix/unix_socket.h"

#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

std::string PathOf(const std::string& address) { return address.substr(kUnixPrefix.size()); }

}  // namespace

absl::StatusOr<SocketAddress> ParseUnixAddress(const std::string& address) {
  const std::string path = PathOf(address);
  sockaddr_un name{};
  if (path.empty() || path.size() >= sizeof name.sun_path || path.contains('\0')) {
    return absl::InvalidArgumentError(
        absl::StrCat(address, ": a socket's path must have 1 to ", sizeof name.sun_path - 1, " bytes"));
  }
  name.sun_family = AF_UNIX;
  path.copy(name.sun_path, path.size());
  SocketAddress result;
  std::memcpy(&result.storage, &name, sizeof name);
  result.size = sizeof name;
  return result;
}

std::string CertificateAddress(const std::string& address) {
  if (!IsUnixAddress(address)) return address;
  const std::string path = PathOf(address);
  return !path.contains('/') && SplitAddress(path).ok() ? path : "localhost:0";
}

void RemoveStaleSocket(SystemCalls& calls, const std::string& address) {
  const auto name = ParseUnixAddress(address);
  const std::string path = PathOf(address);
  struct stat info {};
  if (!name.ok() || calls.LStat(path.c_str(), &info) != 0 || !S_ISSOCK(info.st_mode)) return;
  const int fd = calls.Socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  const bool is_stale = calls.Connect(fd, name->plain(), name->size) != 0 && errno == ECONNREFUSED;
  calls.Close(fd);
  if (is_stale) calls.Unlink(path.c_str());
}

}  // namespace lockstep::runtime
