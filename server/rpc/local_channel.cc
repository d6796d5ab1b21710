#include "server/rpc/local_channel.h"

#include <optional>
#include <string>

#include "server/rpc/memory_rpc.h"

namespace lockstep::runtime {

class LocalChannel::Call final : public OpenRpc {
 public:
  Call(LocalChannel& channel, const RpcRequest& request, RpcHandler& handler) : channel_(channel), handler_(handler) {
    if (const RpcMethods* const methods = channel.methods_()) {
      rpc_ = MemoryRpc::Begin(*methods, request.method,
                              {.has_leader = request.has_leader, .token = std::string(request.token)});
      rpc_->window_bytes = kWindowBytes;
      rpc_->SetNotify([this] { MarkReady(); });
      rpc_->Write(request.message);
      if (request.is_last) rpc_->HalfClose();
      may_have_run_ = !rpc_->ended();
    }
    if (!may_have_run_) MarkReady();
  }
  ~Call() override {
    if (place_.has_value()) channel_.ready_.erase(*place_);
    if (rpc_ == nullptr) return;
    rpc_->SetNotify(nullptr);
    rpc_->Cancel();
  }

  void Send(std::string_view message) override {
    if (rpc_ != nullptr) rpc_->Write(message);
  }
  void SetPaused(bool paused) override {
    if (std::exchange(is_paused_, paused) && !paused) MarkReady();
  }
  bool may_have_run() const override { return may_have_run_; }

  // Calls the handler at most once, and as the last action, because the handler may destroy this object.
  void DeliverOne() {
    channel_.ready_.erase(*std::exchange(place_, std::nullopt));
    if (is_paused_ || has_reported_end_) return;
    if (rpc_ == nullptr) return ReportEnd({RpcCode::kUnavailable, "the server has not started yet"});
    if (const std::optional<std::string> message = rpc_->Take()) {
      MarkReady();
      return handler_.OnMessage(*message);
    }
    if (const std::optional<RpcStatus> status = rpc_->status()) ReportEnd(*status);
  }

 private:
  static constexpr uint64_t kWindowBytes = 4 << 20;

  void MarkReady() {
    if (!place_.has_value()) place_ = channel_.ready_.insert(channel_.ready_.end(), this);
    if (!channel_.timer_.is_set()) channel_.timer_.Set(0, [&channel = channel_] { channel.Deliver(); });
  }
  void ReportEnd(const RpcStatus& status) {
    has_reported_end_ = true;
    handler_.OnEnded(status);
  }

  LocalChannel& channel_;
  RpcHandler& handler_;
  std::shared_ptr<MemoryRpc> rpc_;  // It is null if the server had not started.
  std::optional<std::list<Call*>::iterator> place_;
  bool may_have_run_ = false;
  bool is_paused_ = false;
  bool has_reported_end_ = false;
};

std::unique_ptr<OpenRpc> LocalChannel::Open(const RpcRequest& request, RpcHandler& handler) {
  return std::make_unique<Call>(*this, request, handler);
}

void LocalChannel::Deliver() {
  // The server shares this thread, so one task does a bounded amount of work.
  constexpr int kDeliveriesPerTask = 1024;
  for (int i = 0; i < kDeliveriesPerTask && !ready_.empty(); ++i) ready_.front()->DeliverOne();
  ready_.empty() ? timer_.Stop() : timer_.Set(0, [this] { Deliver(); });
}

}  // namespace lockstep::runtime
