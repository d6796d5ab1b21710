// This rule keeps web pages out of every HTTP port.
//
// A browser lets any page send requests to any server that its user can reach, also on localhost. It hides the response
// from a foreign page, but the request has had its effect by then. So the server refuses a request that names an
// unlisted page in its Origin header. A page can also point its own name at the server's address (DNS rebinding), and
// its reads then have no Origin. They have that name in their Host header instead.
#ifndef LOCKSTEP_RUNTIME_WEB_ACCESS_H_
#define LOCKSTEP_RUNTIME_WEB_ACCESS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::runtime {

// DNS rebinding reaches neither of the last two kinds: a browser opens no socket file, and it checks certificates.
enum class PortKind : uint8_t { kNetwork, kLoopback, kSocketFile, kEncrypted };

// `address` is that of a Listener.
PortKind PortKindOf(std::string_view address, bool is_encrypted);

struct WebAccess {
  // In both lists, "*" stands for all.
  std::vector<std::string> origins;
  std::vector<std::string> hosts;
  // The server is configured with these addresses, which have the form "host:port".
  std::vector<std::string> own_addresses;

  // Returns true if `origin` is empty or listed.
  bool AllowsOrigin(std::string_view origin) const;
  // `host` is a Host header. It is checked on a loopback port, and on a network port if `hosts` is not empty. It must
  // then be absent, localhost, an IP address that the port may have, the host of one of `own_addresses`, or listed.
  bool AllowsHost(std::string_view host, PortKind port) const;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_WEB_ACCESS_H_
