#include "server/http/http_access.h"

#include <algorithm>

namespace lockstep::server {

HttpAccess CheckAccess(const HttpOptions& options, const HttpRequest& request, runtime::PortKind port) {
  HttpAccess access;
  if (!options.access.AllowsHost(request.host, port)) {
    access.answer = {
        .status = 421,
        .body = "This server is not known as '" + request.host +
                "'. Call it by one of its own URLs, add this name to --host-whitelist, or use https://.\n"};
  } else if (!options.access.AllowsOrigin(request.origin)) {
    access.answer = {.status = 403, .body = std::string(kForeignOrigin) + "\n"};
  } else {
    if (request.method == "OPTIONS") access.answer.emplace();
    access.allowed_origin = std::ranges::contains(options.access.origins, "*") ? "*" : request.origin;
  }
  return access;
}

}  // namespace lockstep::server
