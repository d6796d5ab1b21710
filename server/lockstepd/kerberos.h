// This file implements SASL's mechanism GSSAPI (RFC 4752) for the ZooKeeper ports. It verifies tickets with a keytab,
// and never contacts the KDC.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_KERBEROS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_KERBEROS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/zookeeper/sasl.h"

namespace lockstep::runtime {

struct KerberosOptions {
  std::string keytab;     // If this is empty, the system's default keytab is used.
  std::string principal;  // If this is empty or "*", a ticket for any principal of the keytab is accepted.
  // These shorten the identity "service/host@REALM" of a client from the server's own realm.
  bool removes_host = false;
  bool removes_realm = false;
};

// Returns the value of zookeeper::Options::start_kerberos. Errors: those of LoadGssapi; a keytab without the principal.
absl::StatusOr<std::function<std::shared_ptr<zookeeper::SaslExchange>()>> OpenKerberos(const KerberosOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_KERBEROS_H_
