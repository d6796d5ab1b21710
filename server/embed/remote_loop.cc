#include "server/embed/remote_loop.h"

#include <algorithm>
#include <future>
#include <utility>
#include <vector>

#include "runtime/posix/tcp_network.h"
#include "server/member/settings.h"

namespace lockstep::kv::internal {
namespace {

absl::Status ClientClosed() { return absl::CancelledError("the client has been destroyed"); }

// Returns null if no endpoint uses TLS.
absl::StatusOr<std::shared_ptr<runtime::TlsContext>> LoadTls(const TlsOptions& tls,
                                                             const std::vector<runtime::Url>& urls) {
  const bool is_secure = urls.front().is_secure;
  if (std::ranges::count(urls, is_secure, &runtime::Url::is_secure) != std::ssize(urls)) {
    return absl::InvalidArgumentError("ClientOptions::endpoints: either all or none of them must use TLS");
  }
  if (!is_secure && !tls.empty()) {
    return absl::InvalidArgumentError("ClientOptions::tls is set, so the endpoints must be https:// or unixs:// URLs");
  }
  if (tls.cert_file.empty() != tls.key_file.empty()) {
    return absl::InvalidArgumentError("ClientOptions::tls: set both cert_file and key_file, or neither");
  }
  if (!is_secure) return nullptr;
  return runtime::TlsContext::Load({tls.cert_file, tls.key_file, tls.ca_file, tls.crl_file},
                                   {.allows_tls_1_2 = true, .checks_host = true, .is_grpc_client = true});
}

}  // namespace

absl::StatusOr<std::unique_ptr<RemoteLoop>> RemoteLoop::Start(const ClientOptions& options,
                                                              std::shared_ptr<Dispatcher> dispatcher) {
  if (options.endpoints.empty()) return absl::InvalidArgumentError("ClientOptions::endpoints is empty");
  std::vector<runtime::Url> urls;
  for (const std::string& endpoint : options.endpoints) {
    auto url = runtime::ParseUrl(endpoint);
    if (!url.ok())
      return absl::InvalidArgumentError("ClientOptions::endpoints: " + std::string(url.status().message()));
    urls.push_back(*std::move(url));
  }
  auto tls = LoadTls(options.tls, urls);
  if (!tls.ok()) return tls.status();
  std::unique_ptr<RemoteLoop> remote(new RemoteLoop(std::move(dispatcher)));
  if (!remote->loop_.status().ok()) return remote->loop_.status();

  const auto attached = std::make_shared<std::promise<void>>();
  const std::future<void> is_attached = attached->get_future();
  auto thread =
      StartThread([&self = *remote, urls, tls = *std::move(tls), credentials = options.credentials, attached] {
        runtime::EventLoop& loop = self.loop_;
        runtime::TcpNetwork network(loop, tls);
        std::vector<std::unique_ptr<runtime::Http2Client>> channels;
        channels.reserve(urls.size());
        for (const runtime::Url& url : urls) {
          channels.push_back(std::make_unique<runtime::Http2Client>(loop, loop, network, url.address, url.is_secure));
        }
        ClientCore core(loop, loop, std::make_unique<Endpoints>(loop, std::move(channels)), credentials);
        self.dispatcher_->Attach(loop, core);
        attached->set_value();
        loop.Run();
        self.dispatcher_->Detach(ClientClosed());
      });
  if (!thread.ok()) return thread.status();
  remote->thread_ = *std::move(thread);
  is_attached.wait();
  return remote;
}

RemoteLoop::~RemoteLoop() {
  if (!thread_.joinable()) return;
  dispatcher_->Post([this](ClientCore& core) { core.caller.Shutdown(ClientClosed(), [this] { loop_.Stop(); }); });
  thread_.join();
}

}  // namespace lockstep::kv::internal
