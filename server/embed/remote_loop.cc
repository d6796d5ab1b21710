#include "server/embed/remote_loop.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "runtime/posix/tls.h"
#include "server/embed/exit_hook.h"
#include "server/member/settings.h"

namespace lockstep::kv::internal {
namespace {

absl::Status ClientClosed() { return absl::CancelledError("the client has been destroyed"); }

// Returns null if no endpoint uses TLS.
absl::StatusOr<std::shared_ptr<runtime::TlsContext>> LoadTls(const TlsFiles& tls,
                                                             const std::vector<server::Url>& urls) {
  const bool is_secure = urls.front().is_secure;
  if (std::ranges::count(urls, is_secure, &server::Url::is_secure) != std::ssize(urls)) {
    return absl::InvalidArgumentError("ClientOptions::endpoints: either all or none of them must use TLS");
  }
  if (!is_secure && tls != TlsFiles()) {
    return absl::InvalidArgumentError("ClientOptions::tls is set, so the endpoints must be https:// or unixs:// URLs");
  }
  if (tls.certificate.empty() != tls.key.empty()) {
    return absl::InvalidArgumentError("ClientOptions::tls: set both `certificate` and `key`, or neither");
  }
  if (!is_secure) return nullptr;
  return runtime::TlsContext::Load(tls, {.allows_tls_1_2 = true, .checks_host = true, .is_grpc_client = true});
}

}  // namespace

absl::StatusOr<std::unique_ptr<RemoteLoop>> RemoteLoop::Start(const ClientOptions& options,
                                                              std::shared_ptr<Dispatcher> dispatcher) {
  if (options.endpoints.empty()) return absl::InvalidArgumentError("ClientOptions::endpoints is empty");
  std::vector<server::Url> urls;
  for (const std::string& endpoint : options.endpoints) {
    auto url = server::ParseUrl(endpoint);
    if (!url.ok())
      return absl::InvalidArgumentError("ClientOptions::endpoints: " + std::string(url.status().message()));
    urls.push_back(*std::move(url));
  }
  auto tls = LoadTls(options.tls, urls);
  if (!tls.ok()) return tls.status();
  std::unique_ptr<RemoteLoop> remote(new RemoteLoop(std::move(dispatcher)));
  auto thread =
      threading::StartThread([&self = *remote, urls, tls = *std::move(tls), credentials = options.credentials] {
        const auto created = Loop::Create();
        if (!created.ok()) return self.ReportStart(created.status());
        Loop& loop = **created;
        const std::unique_ptr<runtime::Network> network = loop.OpenNetwork(tls);
        std::vector<std::unique_ptr<server::Http2Client>> channels;
        channels.reserve(urls.size());
        for (const server::Url& url : urls) {
          channels.push_back(std::make_unique<server::Http2Client>(loop.clock(), loop.scheduler(), *network,
                                                                   url.address, url.is_secure));
        }
        ClientCore core(loop.clock(), loop.scheduler(),
                        std::make_unique<Endpoints>(loop.scheduler(), std::move(channels)), credentials);
        self.loop_ = &loop;
        self.dispatcher_->Attach(loop, core);
        self.ReportStart(absl::OkStatus());
        loop.Run();
        self.dispatcher_->Detach(ClientClosed());
      });
  if (!thread.ok()) return thread.status();
  remote->thread_ = *std::move(thread);
  std::unique_lock lock(remote->mutex_);
  remote->started_.Wait(lock, [&remote] { return remote->start_status_.has_value(); });
  if (!remote->start_status_->ok()) return *remote->start_status_;
  if (urls.front().is_secure && Simulator::Current() == nullptr) {
    remote->stopped_ = std::make_shared<std::once_flag>();
    StopAtExit(Library::kOpenSsl, remote->stopped_, [self = remote.get(), &stopped = *remote->stopped_] {
      std::call_once(stopped, &RemoteLoop::Stop, self);
    });
  }
  return remote;
}

void RemoteLoop::ReportStart(const absl::Status& status) {
  const std::lock_guard lock(mutex_);
  start_status_ = status;
  started_.NotifyAll();
}

RemoteLoop::~RemoteLoop() { stopped_ == nullptr ? Stop() : std::call_once(*stopped_, &RemoteLoop::Stop, this); }

void RemoteLoop::Stop() {
  dispatcher_->Post([this](ClientCore& core) { core.caller.Shutdown(ClientClosed(), [this] { loop_->Stop(); }); });
  thread_.Join();
}

}  // namespace lockstep::kv::internal
