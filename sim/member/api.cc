#include "sim/member/api.h"

#include <google/protobuf/util/json_util.h>

#include <optional>

#include "core/check.h"
#include "kvsm/api/auth.pb.h"
#include "server/http/http2_client.h"
#include "sim/member/json_call.h"

namespace lockstep::sim::member {
namespace {

using runtime::RpcCode;
using runtime::RpcStatus;

constexpr Method kAuthenticate{"/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate"};
constexpr int64_t kStreamTimeoutMicros = 2'000'000;

}  // namespace

bool Is(const RpcStatus& status, kvsm::Error error) { return status.text == kvsm::InfoOf(error).text; }

bool HadNoEffect(const RpcStatus& status) {
  // The last text is MemoryNetwork's for a refused connection.
  return status.code == RpcCode::kInvalidArgument || status.code == RpcCode::kPermissionDenied ||
         status.code == RpcCode::kUnauthenticated || Is(status, kvsm::Error::kNotSupportedForLearner) ||
         status.text.ends_with("nobody answers there");
}

struct Api::Channel {
  Channel(Context& context, runtime::Network& network, const std::string& address)
      : client(context.tasks, context.tasks, network, address) {}

  runtime::Http2Client client;
};

struct Api::OpenCall {
  OpenCall(uint64_t number, runtime::Scheduler& scheduler) : id(number), timer(scheduler) {}

  const uint64_t id;
  const Host* host = nullptr;
  uint64_t generation = 0;
  std::string address;
  std::string user;
  std::function<void(const RpcStatus&)> done;
  std::shared_ptr<Channel> channel;
  std::optional<JsonCall> json;
  runtime::Timer timer;
};

Api::Api(Context& context)
    : context_(context), network_(context.wires.network(), context.tasks, StackWires::kClientHost) {}

Api::~Api() = default;

void Api::Start(const Host& host, const std::string& user, const Method& method,
                const google::protobuf::Message& request, AddResponse add_response,
                std::function<void(const RpcStatus&)> done) {
  const uint64_t id = next_call_++;
  OpenCall& call = *(calls_[id] = std::make_unique<OpenCall>(id, context_.tasks));
  call.host = &host;
  call.generation = host.generation();
  call.address = ClientAddress(host.number(), *host.cluster());
  call.user = user;
  call.done = std::move(done);
  const auto known = tokens_.find({host.cluster()->number, user});
  const std::string token = known == tokens_.end() ? "" : known->second;
  const bool streams = method.kind != Method::Kind::kUnary;
  const int64_t timeout = streams ? kStreamTimeoutMicros : context_.world.scenario.request_timeout_micros;

  if (!streams && context_.world.choices.Below(4) != 3) {
    std::shared_ptr<Channel>& channel = channels_[{call.address, user}];
    if (channel == nullptr) channel = std::make_shared<Channel>(context_, network_, call.address);
    call.channel = channel;
    channel->client.SetToken(token);
    channel->client.Call(method.grpc_name, request.SerializeAsString(), timeout,
                         [this, id, add_response](const RpcStatus& status, const std::string& message) {
                           if (status.ok()) {
                             LOCKSTEP_CHECK(add_response().ParseFromString(message));
                             context_.Reach(Goal::kGrpcResponse);
                           }
                           Finish(id, status);
                         });
    return;
  }

  JsonCall::Request json{.address = call.address, .path = method.json_path, .token = token, .streams = streams};
  json.ends_at_first = method.kind == Method::Kind::kFirstOfStream;
  LOCKSTEP_CHECK(google::protobuf::util::MessageToJsonString(request, &json.body).ok());
  call.timer.Set(timeout, [this, id] { Finish(id, {RpcCode::kDeadlineExceeded, "timeout"}); });
  call.json.emplace(network_, std::move(json),
                    [this, &call, add_response](const RpcStatus& status, const std::vector<std::string>& messages) {
                      for (const std::string& message : messages) {
                        LOCKSTEP_CHECK(google::protobuf::util::JsonStringToMessage(message, &add_response()).ok());
                        context_.Reach(Goal::kJsonResponse);
                      }
                      call.timer.Set(0, [this, id = call.id, status] { Finish(id, status); });
                    });
}

void Api::Finish(uint64_t id, const RpcStatus& status) {
  const std::unique_ptr<OpenCall> call = std::move(calls_.extract(id).mapped());
  // The connection may be half open, so later calls make another.
  const auto channel = channels_.find({call->address, call->user});
  if (status.code == RpcCode::kDeadlineExceeded && channel != channels_.end() && channel->second == call->channel) {
    channels_.erase(channel);
  }
  const bool needs_login = Is(status, kvsm::Error::kUserEmpty) || Is(status, kvsm::Error::kInvalidAuthToken);
  if (needs_login && !call->user.empty() && call->host->generation() == call->generation)
    LogIn(*call->host, call->user);
  call->done(status);
}

void Api::LogIn(const Host& host, const std::string& user) {
  const Login login{host.cluster()->number, user};
  if (!logging_in_.insert(login).second) return;
  etcdserverpb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(user);
  Call<etcdserverpb::AuthenticateResponse>(host, kAnonymous, kAuthenticate, request,
                                           [this, login](const RpcStatus& status, const auto& responses) {
                                             logging_in_.erase(login);
                                             if (status.ok()) tokens_[login] = responses.front().token();
                                           });
}

}  // namespace lockstep::sim::member
