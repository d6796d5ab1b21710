// This file simulates a GSSAPI library without cryptography, so that the shipped Kerberos exchange runs on it.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_KERBEROS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_KERBEROS_H_

#include <string>
#include <string_view>

#include "server/zookeeper/options.h"

namespace lockstep::sim::zk {

// A simulated ticket is one of these characters, followed by the client's principal.
enum TicketKind : char { kPlainTicket = 'p', kMutualTicket = 'm', kAnonymousTicket = 'a', kExpiredTicket = 'e' };

// The server proves itself with this token to a client with a mutual ticket.
inline constexpr std::string_view kServerProof = "proof";

// Returns `message` with the signature of the security context that `ticket` has established.
inline std::string Signed(const std::string& ticket, std::string_view message) {
  return (ticket + "|").append(message);
}

struct KerberosUser {
  const char* principal;
  std::string_view identity;  // The identity is empty if the login must fail.
};

inline constexpr KerberosUser kKerberosUsers[] = {{"carol/host@OWN", "carol"},
                                                  {"admin@OWN", "admin"},
                                                  {"admin@OTHER", "admin@OTHER"},
                                                  {"x-carol@FRIEND", "carol"},
                                                  {"admin/a/b@OWN", ""}};

// Lets the servers accept simulated tickets, with rules that give the identities above.
void EnableKerberos(zookeeper::Options& options);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_KERBEROS_H_
