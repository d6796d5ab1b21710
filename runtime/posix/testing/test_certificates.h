// This header creates a certificate authority and certificates for tests, with the openssl command.
#ifndef LOCKSTEP_RUNTIME_POSIX_TESTING_TEST_CERTIFICATES_H_
#define LOCKSTEP_RUNTIME_POSIX_TESTING_TEST_CERTIFICATES_H_

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "runtime/posix/tls.h"

namespace lockstep::runtime {

class Certificates {
 public:
  explicit Certificates(const std::string& folder) : folder_(folder) {
    std::filesystem::remove_all(folder);
    std::filesystem::create_directories(folder);
    std::ofstream(folder + "/index").flush();
    std::ofstream(folder + "/ca.conf") << "[ca]\ndefault_ca=ours\n[ours]\ndatabase=index\ndefault_md=sha256\n"
                                          "default_crl_days=1\n";
    Run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=authority"
        " -keyout authority.key -out authority.pem");
  }

  // `extensions` has lines in OpenSSL's syntax, such as "subjectAltName=IP:127.0.0.1" or "extendedKeyUsage=clientAuth".
  TlsFiles Make(const std::string& name, const std::string& extensions = "") {
    std::ofstream(folder_ + "/" + name + ".ext") << extensions << "\n";
    Run("openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=" + name + " -keyout " + name +
        ".key -out " + name + ".csr");
    Run("openssl x509 -req -days 2 -in " + name +
        ".csr -CA authority.pem -CAkey authority.key -CAcreateserial -extfile " + name + ".ext -out " + name + ".pem");
    return {folder_ + "/" + name + ".pem", folder_ + "/" + name + ".key", folder_ + "/authority.pem", ""};
  }

  // Revokes the certificate `name`, unless that is empty. Returns the path of the updated revocation list.
  std::string Revoke(const std::string& name) {
    const std::string ca = "openssl ca -config ca.conf -keyfile authority.key -cert authority.pem ";
    if (!name.empty()) Run(ca + "-revoke " + name + ".pem");
    Run(ca + "-gencrl -out revoked.new && mv revoked.new revoked.pem");
    return folder_ + "/revoked.pem";
  }

  // Runs a shell command in the certificates' directory.
  void Run(const std::string& command) {
    ASSERT_EQ(std::system(("cd " + folder_ + " && (" + command + ") >log 2>&1").c_str()), 0) << command;
  }

 private:
  const std::string folder_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_TESTING_TEST_CERTIFICATES_H_
