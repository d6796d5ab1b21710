// Interprets the head of an HTTP/1 request: its target, the headers that this server uses, and a WebSocket handshake.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP1_REQUEST_H_
#define LOCKSTEP_SERVER_HTTP_HTTP1_REQUEST_H_

#include <string>

#include "absl/status/statusor.h"
#include "server/http/http1_parser.h"
#include "server/http/http_options.h"

namespace lockstep::server {

struct Http1Request {
  HttpRequest request;  // InterpretRequest fills in everything except the body.
  bool expects_continue = false;
  std::string upgrade_response;  // Holds the complete 101 response if request.is_websocket is true.
};

// Errors: InvalidArgument for a malformed target, Host header or handshake, Unimplemented for an unsupported method.
absl::StatusOr<Http1Request> InterpretRequest(const Http1Message& head, const HttpOptions& options);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP1_REQUEST_H_
