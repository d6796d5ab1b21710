// Http1Parser parses one HTTP/1.0 or HTTP/1.1 message (RFC 9112) with Boost.Beast. Only http1_parser.cc includes Beast,
// because its headers are slow to compile.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP1_PARSER_H_
#define LOCKSTEP_SERVER_HTTP_HTTP1_PARSER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace lockstep::server {

struct Http1Message {
  std::string method;  // Only requests have a method and a target.
  std::string target;
  int status = 0;  // Only responses have a status and a reason.
  std::string reason;
  bool is_http_1_1 = false;
  bool keep_alive = false;
  bool upgrade = false;  // The message has an Upgrade header and lists it in Connection.
  // Header names are in lower case. Trailers are dropped.
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;  // The chunk framing has been removed from the body.
};

class Http1Parser {
 public:
  struct Limits {
    size_t head_bytes_max = 0;
    size_t body_bytes_max = 0;
  };
  static std::unique_ptr<Http1Parser> ForRequest(Limits limits);
  static std::unique_ptr<Http1Parser> ForResponse(Limits limits);
  virtual ~Http1Parser() = default;

  // Parses a prefix of `input` and removes it. The caller must pass the rest again, followed by any new bytes. The call
  // that reaches the end of the headers returns without parsing any of the body.
  // Errors: InvalidArgument if the message is malformed or its length is ambiguous, OutOfRange if the headers are too
  // large, ResourceExhausted if the body is too large. The parser is unusable after an error.
  virtual absl::Status Parse(std::string_view& input) = 0;
  // Reports the end of the input, which completes a response whose length was not stated.
  virtual void ParseEnd() = 0;

  virtual bool has_head() const = 0;
  virtual bool is_complete() const = 0;
  // Returns what has been parsed so far. The caller may move from it.
  Http1Message& message() { return message_; }

 private:
  Http1Message message_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP1_PARSER_H_
