// HttpGet: one page of another server's, by HTTP/1.1.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_GET_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_GET_H_

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "runtime/network.h"
#include "server/http/http1_parser.h"

namespace lockstep::server {

class HttpGet final : private runtime::ConnectionHandler {
 public:
  // The body of a response of status 200. Errors: Unavailable, DeadlineExceeded.
  using Done = std::function<void(absl::StatusOr<std::string>)>;

  // Asks `address` for `path`. `done` hears of the end, later and once; ending this object before is the end of it.
  // Connecting may take `timeout_micros`, and so may each further part of the response.
  HttpGet(runtime::Scheduler& scheduler, runtime::Network& network, const std::string& address, const std::string& path,
          int64_t timeout_micros, Done done);
  ~HttpGet() override { lifetime_.End(); }

 private:
  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override;
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override;
  void RestartTimeout();
  void OnResponse();
  void End(absl::StatusOr<std::string> result);

  runtime::Scheduler& scheduler_;
  const std::string address_;
  const std::string path_;
  const int64_t timeout_micros_;
  Done done_;
  runtime::Timer timeout_;
  runtime::Lifetime lifetime_;
  std::unique_ptr<runtime::Connection> connection_;
  std::array<char, 16384> space_{};
  std::string received_;  // The bytes that parser_ has not consumed.
  const std::unique_ptr<Http1Parser> parser_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_GET_H_
