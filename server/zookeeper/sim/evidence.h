// These functions put ZooKeeper's messages into words, for traces and for reports of violations.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_EVIDENCE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_EVIDENCE_H_

#include <string>
#include <string_view>

#include "server/zookeeper/sim/wire.h"

namespace lockstep::sim::zk {

std::string Describe(znodes::OpCode op, std::string_view request);
// Returns the fields of a response to a request of `op`.
std::string Describe(znodes::OpCode op, const Response& response);
// Returns what the records of a log entry's batch (kvsm/znodes/batch.h) ask for.
std::string DescribeBatch(std::string_view batch);
std::string Describe(znodes::Error error);
std::string Describe(const Event& event);
// Returns two responses to a request of `op`, and the first field in which they differ.
std::string DescribeDifference(znodes::OpCode op, const Response& expected, const Response& actual);

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_EVIDENCE_H_
