#include "runtime/group/group_options.h"

#include "absl/strings/str_cat.h"
#include "runtime/driver/limits.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime {
namespace {

absl::Status Invalid(const std::string& what) { return absl::InvalidArgumentError("node options: " + what); }

absl::Status CheckTimeouts(const GroupOptions& options) {
  if (options.driver.heartbeat_micros <= 0) return Invalid("`driver.heartbeat_micros` is not positive");
  if (options.driver.election_timeout_micros < 2 * options.driver.heartbeat_micros) {
    return Invalid("`driver.election_timeout_micros` must be at least two heartbeat intervals");
  }
  if (options.driver.core.lease_micros >= options.driver.election_timeout_micros) {
    return Invalid("`driver.core.lease_micros` must be shorter than the election timeout, or lease reads can be stale");
  }
  if (options.driver.election_spread_percent < 1 || options.driver.election_spread_percent > 1000) {
    return Invalid("`driver.election_spread_percent` is not within 1 to 1000");
  }
  if (options.driver.first_election_micros < 0) return Invalid("`driver.first_election_micros` is negative");
  if (options.reconnect_min_micros <= 0 || options.reconnect_max_micros < options.reconnect_min_micros) {
    return Invalid("`reconnect_min_micros` is not within 1 to `reconnect_max_micros`");
  }
  if (options.hello_timeout_micros <= 0) return Invalid("`hello_timeout_micros` is not positive");
  if (options.member_poll_micros <= 0) return Invalid("`member_poll_micros` is not positive");
  if (options.state_check_micros < 0) return Invalid("`state_check_micros` is negative");
  return absl::OkStatus();
}

}  // namespace

bool IsEncoded(CommandEncoding encoding, std::string_view command) {
  return encoding == CommandEncoding::kDetect && IsMarkedSessionCommand(command);
}

int64_t LeaseMicrosOf(const GroupOptions& options) {
  const Options& core = options.driver.core;
  const bool derives = options.derives_lease && core.lease_micros == 0 && core.check_quorum;
  return derives ? options.driver.election_timeout_micros / 5 * 4 : core.lease_micros;
}

absl::Status ValidateGroupOptions(const GroupOptions& options) {
  if (options.cluster == 0) return Invalid("`cluster` is 0: choose a random id, the same on all nodes");
  if (options.id.number == 0) return Invalid("`id` has the number 0: nodes are numbered from 1");
  if (absl::Status status = CheckTimeouts(options); !status.ok()) return status;
  if (options.former.has_value() && (options.former->cluster == 0 || options.former->cluster == options.cluster)) {
    return Invalid("`former.cluster` is 0 or `cluster`: the new cluster needs an id that was never used before");
  }
  if (options.founding.has_value()) {
    if (absl::Status status = ValidateConfiguration(*options.founding); !status.ok()) {
      return Invalid(absl::StrCat("`founding`: ", status.message()));
    }
    if (!options.founding->IsMember(options.id)) {
      return Invalid(absl::StrCat("`founding` is ", ToString(*options.founding), ", which does not include this node, ",
                                  ToString(options.id), ": leave it unset on a node that joins later"));
    }
  }
  if (absl::Status status = ValidateLimits(options.driver, {.send_bytes_max = options.send_bytes_max}); !status.ok()) {
    return Invalid(absl::StrCat("`driver`: ", status.message()));
  }
  return ValidateOptions(options.driver.core);
}

}  // namespace lockstep::runtime
