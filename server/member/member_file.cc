#include "server/member/member_file.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "core/check.h"
#include "nlohmann/json.hpp"
#include "runtime/remedy.h"

namespace lockstep::server {
namespace {

using Json = nlohmann::json;

constexpr const char* kName = "member.json";
constexpr const char* kRemovalName = "removed";
// A Marker is an empty file of MarkFlag, with the flag that it stands for.
using Marker = std::pair<const char*, bool MemberRecord::*>;
constexpr Marker kMarkers[] = {{"has-users", &MemberRecord::has_users},
                               {"has-log", &MemberRecord::has_log},
                               {"has-sessions-to-end", &MemberRecord::has_sessions_to_end}};
// Programs that do not know znodes would skip their commands in the log. They require the first key, so the file has
// the second one instead once the state has znodes.
constexpr const char* kClusterKey = "cluster_id";
constexpr const char* kClusterKeyWithZnodes = "cluster_id_with_znodes";
// The checksum covers the compact text of all other keys. Earlier releases write none, and ignore it.
constexpr const char* kChecksumKey = "crc32c";

std::string PathIn(const std::string& folder) { return absl::StrCat(folder, "/", kName); }

const char* MarkerName(bool MemberRecord::*flag) {
  const auto* const marker = std::ranges::find(kMarkers, flag, &Marker::second);
  LOCKSTEP_CHECK(marker != std::end(kMarkers));
  return marker->first;
}

Json ToJson(NodeId id) { return Json::array({id.number, id.incarnation}); }

NodeId NodeIdOf(const Json& json) { return {json.at(0).get<uint32_t>(), json.at(1).get<uint32_t>()}; }

std::string RemovalText(const MemberRecord& record) {
  return Json{{kClusterKey, record.cluster_id}, {"member", ToJson(record.self)}}.dump() + "\n";
}

}  // namespace

absl::StatusOr<std::optional<MemberRecord>> ReadMemberFile(MemberEnvironment& env, const std::string& folder) {
  const auto text = env.ReadFile(PathIn(folder));
  if (absl::IsNotFound(text.status())) return std::optional<MemberRecord>();
  if (!text.ok()) return text.status();
  const auto damaged = [&folder](const char* why) {
    return absl::DataLossError(absl::StrCat(PathIn(folder), " is not as it was written: ", why,
                                            ". Replace this member as after the loss of its disk"));
  };
  try {
    Json json = Json::parse(*text);
    if (json.contains(kChecksumKey)) {
      const Json checksum = json.at(kChecksumKey);
      json.erase(kChecksumKey);
      if (checksum != Crc32c(json.dump())) return damaged("its checksum does not match");
    }
    MemberRecord record;
    record.has_znodes = json.contains(kClusterKeyWithZnodes);
    record.cluster_id = json.at(record.has_znodes ? kClusterKeyWithZnodes : kClusterKey).get<uint64_t>();
    record.self = NodeIdOf(json.at("member"));
    record.name = json.at("name").get<std::string>();
    record.is_founder = json.at("founder").get<bool>();
    for (const Json& entry : json.at("addresses")) {
      const NodeId id = NodeIdOf(entry.at("member"));
      record.addresses[id] = entry.at("address").get<std::string>();
      if (entry.contains("others")) record.other_addresses[id] = entry.at("others").get<std::set<std::string>>();
      // Version 1 lacks this key. One of two members is in every quorum, so it may safely await the other.
      if (entry.value("awaited", json.at("addresses").size() == 2 && id > record.self)) record.awaited.insert(id);
    }
    record.next_cluster_id = json.value("next_cluster_id", uint64_t{0});
    record.was_forced = json.value("forced", false);
    record.has_users = json.value("has_users", false);
    record.has_log = json.value("has_log", false);
    for (const auto& [name, flag] : kMarkers) {
      const absl::Status marker = env.ReadFile(absl::StrCat(folder, "/", name)).status();
      if (!marker.ok() && !absl::IsNotFound(marker)) return marker;
      if (marker.ok()) record.*flag = true;
    }
    return std::optional(record);
  } catch (const Json::exception& error) {
    return damaged(error.what());
  }
}

absl::Status WriteMemberFile(MemberEnvironment& env, const std::string& folder, const MemberRecord& record) {
  Json addresses = Json::array();
  for (const auto& [id, address] : record.addresses) {
    addresses.push_back({{"member", ToJson(id)}, {"address", address}, {"awaited", record.awaited.contains(id)}});
    if (record.other_addresses.contains(id)) addresses.back()["others"] = record.other_addresses.at(id);
  }
  Json json = {{record.has_znodes ? kClusterKeyWithZnodes : kClusterKey, record.cluster_id},
               {"member", ToJson(record.self)},
               {"name", record.name},
               {"founder", record.is_founder},
               {"addresses", addresses}};
  if (record.next_cluster_id != 0) json["next_cluster_id"] = record.next_cluster_id;
  if (record.was_forced) json["forced"] = true;
  if (record.has_users) json["has_users"] = true;
  if (record.has_log) json["has_log"] = true;
  json[kChecksumKey] = Crc32c(json.dump());
  return env.WriteFile(folder, kName, json.dump(2) + "\n");
}

absl::Status MarkFlag(MemberEnvironment& env, const std::string& folder, bool MemberRecord::*flag) {
  return env.WriteFile(folder, MarkerName(flag), "");
}

absl::Status UnmarkFlag(runtime::Files& files, bool MemberRecord::*flag) {
  const absl::Status status = runtime::RemoveIfPresent(files, MarkerName(flag));
  return status.ok() ? files.SyncDirectory("") : status;
}

absl::Status RecordRemoval(MemberEnvironment& env, const std::string& folder, const MemberRecord& record) {
  return env.WriteFile(folder, kRemovalName, RemovalText(record));
}

absl::Status CheckNotRemoved(MemberEnvironment& env, const std::string& folder, const MemberRecord& record) {
  const auto text = env.ReadFile(absl::StrCat(folder, "/", kRemovalName));
  if (!text.ok()) return absl::IsNotFound(text.status()) ? absl::OkStatus() : text.status();
  if (*text != RemovalText(record)) return absl::OkStatus();
  return runtime::WithRemedy(
      absl::CancelledError(
          absl::StrCat(folder,
                       ": this member has been removed from the cluster. Add it again, and let it join with an empty "
                       "directory. Only if no other member's data is left, delete its file '",
                       kRemovalName, "' and force a new cluster")),
      {runtime::Remedy::Action::kAddMember});
}

}  // namespace lockstep::server
