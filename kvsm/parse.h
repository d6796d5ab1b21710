// Parses the protobuf message in a command, a request or a response.
#ifndef LOCKSTEP_KVSM_PARSE_H_
#define LOCKSTEP_KVSM_PARSE_H_

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message_lite.h>

#include <cstdint>
#include <string_view>

namespace lockstep::kvsm {

// Transactions may be nested this deep, which is all that etcd's default of 128 operations allows.
inline constexpr int kTxnDepthMax = 128;
// Protobuf's default limit holds this many. Deeper transactions need kClusterVersionDeepTransactions.
inline constexpr int kShallowTxnDepthMax = 49;
// A nested transaction takes two levels of messages, and a range's response three more.
inline constexpr int kMessageDepthMax = 2 * kTxnDepthMax + 3;

// Works like Parse, but only within Protobuf's default limit.
inline bool ParseShallow(std::string_view body, google::protobuf::MessageLite& message) {
  return message.ParseFromArray(body.data(), static_cast<int>(body.size()));
}

// Returns false if `body` is not an encoding of `message`'s type, or is nested deeper than kMessageDepthMax.
inline bool Parse(std::string_view body, google::protobuf::MessageLite& message) {
  if (ParseShallow(body, message)) return true;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(body.data()),
                                               static_cast<int>(body.size()));
  input.SetRecursionLimit(kMessageDepthMax);
  return message.ParseFromCodedStream(&input) && input.ConsumedEntireMessage();
}

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_PARSE_H_
