#include "server/etcd/service/budgeted_calls.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::runtime {
namespace {

constexpr size_t kFlowControlledBytes = 4 << 20;
// A response may take this much beyond the limit, for its header and the framing of its parts.
constexpr size_t kEnvelopeBytes = 64 << 10;

class BudgetedCall final : public RpcCall {
 public:
  BudgetedCall(std::shared_ptr<RpcCall> call, ResponseBudget& budget, size_t uncounted_bytes, size_t bytes_max)
      : call_(std::move(call)), budget_(budget), uncounted_bytes_(uncounted_bytes), bytes_max_(bytes_max) {}

  const RpcMetadata& metadata() const override { return call_->metadata(); }
  bool ended() const override { return call_->ended(); }
  size_t unsent_bytes() const override { return call_->unsent_bytes(); }
  void Finish(RpcStatus status) override { call_->Finish(std::move(status)); }

  void Send(std::string message) override {
    Pass(message.size(), [&] { call_->Send(std::move(message)); });
  }

  void SendPieces(std::vector<std::string> pieces) override {
    size_t bytes = 0;
    for (const std::string& piece : pieces) bytes += piece.size();
    Pass(bytes, [&] { call_->SendPieces(std::move(pieces)); });
  }

 private:
  template <typename SendMessage>
  void Pass(size_t bytes, SendMessage send) {
    if (bytes - std::min(bytes, kEnvelopeBytes) > bytes_max_) return Finish(budget_.TooLarge());
    if (bytes <= uncounted_bytes_) return send();
    send();
    budget_.CountUnsent(call_);
  }

  const std::shared_ptr<RpcCall> call_;
  ResponseBudget& budget_;
  const size_t uncounted_bytes_;
  const size_t bytes_max_;
};

}  // namespace

RpcMethod WithBudgetedCalls(RpcMethod method, ResponseBudget& budget, const ServiceOptions& options) {
  if (auto* const begin = std::get_if<RpcBegin>(&method)) {
    return RpcBegin([begin = std::move(*begin), &budget](std::shared_ptr<RpcCall> call) {
      return begin(std::make_shared<BudgetedCall>(std::move(call), budget, kFlowControlledBytes, SIZE_MAX));
    });
  }
  // A campaign's response has its name twice.
  const size_t bytes_max = std::max<size_t>(budget.limit(), 2 * options.request_bytes_max);
  return RpcUnary([unary = std::get<RpcUnary>(std::move(method)), &budget, bytes_max](std::string_view request,
                                                                                      std::shared_ptr<RpcCall> call) {
    unary(request, std::make_shared<BudgetedCall>(std::move(call), budget, budget.small_bytes(), bytes_max));
  });
}

}  // namespace lockstep::runtime
