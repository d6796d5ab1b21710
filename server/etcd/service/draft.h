// This file defines the only form in which a service can hand a large message to its call (service_call.h).
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_DRAFT_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_DRAFT_H_

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>

#include "kvsm/encoded.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::server {

// A Draft collects the fields of a response. Only the ResponseBudget creates one, and decides how much room it has. The
// fields count against that budget until the draft is destroyed. Once they exceed its room, it only counts their size.
class Draft {
 public:
  // This leaves `other` empty.
  Draft(Draft&& other) noexcept;
  Draft& operator=(Draft&&) = delete;

  // These append fields that are encoded already, or all fields of a message.
  void Append(std::string_view fields);
  void Append(kvsm::Encoded fields);
  void Append(const google::protobuf::MessageLite& fields);
  // These append one field.
  void AppendField(int number, std::string_view value);
  void AppendField(int number, const google::protobuf::MessageLite& value);
  // Records that a reader holds `bytes` of memory for fields that it will append later.
  void Hold(size_t bytes) { charge_.Set(charge_.bytes() + bytes - std::exchange(held_bytes_, bytes)); }

  // Returns the size of the fields, including those that did not fit.
  size_t bytes() const { return body_.size() + dropped_bytes_; }
  bool fits() const { return dropped_bytes_ == 0; }

 private:
  friend class ResponseBudget;
  friend class ServiceCall;

  Draft(std::shared_ptr<runtime::MemoryBudget> memory, size_t room_bytes)
      : charge_(std::move(memory), runtime::Account::kResponses), room_bytes_(room_bytes) {}
  size_t charged_bytes() const { return charge_.bytes(); }
  // Calls `append`, which adds at most `bytes` to the body, if they fit.
  template <typename AppendToBody>
  void Grow(size_t bytes, AppendToBody append);

  runtime::MemoryCharge charge_;
  const size_t room_bytes_;
  size_t held_bytes_ = 0;
  size_t dropped_bytes_ = 0;
  kvsm::Encoded body_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_DRAFT_H_
