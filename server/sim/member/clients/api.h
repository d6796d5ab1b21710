// Api makes calls to the client ports of simulated members: as gRPC, or as JSON over HTTP/1.1, HTTP/2 or a WebSocket.
//
// Most unary calls of a user to one address share a gRPC connection. A user logs in when a call fails for lack of a
// valid auth token. The simulation run fails if a call ends with an internal error other than an injected I/O error,
// or if its response is malformed.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_API_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_API_H_

#include <google/protobuf/message.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/errors.h"
#include "runtime/network.h"
#include "server/rpc/rpc.h"
#include "server/sim/member/clients/http_exchange.h"
#include "server/sim/member/context.h"
#include "server/sim/member/host.h"
#include "sim/process/client_computer.h"

namespace lockstep::sim::member {

struct Method {
  enum class Kind : uint8_t {
    kUnary,
    kWholeStream,    // The server ends the stream.
    kFirstOfStream,  // The client ends the stream after it receives the first response message.
    kOpenStream,     // The stream ends at the client's timeout.
  };

  const char* grpc_name;
  const char* json_path;  // The path is null if the JSON gateway does not offer the method.
  Kind kind = Kind::kUnary;
  int64_t patience_micros = 0;   // If this is not 0, the client cancels the call after this time.
  bool may_be_invalid = false;   // As in etcd, some invalid requests fail with Unknown or Unimplemented.
  bool requires_leader = false;  // This has no effect on a unary method.
};

inline constexpr Method kLeaseGrant{"/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant"};
inline constexpr Method kLeaseRevoke{"/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke"};
inline constexpr Method kAlarm{"/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm"};

// These constants are the user names that simulated clients use. The empty name means that the client does not
// log in. Every other user's password equals the user's name.
inline constexpr const char* kAnonymous = "";
inline constexpr const char* kRoot = "root";
inline constexpr const char* kWriter = "writer";
inline constexpr const char* kGuest = "guest";

// Returns true if `status` is the given error of etcd's API.
bool Is(const server::RpcStatus& status, kvsm::Error error);
// Returns true if a call with this status has certainly had no effect.
bool HadNoEffect(const server::RpcStatus& status);
// Returns true if the call has lacked a valid token. Api then logs in for later calls.
bool NeedsLogin(const server::RpcStatus& status);

class Api {
 public:
  // If the status is OK, `responses` has one element for a unary method. For a failed stream, it holds the responses
  // that arrived before the failure.
  template <typename Response>
  using Done = std::function<void(const server::RpcStatus& status, const std::vector<Response>& responses)>;
  using Requests = std::vector<const google::protobuf::Message*>;
  using AddResponse = std::function<google::protobuf::Message&()>;
  using Finish = std::function<void(const server::RpcStatus&)>;

  // The arguments outlive this object.
  Api(Context& context, ClientComputer& computer);
  ~Api();

  // Calls the member that is installed on `host` now. `done` runs once, in a separate scheduler task.
  template <typename Response>
  void Call(const Host& host, const std::string& user, const Method& method, const google::protobuf::Message& request,
            Done<Response> done) {
    auto responses = std::make_shared<std::vector<Response>>();
    Start(
        host, user, method, {&request},
        [responses]() -> google::protobuf::Message& { return responses->emplace_back(); },
        [responses, done = std::move(done)](const server::RpcStatus& status) { done(status, *responses); });
  }
  // Does the same for any type of response, and for a stream of several requests.
  void Start(const Host& host, const std::string& user, const Method& method, const Requests& requests,
             AddResponse add_response, Finish done);

  // Sends a plain HTTP request. `done` runs once, in a separate scheduler task: when the response is complete or has
  // failed, when `is_enough` returns true for the partial response, or at the timeout. `is_enough` may be null.
  void Fetch(HttpCall call, int64_t timeout_micros, std::function<void(const HttpResult&)> done,
             std::function<bool(const HttpResult&)> is_enough = nullptr);

  // Makes later calls avoid the JSON gateway.
  void UseOnlyGrpc() { uses_json_ = false; }
  // Makes later calls open new connections.
  void Reconnect() { channels_.clear(); }

  // Returns the auth token of `user`, or an empty string if the user has not logged in.
  std::string token(const ClusterRecord& cluster, const std::string& user) const;

 private:
  struct Channel;
  struct OpenFetch;
  using Login = std::pair<uint32_t, std::string>;  // A Login is a cluster's number and a user name.

  void CallOnChannel(const Host& host, const std::string& user, const Method& method,
                     const google::protobuf::Message& request, AddResponse add_response, Finish finish);
  void CallOnOwnConnection(const Host& host, const std::string& user, const Method& method, const Requests& requests,
                           AddResponse add_response, Finish finish);
  void LogIn(const Host& host, const std::string& user);

  Context& context_;
  TaskList& tasks_;
  runtime::Network& network_;
  std::map<Login, std::string> tokens_;
  std::set<Login> logging_in_;
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Channel>> channels_;  // The key is address and user.
  bool uses_json_ = true;
  uint64_t next_id_ = 1;
  std::map<uint64_t, std::shared_ptr<Channel>> channel_calls_;  // Each call keeps its channel alive.
  std::map<uint64_t, std::unique_ptr<OpenFetch>> fetches_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CLIENTS_API_H_
