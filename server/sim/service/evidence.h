// These functions put the commands and replies of the key-value store into words, for reports of violations.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_EVIDENCE_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_EVIDENCE_H_

#include <string>
#include <string_view>

#include "google/protobuf/message.h"
#include "kvsm/command.h"

namespace lockstep::sim {

// Returns the name of the call that makes commands of `kind`, such as "LeaseGrant".
const char* CallNameOf(kvsm::CommandKind kind);
// Returns the call with its request, such as `Put {key: "a"}`.
std::string DescribeCall(kvsm::CommandKind kind, std::string_view request);
std::string DescribeCommand(std::string_view command);

// Returns both answers, and the first field in which they differ. Requires: they have the same type.
std::string DescribeDifference(const google::protobuf::Message& expected, const google::protobuf::Message& actual);
// Returns the call of `command`, and the same for two replies of the state machine.
std::string DescribeWrongReply(std::string_view command, std::string_view expected, std::string_view actual);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_EVIDENCE_H_
