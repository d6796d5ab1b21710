#include "server/http/http_access.h"

#include <algorithm>

namespace lockstep::runtime {
namespace {

bool Has(const std::vector<std::string>& list, const std::string& text) { return std::ranges::contains(list, text); }

// Returns `host` without its port, and without the brackets of an IPv6 address.
std::string NameOf(const std::string& host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  return host.substr(0, host.find(':'));
}

}  // namespace

HttpAccess CheckAccess(const HttpOptions& options, const HttpRequest& request) {
  const std::string name = NameOf(request.host);
  HttpAccess access;
  if (!request.encrypted && !options.hosts.empty() && !Has(options.hosts, name)) {
    access.answer = {.status = 421,
                     .body = "This server is not known as '" + name +
                             "'. Call it by a name in --host-whitelist, add this one there, or use https://.\n"};
    return access;
  }
  if (request.method == "OPTIONS" && !options.origins.empty()) access.answer.emplace();
  if (Has(options.origins, request.origin)) access.allowed_origin = request.origin;
  if (Has(options.origins, "*")) access.allowed_origin = "*";
  return access;
}

}  // namespace lockstep::runtime
