#include "server/etcd/gateway/json_gateway.h"

#include <google/protobuf/descriptor.h>

#include <string>

#include "runtime/protos/descriptors.h"
#include "server/etcd/gateway/gateway_call.h"
#include "server/etcd/gateway/paths.h"

namespace lockstep::server {

bool JsonGateway::Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  const auto path = WithoutVersion(request.path);
  if (!path.has_value()) return false;
  const google::protobuf::MethodDescriptor* method = runtime::WirePool().FindMethodByName(std::string(MethodAt(*path)));
  const auto refuse = [&](HttpResponse response) {
    if (counted_ != nullptr) counted_->counters.CountResponse(response);
    reply->Respond(std::move(response));
    return true;
  };
  if (method == nullptr) return refuse({.status = 404, .body = "Not Found\n"});
  if (request.method != "POST" && !request.is_websocket) return refuse({.status = 405, .body = "Method Not Allowed\n"});
  std::make_shared<GatewayCall>(scheduler_, methods_, aside_, *method, reply)->Begin(request, counted_);
  return true;
}

}  // namespace lockstep::server
