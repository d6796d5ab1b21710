// HttpAccess decides which HTTP requests are served, and which web origins may read the responses.
//
// A browser lets any web page send requests to any server that its user can reach. There are two defences against an
// untrusted page. It cannot read a response that does not allow its origin (CORS). The server also refuses requests for
// an unknown host name, which stops a page that points its own name at the server's address (DNS rebinding,
// CVE-2018-5702). With TLS, the browser's certificate check already stops DNS rebinding.
#ifndef LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_
#define LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/http/http_options.h"

namespace lockstep::runtime {

struct HttpAccess {
  // Holds the immediate response to a CORS preflight (OPTIONS), or to a request for a host that is not in
  // HttpOptions::hosts (an empty list allows any host). If `answer` is unset, the request goes to its handler.
  std::optional<HttpResponse> answer;
  // Holds the entry of HttpOptions::origins that may read the response ("*" for all). If it is empty, no CORS headers
  // are sent.
  std::string allowed_origin;
};
HttpAccess CheckAccess(const HttpOptions& options, const HttpRequest& request);

// The names of the CORS response headers are in lower case.
inline constexpr std::string_view kAllowOrigin = "access-control-allow-origin";
inline constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kAllowMore = {
    {{"access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE"},
     {"access-control-allow-headers", "accept, content-type, authorization"}}};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_
