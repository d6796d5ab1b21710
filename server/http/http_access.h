// HttpAccess applies the rule of runtime/web_access.h to a request, and lets the allowed pages read the response
// (CORS).
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/http/http_options.h"

namespace lockstep::server {

struct HttpAccess {
  // Holds a refusal, or the response to a CORS preflight (OPTIONS). If it is unset, the request goes to its handler.
  std::optional<HttpResponse> answer;
  // Holds the origin that may read the response ("*" for all). If it is empty, no CORS headers are sent.
  std::string allowed_origin;
};
HttpAccess CheckAccess(const HttpOptions& options, const HttpRequest& request, runtime::PortKind port);

inline constexpr const char* kForeignOrigin =
    "This server refuses requests from web pages. Add the value of the Origin header to --cors, or send no such "
    "header.";

// The names of the CORS response headers are in lower case.
inline constexpr std::string_view kAllowOrigin = "access-control-allow-origin";
inline constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kAllowMore = {
    {{"access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE"},
     {"access-control-allow-headers", "accept, content-type, authorization"}}};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_
