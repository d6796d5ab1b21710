// Opens the TCP networks that a member's settings ask for, with or without TLS.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_TCP_NETWORKS_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_TCP_NETWORKS_H_

#include <optional>

#include "absl/status/statusor.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/tls.h"
#include "server/member/environment.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// PeerTls holds the certificates and the policy for connections between members.
struct PeerTls {
  runtime::TlsFiles files;
  runtime::TlsPolicy policy;
};
// Returns nullopt if members use no TLS. Fails if automatic certificates cannot be generated.
absl::StatusOr<std::optional<PeerTls>> MakePeerTls(const Settings& settings);

// The next two functions implement the network methods of MemberEnvironment. `loop`, `log` and `seldom` outlive the
// networks.
absl::StatusOr<PeerNetwork> OpenTcpPeerNetwork(runtime::EventLoop& loop, const Settings& settings, const LogLines& log,
                                               SeldomLines& seldom);
absl::StatusOr<ClientNetworks> OpenTcpClientNetworks(runtime::EventLoop& loop, const Settings& settings,
                                                     const LogLines& log, SeldomLines& seldom, ClientPortEvents events);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_TCP_NETWORKS_H_
