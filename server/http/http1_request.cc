#include "server/http/http1_request.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "server/http/grpc_format.h"
#include "server/http/websocket.h"

namespace lockstep::server {
namespace {

// Returns the value of the first header called `name`, or an empty string.
std::string Header(const Http1Message& head, std::string_view name) {
  for (const auto& [key, value] : head.headers) {
    if (key == name) return value;
  }
  return "";
}

// Splits the values of all headers called `name` at `separator`, and returns the elements.
std::vector<std::string> HeaderList(const Http1Message& head, std::string_view name, char separator) {
  std::vector<std::string> elements;
  for (const auto& [key, value] : head.headers) {
    if (key != name) continue;
    for (const absl::string_view element : absl::StrSplit(value, separator, absl::SkipWhitespace())) {
      elements.emplace_back(absl::StripAsciiWhitespace(element));
    }
  }
  return elements;
}

// Sets the path and query. An absolute URL also replaces the Host header (RFC 9112, section 3.2.2).
absl::Status ReadTarget(const std::string& target, HttpRequest& request) {
  size_t begin = 0;
  if (absl::StartsWithIgnoreCase(target, "http://") || absl::StartsWithIgnoreCase(target, "https://")) {
    const size_t authority = target.find("//") + 2;
    begin = std::min(target.find_first_of("/?", authority), target.size());
    request.host = target.substr(authority, begin - authority);
    if (request.host.empty() || request.host.contains('@')) {
      return absl::InvalidArgumentError("the request's URL must name a host and no user");
    }
  } else if (!target.starts_with('/') && (target != "*" || request.method != "OPTIONS")) {
    return absl::InvalidArgumentError("the request's target must be a path or an absolute URL");
  }
  const size_t query = std::min(target.find('?', begin), target.size());
  request.path = query == begin ? "/" : target.substr(begin, query - begin);
  if (query < target.size()) request.query = target.substr(query + 1);
  return absl::OkStatus();
}

absl::Status ReadHandshake(const Http1Message& head, const HttpOptions& options, Http1Request& out) {
  HttpRequest& request = out.request;
  const std::optional<std::string> accept = WebSocketAccept(Header(head, "sec-websocket-key"));
  if (!accept.has_value() || Header(head, "sec-websocket-version") != "13") {
    return absl::InvalidArgumentError("a WebSocket needs a Sec-WebSocket-Key and Sec-WebSocket-Version: 13");
  }
  // A browser cannot set the Authorization header on a WebSocket, so the token may come in a cookie. Any web page can
  // make the browser send that cookie, so it is accepted only from origins that are allowed by name, not by "*".
  const bool is_trusted = request.origin.empty() || std::ranges::contains(options.access.origins, request.origin);
  for (const std::string& cookie : HeaderList(head, "cookie", ';')) {
    absl::string_view value = cookie;
    if (is_trusted && request.token.empty() && absl::ConsumePrefix(&value, "token="))
      request.token = std::string(value);
  }
  const std::vector<std::string> protocols = HeaderList(head, "sec-websocket-protocol", ',');
  const bool is_bearer = !protocols.empty() && protocols[0] == "Bearer";
  if (is_bearer && protocols.size() > 1) request.token = protocols[1];
  request.is_websocket = true;
  out.upgrade_response = absl::StrCat(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n",
      "Sec-WebSocket-Accept: ", *accept, is_bearer ? "\r\nSec-WebSocket-Protocol: Bearer" : "", "\r\n\r\n");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Http1Request> InterpretRequest(const Http1Message& head, const HttpOptions& options) {
  Http1Request out;
  HttpRequest& request = out.request;
  request.method = head.method;
  if (head.method != "GET" && head.method != "HEAD" && head.method != "POST" && head.method != "OPTIONS") {
    return absl::UnimplementedError("Method Not Allowed");
  }
  const auto is_host = [](const auto& header) { return header.first == "host"; };
  const auto hosts = std::count_if(head.headers.begin(), head.headers.end(), is_host);
  if (hosts > 1) return absl::InvalidArgumentError("the request has more than one Host header");
  if (hosts == 0 && head.is_http_1_1) return absl::InvalidArgumentError("an HTTP/1.1 request needs a Host header");
  request.host = Header(head, "host");
  request.origin = Header(head, "origin");
  request.token = Header(head, "authorization");
  if (request.token.empty()) request.token = Header(head, "token");
  request.has_leader = Header(head, "grpc-metadata-hasleader") == "true" || Header(head, "hasleader") == "true";
  if (const auto timeout = Header(head, "grpc-timeout"); !timeout.empty()) {
    request.timeout_micros = ParseGrpcTimeout(timeout);
    request.has_malformed_timeout = !request.timeout_micros.has_value();
  }
  out.expects_continue = head.is_http_1_1 && absl::EqualsIgnoreCase(Header(head, "expect"), "100-continue");
  if (absl::Status status = ReadTarget(head.target, request); !status.ok()) return status;
  if (head.upgrade && head.is_http_1_1 && head.method == "GET" &&
      absl::EqualsIgnoreCase(Header(head, "upgrade"), "websocket")) {
    if (absl::Status status = ReadHandshake(head, options, out); !status.ok()) return status;
  }
  return out;
}

}  // namespace lockstep::server
