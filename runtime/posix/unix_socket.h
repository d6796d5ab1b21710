// These functions support Unix domain sockets. Wherever TcpNetwork takes "host:port" it also takes "unix://PATH", with
// a path that is absolute or relative to the working directory.
#ifndef LOCKSTEP_RUNTIME_POSIX_UNIX_SOCKET_H_
#define LOCKSTEP_RUNTIME_POSIX_UNIX_SOCKET_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "runtime/posix/socket_address.h"
#include "runtime/posix/system_calls.h"

namespace lockstep::runtime {

inline constexpr std::string_view kUnixPrefix = "unix://";

inline bool IsUnixAddress(std::string_view address) { return address.starts_with(kUnixPrefix); }

// Requires: IsUnixAddress(address).
// Errors: InvalidArgument if the path is empty or too long for a socket.
absl::StatusOr<SocketAddress> ParseUnixAddress(const std::string& address);

// Returns the "host:port" for which a certificate at `address` must be valid. For a Unix socket whose file name has the
// form "host:port", as in etcd's unixs://localhost:2379, this is the file name. For other Unix sockets it is localhost.
std::string CertificateAddress(const std::string& address);

// Removes the socket file of `address` if nothing listens on it, as after a crash. Leaves any other file alone.
// Requires: IsUnixAddress(address).
void RemoveStaleSocket(SystemCalls& calls, const std::string& address);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_UNIX_SOCKET_H_
