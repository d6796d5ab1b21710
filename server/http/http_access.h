// HttpAccess: which requests for pages are answered, and which web pages may read the answers.
//
// A browser lets any web page send requests to any server that its user can reach. Two things hold a strange page off:
// it cannot read an answer that does not name its origin (CORS), and a server that knows its own names refuses requests
// that call it by the strange page's, whose address has been changed to the server's (DNS rebinding, CVE-2018-5702).
// With TLS a certificate says the latter already.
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
  // Of a request that is for no page: one that calls the server by a name that is not among HttpOptions::hosts (empty:
  // any will do), or OPTIONS, with which browsers ask beforehand. Nothing: its page is to be asked.
  std::optional<HttpResponse> answer;
  // Whose pages may read the answer, of HttpOptions::origins ("*": everybody's); empty: the answer says nothing of it.
  std::string allowed_origin;
};
HttpAccess CheckAccess(const HttpOptions& options, const HttpRequest& request);

// What an answer says beside the origin, by lower-case names.
inline constexpr std::string_view kAllowOrigin = "access-control-allow-origin";
inline constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kAllowMore = {
    {{"access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE"},
     {"access-control-allow-headers", "accept, content-type, authorization"}}};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_HTTP_HTTP_ACCESS_H_
