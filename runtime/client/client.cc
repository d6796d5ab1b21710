#include "runtime/client/client.h"

#include <algorithm>
#include <atomic>
#include <future>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/client/caller.h"
#include "runtime/client/multi_caller.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/loop_thread.h"
#include "runtime/posix/posix_entropy.h"
#include "runtime/posix/simulator.h"
#include "runtime/posix/socket_address.h"
#include "runtime/posix/tls.h"

namespace lockstep {
namespace {

using runtime::ClientCallKind;

constexpr int64_t kCloseMicros = 1'000'000;

// The group id is empty for a request to a single-group cluster.
using GroupId = std::optional<uint64_t>;

ClientCallKind KindOf(ReadLevel level) {
  if (level == ReadLevel::kLease) return ClientCallKind::kReadLease;
  return level == ReadLevel::kStale ? ClientCallKind::kReadStale : ClientCallKind::kReadLinearizable;
}

absl::Status Check(const std::vector<std::string>& members, const ClientOptions& options) {
  if (members.empty()) return absl::InvalidArgumentError("client: no member address is given");
  for (const std::string& member : members) {
    const auto address = runtime::SplitAddress(member);
    if (!address.ok()) return address.status();
    if (address->host.empty() || address->port == 0) {
      return absl::InvalidArgumentError(absl::StrCat(member, ": a member address needs a host and a non-zero port"));
    }
  }
  if (options.session_micros < options.default_timeout.micros()) {
    return absl::InvalidArgumentError("client: `session_micros` is less than the default timeout");
  }
  if (options.window == 0 || options.window > runtime::kOpenCommandsMax) {
    return absl::InvalidArgumentError(absl::StrCat("client: `window` is not within 1 to ", runtime::kOpenCommandsMax));
  }
  return absl::OkStatus();
}

}  // namespace

class Client::Impl {
 public:
  Impl(std::vector<std::string> members, const ClientOptions& options)
      : addresses_(std::move(members)), options_(options), entropy_(loop_.calls()) {
    status_ = loop_.status();
    if (status_.ok()) status_ = Check(addresses_, options);
    std::shared_ptr<runtime::TlsContext> tls;
    if (status_.ok() && options.tls.has_value()) {
      runtime::TlsPolicy policy;
      policy.checks_host = !options.checks_certificate_names;
      auto loaded = runtime::TlsContext::Load(*options.tls, policy);
      status_ = loaded.status();
      if (loaded.ok()) tls = *std::move(loaded);
    }
    if (!status_.ok()) return;
    network_ = runtime::OpenNetworkOn(loop_, std::move(tls));
    client::CallerOptions& caller = caller_options_.caller;
    caller.connection.cluster = options.cluster;
    caller.connection.checks_names = options.checks_certificate_names;
    caller.default_timeout_micros = options.default_timeout.micros();
    caller.window = options.window;
    caller.session_ttl_millis = options.session_micros / 1000;
    caller_ = std::make_unique<client::Caller>(host(), addresses_, caller);
    status_ = thread_.Start([this] { ShutDown(); });
  }

  runtime::LoopThread& thread() { return thread_; }
  const absl::Status& status() const { return status_; }

  absl::Status Post(std::function<void(client::MultiCaller&)> task) {
    if (!status_.ok()) return status_;
    return thread_.Post([this, task = std::move(task)] { task(UseMultiCaller()); });
  }

  void Call(GroupId group, ClientCallKind kind, std::string bytes, Done done, std::optional<CallTimeout> timeout) {
    if (!thread_.CheckRunning().ok()) return;
    if (const auto span = runtime::BeginRequest(kind == ClientCallKind::kPropose ? "Propose" : "Read", bytes)) {
      done = [span, done = std::move(done)](Answer answer) {
        runtime::EndRequest(span, answer.outcome, answer.why, answer.reply);
        done(std::move(answer));
      };
    }
    if (!status_.ok()) return done({Outcome::kRefused, status_, ""});
    const uint64_t size = bytes.size();
    const size_t count = ++open_;
    const uint64_t held = open_bytes_ += size;
    if (count > options_.requests_max || (count > 1 && held > options_.bytes_max)) {
      Release(size);
      return done({Outcome::kRefused, absl::ResourceExhaustedError("this client has too many pending requests"), ""});
    }
    const int64_t timeout_micros = timeout.value_or(options_.default_timeout).micros();
    auto start = [this, group, kind, bytes = std::move(bytes), size, timeout_micros, done = std::move(done)]() mutable {
      auto finish = [this, size, done = std::move(done)](Answer answer) mutable {
        thread_.Defer([this, size, done = std::move(done), answer = std::move(answer)]() mutable {
          Release(size);
          done(std::move(answer));
        });
      };
      if (group.has_value()) {
        UseMultiCaller().Call(*group, kind, std::move(bytes), std::move(finish), timeout_micros);
      } else {
        UseCaller().Call(kind, std::move(bytes), std::move(finish), timeout_micros);
      }
    };
    thread_.Post(std::move(start)).IgnoreError();
  }

  std::future<Answer> Begin(GroupId group, ClientCallKind kind, std::string bytes, std::optional<CallTimeout> timeout) {
    auto promise = std::make_shared<std::promise<Answer>>();
    auto answer = promise->get_future();
    Call(
        group, kind, std::move(bytes), [promise](Answer given) { promise->set_value(std::move(given)); }, timeout);
    return answer;
  }

