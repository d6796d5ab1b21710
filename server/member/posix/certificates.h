// Generates self-signed certificates for --auto-tls and --peer-auto-tls.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_

#include <string>

#include "absl/status/statusor.h"
#include "runtime/posix/tls.h"

namespace lockstep::server {

// Creates a key and a self-signed certificate for `host` in `folder`, or reuses the existing ones. They provide
// encryption but no authentication.
absl::StatusOr<runtime::TlsFiles> MakeCertificate(const std::string& folder, const std::string& host,
                                                  int years_valid = 1);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_
