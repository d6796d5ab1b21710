// TlsFiles names the files that one side of a TLS connection needs. Every TLS option of the public API accepts it.
// TlsPolicy says what that side demands of the other.
#ifndef LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_
#define LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::runtime {

struct TlsFiles {
  std::string certificate = {};  // Holds this side's certificate in PEM, with the chain that leads to the CA's.
  std::string key = {};          // Holds the certificate's private key.
  std::string authority = {};    // Holds the certificate of the CA that signs the other side's.
  std::string revoked = {};      // The CA's certificate revocation list, in PEM or DER, is optional.

  friend bool operator==(const TlsFiles&, const TlsFiles&) = default;
};

enum class TlsVerify : uint8_t {
  kAlways,   // The other side shows a certificate that the authority has signed.
  kIfShown,  // It need not show one.
  kNever,    // Whatever it shows will do: secrecy without identity.
};

struct TlsPolicy {
  TlsVerify verify = TlsVerify::kAlways;
  bool allows_tls_1_2 = false;
  // Offers HTTP/2 and HTTP/1.1 to clients (ALPN), and lets them resume their sessions.
  bool speaks_http = false;
  // Servers: whoever begins in the clear is served in the clear.
  bool accepts_plain = false;
  // As OpenSSL names them, by commas; empty: its own choice. Of TLS 1.2.
  std::string ciphers;
  // Callers: the server's certificate must be valid for the host that was called.
  bool checks_host = false;
  // Servers: whoever calls must show a certificate that is one for servers too. Between nodes that tells them from
  // clients, where one authority signs for both.
  bool refuses_clients = false;
  // The other side's certificate must have one of these common names, and be valid for one of these hosts; empty: any.
  std::vector<std::string> common_names;
  std::vector<std::string> hosts;
  // The context makes only outgoing gRPC connections. It offers HTTP/2 (ALPN), needs no certificate of its own, and
  // trusts the system's authorities if TlsFiles::authority is empty.
  bool is_grpc_client = false;
};

}  // namespace lockstep::runtime

namespace lockstep {

using runtime::TlsFiles;

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_
