#include "server/member/join.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "kvsm/members.h"
#include "runtime/group/data_directory.h"
#include "runtime/remedy.h"
#include "server/etcd/service/member_id.h"

namespace lockstep::server {
namespace {

std::string PeerUrl(const Settings& settings, const std::string& address) {
  return FormatUrl({settings.listen_peers.front().is_secure, address});
}

std::string AddressOf(const ListedMember& member) {
  if (member.peer_urls.empty()) return "";
  const auto url = ParseUrl(member.peer_urls.front());
  return url.ok() ? url->address : "";
}

MemberRecord MakeRecord(const Settings& settings, uint64_t cluster, const std::vector<ListedMember>& members,
                        uint64_t self) {
  MemberRecord record{.cluster_id = cluster, .self = NodeOf(self), .name = settings.name};
  for (const ListedMember& member : members) {
    const std::string& first = record.addresses[NodeOf(member.id)] = AddressOf(member);
    std::set<std::string> others = AddressesOf(member.peer_urls);
    // The operator may know better than a mistyped table, whose correction may need this member's vote.
    const auto named = settings.initial_cluster.find(member.name);
    if (named != settings.initial_cluster.end() && member.id != self) others.merge(AddressesOf(named->second));
    others.erase(first);
    if (!others.empty()) record.other_addresses[NodeOf(member.id)] = std::move(others);
  }
  return record;
}

}  // namespace

std::set<std::string> AddressesOf(const std::vector<std::string>& urls) {
  std::set<std::string> addresses;
  for (const std::string& text : urls) {
    if (const auto url = ParseUrl(text); url.ok()) addresses.insert(url->address);
  }
  return addresses;
}

std::vector<ListedMember> Founders(const Settings& settings) {
  std::vector<ListedMember> members;
  for (const auto& [name, urls] : settings.initial_cluster) {
    members.push_back(
        {.id = kvsm::MemberId(static_cast<uint32_t>(members.size()) + 1, 0), .name = name, .peer_urls = urls});
  }
  return members;
}

std::vector<ListedMember> Founders(const Settings& settings, const MemberRecord& record) {
  if (record.cluster_id == FoundedClusterId(settings)) return Founders(settings);
  std::vector<ListedMember> members;
  for (const auto& [id, address] : record.addresses) {
    members.push_back({.id = kvsm::MemberId(id.number, id.incarnation),
                       .name = id == record.self ? settings.name : "",
                       .peer_urls = {PeerUrl(settings, address)}});
  }
  // A sole founder may have moved since a first start that failed, and no other member relies on the recorded address.
  if (members.size() == 1 && settings.names_peer_urls) members.front().peer_urls = settings.peer_urls;
  return members;
}

Configuration FoundingConfiguration(const Settings& settings) {
  Configuration configuration;
  for (const ListedMember& member : Founders(settings)) configuration.voters.insert(NodeOf(member.id));
  return configuration;
}

Configuration FoundingConfiguration(const Settings& settings, const MemberRecord& record) {
  if (record.cluster_id == FoundedClusterId(settings)) return FoundingConfiguration(settings);
  Configuration configuration;
  configuration.voters.insert(record.self);
  for (const auto& [id, address] : record.addresses) configuration.voters.insert(id);
  return configuration;
}

MemberRecord RecordOfFounding(const Settings& settings) {
  const std::vector<ListedMember> members = Founders(settings);
  const auto self = std::find_if(members.begin(), members.end(),
                                 [&](const ListedMember& member) { return member.name == settings.name; });
  MemberRecord record = MakeRecord(settings, FoundedClusterId(settings), members, self->id);
  record.is_founder = true;
  return record;
}

absl::StatusOr<MemberRecord> RecordOfJoining(const Settings& settings, const MembersPage& page) {
  for (const ListedMember& member : page.members) {
    std::vector<std::string> urls = member.peer_urls;
    std::sort(urls.begin(), urls.end());
    if (urls != settings.peer_urls) continue;
    if (!member.client_urls.empty()) {
      return runtime::WithRemedy(absl::FailedPreconditionError(absl::StrFormat(
                                     "member %x has been started before, and its files are not in %s. If they "
                                     "are lost, remove it (etcdctl member remove %x) and add it again",
                                     member.id, settings.data_dir, member.id)),
                                 {runtime::Remedy::Action::kRepairFiles});
    }
    return MakeRecord(settings, page.cluster_id, page.members, member.id);
  }
  if (std::ranges::any_of(page.members, [](const ListedMember& member) { return member.peer_urls.empty(); })) {
    return runtime::WithRemedy(
        absl::FailedPreconditionError(absl::StrCat(
            "the member that has answered is still replaying its log, and cannot tell who has the peer URLs ",
            absl::StrJoin(settings.peer_urls, ","), ": start a majority of the members, and then this one again")),
        {runtime::Remedy::Action::kRepeat});
  }
  return runtime::WithRemedy(absl::FailedPreconditionError(absl::StrCat(
                                 "the cluster has no member with the peer URLs ",
                                 absl::StrJoin(settings.peer_urls, ","), ": add it first (etcdctl member add ",
                                 settings.name, " --peer-urls=", absl::StrJoin(settings.peer_urls, ","), ")")),
                             {runtime::Remedy::Action::kAddMember});
}

absl::StatusOr<MemberRecord> RecordOfJoining(const Settings& settings, const std::vector<MembersPage>& pages) {
  const auto is_used = [&pages](uint64_t cluster, uint64_t id) {
    return std::ranges::any_of(pages, [&](const MembersPage& page) {
      if (page.cluster_id != cluster) return false;
      const auto listed = std::ranges::find(page.members, id, &ListedMember::id);
      return listed == page.members.end() ? ShowsRemoval(page, id) : !listed->client_urls.empty();
    });
  };
  absl::Status refusal;
  for (const MembersPage& page : pages) {
    auto record = RecordOfJoining(settings, page);
    if (record.ok() && !is_used(record->cluster_id, MemberOf(record->self))) return record;
    if (!record.ok()) refusal = record.status();
  }
  if (!refusal.ok()) return refusal;
  return runtime::WithRemedy(
      absl::FailedPreconditionError("the members disagree about who has these peer URLs: try again in a moment"),
      {runtime::Remedy::Action::kRepeat});
}

absl::Status CheckNotBootstrapped(const Settings& settings, const MembersPage& page) {
  if (page.cluster_id != FoundedClusterId(settings)) return absl::OkStatus();
  const uint64_t self = kvsm::MemberId(RecordOfFounding(settings).self.number, 0);
  const auto listed = std::find_if(page.members.begin(), page.members.end(),
                                   [self](const ListedMember& member) { return member.id == self; });
  const bool is_known = listed != page.members.end() && !listed->client_urls.empty();
  // Founders are added in the order of their numbers: where a later one is, this one has been.
  const bool was_removed =
      listed == page.members.end() && std::any_of(page.members.begin(), page.members.end(),
                                                  [self](const ListedMember& member) { return member.id > self; });
  if (!is_known && !was_removed) return absl::OkStatus();
  return runtime::WithRemedy(
      absl::FailedPreconditionError(absl::StrFormat(
          "member %x has already been bootstrapped, and its files are not in %s. If they are lost, remove "
          "it (etcdctl member remove %x), add it again, and start it with --initial-cluster-state=existing",
          self, settings.data_dir, self)),
      {runtime::Remedy::Action::kRepairFiles});
}

absl::StatusOr<std::optional<MemberRecord>> RememberMember(MemberEnvironment& env, const Settings& settings) {
  auto record = ReadMemberFile(env, settings.data_dir);
  if (!record.ok() || !record->has_value() || !(*record)->is_founder) return record;
  const absl::Status flags = CheckInitialCluster(settings);
  if (flags.ok() && !settings.joins && (*record)->cluster_id == FoundedClusterId(settings)) return record;
  if (!settings.names_cluster || !settings.initial_cluster.contains(settings.name)) return record;
  if (!flags.ok() && !settings.names_peer_urls) return record;
  const std::string folder = settings.data_dir + "/member";
  const auto has_files = env.Exists(folder);
  if (!has_files.ok()) return has_files.status();
  if (*has_files) {
    auto files = env.OpenDirectory(folder);
    if (!files.ok()) return files.status();
    const auto founding = runtime::ReadFounding(**files);
    // What is wrong with the files, the node says when it opens them.
    if (!founding.ok() || founding->formed || !founding->disks.empty()) return record;
  }
  if (!flags.ok()) return flags;
  // The member file stays until a new one replaces it, since `member/` may only be missing for the moment.
  if (*has_files) {
    if (absl::Status status = env.RemoveTree(folder); !status.ok()) return status;
  }
  return std::optional<MemberRecord>();
}

absl::Status CheckOwnDirectory(const Settings& settings, const MemberRecord& record) {
  if (settings.name == record.name || settings.forces_new_cluster) return absl::OkStatus();
  bool is_another = settings.names_cluster && settings.initial_cluster.contains(record.name);
  const auto is_in_flags = [&settings](const std::string& address) {
    return settings.names_peer_urls && std::ranges::count(settings.peer_urls, PeerUrl(settings, address)) != 0;
  };
  for (const auto& [id, address] : record.addresses) {
    const auto others = record.other_addresses.find(id);
    const bool has_other = others != record.other_addresses.end() && std::ranges::any_of(others->second, is_in_flags);
    if (!has_other && !is_in_flags(address)) continue;
    if (id == record.self) return absl::OkStatus();
    is_another = true;
  }
  if (!is_another || !settings.initial_cluster.contains(settings.name)) return absl::OkStatus();
  return runtime::WithRemedy(
      absl::FailedPreconditionError(absl::StrCat(
          settings.data_dir, " belongs to the member ", record.name, ", but the flags describe another member, ",
          settings.name, ". Give each member its own data directory; a new member starts with an empty one")),
      {runtime::Remedy::Action::kRepairFiles});
}

Settings WithRecord(Settings settings, const MemberRecord& record) {
  const auto known = record.addresses.find(record.self);
  if (!settings.names_peer_urls && known != record.addresses.end()) {
    settings.peer_urls = {PeerUrl(settings, known->second)};
  }
  return settings;
}

}  // namespace lockstep::server
