// SocketAddress is a socket address in the kernel's format, with conversions to and from text.
#ifndef LOCKSTEP_RUNTIME_POSIX_SOCKET_ADDRESS_H_
#define LOCKSTEP_RUNTIME_POSIX_SOCKET_ADDRESS_H_

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace lockstep::runtime {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  sockaddr* plain() { return reinterpret_cast<sockaddr*>(&storage); }
  const sockaddr* plain() const { return reinterpret_cast<const sockaddr*>(&storage); }
  int family() const { return storage.ss_family; }
};

// Returns text such as "127.0.0.1:80" or "[::1]:80".
std::string ToText(const SocketAddress& address);

struct HostAndPort {
  std::string host;  // An IPv6 address has no brackets here.
  uint16_t port = 0;
};
// Splits `address` into its host and its port. Errors: InvalidArgument unless it is HOST:PORT.
absl::StatusOr<HostAndPort> SplitAddress(const std::string& address);

// Returns nullopt if `host` is a name rather than a numeric address.
std::optional<SocketAddress> ParseNumericHost(const std::string& host, uint16_t port);
SocketAddress WithPort(SocketAddress address, uint16_t port);
// A socket that listens on [::] sees an IPv4 client as ::ffff:a.b.c.d. Returns such an address as a.b.c.d, and any
// other address unchanged.
SocketAddress UnmapIpv4(const SocketAddress& address);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_SOCKET_ADDRESS_H_
