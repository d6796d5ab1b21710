#include "server/member/monitoring/pages.h"

#include <iterator>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/etcd/service/member_id.h"
#include "server/member/member_monitor.h"
#include "server/member/members_page.h"

namespace lockstep::runtime {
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

// Builds the /members response, normally from the member table. The exception is a sole member that added a
// second voter and then restarted. It replays its log only once entries are committed, which now needs the
// second voter. But that voter cannot start until it learns its id from this response. To break the deadlock,
// the response lists the latest Raft configuration in the log instead.
//
// Such a response cannot say whether the second voter has run before and lost its files. That is safe for two
// reasons. First, every quorum includes this member. Second, the other voter has never been leader: this
// member's last log entry still has the same term as the entry that added that voter.
MembersPage Pages::ListMembers() const {
  MembersPage page = book_.ListMembers();
  const Log& log = node_.state().log;
  const ConfigurationEntry& entry = log.configuration();
  const MemberRecord& record = book_.record();
  const NodeSet members = entry.configuration.Members();
  // A joining member takes the id that has its peer URLs. If the table is older than the log, the configuration decides
  // which ids are still valid.
  if (book_.IsReplaying(node_.state()) || node_.state().applied_index < entry.index) {
    for (ListedMember& member : page.members) {
      if (!members.contains(NodeOf(member.id))) member.peer_urls.clear();
    }
  }
  const bool is_pair = members.size() == 2 && entry.configuration.voters == members && members.contains(record.self);
  if (!is_pair || entry.index <= log.base_index() || log.TermAt(entry.index) != log.TermAt(log.last_index()))
    return page;
  const NodeId newcomer = *std::prev(members.end());
  const auto address = record.addresses.find(newcomer);
  if (newcomer == record.self || newcomer.number <= page.last_number || address == record.addresses.end()) return page;
  if (log.ConfigurationAt(entry.index - 1).configuration.voters != NodeSet{record.self}) return page;
  page.members = {{MemberOf(record.self), settings_.name, settings_.peer_urls, settings_.client_urls},
                  {MemberOf(newcomer), "", {FormatUrl({settings_.listen_peers.front().is_secure, address->second})}}};
  return page;
}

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
    MembersPage page = ListMembers();
    KeepRequesterIfNeeded(node_.state(), request.query, page);
    return done({.content_type = "application/json", .body = EncodeMembersPage(page)});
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
