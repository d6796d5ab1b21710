// This file stands between the services and the transport. A service never sees an RpcCall, so it cannot send a message
// that the ResponseBudget has not made room for.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_CALL_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_CALL_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/etcd/service/draft.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

struct ServiceContext;

// A ServiceCall is a service's side of one call. Each message that it sends begins with a response header.
//
// Fields that are not in a Draft must be short: 64 KiB, plus twice the request of a unary call, which the response may
// repeat. If they are longer, or a Draft does not fit its room, the call fails with "response is too large".
class ServiceCall final : public RpcControl {
 public:
  ServiceCall(ServiceContext& context, std::shared_ptr<RpcCall> call, size_t request_bytes);

  const RpcMetadata& metadata() const override { return call_->metadata(); }
  bool ended() const override { return call_->ended(); }
  size_t unsent_bytes() const override { return call_->unsent_bytes(); }
  bool HasRoomFor(size_t bytes) const override { return call_->HasRoomFor(bytes); }
  void Finish(RpcStatus status) override;
  void OnWait() override { call_->OnWait(); }
  void OnWaitEnded(bool has_started) override { call_->OnWaitEnded(has_started); }
  void OnLasting() override { call_->OnLasting(); }
  void OnExecute() override { call_->OnExecute(); }
  void OnRefused(const RpcStatus& status) override { call_->OnRefused(status); }
  bool Postpone() override { return std::exchange(may_postpone_, false); }

  // These send one message, whose header has `revision`.
  void Send(int64_t revision, std::string_view fields = {});
  void Send(int64_t revision, const google::protobuf::MessageLite& fields);
  void Send(int64_t revision, Draft fields);
  void Send(int64_t revision, const google::protobuf::MessageLite& first_fields, Draft other_fields);
  // Sends a message whose type has no header.
  void SendBare(Draft fields) { Transmit("", std::move(fields)); }
  // Sends the response of a unary call, and finishes the call.
  template <typename... Fields>
  void Reply(int64_t revision, Fields&&... fields) {
    Send(revision, std::forward<Fields>(fields)...);
    Finish({});
  }

 private:
  friend class ServiceMethods;

  // Returns false, and fails the call, if fields of `bytes` are not short.
  bool RequireShort(size_t bytes);
  void Transmit(std::string message);
  void Transmit(std::string head, Draft rest);

  ServiceContext& context_;
  const std::shared_ptr<RpcCall> call_;
  const size_t short_bytes_max_;
  std::shared_ptr<runtime::MemoryCharge> parsed_;  // This is the reservation for a unary request (parsed_request.h).
  bool may_postpone_ = false;                      // The unary method is running, and has not postponed the call.
};

// These are the counterparts of RpcUnary and RpcBegin.
using ServiceUnary = std::function<void(std::string_view request, std::shared_ptr<ServiceCall> call)>;
using ServiceBegin = std::function<std::unique_ptr<RpcStream>(std::shared_ptr<ServiceCall> call)>;

// ServiceMethods turns the services' methods into the transport's. It also reserves memory for their parsed requests.
class ServiceMethods {
 public:
  // `context` must outlive the calls.
  explicit ServiceMethods(ServiceContext& context) : context_(context) {}

  // Requires: `name` is a method of etcd's API, in the form "/package.Service/Method".
  void Add(const std::string& name, ServiceUnary method);
  void Add(const std::string& name, ServiceBegin method);

  const RpcMethods& for_transport() const { return methods_; }

 private:
  class Stream;

  // Calls `method`, and does so again later for as long as it postpones the call. `kept` may own `request`.
  static void Deliver(const ServiceUnary& method, std::string_view request, const std::shared_ptr<ServiceCall>& call,
                      std::shared_ptr<std::string> kept = nullptr, int64_t waited_micros = 0);

  ServiceContext& context_;
  RpcMethods methods_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SERVICE_CALL_H_
