// JsonGateway: gRPC's calls as JSON over plain HTTP, at the paths and in the form of etcd's gateway.
//
//     POST /v3/kv/range {"key":"Zm9v"}  -->  /etcdserverpb.KV/Range  -->  {"header":{...},"kvs":[...],"count":"1"}
//
// What messages look like comes from the descriptors linked into the program; what a call means is the methods' matter.
// A slow client of a stream is not sent more than it takes: the service sees that as it does with gRPC.
// Every path also accepts a WebSocket, over which each request and each response is one message.
#ifndef LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_GATEWAY_H_
#define LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_GATEWAY_H_

#include <functional>
#include <memory>
#include <utility>

#include "runtime/clock.h"
#include "server/http/http_pages.h"
#include "server/rpc/rpc.h"

namespace lockstep::server {

struct HttpService;

class JsonGateway {
 public:
  // Does `work` where it holds up nobody, then `done` on the host's thread.
  using Aside = std::function<void(std::function<void()> work, std::function<void()> done)>;

  // Both outlive the calls. `aside` is for long messages, whose JSON takes long to read and to write; null: there is no
  // such place.
  JsonGateway(runtime::Scheduler& scheduler, const RpcMethods& methods, Aside aside = nullptr)
      : scheduler_(scheduler), methods_(methods), aside_(std::move(aside)) {}

  // From now on, calls are counted with the gRPC calls of `service`, which must outlive them.
  void CountIn(HttpService& service) { counted_ = &service; }

  // Answers, now or later, if the path is in the gateway's part of the world; returns whether it is. A call ends with
  // gRPC's code and text, and the HTTP status that etcd has for that code.
  bool Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply);

 private:
  runtime::Scheduler& scheduler_;
  const RpcMethods& methods_;
  const Aside aside_;
  HttpService* counted_ = nullptr;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_GATEWAY_JSON_GATEWAY_H_
