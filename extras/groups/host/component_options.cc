#include "extras/groups/host/component_options.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport/replica_id.h"

namespace lockstep::runtime {

absl::Status ValidateGroupSetOptions(const GroupSetOptions& options) {
  if (options.id.incarnation > kProcessIncarnationMax) {
    return absl::InvalidArgumentError(absl::StrCat("process options: the incarnation of `id` is above ",
                                                   kProcessIncarnationMax, ": give the process a new number"));
  }
  if (options.replicas_max == 0 || options.requests_max == 0 || options.request_bytes_max == 0 ||
      options.client_buffer_bytes == 0) {
    return absl::InvalidArgumentError(
        "process options: `replicas_max`, `requests_max`, `request_bytes_max` and `client_buffer_bytes` must not be 0");
  }
  const absl::Status status =
      ValidateGroupOptions(MakeGroupOptions(options, options.replica, 1, ReplicaId(options.id, 0)));
  return status.ok() ? ValidateMultiTransportOptions(MakeTransportOptions(options)) : status;
}

GroupOptions MakeGroupOptions(const GroupSetOptions& options, const ReplicaOptions& replica, GroupId group, NodeId id) {
  GroupOptions result;
  result.cluster = options.cluster;
  result.group = group;
  result.id = id;
  result.directory = absl::StrCat(options.directory, options.directory.empty() ? "" : ", ", "group ", group);
  result.driver = replica.driver;
  result.command_encoding = replica.command_encoding;
  result.state_check_micros = replica.state_check_micros;
  result.stops_if_diverged = replica.stops_if_diverged;
  result.derives_lease = replica.derives_lease;
  result.member_poll_micros = replica.member_poll_micros;
  result.send_bytes_max = options.send_bytes_max;
  result.reconnect_min_micros = options.reconnect_min_micros;
  result.reconnect_max_micros = options.reconnect_max_micros;
  result.hello_timeout_micros = options.hello_timeout_micros;
  return result;
}

MultiTransportOptions MakeTransportOptions(const GroupSetOptions& options) {
  MultiTransportOptions result;
  PeersOptions& peers = result.peers;
  peers.cluster = options.cluster;
  peers.self = options.id;
  peers.listen_address = options.listen_address;
  peers.announced_address = options.announced_address;
  peers.checks_names = options.checks_certificate_names;
  peers.checks_hosts = options.checks_certificate_hosts;
  peers.reconnect_min_micros = options.reconnect_min_micros;
  peers.reconnect_max_micros = options.reconnect_max_micros;
  peers.hello_timeout_micros = options.hello_timeout_micros;
  peers.FitToElectionTimeout(options.replica.driver.election_timeout_micros);
  result.bulk_bytes_max = options.send_bytes_max;
  result.control_bytes_max = options.control_bytes_max;
  result.catch_up = options.catch_up;
  return result;
}

SharedLogOptions MakeLogOptions(const GroupSetOptions& options) {
  SharedLogOptions result;
  result.cluster = options.cluster;
  result.process = options.id;
  result.segment_bytes = options.segment_bytes;
  result.spare_bytes_max = options.spare_bytes_max;
  result.rewrite_step_bytes = options.rewrite_step_bytes;
  result.mark_micros = std::clamp<int64_t>(options.replica.driver.heartbeat_micros, 1, result.mark_micros);
  result.retry_micros = options.replica.driver.election_timeout_micros;
  return result;
}

}  // namespace lockstep::runtime
