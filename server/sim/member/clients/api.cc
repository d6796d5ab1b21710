#include "server/sim/member/clients/api.h"

#include <google/protobuf/util/json_util.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/api/auth.pb.h"
#include "server/http/http2_client.h"
#include "server/sim/member/clients/rpc_response.h"
#include "sim/excuses.h"

namespace lockstep::sim::member {
namespace {

using server::RpcStatus;

constexpr Method kAuthenticate{"/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate"};
constexpr int64_t kStreamTimeoutMicros = 2'000'000;

int64_t TimeoutOf(const Method& method, const Scenario& scenario) {
  if (method.patience_micros != 0) return method.patience_micros;
  return method.kind == Method::Kind::kUnary ? scenario.request_timeout_micros
                                             : kStreamTimeoutMicros + 8 * scenario.round_micros();
}

bool IsInternal(RpcCode code) {
  return code == RpcCode::kInternal || code == RpcCode::kUnknown || code == RpcCode::kDataLoss ||
         code == RpcCode::kUnimplemented;
}

// Adds the auth token to `call`. Browsers cannot set the Authorization header on a WebSocket, so a WebSocket request
// has two additional ways to carry the token.
void AddToken(const std::string& token, Choices& choices, HttpCall& call) {
  if (token.empty()) return;
  const uint64_t place = choices.Below(call.protocol == Protocol::kWebSocket ? 4 : 2);
  if (place == 0) call.headers["authorization"] = token;
  if (place == 1) call.headers["token"] = token;
  if (place == 2) call.headers["cookie"] = "theme=dark; token=" + token;
  if (place == 3) call.headers["sec-websocket-protocol"] = "Bearer, " + token;
}

}  // namespace

bool Is(const RpcStatus& status, kvsm::Error error) { return status.text == kvsm::InfoOf(error).text; }

bool NeedsLogin(const RpcStatus& status) {
  return Is(status, kvsm::Error::kUserEmpty) || Is(status, kvsm::Error::kInvalidAuthToken) ||
         Is(status, kvsm::Error::kAuthOldRevision);
}

bool HadNoEffect(const RpcStatus& status) {
  // A refused connection has no effect either. It is recognized by its error text, which MemoryNetwork ends with
  // the literal words "nobody answers there".
  return status.code == RpcCode::kInvalidArgument || status.code == RpcCode::kPermissionDenied ||
         status.code == RpcCode::kUnauthenticated || Is(status, kvsm::Error::kNotSupportedForLearner) ||
         Is(status, kvsm::Error::kDiskFull) || status.text.ends_with("nobody answers there");
}

struct Api::Channel {
  Channel(TaskList& tasks, runtime::Network& network, const std::string& address)
      : client(tasks, tasks, network, address) {}

  server::Http2Client client;
};

struct Api::OpenFetch {
  explicit OpenFetch(runtime::Scheduler& scheduler) : timer(scheduler) {}

