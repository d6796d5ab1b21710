#include "server/sim/member/clients/rpc_response.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "nlohmann/json.hpp"
#include "server/http/grpc_format.h"

namespace lockstep::sim::member {
namespace {

using server::RpcStatus;

constexpr int kNormalClosure = 1000;

RpcStatus TransportError(const HttpResult& result) {
  return {result.is_malformed ? RpcCode::kDataLoss : RpcCode::kUnavailable, result.error};
}

}  // namespace

RpcResponse DecodeGrpcResponse(const HttpResult& result) {
  RpcResponse response;
  server::GrpcMessageReader reader(result.body.size());
  // The reader's size limit is the size of the body, so it fails only for a message that has not arrived completely.
  const RpcStatus read = reader.Add(result.body, [&response](std::string_view message) {
    response.messages.emplace_back(message);
    return true;
  });
  if (!result.error.empty()) response.status = TransportError(result);
  if (!result.is_complete) return response;
  const auto code = result.headers.find("grpc-status");
  const auto text = result.headers.find("grpc-message");
  if (code == result.headers.end() || !read.ok() || reader.within_message()) {
    response.status = {RpcCode::kDataLoss, "the gRPC response lacks its status or a part of a message"};
  } else {
    response.status = {static_cast<RpcCode>(std::stoi(code->second)),
                       text == result.headers.end() ? "" : server::PercentDecode(text->second)};
  }
  return response;
}

RpcResponse DecodeGatewayResponse(const HttpResult& result, bool streams) {
  RpcResponse response;
  // The last line of an incomplete body may be incomplete too.
  const std::string body = result.is_complete ? result.body : result.body.substr(0, result.body.rfind('\n') + 1);
  for (const absl::string_view line : absl::StrSplit(body, '\n', absl::SkipEmpty())) {
    const auto json = nlohmann::json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
    if (!json.is_object()) {
      response.status = {result.status == 503 ? RpcCode::kUnavailable : RpcCode::kDataLoss, body};
      return response;
    }
    if (json.contains("error")) {
      const nlohmann::json& error = json.contains("code") ? json : json.at("error");
      const int code = error.contains("code") ? error.at("code") : error.at("grpc_code");
      response.status = {static_cast<RpcCode>(code), error.at("message")};
      return response;
    }
    response.messages.push_back(streams ? json.at("result").dump() : json.dump());
  }
  if (!result.error.empty()) {
    response.status = TransportError(result);
  } else if (result.close_code > kNormalClosure) {
    response.status = {RpcCode::kUnavailable, absl::StrCat("the WebSocket was closed with code ", result.close_code)};
  } else if (result.is_complete) {
    const bool is_whole = result.status == 200 && (streams || response.messages.size() == 1);
    response.status =
        is_whole ? RpcStatus() : RpcStatus{RpcCode::kDataLoss, "neither a response nor an error: " + body};
  }
  return response;
}

}  // namespace lockstep::sim::member
