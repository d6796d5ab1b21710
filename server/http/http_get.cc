#include "server/http/http_get.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

constexpr Http1Parser::Limits kLimits = {.head_bytes_max = 16 << 10, .body_bytes_max = 16 << 20};
constexpr size_t kReasonBytesMax = 500;  // Of an answer that is a refusal.

}  // namespace

HttpGet::HttpGet(runtime::Scheduler& scheduler, runtime::Network& network, const std::string& address,
                 const std::string& path, int64_t timeout_micros, Done done)
    : scheduler_(scheduler),
      address_(address),
      path_(path),
      timeout_micros_(timeout_micros),
      done_(std::move(done)),
      timeout_(scheduler),
      parser_(Http1Parser::ForResponse(kLimits)) {
  connection_ = network.Connect(address, *this);
  RestartTimeout();
}

void HttpGet::RestartTimeout() {
  timeout_.Set(timeout_micros_, [this] {
    End(absl::DeadlineExceededError(absl::StrCat(address_, ": no answer within the time allowed")));
  });
}

void HttpGet::OnConnected() {
  RestartTimeout();
  std::vector<runtime::SharedBytes> request;
  request.emplace_back(absl::StrCat("GET ", path_, " HTTP/1.1\r\nHost: ", address_, "\r\nConnection: close\r\n\r\n"));
  connection_->Write(std::move(request));
}

void HttpGet::OnBytes(size_t count) {
  if (done_ == nullptr) return;
  RestartTimeout();
  received_.append(space_.data(), count);
  std::string_view input = received_;
  const bool had_head = parser_->has_head();
  absl::Status status = parser_->Parse(input);
  if (status.ok() && !had_head && parser_->has_head()) status = parser_->Parse(input);
  received_.erase(0, received_.size() - input.size());
  if (!status.ok()) return End(absl::UnavailableError(absl::StrCat(address_, ": ", status.message())));
  if (parser_->is_complete()) OnResponse();
}

void HttpGet::OnClosed(const absl::Status& why) {
  if (done_ == nullptr) return;
  parser_->ParseEnd();
  if (parser_->is_complete()) return OnResponse();
  End(absl::UnavailableError(absl::StrCat(address_, ": ", why.message())));
}

void HttpGet::OnResponse() {
  Http1Message& response = parser_->message();
  if (response.status == 200) return End(std::move(response.body));
  const std::string why = response.body.substr(0, std::min(kReasonBytesMax, response.body.find('\n')));
  End(absl::UnavailableError(absl::StrCat(address_, " answers: HTTP/1.", response.is_http_1_1 ? "1 " : "0 ",
                                          response.status, " ", response.reason, why.empty() ? "" : ": ", why)));
}

void HttpGet::End(absl::StatusOr<std::string> result) {
  const Done done = std::exchange(done_, nullptr);
  if (done == nullptr) return;
  // Not within a call of the connection: the caller may end this object.
  scheduler_.RunAfter(0, lifetime_.Guard([done, result = std::move(result)] { done(result); }));
}

}  // namespace lockstep::server
