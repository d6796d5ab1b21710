// This file implements SASL's mechanism GSSAPI (RFC 4752) for the ZooKeeper ports. It verifies tickets with a keytab,
// and never contacts the KDC.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_KERBEROS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_KERBEROS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/zookeeper/gssapi.h"
#include "server/zookeeper/principal_rules.h"
#include "server/zookeeper/sasl.h"

namespace lockstep::zookeeper {

struct KerberosOptions {
  std::string keytab;     // If this is empty, the system's default keytab is used.
  std::string principal;  // If this is empty or "*", it stands for all of the keytab's zookeeper/HOST@REALM.
  PrincipalMapper identity_of;
  std::string replay_cache;  // This is "TYPE:NAME". If it is empty, the library chooses.

  bool names_principal() const { return !principal.empty() && principal != "*"; }
};

// Returns the value of Options::start_kerberos. Errors: Unauthenticated for a keytab without the principal.
absl::StatusOr<std::function<std::shared_ptr<SaslExchange>()>> OpenKerberos(const Gssapi& gss,
                                                                            const KerberosOptions& options);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_KERBEROS_H_
