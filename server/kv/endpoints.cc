#include "server/kv/endpoints.h"

#include <array>
#include <charconv>
#include <utility>

#include "kvsm/api/maintenance.pb.h"

namespace lockstep::kv::internal {

bool HasReliableProgress(std::string_view version) {
  using Numbers = std::array<int, 3>;
  Numbers numbers{};
  for (int& number : numbers) {
    std::from_chars(version.data(), version.data() + version.size(), number);
    const size_t dot = version.find('.');
    version = dot == std::string_view::npos ? "" : version.substr(dot + 1);
  }
  return numbers >= Numbers{3, 5, 13} || (numbers >= Numbers{3, 4, 31} && numbers < Numbers{3, 5, 0});
}

// Remote is the connection to one server. It probes the server if calls are in flight but no data arrives. The probe is
// a Status RPC, because etcd disconnects clients that send frequent HTTP/2 pings.
class Endpoints::Remote final : private server::RpcHandler {
 public:
  Remote(runtime::Scheduler& scheduler, std::unique_ptr<server::Http2Client> channel)
      : channel_(std::move(channel)), timer_(scheduler) {}

  std::unique_ptr<server::OpenRpc> Open(const server::RpcRequest& request, server::RpcHandler& handler) {
    if (token_ != request.token) token_ = request.token;
    was_used_ = true;
    if (!timer_.is_set()) CheckLater();
    return channel_->Open(request, handler);
  }
  bool reports_progress() const { return HasReliableProgress(version_); }

 private:
  void CheckLater() {
    timer_.Set(1'000'000, [this] { Check(); });
  }

  void Check() {
    const bool is_silent = std::exchange(received_bytes_, channel_->received_bytes()) == channel_->received_bytes();
    if (!std::exchange(was_used_, false) && channel_->open_calls() == 0) return;
    CheckLater();
    silent_seconds_ = is_silent ? silent_seconds_ + 1 : 0;
    if (silent_seconds_ >= kSilentSecondsMax) {
      silent_seconds_ = 0;
      return channel_->Disconnect(absl::UnavailableError("the server has stopped responding"));
    }
    if (probe_ != nullptr || (!is_silent && !version_.empty())) return;
    probe_ = channel_->Open({.method = "/etcdserverpb.Maintenance/Status", .token = token_}, *this);
  }

  void OnMessage(std::string_view message) override {
    etcdserverpb::StatusResponse response;
    if (response.ParseFromArray(message.data(), static_cast<int>(message.size()))) version_ = response.version();
  }
  void OnEnded(const server::RpcStatus& status) override {
    // Forget the server's version, because it may come back running another release.
    if (status.code == RpcCode::kUnavailable) version_.clear();
    probe_.reset();
  }

  const std::unique_ptr<server::Http2Client> channel_;
  std::unique_ptr<server::OpenRpc> probe_;
  std::string token_;
  std::string version_;
  uint64_t received_bytes_ = 0;
  int silent_seconds_ = 0;
  bool was_used_ = false;
  runtime::Timer timer_;
};

Endpoints::Endpoints(std::unique_ptr<server::RpcChannel> local) : local_(std::move(local)) {}

Endpoints::Endpoints(runtime::Scheduler& scheduler, std::vector<std::unique_ptr<server::Http2Client>> remotes) {
  for (auto& channel : remotes) remotes_.push_back(std::make_unique<Remote>(scheduler, std::move(channel)));
}

Endpoints::~Endpoints() = default;

std::unique_ptr<server::OpenRpc> Endpoints::Open(const server::RpcRequest& request, server::RpcHandler& handler) {
  return local_ != nullptr ? local_->Open(request, handler) : remotes_[current_]->Open(request, handler);
}

void Endpoints::ReportFailure(size_t endpoint) {
  if (can_fail_over() && endpoint == current_) current_ = (current_ + 1) % remotes_.size();
}

bool Endpoints::reports_progress(size_t endpoint) const {
  return local_ == nullptr && remotes_[endpoint]->reports_progress();
}

}  // namespace lockstep::kv::internal
