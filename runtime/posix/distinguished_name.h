// FormatDistinguishedName prints the subject of a certificate in the form that ZooKeeper's x509 ACLs use.
#ifndef LOCKSTEP_RUNTIME_POSIX_DISTINGUISHED_NAME_H_
#define LOCKSTEP_RUNTIME_POSIX_DISTINGUISHED_NAME_H_

#include <openssl/types.h>

#include <string>

namespace lockstep::runtime {

// Returns `name` in the form of RFC 2253, such as "CN=app,O=Example\, Inc.,C=US". Where the RFC leaves a choice, the
// result equals that of Java's X500Principal.getName(), and differs from OpenSSL's: text stays in UTF-8, and an
// attribute for which the RFC has no keyword, such as an email address, appears as "OID=#hex".
std::string FormatDistinguishedName(const X509_NAME* name);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_DISTINGUISHED_NAME_H_
