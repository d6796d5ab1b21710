#include "server/etcd/restore/plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/crc32c.h"
#include "core/check.h"
#include "nlohmann/json.hpp"

namespace lockstep::server {
namespace {

using Json = nlohmann::json;

constexpr int kFormat = 1;
// A plan with `recovery_millis` has this format, because earlier releases would install it without a raise.
constexpr int kFormatWithRaise = 2;

std::string ChecksumLine(std::string_view text) { return absl::StrFormat("crc32c %08x\n", Crc32c(text)); }

}  // namespace

uint64_t RestoredClusterId(const RestorePlan& plan) {
  LOCKSTEP_CHECK(!plan.founding.disks.empty());
  // Each member's data directory has a random id (`disk`), and the loop hashes these ids into the cluster id. Each
  // step is a bijection, so the result is uniformly random as long as at least one of the ids is.
  uint64_t id = 0;
  for (const auto& [node, disk] : plan.founding.disks) {
    id = (id ^ disk) * 0xff51afd7ed558ccd;
    id ^= id >> 32;
  }
  return std::max<uint64_t>(1, id);
}

std::string InitialClusterOf(const std::vector<RestoredMember>& members) {
  std::vector<std::string> parts;
  for (const RestoredMember& member : members) {
    for (const std::string& url : member.peer_urls) parts.push_back(absl::StrCat(member.name, "=", url));
  }
  return absl::StrJoin(parts, ",");
}

std::string EncodePlan(const RestorePlan& plan) {
  Json members = Json::array();
  for (const RestoredMember& member : plan.members) {
    members.push_back({{"name", member.name}, {"peer_urls", member.peer_urls}});
  }
  Json json = {{"format", plan.recovery_millis != 0 ? kFormatWithRaise : kFormat},
               {"members", members},
               {"token", plan.token},
               {"self", plan.self.number},
               {"digest", plan.digest},
               {"revision", plan.revision},
               {"bump_revision", plan.bump_revision},
               {"founding", runtime::ToText(plan.founding)}};
  if (plan.recovery_millis != 0) json["recovery_millis"] = plan.recovery_millis;
  const std::string text = json.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
  return text + ChecksumLine(text);
}

absl::StatusOr<RestorePlan> DecodePlan(std::string_view text) {
  const std::string_view body = text.substr(0, text.rfind("crc32c "));
  if (text.substr(body.size()) != ChecksumLine(body)) return absl::DataLossError("the checksum does not match");
  try {
    const Json json = Json::parse(body);
    const bool raises = json.at("format") == kFormatWithRaise;
    if (!raises && json.at("format") != kFormat) return absl::DataLossError("another version of lockstepd wrote it");
    RestorePlan plan;
    for (const Json& member : json.at("members")) {
      plan.members.push_back(
          {member.at("name").get<std::string>(), member.at("peer_urls").get<std::vector<std::string>>()});
    }
    plan.token = json.at("token").get<std::string>();
    plan.self = {json.at("self").get<uint32_t>(), 0};
    plan.digest = json.at("digest").get<std::string>();
    plan.revision = json.at("revision").get<int64_t>();
    plan.bump_revision = json.at("bump_revision").get<int64_t>();
    if (raises) plan.recovery_millis = json.at("recovery_millis").get<int64_t>();
    auto founding = runtime::ParseFoundingRecord(json.at("founding").get<std::string>());
    if (!founding.ok()) return absl::DataLossError(founding.status().message());
    plan.founding = *std::move(founding);
    const bool is_consistent = plan.self.number >= 1 && plan.self.number <= plan.members.size() &&
                               plan.founding.founders.Members().size() == plan.members.size() &&
                               !(plan.founding.formed && plan.founding.disks.empty()) &&
                               std::none_of(plan.members.begin(), plan.members.end(),
                                            [](const RestoredMember& member) { return member.peer_urls.empty(); });
    if (!is_consistent) return absl::DataLossError("its list of members is inconsistent");
    return plan;
  } catch (const Json::exception& error) {
    return absl::DataLossError(error.what());
  }
}

}  // namespace lockstep::server
