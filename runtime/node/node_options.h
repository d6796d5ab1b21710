// The options of a node: who it is, where its files and its peers are, and its timeouts and limits.
#ifndef LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_
#define LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "runtime/group/group_options.h"
#include "runtime/network.h"
#include "runtime/posix/tls.h"

namespace lockstep::runtime {

// GroupOptions has the identity, the addresses, the timeouts and the limits. This adds what needs the operating system.
struct NodeOptions : GroupOptions {
  NodeOptions() = default;

  // Certificates for the connections between nodes (the name in this node's: CertificateName(id)); none: in the clear.
  std::optional<TlsFiles> tls;
  TlsPolicy tls_policy;
  // If set: what nodes' connections shall go through, made from the network there is. For whoever shares the port.
  std::function<std::unique_ptr<Network>(Network&)> wrap_network;
  // Of the recording in `directory`/recording, from which `lockstep replay` tells what happened; 0: none. It holds
  // sizes, terms and indexes, and no command.
  uint64_t recording_bytes = 256 << 20;
};

// Errors: InvalidArgument naming the field that no node can run with.
absl::Status ValidateNodeOptions(const NodeOptions& options);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_NODE_NODE_OPTIONS_H_