  std::unique_ptr<HttpExchange> exchange;
  std::function<void(const HttpResult&)> done;
  runtime::Timer timer;
};

Api::Api(Context& context, ClientComputer& computer)
    : context_(context), tasks_(computer.tasks()), network_(computer.network()) {}

Api::~Api() = default;

std::string Api::token(const ClusterRecord& cluster, const std::string& user) const {
  const auto known = tokens_.find({cluster.number, user});
  return known == tokens_.end() ? "" : known->second;
}

void Api::Fetch(HttpCall call, int64_t timeout_micros, std::function<void(const HttpResult&)> done,
                std::function<bool(const HttpResult&)> is_enough) {
  const uint64_t id = next_id_++;
  OpenFetch& fetch = *(fetches_[id] = std::make_unique<OpenFetch>(tasks_));
  fetch.done = std::move(done);
  const auto finish = [this, id, target = call.target] {
    const std::unique_ptr<OpenFetch> ended = std::move(fetches_.extract(id).mapped());
    const HttpResult& result = ended->exchange->result();
    if (result.is_malformed) context_.world.Fail("WellFormedResponses", kNoNode, target + ": " + result.error);
    ended->done(result);
  };
  fetch.timer.Set(timeout_micros, finish);
  fetch.exchange = HttpExchange::Start(network_, context_.world.choices, std::move(call),
                                       [&fetch, finish, is_enough = std::move(is_enough)](const HttpResult& result) {
                                         if (result.has_ended() || (is_enough != nullptr && is_enough(result))) {
                                           fetch.timer.Set(0, finish);
                                         }
                                       });
}

void Api::Start(const Host& host, const std::string& user, const Method& method, const Requests& requests,
                AddResponse add_response, Finish done) {
  Finish finish = [this, &host, user, name = std::string(method.grpc_name), may_be_invalid = method.may_be_invalid,
                   generation = host.generation(), done = std::move(done)](const RpcStatus& status) {
    if (!status.ok()) {
      context_.last_failed_call =
          absl::StrCat(name, " to server ", host.number(), " fails: ", absl::CHexEscape(status.text));
      context_.last_failed_micros = context_.world.now;
      context_.Log(0, context_.last_failed_call);
    }
    const bool is_refusal =
        may_be_invalid && (status.code == RpcCode::kUnknown || status.code == RpcCode::kUnimplemented);
    const bool is_alarm = context_.clients_raise_alarms && Is(status, kvsm::Error::kCorrupt);
    if (IsInternal(status.code) && !is_refusal && !is_alarm &&
        !Take(context_.world, Excuse::kInjectedError, context_.IsInjectedIoError(status.text))) {
      context_.world.Fail("WellFormedResponses", {host.number(), 0}, absl::StrCat(name, " fails with: ", status.text));
    }
    if (NeedsLogin(status) && !user.empty() && host.generation() == generation) LogIn(host, user);
    done(status);
  };
  if (method.kind == Method::Kind::kUnary && context_.world.choices.Below(4) != 3) {
    return CallOnChannel(host, user, method, *requests.front(), std::move(add_response), std::move(finish));
  }
  CallOnOwnConnection(host, user, method, requests, std::move(add_response), std::move(finish));
}

void Api::CallOnChannel(const Host& host, const std::string& user, const Method& method,
                        const google::protobuf::Message& request, AddResponse add_response, Finish finish) {
  const std::pair<std::string, std::string> key(ClientAddress(host.number(), *host.cluster()), user);
  std::shared_ptr<Channel>& channel = channels_[key];
  if (channel == nullptr) channel = std::make_shared<Channel>(tasks_, network_, key.first);
  const uint64_t id = next_id_++;
  channel_calls_[id] = channel;
  channel->client.SetToken(token(*host.cluster(), user));
  channel->client.Call(method.grpc_name, request.SerializeAsString(), TimeoutOf(method, context_.world.scenario),
                       [this, id, key, add_response = std::move(add_response), finish = std::move(finish)](
                           const RpcStatus& status, const std::string& message) {
                         const std::shared_ptr<Channel> used = std::move(channel_calls_.extract(id).mapped());
                         // The connection may be half open, so later calls open a new one.
                         if (status.code == RpcCode::kDeadlineExceeded && channels_[key] == used) channels_.erase(key);
                         if (status.ok()) {
                           LOCKSTEP_CHECK(add_response().ParseFromString(message));
                           context_.Reach(Goal::kGrpcResponse);
                         }
                         finish(status);
                       });
}

void Api::CallOnOwnConnection(const Host& host, const std::string& user, const Method& method, const Requests& requests,
                              AddResponse add_response, Finish finish) {
  Choices& choices = context_.world.choices;
  const bool streams = method.kind != Method::Kind::kUnary;
  const bool is_grpc = !uses_json_ || method.json_path == nullptr || requests.size() > 1 || choices.Below(4) == 3;
  HttpCall call{.protocol = is_grpc ? Protocol::kHttp2 : static_cast<Protocol>(choices.Below(3)),
                .address = ClientAddress(host.number(), *host.cluster()),
                .target = is_grpc ? method.grpc_name : method.json_path};
  AddToken(token(*host.cluster(), user), choices, call);
  if (streams && method.requires_leader) call.headers["hasleader"] = "true";
  if (is_grpc) {
    call.headers["content-type"] = "application/grpc";
    call.keeps_sending = method.kind == Method::Kind::kOpenStream && choices.Below(2) != 0;
    for (const auto* request : requests) server::AppendGrpcMessage(request->SerializeAsString(), call.body);
  } else {
    google::protobuf::util::JsonPrintOptions options;
    options.preserve_proto_field_names = choices.Below(2) != 0;
    options.always_print_enums_as_ints = choices.Below(2) != 0;
    LOCKSTEP_CHECK(google::protobuf::util::MessageToJsonString(*requests.front(), &call.body, options).ok());
  }

  const auto decode = [is_grpc, streams](const HttpResult& result) {
    return is_grpc ? DecodeGrpcResponse(result) : DecodeGatewayResponse(result, streams);
  };
  const bool ends_at_first = method.kind == Method::Kind::kFirstOfStream;
  const Goal goal = is_grpc                                 ? Goal::kGrpcResponse
                    : call.protocol == Protocol::kWebSocket ? Goal::kWebSocketResponse
                                                            : Goal::kJsonResponse;
  const auto done = [=, this](const HttpResult& result) {
    const RpcResponse response = decode(result);
    for (const std::string& message : response.messages) {
      LOCKSTEP_CHECK(is_grpc ? add_response().ParseFromString(message)
                             : google::protobuf::util::JsonStringToMessage(message, &add_response()).ok());
      context_.Reach(goal);
    }
    if (ends_at_first && !response.messages.empty()) return finish({});
    finish(response.status.value_or(RpcStatus{RpcCode::kDeadlineExceeded, "timeout"}));
  };
  Fetch(std::move(call), TimeoutOf(method, context_.world.scenario), done,
        [=](const HttpResult& result) { return ends_at_first && !decode(result).messages.empty(); });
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
