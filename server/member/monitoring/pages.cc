#include "server/member/monitoring/pages.h"

#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/etcd/service/member_id.h"
#include "server/member/member_addresses.h"
#include "server/member/members_page.h"

namespace lockstep::server {
namespace {

// Adds the requesting member back to the /members response if the cluster may still need it for a quorum. A member
// that checks whether it has been removed puts its id in the query, and exits if the response shows its removal.
// It must therefore stay listed until the Raft configuration without it is committed.
void KeepRequesterIfNeeded(const State& state, const std::string& query, MembersPage& page) {
  constexpr std::string_view kPrefix = "member=";
  uint64_t requester = 0;
  if (!query.starts_with(kPrefix) || !absl::SimpleAtoi(query.substr(kPrefix.size()), &requester)) return;
  if (ShowsRemoval(page, requester) && MayBeNeeded(state, NodeOf(requester)))
    page.members.emplace_back().id = requester;
}

}  // namespace

void Pages::Serve(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  const auto done = [&reply](HttpResponse response) { reply->Respond(std::move(response)); };
  // A port without the JSON gateway lacks its paths for every method, as in etcd.
  if (request.method != "GET" && request.method != "HEAD" && !request.path.starts_with("/v3")) {
    return done({.status = 405, .body = "Method Not Allowed\n"});
  }
  if (health_.Serve(request, reply)) return;
  if (request.path == "/metrics") {
    return done({.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics_.Write()});
  }
  if (request.path == "/members") {
    MembersPage page = book_.ListKnownMembers(node_.state());
    KeepRequesterIfNeeded(node_.state(), request.query, page);
    const MemberRecord& record = book_.record();
    if (record.addresses.contains(record.self)) page.registered_address = record.addresses.at(record.self);
    return done({.content_type = "application/json", .body = EncodeMembersPage(page)});
  }
  if (request.path.starts_with("/recording")) return ServeRecording(request, reply);
  if (request.path == "/version") {
    const std::string& version = settings_.advertised_version;
    const std::string minor = MinorVersionOf(version);
    return done({.content_type = "application/json",
                 .body = absl::StrCat(R"({"etcdserver":")", version, R"(","etcdcluster":")", minor, R"(","storage":")",
                                      minor, R"("})")});
  }
  done({.status = 404, .body = "404 page not found\n"});
}

void Pages::ServeRecording(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
  constexpr size_t kRequestsMax = 16;
  if (recording_replies_.size() == kRequestsMax) {
    return reply->Respond({.status = 503, .body = "too many requests wait for the recording's disk: try again\n"});
  }
  const auto response = std::make_shared<HttpResponse>();
  const auto read = [this, response, asked = HttpRequest{.path = request.path, .query = request.query}] {
    *response = env_.ServeRecordingPage(settings_.data_dir + "/member/recording", asked);
  };
  // Only this thread may own the reply, and an executor's thread may be the last to hold a callback.
  recording_replies_.push_back(reply);
  reader_->Run(read, [this, response] {
    const std::shared_ptr<HttpReply> first = std::move(recording_replies_.front());
    recording_replies_.pop_front();
    first->Respond(std::move(*response));
  });
}

}  // namespace lockstep::server
