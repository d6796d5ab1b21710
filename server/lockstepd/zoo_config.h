// Translates ZooKeeper's configuration file, zoo.cfg, into flags of lockstepd.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_ZOO_CONFIG_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_ZOO_CONFIG_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::server {

// Returns the text of a zoo.cfg, followed by that of its dynamicConfigFile. Warns if the latter cannot be read.
absl::StatusOr<std::string> ReadZooConfig(const std::string& path, const LogLines& log);

// Returns one line for each flag, quoted for a shell, and a comment line for each setting that has no flag. It omits
// the values of the latter, because they may be passwords.
std::string TranslateZooConfig(std::string_view text);

// Returns true if the file names a dataLogDir other than its dataDir.
bool HasSeparateLogDirectory(std::string_view text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_ZOO_CONFIG_H_
