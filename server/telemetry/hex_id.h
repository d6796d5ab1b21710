// HexId names a member in logs, metrics and messages.
#ifndef LOCKSTEP_SERVER_TELEMETRY_HEX_ID_H_
#define LOCKSTEP_SERVER_TELEMETRY_HEX_ID_H_

#include <string>

#include "absl/strings/str_cat.h"
#include "core/types.h"
#include "kvsm/members.h"

namespace lockstep::server {

// Returns the id as `etcdctl member list` prints it.
inline std::string HexId(NodeId node) { return absl::StrCat(absl::Hex(kvsm::MemberId(node.number, node.incarnation))); }

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_TELEMETRY_HEX_ID_H_
