#include "server/etcd/service/service_call.h"

#include <algorithm>
#include <vector>

#include "core/check.h"
#include "runtime/protos/descriptors.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/parsed_request.h"

namespace lockstep::server {
namespace {

// Each attempt parses the request again, and a call may wait for as long as another holds a lock. So the pause before
// the next attempt is an eighth of the time waited so far, within these bounds.
constexpr int64_t kPostponeMicrosMin = 10'000;
constexpr int64_t kPostponeMicrosMax = 500'000;
constexpr size_t kShortBytes = 64 << 10;

const google::protobuf::Descriptor& RequestTypeOf(std::string_view name) {
  std::string full_name(name.substr(1));
  std::ranges::replace(full_name, '/', '.');
  const auto* const method = runtime::WirePool().FindMethodByName(full_name);
  LOCKSTEP_CHECK(method != nullptr);
  return *method->input_type();
}

}  // namespace

// ---- ServiceCall.

ServiceCall::ServiceCall(ServiceContext& context, std::shared_ptr<RpcCall> call, size_t request_bytes)
    : context_(context), call_(std::move(call)), short_bytes_max_(kShortBytes + 2 * request_bytes) {}

void ServiceCall::Finish(RpcStatus status) {
  if (!status.ok() &&
      (status == EtcdStatusOf(RequestError::kTimeout) || status == EtcdStatusOf(RequestError::kNoLeader))) {
    context_.parsing.OnCallTimedOut();
    context_.large_txns.OnCallTimedOut();
  }
  call_->Finish(std::move(status));
}

bool ServiceCall::RequireShort(size_t bytes) {
  if (bytes > short_bytes_max_) Finish(context_.responses.TooLarge());
  return bytes <= short_bytes_max_;
}

void ServiceCall::Send(int64_t revision, std::string_view fields) {
  if (!RequireShort(fields.size())) return;
  std::string message = context_.Header(revision, fields.size());
  message += fields;
  Transmit(std::move(message));
}

void ServiceCall::Send(int64_t revision, const google::protobuf::MessageLite& fields) {
  const size_t bytes = fields.ByteSizeLong();
  if (!RequireShort(bytes)) return;
  std::string message = context_.Header(revision, bytes);
  fields.AppendToString(&message);
  Transmit(std::move(message));
}

void ServiceCall::Send(int64_t revision, Draft fields) {
  std::string head = context_.Header(revision, std::min(fields.bytes(), kShortBytes));
  Transmit(std::move(head), std::move(fields));
}

void ServiceCall::Send(int64_t revision, const google::protobuf::MessageLite& first_fields, Draft other_fields) {
  const size_t bytes = first_fields.ByteSizeLong();
  if (!RequireShort(bytes)) return;
  std::string head = context_.Header(revision, bytes + std::min(other_fields.bytes(), kShortBytes));
  first_fields.AppendToString(&head);
  Transmit(std::move(head), std::move(other_fields));
}

void ServiceCall::Transmit(std::string message) {
  call_->Send(std::move(message));
  call_->ChargeTo(context_.options.memory);
}

void ServiceCall::Transmit(std::string head, Draft rest) {
  if (!rest.fits()) return Finish(context_.responses.TooLarge());
  if (rest.bytes() <= rest.body_.piece_bytes()) {
    rest.body_.AppendTo(head);
    return Transmit(std::move(head));
  }
  std::vector<std::string> pieces = rest.body_.Take();
  if (!head.empty()) pieces.insert(pieces.begin(), std::move(head));
  rest.charge_.Release();
  call_->SendPieces(std::move(pieces));
  call_->ChargeTo(context_.options.memory);
}

// ---- ServiceMethods.

class ServiceMethods::Stream final : public RpcStream {
 public:
  Stream(const google::protobuf::Descriptor& type, std::shared_ptr<ServiceCall> call, std::unique_ptr<RpcStream> stream)
      : type_(type), call_(std::move(call)), stream_(std::move(stream)) {}

  void OnMessage(std::string_view message) override {
    // The transport may destroy this object when the call is refused.
    const std::shared_ptr<ServiceCall> call = call_;
    const std::shared_ptr<RpcStream> stream = stream_;
    const std::shared_ptr<runtime::MemoryBudget>& memory = call->context_.options.memory;
    // The parsed message is freed within this call, so it takes nothing from the other requests.
    size_t parsed_bytes = 0;
    RpcStatus status = EstimateParsedBytes(type_, message, *memory, parsed_bytes);
    if (status.ok()) return stream->OnMessage(message);
    call->Finish(std::move(status));
    stream->OnEnded();
  }
  void OnHalfClosed() override { stream_->OnHalfClosed(); }
  void OnProgress() override { stream_->OnProgress(); }
  void OnEnded() override { stream_->OnEnded(); }

 private:
  const google::protobuf::Descriptor& type_;
  const std::shared_ptr<ServiceCall> call_;
  const std::shared_ptr<RpcStream> stream_;
};

void ServiceMethods::Deliver(const ServiceUnary& method, std::string_view request,
                             const std::shared_ptr<ServiceCall>& call, std::shared_ptr<std::string> kept,
                             int64_t waited_micros) {
  call->may_postpone_ = true;
  method(request, call);
  if (std::exchange(call->may_postpone_, false)) return;
  if (kept == nullptr) kept = std::make_shared<std::string>(request);
  const int64_t micros = std::clamp(waited_micros / 8, kPostponeMicrosMin, kPostponeMicrosMax);
  call->context_.scheduler.RunAfter(micros, [method, kept, call, waited = waited_micros + micros] {
    if (!call->ended()) Deliver(method, *kept, call, kept, waited);
  });
}

void ServiceMethods::Add(const std::string& name, ServiceUnary method) {
  auto unary = [&context = context_, method = std::move(method), &type = RequestTypeOf(name)](
                   std::string_view request, std::shared_ptr<RpcCall> call) {
    size_t parsed_bytes = 0;
    RpcStatus status = EstimateParsedBytes(type, request, *context.options.memory, parsed_bytes);
    if (!status.ok()) return call->Finish(std::move(status));
    const auto own = std::make_shared<ServiceCall>(context, std::move(call), request.size());
    if (parsed_bytes == 0) return Deliver(method, request, own);
    context.parsing.Await(own, request, parsed_bytes, [method, own](std::string_view kept, auto room) {
      own->parsed_ = std::move(room);
      Deliver(method, kept, own);
    });
  };
  methods_.Add(name, RpcUnary(std::move(unary)));
}

void ServiceMethods::Add(const std::string& name, ServiceBegin method) {
  methods_.Add(name, RpcBegin([method = std::move(method), &context = context_, &type = RequestTypeOf(name)](
                                  std::shared_ptr<RpcCall> call) -> std::unique_ptr<RpcStream> {
                 const auto own = std::make_shared<ServiceCall>(context, std::move(call), 0);
                 std::unique_ptr<RpcStream> stream = method(own);
                 return stream == nullptr ? nullptr : std::make_unique<Stream>(type, own, std::move(stream));
               }));
}

}  // namespace lockstep::server
