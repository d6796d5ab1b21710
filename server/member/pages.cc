#include "server/member/pages.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/member/members_page.h"

namespace lockstep::runtime {

void Pages::Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  const auto done = [&reply](HttpResponse response) { reply->Respond(std::move(response)); };
  if (request.method != "GET" && request.method != "HEAD") {
    return done({.status = 405, .body = "Method Not Allowed\n"});
  }
  if (health_.Serve(request, reply)) return;
  if (request.path == "/metrics") {
    return done({.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics_.Write()});
  }
  if (request.path == "/members") {
    return done({.content_type = "application/json", .body = EncodeMembersPage(book_.ListMembers())});
  }
  if (request.path.starts_with("/recording")) {
    return done(env_.ServeRecordingPage(settings_.data_dir + "/member/recording", request));
  }
  if (request.path == "/version") {
    const std::string& version = settings_.advertised_version;
    const std::string minor = version.substr(0, version.rfind('.'));
    return done({.content_type = "application/json",
                 .body = absl::StrCat(R"({"etcdserver":")", version, R"(","etcdcluster":")", minor, R"(.0"})")});
  }
  done({.status = 404, .body = "404 page not found\n"});
}

}  // namespace lockstep::runtime
