#include "server/member/member_book.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::server {

void MemberBook::KeepAddresses(std::map<NodeId, std::string> addresses,
                               std::map<NodeId, std::set<std::string>> other_addresses, std::set<NodeId> awaited,
                               runtime::Completion done) {
  record_.other_addresses = std::move(other_addresses);
  record_.awaited = std::move(awaited);
  record_.addresses = std::move(addresses);
  writer_.Save(std::move(done));
}

void MemberBook::MarkUsers() {
  if (!users_marked_.has_value()) users_marked_ = MarkFlag(env_, settings_.data_dir, &MemberRecord::has_users);
}

absl::Status MemberBook::KeepHasUsers() {
  MarkUsers();
  if (!std::exchange(record_.has_users, true)) writer_.Save(nullptr);
  return *users_marked_;
}

void MemberBook::KeepHasZnodes(runtime::Completion done) {
  if (!std::exchange(record_.has_znodes, true)) writer_.Save(std::move(done));
}

absl::Status MemberBook::KeepHasLogNow() {
  if (std::exchange(record_.has_log, true)) return absl::OkStatus();
  // A write in the background would use the same temporary file.
  if (saved().ok() && WriteMemberFile(env_, settings_.data_dir, record_).ok()) return absl::OkStatus();
  return MarkFlag(env_, settings_.data_dir, &MemberRecord::has_log);
}

void MemberBook::KeepHasLog(runtime::Completion done) {
  if (std::exchange(record_.has_log, true)) return done(absl::OkStatus());
  writer_.Save([this, done = std::move(done)](const absl::Status& status) {
    status.ok() ? done(status) : writer_.Mark(&MemberRecord::has_log, done);
  });
}

void MemberBook::ForgetSessionsToEnd(runtime::Completion done) {
  record_.has_sessions_to_end = false;
  writer_.Unmark(&MemberRecord::has_sessions_to_end, std::move(done));
}

bool MemberBook::IsReplaying(const State& state) const {
  return state.applied_index < std::min(replay_end_, state.log.last_index()) ||
         machine_.state()->members().last_number() < record_.self.number;
}

bool MemberBook::IsPublished() const {
  const auto self = table().find(MemberOf(record_.self));
  return self != table().end() && self->second.name() == settings_.name &&
         std::equal(self->second.clienturls().begin(), self->second.clienturls().end(), settings_.client_urls.begin(),
                    settings_.client_urls.end());
}

bool MemberBook::CanBeShown() const {
  const auto self = table().find(MemberOf(record_.self));
  return self == table().end() ? !table().empty() : !self->second.clienturls().empty();
}

MembersPage MemberBook::ListMembers() const {
  MembersPage page{.cluster_id = record_.cluster_id, .last_number = machine_.state()->members().last_number()};
  for (const auto& [id, member] : table()) {
    page.members.push_back({.id = id,
                            .name = member.name(),
                            .peer_urls = {member.peerurls().begin(), member.peerurls().end()},
                            .client_urls = {member.clienturls().begin(), member.clienturls().end()},
                            .is_learner = member.islearner()});
  }
  return page;
}

MembersPage MemberBook::ListKnownMembers(const State& state) const {
  MembersPage page = ListMembers();
  const NodeSet members = state.configuration().Members();
  if (!IsReplaying(state) && state.applied_index >= state.log.configuration().index) return page;
  for (const auto& [id, address] : record_.addresses) {
    // A page implies the removal of the lower numbers that it omits, which only the log can confirm.
    if (id.number <= page.last_number || members.empty() || id > *std::prev(members.end())) continue;
    ListedMember& member = page.members.emplace_back(ListedMember{.id = MemberOf(id)});
    if (id == record_.self) {
      member = {member.id, settings_.name, settings_.peer_urls, settings_.client_urls};
    } else if (record_.awaited.contains(id)) {
      member.peer_urls = {FormatUrl({settings_.listen_peers.front().is_secure, address})};
    }
  }
  // A joining member takes the id that has its peer URLs, and the log decides which ids are still valid.
  for (ListedMember& member : page.members) {
    if (!members.contains(NodeOf(member.id))) member.peer_urls.clear();
  }
  return page;
}

std::string MemberBook::NameOf(NodeId member) const {
  const auto listed = table().find(MemberOf(member));
  const auto known = record_.addresses.find(member);
  const std::string name = listed == table().end() || listed->second.name().empty()
                               ? absl::StrCat("member ", HexId(member))
                               : listed->second.name();
  return known == record_.addresses.end() ? name : absl::StrCat(name, " (", known->second, ")");
}

absl::Status MemberBook::CheckMember(const runtime::Connection& connection) const {
  absl::Status last = absl::PermissionDeniedError("no member is known");
  for (const auto& [id, address] : record_.addresses) {
    last = connection.CheckHost(address);
    if (last.ok()) break;
  }
  return last;
}

}  // namespace lockstep::server
