// Reads the servers' section of a JAAS file, in which a ZooKeeper installation keeps its SASL credentials.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_JAAS_FILE_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_JAAS_FILE_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/lockstepd/java_properties.h"

namespace lockstep::server {

struct JaasServer {
  std::map<std::string, std::string> passwords;  // Holds the options user_NAME="PASSWORD".
  bool has_kerberos = false;                     // The section has a Krb5LoginModule, with the next two options.
  std::string keytab;
  std::string principal;
};

// `properties` has the value of each ${NAME} in that section.
// Errors: InvalidArgument, with the line. No message quotes the file, because it holds passwords.
absl::StatusOr<JaasServer> ParseJaasFile(std::string_view text, const std::string& section = "Server",
                                         const JavaProperties& properties = {});

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_JAAS_FILE_H_
