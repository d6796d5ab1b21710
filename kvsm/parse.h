// Parses the protobuf message in the body of a command.
#ifndef LOCKSTEP_KVSM_PARSE_H_
#define LOCKSTEP_KVSM_PARSE_H_

#include <google/protobuf/message_lite.h>

#include <string_view>

namespace lockstep::kvsm {

// Returns false if `body` is not an encoding of `message`'s type.
inline bool Parse(std::string_view body, google::protobuf::MessageLite& message) {
  return message.ParseFromArray(body.data(), static_cast<int>(body.size()));
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_PARSE_H_
