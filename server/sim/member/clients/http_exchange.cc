#include "server/sim/member/clients/http_exchange.h"

#include <utility>

namespace lockstep::sim::member {

std::unique_ptr<HttpExchange> HttpExchange::Start(runtime::Network& network, Choices& choices, HttpCall call,
                                                  Changed changed) {
  const Protocol protocol = call.protocol;
  std::unique_ptr<HttpExchange> exchange = protocol == Protocol::kHttp1 ? MakeHttp1Exchange(choices, std::move(call))
                                           : protocol == Protocol::kHttp2
                                               ? MakeHttp2Exchange(std::move(call))
                                               : MakeWebSocketExchange(choices, std::move(call));
  exchange->changed_ = std::move(changed);
  exchange->connection_ = network.Connect(exchange->call_.address, *exchange);
  return exchange;
}

void HttpExchange::Write(std::string bytes) {
  if (!bytes.empty()) connection_->Write({runtime::SharedBytes(std::move(bytes))});
}

void HttpExchange::RejectResponse(std::string why) {
  result_.error = std::move(why);
  result_.is_malformed = true;
}

void HttpExchange::OnBytes(size_t count) {
  if (result_.has_ended()) return;
  unparsed_.append(space_.data(), count);
  std::string_view rest = unparsed_;
  for (size_t before = SIZE_MAX; !rest.empty() && rest.size() < before && !result_.has_ended();) {
    before = rest.size();
    Receive(rest);
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  changed_(result_);
}

void HttpExchange::OnClosed(const absl::Status& why) {
  if (result_.has_ended()) return;
  result_.error = "closed: " + std::string(why.message());
  changed_(result_);
}

}  // namespace lockstep::sim::member
