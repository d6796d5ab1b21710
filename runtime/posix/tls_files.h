// TlsFiles names the files that one side of a TLS connection needs. Every TLS option of the public API accepts it.
#ifndef LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_
#define LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_

#include <string>

namespace lockstep::runtime {

struct TlsFiles {
  std::string certificate = {};  // Holds this side's certificate in PEM, with the chain that leads to the CA's.
  std::string key = {};          // Holds the certificate's private key.
  std::string authority = {};    // Holds the certificate of the CA that signs the other side's.
  std::string revoked = {};      // The CA's certificate revocation list, in PEM or DER, is optional.

  friend bool operator==(const TlsFiles&, const TlsFiles&) = default;
};

}  // namespace lockstep::runtime

namespace lockstep {

using runtime::TlsFiles;

}  // namespace lockstep

#endif  // LOCKSTEP_RUNTIME_POSIX_TLS_FILES_H_
