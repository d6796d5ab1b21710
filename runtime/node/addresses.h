// These functions validate the addresses that a program gives to a Node or a MultiNode.
#ifndef LOCKSTEP_RUNTIME_NODE_ADDRESSES_H_
#define LOCKSTEP_RUNTIME_NODE_ADDRESSES_H_

#include <string>

#include "absl/status/status.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

// Returns InvalidArgument, naming `option`, if `address` is malformed. Set `needs_port` if others connect to the
// address.
absl::Status CheckAddress(const std::string& option, const std::string& address, bool needs_port);

// Checks all addresses in NodeOptions or MultiNodeOptions.
template <typename Options>
absl::Status CheckAddresses(const Options& options) {
  absl::Status status = CheckAddress("listen_address", options.listen_address, false);
  if (!options.announced_address.empty()) {
    status.Update(CheckAddress("announced_address", options.announced_address, true));
  }
  if (!options.metrics_address.empty()) status.Update(CheckAddress("metrics_address", options.metrics_address, false));
  for (const auto& [node, address] : options.addresses) {
    if (node != options.id && !address.empty()) status.Update(CheckAddress("addresses", address, true));
  }
  return status;
}

// Returns InvalidArgument if clients cannot be served at `address`, or would not learn where to connect.
absl::Status CheckClientAddress(const std::string& address, const std::string& announced);

// Derives a client port's TLS policy from the members' policy. It accepts every certificate that the CA has signed.
TlsPolicy ClientPortPolicy(TlsPolicy members);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_ADDRESSES_H_
