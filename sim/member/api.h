// Api makes calls to the client ports of simulated members, as gRPC over HTTP/2 or as JSON over HTTP/1.1.
//
// All gRPC calls of a user to one address share a connection. A user logs in when a response asks for it.
#ifndef LOCKSTEP_SIM_MEMBER_API_H_
#define LOCKSTEP_SIM_MEMBER_API_H_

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
#include "runtime/memory/memory_network.h"
#include "server/rpc/rpc.h"
#include "sim/member/context.h"
#include "sim/member/host.h"

namespace lockstep::sim::member {

struct Method {
  enum class Kind : uint8_t { kUnary, kWholeStream, kFirstOfStream };

  const char* grpc_name;  // It is null for streams, which go through the gateway.
  const char* json_path;
  Kind kind = Kind::kUnary;
};

// Each user's password is the user's name.
inline constexpr const char* kAnonymous = "";
inline constexpr const char* kRoot = "root";
inline constexpr const char* kWriter = "writer";
inline constexpr const char* kGuest = "guest";

// Returns true if `status` is the given error of etcd's API.
bool Is(const runtime::RpcStatus& status, kvsm::Error error);
// Returns true if a call with this status has certainly had no effect.
bool HadNoEffect(const runtime::RpcStatus& status);

class Api {
 public:
  // `responses` is empty unless the status is OK, and has one element for a unary method.
  template <typename Response>
  using Done = std::function<void(const runtime::RpcStatus& status, const std::vector<Response>& responses)>;

  explicit Api(Context& context);
  ~Api();

  // Calls the member that is installed on `host` now. `done` runs once, in a task of its own.
  template <typename Response>
  void Call(const Host& host, const std::string& user, const Method& method, const google::protobuf::Message& request,
            Done<Response> done) {
    auto responses = std::make_shared<std::vector<Response>>();
    Start(
        host, user, method, request, [responses]() -> google::protobuf::Message& { return responses->emplace_back(); },
        [responses, done = std::move(done)](const runtime::RpcStatus& status) { done(status, *responses); });
  }

  bool has_token(const ClusterRecord& cluster, const std::string& user) const {
    return tokens_.contains({cluster.number, user});
  }

 private:
  struct OpenCall;
  struct Channel;
  using AddResponse = std::function<google::protobuf::Message&()>;
  using Login = std::pair<uint32_t, std::string>;  // It consists of a cluster's number and a user.

  void Start(const Host& host, const std::string& user, const Method& method, const google::protobuf::Message& request,
             AddResponse add_response, std::function<void(const runtime::RpcStatus&)> done);
  void Finish(uint64_t id, const runtime::RpcStatus& status);
  void LogIn(const Host& host, const std::string& user);

  Context& context_;
  runtime::MemoryHost network_;
  std::map<Login, std::string> tokens_;
  std::set<Login> logging_in_;
  std::map<std::pair<std::string, std::string>, std::shared_ptr<Channel>> channels_;  // The key is address and user.
  uint64_t next_call_ = 1;
  std::map<uint64_t, std::unique_ptr<OpenCall>> calls_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_API_H_
