// JsonCall is one call through the JSON gateway, over an HTTP/1.1 connection of its own.
#ifndef LOCKSTEP_SIM_MEMBER_JSON_CALL_H_
#define LOCKSTEP_SIM_MEMBER_JSON_CALL_H_

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/network.h"
#include "server/http/http1_parser.h"
#include "server/rpc/rpc.h"

namespace lockstep::sim::member {

class JsonCall final : private runtime::ConnectionHandler {
 public:
  // It receives the JSON of each response message. It is called at most once, and must not destroy the call.
  using Done = std::function<void(const runtime::RpcStatus& status, const std::vector<std::string>& messages)>;

  struct Request {
    std::string address;
    std::string path;
    std::string token;
    std::string body;
    bool streams = false;        // The response is a sequence of messages.
    bool ends_at_first = false;  // The call ends when the first of them has arrived.
  };

  JsonCall(runtime::Network& network, Request request, Done done);

 private:
  void OnConnected() override;
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override;
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override;
  void Decode(const std::string& body);
  void Finish(const runtime::RpcStatus& status, const std::vector<std::string>& messages = {});

  const Request request_;
  Done done_;
  const std::unique_ptr<runtime::Http1Parser> parser_;
  std::array<char, 4096> space_{};
  std::string unparsed_;
  const std::unique_ptr<runtime::Connection> connection_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_JSON_CALL_H_
