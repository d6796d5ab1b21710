#include "server/etcd/service/budgeted_calls.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/fields.h"
#include "runtime/protos/descriptors.h"
#include "server/etcd/service/errors.h"

namespace lockstep::runtime {
namespace {

using google::protobuf::Descriptor;

// The transport's flow control accounts for a stream's messages up to this size.
constexpr size_t kFlowControlledBytes = 4 << 20;
// A message may take this much beyond its body, for its header and the framing of its parts.
constexpr size_t kEnvelopeBytes = 64 << 10;
// A parsed field takes about this much memory in addition to its contents, and at least two bytes on the wire.
constexpr size_t kParsedFieldBytes = 80;
// A request may grow by this much without a reservation.
constexpr size_t kUnreservedBytes = 4 << 10;
// Protobuf parses no deeper. A nested transaction takes two levels.
constexpr int kDepthMax = 100;

// Adds an upper bound on the number of fields in `message`, including those of nested messages, to `count`. Returns
// false if the messages are nested too deeply.
bool CountFields(const Descriptor& type, std::string_view message, int depth, size_t& count) {
  if (depth > kDepthMax) return false;
  for (kvsm::Field field; !message.empty(); ++count) {
    if (const size_t rest = message.size(); !kvsm::TakeField(message, field)) {
      count += rest / 2;
      break;
    }
    const auto* const declared = field.bytes.empty() ? nullptr : type.FindFieldByNumber(static_cast<int>(field.number));
    const Descriptor* const nested = declared != nullptr ? declared->message_type() : nullptr;
    if (nested != nullptr && !CountFields(*nested, field.bytes, depth + 1, count)) return false;
  }
  return true;
}

class BudgetedCall final : public RpcCall {
 public:
  // A message of up to `uncounted_bytes` is left to the transport. `echo_bytes` more need not be built in the budget.
  BudgetedCall(std::shared_ptr<RpcCall> call, ResponseBudget& budget, size_t uncounted_bytes, size_t echo_bytes)
      : call_(std::move(call)), budget_(budget), uncounted_bytes_(uncounted_bytes), echo_bytes_(echo_bytes) {}

  const RpcMetadata& metadata() const override { return call_->metadata(); }
  bool ended() const override { return call_->ended(); }
  size_t unsent_bytes() const override { return call_->unsent_bytes(); }
  bool HasRoomFor(size_t bytes) const override { return call_->HasRoomFor(bytes); }
  void Finish(RpcStatus status) override { call_->Finish(std::move(status)); }

  void Send(std::string message) override {
    Pass(message.size(), [&] { call_->Send(std::move(message)); });
  }

  void SendPieces(std::vector<std::string> pieces) override {
    size_t bytes = 0;
    for (const std::string& piece : pieces) bytes += piece.size();
    Pass(bytes, [&] { call_->SendPieces(std::move(pieces)); });
  }

  // Reserves the memory that `request` takes once it is parsed, in place of the previous request's. Returns false if
  // the call has been refused.
  bool Admit(const Descriptor& type, std::string_view request) {
    parsed_ = nullptr;
    if (request.size() / 2 * kParsedFieldBytes <= kUnreservedBytes) return true;
    size_t fields = 0;
    if (!CountFields(type, request, 0, fields)) return RefuseAsTooLarge("transactions may be nested at most 49 deep");
    const size_t bytes = fields * kParsedFieldBytes;
    if (bytes <= kUnreservedBytes) return true;
    if (bytes > budget_.parsed_bytes_max()) {
      return RefuseAsTooLarge(absl::StrCat("it has more than ", budget_.parsed_bytes_max() / kParsedFieldBytes,
                                           " fields; split it, or raise --max-response-bytes"));
    }
    parsed_ = budget_.Reserve(bytes);
    if (parsed_ == nullptr) Finish(StatusOf(kvsm::Error::kTooManyRequests));
    return parsed_ != nullptr;
  }

 private:
  // Returns false.
  bool RefuseAsTooLarge(const std::string& why) {
    RpcStatus status = StatusOf(kvsm::Error::kRequestTooLarge);
    absl::StrAppend(&status.text, ": ", why);
    Finish(std::move(status));
    return false;
  }

  template <typename SendMessage>
  void Pass(size_t bytes, SendMessage send) {
    if (bytes <= uncounted_bytes_) return send();
    if (bytes > uncounted_bytes_ + echo_bytes_ + kEnvelopeBytes && !budget_.Covers(bytes - kEnvelopeBytes)) {
      return Finish({RpcCode::kInternal, absl::StrCat("lockstep: a response of ", bytes,
                                                      " bytes was built outside the budget; please report this")});
    }
    send();
    budget_.CountUnsent(call_);
  }

  const std::shared_ptr<RpcCall> call_;
  ResponseBudget& budget_;
  const size_t uncounted_bytes_;
  const size_t echo_bytes_;
  std::shared_ptr<void> parsed_;
};

class BudgetedStream final : public RpcStream {
 public:
  BudgetedStream(const Descriptor& type, std::shared_ptr<BudgetedCall> call, std::unique_ptr<RpcStream> stream)
      : type_(type), call_(std::move(call)), stream_(std::move(stream)) {}

  void OnMessage(std::string_view message) override {
    // The transport may destroy this object when the call is refused.
    const std::shared_ptr<BudgetedCall> call = call_;
    const std::shared_ptr<RpcStream> stream = stream_;
    call->Admit(type_, message) ? stream->OnMessage(message) : stream->OnEnded();
  }
  void OnHalfClosed() override { stream_->OnHalfClosed(); }
  void OnProgress() override { stream_->OnProgress(); }
  void OnEnded() override { stream_->OnEnded(); }

 private:
  const Descriptor& type_;
  const std::shared_ptr<BudgetedCall> call_;
  const std::shared_ptr<RpcStream> stream_;
};

const Descriptor& RequestTypeOf(std::string_view name) {
  std::string full_name(name.substr(1));
  std::ranges::replace(full_name, '/', '.');
  const auto* const method = WirePool().FindMethodByName(full_name);
  LOCKSTEP_CHECK(method != nullptr);
  return *method->input_type();
}

}  // namespace

RpcMethod WithBudgetedCalls(std::string_view name, RpcMethod method, ResponseBudget& budget) {
  const Descriptor& type = RequestTypeOf(name);
  if (auto* const begin = std::get_if<RpcBegin>(&method)) {
    return RpcBegin(
        [begin = std::move(*begin), &budget, &type](std::shared_ptr<RpcCall> call) -> std::unique_ptr<RpcStream> {
          const auto budgeted = std::make_shared<BudgetedCall>(std::move(call), budget, kFlowControlledBytes, 0);
          std::unique_ptr<RpcStream> stream = begin(budgeted);
          return stream == nullptr ? nullptr : std::make_unique<BudgetedStream>(type, budgeted, std::move(stream));
        });
  }
  return RpcUnary([unary = std::get<RpcUnary>(std::move(method)), &budget, &type](std::string_view request,
                                                                                  std::shared_ptr<RpcCall> call) {
    // A campaign's response has its name twice.
    auto budgeted = std::make_shared<BudgetedCall>(std::move(call), budget, budget.small_bytes(), 2 * request.size());
    if (budgeted->Admit(type, request)) unary(request, std::move(budgeted));
  });
}

}  // namespace lockstep::runtime
