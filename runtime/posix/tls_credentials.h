// This header loads the files of a TlsContext into OpenSSL.
#ifndef LOCKSTEP_RUNTIME_POSIX_TLS_CREDENTIALS_H_
#define LOCKSTEP_RUNTIME_POSIX_TLS_CREDENTIALS_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

// Returns the text of OpenSSL's error queue, which may be empty, and clears the queue.
std::string TlsReasons();

// Returns an OpenSSL context for `files`. Errors: InvalidArgument naming the file that is unreadable or invalid.
absl::StatusOr<std::shared_ptr<SSL_CTX>> LoadTlsCredentials(const TlsFiles& files, const TlsPolicy& policy);

// Returns a certificate's common name and the hosts that it is valid for.
std::string DescribeCertificate(const X509* certificate);
// Returns the host of `address` ("host:port"), or an empty string if the host is a numeric address.
std::string HostName(const std::string& address);
// Returns true if `certificate` is valid for the host of `address`.
bool IsValidForHost(X509* certificate, const std::string& address);
// Verifies the peer certificate of `session` again, against `credentials`. Expiry since the handshake is ignored.
// Errors: PermissionDenied.
absl::Status VerifyAnew(SSL_CTX* credentials, SSL* session);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TLS_CREDENTIALS_H_
