#include "runtime/node/addresses.h"

#include "absl/strings/str_cat.h"
#include "runtime/posix/socket_address.h"
#include "runtime/posix/unix_socket.h"

namespace lockstep::runtime {

absl::Status CheckAddress(const std::string& option, const std::string& address, bool needs_port) {
  const auto invalid = [&option](absl::string_view what) {
    return absl::InvalidArgumentError(absl::StrCat("node options: `", option, "`: ", what));
  };
  if (IsUnixAddress(address)) {
    const absl::Status status = ParseUnixAddress(address).status();
    return status.ok() ? status : invalid(status.message());
  }
  const auto parts = SplitAddress(address);
  if (!parts.ok()) return invalid(parts.status().message());
  if (needs_port && parts->port == 0) return invalid(absl::StrCat(address, " has no port"));
  return absl::OkStatus();
}

absl::Status CheckClientAddress(const std::string& address, const std::string& announced) {
  const auto listens = SplitAddress(address);
  if (!listens.ok()) return listens.status();
  if (announced.empty() && (listens->host.empty() || listens->host == "0.0.0.0" || listens->host == "::")) {
    return absl::InvalidArgumentError(
        absl::StrCat(address, " is a wildcard address: set `announced` to the address that clients should use"));
  }
  return absl::OkStatus();
}

TlsPolicy ClientPortPolicy(TlsPolicy members) {
  members.refuses_clients = false;
  members.common_names.clear();
  members.hosts.clear();
  return members;
}

}  // namespace lockstep::runtime
