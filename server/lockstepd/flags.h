// Flags of lockstepd, on the command line, in the environment or in a file, with etcd's names.
//
// A flag is --name=value or --name value, with one dash or two; a switch may stand alone. ETCD_NAME in the environment
// means --name, unless it is empty or the command line sets the flag. A configuration file is YAML with the flags'
// names as keys and, as etcd's, with some of them in groups. As with etcd, a configuration file replaces all other
// flags, and what it says beyond them is left out with a remark. --experimental-NAME is an older name of --NAME.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_FLAGS_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_FLAGS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace lockstep::server {

enum class FlagKind : uint8_t {
  kText,
  kSwitch,    // "true" or "false".
  kNumber,    // Not negative.
  kDuration,  // As "1h30m", "500ms"; kept as it is written.
  kIgnored,   // etcd's; understood and of no effect here.
  kRefused,   // etcd's, for what there is not here: an error, unless it is left empty, false or as the fallback.
};

struct Flag {
  std::string_view name;
  FlagKind kind = FlagKind::kText;
  std::string_view fallback;
  std::string_view help;
};

// All flags, in the order in which they are explained.
std::span<const Flag> AllFlags();

class FlagValues {
 public:
  // The value said, or else the fallback. Requires: there is such a flag.
  std::string Text(std::string_view name) const;
  bool Switch(std::string_view name) const { return Text(name) == "true"; }
  uint64_t Number(std::string_view name) const;
  int64_t DurationMicros(std::string_view name) const;
  // The parts between commas, without spaces around them or empty ones.
  std::vector<std::string> List(std::string_view name) const;
  bool IsSaid(std::string_view name) const { return said_.contains(std::string(name)); }

  // Errors: InvalidArgument: there is no such flag, or the value is none of its kind.
  absl::Status Say(std::string_view name, std::string_view value);

  // What was left out, for the log.
  const std::vector<std::string>& remarks() const { return remarks_; }
  void AddRemark(std::string remark) { remarks_.push_back(std::move(remark)); }
  // Returns the values that have no effect, although the operator may have meant them as the data directory.
  const std::vector<std::string>& ignored_values() const { return ignored_values_; }
  void AddIgnoredValue(std::string value) { ignored_values_.push_back(std::move(value)); }

 private:
  std::map<std::string, std::string> said_;
  std::vector<std::string> remarks_;
  std::vector<std::string> ignored_values_;
};

// The value of a variable of the environment, if there is one.
using Environment = std::function<std::optional<std::string>(const std::string& name)>;
// Whether a variable of the environment looks like a flag's and is none's: "ETCD_NMAE".
bool IsUnknownVariable(std::string_view name);

// Errors: InvalidArgument with what is wrong and where; those of reading the file.
absl::StatusOr<FlagValues> ReadFlags(const std::vector<std::string>& arguments, const Environment& environment);
// The part of a configuration file.
absl::Status ReadFlagsFromYaml(const std::string& text, FlagValues& values);

// Returns the data directory that `flags` name, or the default one.
std::string DataDirectoryOf(const FlagValues& flags);

// What --help prints.
std::string FlagsHelp();

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_FLAGS_H_
