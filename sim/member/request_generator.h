// These functions draw calls of etcd's API from its Protocol Buffers definitions, so a new call or field needs no code.
//
// Values come from small pools, so that requests meet each other's keys, leases, users and roles. No other client of a
// run uses those, and no member has the drawn ids and URLs.
#ifndef LOCKSTEP_SIM_MEMBER_REQUEST_GENERATOR_H_
#define LOCKSTEP_SIM_MEMBER_REQUEST_GENERATOR_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <cstdint>
#include <memory>

#include "sim/choices.h"

namespace lockstep::sim::member {

const google::protobuf::MethodDescriptor& DrawMethod(Choices& choices);

// Returns an empty message of a generated type.
std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor& type);

// Returns a message with random fields, some of them invalid. Its revisions are mostly close to `revision`.
std::unique_ptr<google::protobuf::Message> DrawMessage(Choices& choices, const google::protobuf::Descriptor& type,
                                                       int64_t revision);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_REQUEST_GENERATOR_H_
