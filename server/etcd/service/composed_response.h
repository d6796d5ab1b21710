// This file builds the responses whose size depends on the state, but that are not read in slices: lists of users,
// roles, members and alarms, and the leader of an election.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "kvsm/encoded.h"
#include "server/etcd/service/context.h"

namespace lockstep::runtime {

// A Draft collects the fields of a response. Once they exceed its room, it only counts their size.
class Draft {
 public:
  Draft(int64_t current, size_t room_bytes) : revision(current), room_bytes_(room_bytes) {}

  // These append fields that are encoded already, or all fields of a message.
  void Append(std::string_view fields);
  void Append(const google::protobuf::MessageLite& fields);
  // These append one field.
  void AppendField(int number, std::string_view value);
  void AppendField(int number, const google::protobuf::MessageLite& value);

  size_t bytes() const { return bytes_; }
  bool fits() const { return bytes_ <= room_bytes_; }
  kvsm::Encoded Take() { return std::move(body_); }

  int64_t revision;  // The response's header has this revision.

 private:
  bool Grow(size_t bytes);

  const size_t room_bytes_;
  size_t bytes_ = 0;
  kvsm::Encoded body_;
};

// Compose writes a response from the current state, or finishes the call with an error.
using Compose = std::function<void(Draft& draft)>;

// Answers `call` with what `compose` writes. A small response is sent at once. For a larger one, `compose` runs again
// when the ResponseBudget has room. The call fails if the response exceeds the budget's limit and twice the largest
// request.
void ReplyWith(ServiceContext& context, const std::shared_ptr<RpcCall>& call, Compose compose);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_COMPOSED_RESPONSE_H_
