#include "server/member/restore/etcd_advice.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/shell_word.h"
#include "nlohmann/json.hpp"
#include "server/etcd/files/bbolt_reader.h"

namespace lockstep::server {
std::map<std::string, std::vector<std::string>> ReadEtcdMembers(MemberEnvironment& env, const std::string& directory) {
  auto input = env.OpenInput(EtcdDatabasePath(directory));
  if (!input.ok()) return {};
  const auto database = BboltReader::Open(*std::move(input));
  if (!database.ok()) return {};
  std::map<std::string, std::vector<std::string>> members;
  BboltReader::Cursor cursor = database->Bucket("members");
  try {
    while (cursor.Next()) {
      const auto member = nlohmann::json::parse(cursor.value());
      const std::string name = member.value("name", "");
      // A member without a name has never started, and has no data to migrate.
      if (name.empty()) continue;
      std::vector<std::string>& urls = members[name] = member.at("peerURLs").get<std::vector<std::string>>();
      std::sort(urls.begin(), urls.end());
    }
  } catch (const nlohmann::json::exception&) {
    return {};
  }
  if (!cursor.status().ok()) return {};
  return members;
}

absl::Status RefuseEtcdDirectory(MemberEnvironment& env, const Settings& settings) {
  std::string directory = settings.data_dir;
  const auto is_etcds = env.Exists(directory + "/member/snap");
  if (!is_etcds.ok() || !*is_etcds) return is_etcds.status();
  while (directory.size() > 1 && directory.ends_with('/')) directory.pop_back();

  // etcd ignores --initial-cluster after its first start, so the flag may be stale or absent.
  auto members = ReadEtcdMembers(env, directory);
  if (members.empty()) members = settings.initial_cluster;
  auto self = members.find(settings.name);
  if (self == members.end()) {
    self = std::find_if(members.begin(), members.end(),
                        [&settings](const auto& member) { return member.second == settings.peer_urls; });
  }
  const std::string& name = self == members.end() ? settings.name : self->first;
  const std::vector<std::string>& urls = self == members.end() ? settings.peer_urls : self->second;
  std::vector<std::string> cluster;
  for (const auto& [member, peer_urls] : members) {
    for (const std::string& url : peer_urls) cluster.push_back(absl::StrCat(member, "=", url));
  }
  std::string message = absl::StrCat(
      directory, " holds the files of an etcd member. To take over its keys, leases and users, stop that etcd, run ",
      "'lockstepd restore ", ShellWord(directory), " --name=", ShellWord(name), " --data-dir=", ShellWord(directory),
      ".lockstep --initial-advertise-peer-urls=", ShellWord(absl::StrJoin(urls, ",")),
      " --initial-cluster=", ShellWord(absl::StrJoin(cluster, ",")), "', and start this member with that --data-dir");
  if (members.size() > 1) {
    absl::StrAppend(&message, ". Stop all ", members.size(),
                    " etcd members first, and migrate each of them: they form one cluster if their data are equal");
  }
  return absl::FailedPreconditionError(message);
}

}  // namespace lockstep::server
