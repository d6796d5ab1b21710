// Certificates that a member makes for itself: --auto-tls and --peer-auto-tls.
#ifndef LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_
#define LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_

#include <string>

#include "absl/status/statusor.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

// A key and a certificate for `host` that it has signed itself, in `folder`; those that are there already are used
// again. They keep secrets and prove nothing.
absl::StatusOr<TlsFiles> MakeCertificate(const std::string& folder, const std::string& host, int years_valid = 1);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_POSIX_CERTIFICATES_H_
