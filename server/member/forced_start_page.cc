#include "server/member/forced_start_page.h"

#include <memory>

#include "absl/strings/str_cat.h"

namespace lockstep::server {

ForcedStartPage::ForcedStartPage(MemberEnvironment& env)
    : text_(absl::StrCat(kPrefix, env.entropy().Draw(), "\n")),
      service_{.clock = env.clock(),
               .scheduler = env.scheduler(),
               .methods = no_methods_,
               .pages =
                   [this](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
                     if (request.path == kPath) return reply->Respond({.body = text_});
                     reply->Respond({.status = 503, .body = "this member is starting with --force-new-cluster\n"});
                   },
               // The page reveals nothing, and the others may know this member by any name.
               .options = {.access = {.hosts = {"*"}}},
               .counters = {}},
      server_(service_) {}

absl::Status ForcedStartPage::Listen(runtime::Network& network, const Settings& settings) {
  if (!settings.has_peer_port) return absl::OkStatus();
  for (const Url& url : settings.listen_peers) {
    if (const auto address = server_.Listen(network, url.address, url.is_secure); !address.ok())
      return address.status();
  }
  return absl::OkStatus();
}

}  // namespace lockstep::server