  Answer Await(GroupId group, ClientCallKind kind, std::string bytes, std::optional<CallTimeout> timeout) {
    if (absl::Status status = thread_.CheckMayWait(); !status.ok()) return {Outcome::kRefused, status, ""};
    return Begin(group, kind, std::move(bytes), timeout).get();
  }

 private:
  void ShutDown() {
    int open = (caller_ != nullptr ? 1 : 0) + (multi_caller_ != nullptr ? 1 : 0);
    thread_.RunUntil([&](const std::function<void()>& done) {
      const auto closed = [&open, done] {
        if (--open == 0) done();
      };
      if (caller_ != nullptr) caller_->Close(kCloseMicros, closed);
      if (multi_caller_ != nullptr) multi_caller_->Close(kCloseMicros, closed);
    });
    caller_.reset();
    multi_caller_.reset();
  }

  client::Caller::Host host() { return {loop_, loop_, entropy_, *network_}; }

  client::Caller& UseCaller() {
    has_used_caller_ = true;
    if (caller_ == nullptr) caller_ = std::make_unique<client::Caller>(host(), addresses_, caller_options_.caller);
    return *caller_;
  }

  // Returns the MultiCaller, and creates it on first use. The client also starts a single-group Caller, because it
  // cannot know in advance that the servers host many groups. Such servers refuse that Caller's connections, so
  // this method destroys the Caller if it has never been used.
  client::MultiCaller& UseMultiCaller() {
    if (multi_caller_ != nullptr) return *multi_caller_;
    if (!has_used_caller_) caller_.reset();
    multi_caller_ = std::make_unique<client::MultiCaller>(host(), addresses_, caller_options_);
    return *multi_caller_;
  }

  void Release(uint64_t bytes) {
    --open_;
    open_bytes_ -= bytes;
  }

  const std::vector<std::string> addresses_;
  const ClientOptions options_;
  client::MultiCallerOptions caller_options_;
  absl::Status status_;
  std::atomic<size_t> open_{0};
  std::atomic<uint64_t> open_bytes_{0};
  runtime::EventLoop loop_;
  runtime::LoopThread thread_{loop_};
  runtime::PosixEntropy entropy_;
  std::unique_ptr<runtime::Network> network_;
  std::unique_ptr<client::Caller> caller_;
  std::unique_ptr<client::MultiCaller> multi_caller_;
  bool has_used_caller_ = false;
};

Client::Client(std::vector<std::string> members, const ClientOptions& options)
    : impl_(std::make_shared<Impl>(std::move(members), options)) {}

Client::~Client() { impl_->thread().Stop(impl_); }

const absl::Status& Client::status() const { return impl_->status(); }

void Client::Propose(std::string command, Done done, std::optional<CallTimeout> timeout) {
  impl_->Call(std::nullopt, ClientCallKind::kPropose, std::move(command), std::move(done), timeout);
}

void Client::Read(std::string query, ReadLevel level, Done done, std::optional<CallTimeout> timeout) {
  impl_->Call(std::nullopt, KindOf(level), std::move(query), std::move(done), timeout);
}

Answer Client::Propose(std::string command, std::optional<CallTimeout> timeout) {
  return impl_->Await(std::nullopt, ClientCallKind::kPropose, std::move(command), timeout);
}

Answer Client::Read(std::string query, ReadLevel level, std::optional<CallTimeout> timeout) {
  return impl_->Await(std::nullopt, KindOf(level), std::move(query), timeout);
}

std::future<Answer> Client::ProposeAsync(std::string command, std::optional<CallTimeout> timeout) {
  return impl_->Begin(std::nullopt, ClientCallKind::kPropose, std::move(command), timeout);
}

std::future<Answer> Client::ReadAsync(std::string query, ReadLevel level, std::optional<CallTimeout> timeout) {
  return impl_->Begin(std::nullopt, KindOf(level), std::move(query), timeout);
}

GroupClient Client::group(uint64_t group) { return {*impl_, group}; }

absl::Status Client::Post(std::function<void(client::MultiCaller&)> task) { return impl_->Post(std::move(task)); }

bool Client::IsOwnThread() const { return impl_->thread().IsCurrent(); }

void Client::Defer(std::function<void()> callback) { impl_->thread().Defer(std::move(callback)); }

void GroupClient::Propose(std::string command, Client::Done done, std::optional<CallTimeout> timeout) const {
  client_->Call(group_, ClientCallKind::kPropose, std::move(command), std::move(done), timeout);
}

void GroupClient::Read(std::string query, ReadLevel level, Client::Done done,
                       std::optional<CallTimeout> timeout) const {
  client_->Call(group_, KindOf(level), std::move(query), std::move(done), timeout);
}

Answer GroupClient::Propose(std::string command, std::optional<CallTimeout> timeout) const {
  return client_->Await(group_, ClientCallKind::kPropose, std::move(command), timeout);
}

Answer GroupClient::Read(std::string query, ReadLevel level, std::optional<CallTimeout> timeout) const {
  return client_->Await(group_, KindOf(level), std::move(query), timeout);
}

std::future<Answer> GroupClient::ProposeAsync(std::string command, std::optional<CallTimeout> timeout) const {
  return client_->Begin(group_, ClientCallKind::kPropose, std::move(command), timeout);
}

std::future<Answer> GroupClient::ReadAsync(std::string query, ReadLevel level,
                                           std::optional<CallTimeout> timeout) const {
  return client_->Begin(group_, KindOf(level), std::move(query), timeout);
}

}  // namespace lockstep
