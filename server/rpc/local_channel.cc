#include "server/rpc/local_channel.h"

#include <optional>
#include <string>
#include <variant>

#include "server/rpc/memory_rpc.h"

namespace lockstep::server {
namespace {

RpcMetadata MetadataOf(const RpcRequest& request) {
  return {.timeout_micros = request.timeout_micros > 0 ? std::optional(request.timeout_micros) : std::nullopt,
          .has_leader = request.has_leader,
          .token = std::string(request.token)};
}

}  // namespace

class LocalChannel::Call : public OpenRpc {
 public:
  Call(LocalChannel& channel, RpcHandler& handler) : handler_(handler), channel_(channel) {}
  ~Call() override { Unlink(); }

  bool may_have_run() const override { return may_have_run_; }

  void MarkReady() {
    if (!place_.has_value()) place_ = channel_.ready_.insert(channel_.ready_.end(), this);
    if (!channel_.timer_.is_set()) channel_.timer_.Set(0, [&channel = channel_] { channel.Deliver(); });
  }
  void Unlink() {
    if (place_.has_value()) channel_.ready_.erase(*std::exchange(place_, std::nullopt));
  }
  // Passes the next message or the final status to the handler, which may destroy this object.
  virtual void Deliver() = 0;

 protected:
  RpcHandler& handler_;
  LocalChannel& channel_;
  bool may_have_run_ = false;

 private:
  std::optional<std::list<Call*>::iterator> place_;
};

// UnaryCall is a fast path for calls with one response. It avoids MemoryRpc's message queue and its allocations.
class LocalChannel::UnaryCall final : public Call {
 public:
  // `method` is null if the server has not started.
  UnaryCall(LocalChannel& channel, const RpcUnary* method, const RpcRequest& request, RpcHandler& handler)
      : Call(channel, handler),
        begun_micros_(channel.clock_.ReadMonotonic().micros),
        exchange_(std::make_shared<Exchange>(*this, MetadataOf(request))) {
    if (method == nullptr) {
      exchange_->Finish({RpcCode::kUnavailable, "the server has not started yet"});
      return;
    }
    try {
      (*method)(request.message, exchange_);
    } catch (...) {  // The server halts, but may still finish the call while it is destroyed.
      exchange_->client = nullptr;
      throw;
    }
    may_have_run_ = !exchange_->ended();
  }
  ~UnaryCall() override {
    exchange_->client = nullptr;
    const std::optional<RpcStatus>& status = exchange_->status;
    if (exchange_->is_lasting && !status.has_value()) return;
    channel_.closed_(status.value_or(RpcStatus{RpcCode::kCancelled, "context canceled"}),
                     exchange_->is_lasting ? 0 : channel_.clock_.ReadMonotonic().micros - begun_micros_);
  }

  void Send(std::string_view /*message*/) override {}
  void SetPaused(bool /*paused*/) override {}

  void Deliver() override {
    const std::shared_ptr<Exchange> exchange = exchange_;
    if (const auto response = std::exchange(exchange->response, std::nullopt)) handler_.OnMessage(*response);
    if (exchange->client != nullptr) handler_.OnEnded(*exchange->status);
  }

 private:
  // Exchange is the server's side of a unary call, which may outlive the client's side.
  struct Exchange final : RpcCall {
    Exchange(Call& call, RpcMetadata given) : client(&call), request_metadata(std::move(given)) {}

    const RpcMetadata& metadata() const override { return request_metadata; }
    bool ended() const override { return client == nullptr || status.has_value(); }
    size_t unsent_bytes() const override { return 0; }
    void OnLasting() override { is_lasting = true; }
    void Send(std::string message) override {
      if (!ended()) response = std::move(message);
    }
    void Finish(RpcStatus result) override {
      if (ended()) return;
      status = std::move(result);
      client->MarkReady();
    }

    Call* client;  // The pointer is null once the client has destroyed its call.
    const RpcMetadata request_metadata;
    std::optional<std::string> response;
    std::optional<RpcStatus> status;
    bool is_lasting = false;
  };

  const int64_t begun_micros_;
  const std::shared_ptr<Exchange> exchange_;
};

class LocalChannel::StreamingCall final : public Call {
 public:
  StreamingCall(LocalChannel& channel, const RpcMethods& methods, const RpcRequest& request, RpcHandler& handler)
      : Call(channel, handler), rpc_(MemoryRpc::Begin(methods, request.method, MetadataOf(request))) {
    rpc_->window_bytes = kWindowBytes;
    rpc_->Write(request.message);
    if (request.is_last) rpc_->HalfClose();
    // The callback is set last, because the calls above throw if the server halts.
    rpc_->SetNotify([this] { MarkReady(); });
    may_have_run_ = !rpc_->ended();
    MarkReady();
  }
  ~StreamingCall() override {
    rpc_->SetNotify(nullptr);
    rpc_->Cancel();
  }

  void Send(std::string_view message) override { rpc_->Write(message); }
  void SetPaused(bool paused) override {
    if (std::exchange(is_paused_, paused) && !paused) MarkReady();
  }

  void Deliver() override {
    if (is_paused_ || has_reported_end_) return;
    if (const std::optional<std::string> message = rpc_->Take()) {
      MarkReady();
      return handler_.OnMessage(*message);
    }
    const std::optional<RpcStatus> status = rpc_->status();
    has_reported_end_ = status.has_value();
    if (!status.has_value()) return;
    if (!status->ok()) channel_.closed_(*status, 0);
    handler_.OnEnded(*status);
  }

 private:
  static constexpr uint64_t kWindowBytes = 4 << 20;

  const std::shared_ptr<MemoryRpc> rpc_;
  bool is_paused_ = false;
  bool has_reported_end_ = false;
};

std::unique_ptr<OpenRpc> LocalChannel::Open(const RpcRequest& request, RpcHandler& handler) {
  const RpcMethods* const methods = methods_();
  const RpcUnary* const unary = methods == nullptr ? nullptr : std::get_if<RpcUnary>(methods->Find(request.method));
  if (methods == nullptr || unary != nullptr) return std::make_unique<UnaryCall>(*this, unary, request, handler);
  return std::make_unique<StreamingCall>(*this, *methods, request, handler);
}

void LocalChannel::Deliver() {
  // One event loop task delivers at most this many messages and statuses, so that the server, which shares the thread,
  // is not starved.
  constexpr int kDeliveriesPerTask = 1024;
  for (int i = 0; i < kDeliveriesPerTask && !ready_.empty(); ++i) {
    Call& call = *ready_.front();
    call.Unlink();
    call.Deliver();
  }
  ready_.empty() ? timer_.Stop() : timer_.Set(0, [this] { Deliver(); });
}

}  // namespace lockstep::server
