#include "sim/member/json_call.h"

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "nlohmann/json.hpp"

namespace lockstep::sim::member {

using runtime::RpcCode;

JsonCall::JsonCall(runtime::Network& network, Request request, Done done)
    : request_(std::move(request)),
      done_(std::move(done)),
      parser_(runtime::Http1Parser::ForResponse({.head_bytes_max = 16 << 10, .body_bytes_max = 16 << 20})),
      connection_(network.Connect(request_.address, *this)) {}

void JsonCall::OnConnected() {
  std::string text = absl::StrCat("POST ", request_.path, " HTTP/1.1\r\nHost: ", request_.address, "\r\n");
  if (!request_.token.empty()) absl::StrAppend(&text, "Authorization: ", request_.token, "\r\n");
  absl::StrAppend(&text, "Content-Length: ", request_.body.size(), "\r\n\r\n", request_.body);
  connection_->Write({runtime::SharedBytes(std::move(text))});
}

void JsonCall::OnBytes(size_t count) {
  if (done_ == nullptr) return;
  unparsed_.append(space_.data(), count);
  std::string_view rest = unparsed_;
  for (size_t before = SIZE_MAX; !rest.empty() && rest.size() < before && !parser_->is_complete();) {
    before = rest.size();
    if (const absl::Status status = parser_->Parse(rest); !status.ok())
      return Finish({RpcCode::kDataLoss, status.ToString()});
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  const std::string& body = parser_->message().body;
  if (parser_->is_complete()) return Decode(body);
  if (request_.ends_at_first && body.find('\n') != std::string::npos) Decode(body.substr(0, body.find('\n')));
}

void JsonCall::Decode(const std::string& body) {
  if (parser_->message().status == 200 && !request_.streams) return Finish({}, {body});
  std::vector<std::string> messages;
  for (const absl::string_view line : absl::StrSplit(body, '\n', absl::SkipEmpty())) {
    const auto json = nlohmann::json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
    if (!json.is_object()) return Finish({RpcCode::kUnknown, body});
    if (!json.contains("result")) {
      const nlohmann::json& error = request_.streams && !json.contains("code") ? json.at("error") : json;
      const int code = error.contains("code") ? error.at("code") : error.at("grpc_code");
      return Finish({static_cast<RpcCode>(code), error.at("message")});
    }
    messages.push_back(json.at("result").dump());
  }
  Finish({}, messages);
}

void JsonCall::OnClosed(const absl::Status& why) { Finish({RpcCode::kUnavailable, std::string(why.message())}); }

void JsonCall::Finish(const runtime::RpcStatus& status, const std::vector<std::string>& messages) {
  if (done_ != nullptr) std::exchange(done_, nullptr)(status, messages);
}

}  // namespace lockstep::sim::member
