// These functions draw random calls of etcd's API from its Protocol Buffers definitions, so they cover a new call or
// field by themselves. A check of what that call means needs a client and a judge (docs/contributing.md).
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_GENERATOR_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_GENERATOR_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sim/choices.h"

namespace lockstep::sim {

// A Vocabulary holds the small pools from which values come, so that requests meet each other's keys, leases, users and
// roles. No other client uses the defaults, and no member has them as its id or URL. The default keys sort after those
// of all other clients, so a range without an end covers none of theirs.
struct Vocabulary {
  int64_t revision = 0;          // Most revisions are close to this one.
  int64_t compact_revision = 1;  // The others are close to this one.
  std::vector<std::string> keys = {"~a", "~b", "~a/7001", std::string("~b\0\xff", 4)};
  std::vector<std::string> range_ends = {std::string(1, '\0'), "~b", "~c", "~a"};
  std::vector<std::string> names = {"visitor", "2", "a \"b\"\n\u00e9"};
  std::vector<int64_t> ids = {0x7001, 0x7002};
};

const google::protobuf::MethodDescriptor& DrawMethod(Choices& choices);

// Returns an empty message of a generated type.
std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor& type);

// Returns a message with random fields, some of them invalid.
std::unique_ptr<google::protobuf::Message> DrawMessage(Choices& choices, const google::protobuf::Descriptor& type,
                                                       const Vocabulary& vocabulary);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_REQUEST_GENERATOR_H_
