#include "server/member/members_page.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "kvsm/members.h"
#include "nlohmann/json.hpp"

namespace lockstep::server {

using Json = nlohmann::json;

bool ShowsRemoval(const MembersPage& page, uint64_t member) {
  uint32_t last_number = page.last_number;
  for (const ListedMember& listed : page.members) {
    if (listed.id == member) return false;
    last_number = std::max(last_number, kvsm::NumberOf(listed.id));
  }
  return last_number >= kvsm::NumberOf(member);
}

// Numbers of 64 bits are texts: many readers of JSON know only floating point.
std::string EncodeMembersPage(const MembersPage& page) {
  Json members = Json::array();
  for (const ListedMember& member : page.members) {
    members.push_back({{"id", std::to_string(member.id)},
                       {"name", member.name},
                       {"peerURLs", member.peer_urls},
                       {"clientURLs", member.client_urls},
                       {"isLearner", member.is_learner}});
  }
  const Json json = {{"cluster_id", std::to_string(page.cluster_id)},
                     {"members", members},
                     {"last_number", page.last_number},
                     {"registered_address", page.registered_address}};
  return json.dump() + "\n";
}

absl::StatusOr<MembersPage> DecodeMembersPage(const std::string& text) {
  try {
    const Json json = Json::parse(text);
    MembersPage page;
    page.cluster_id = std::stoull(json.at("cluster_id").get<std::string>());
    page.last_number = json.value("last_number", uint32_t{0});
    page.registered_address = json.value("registered_address", "");
    for (const Json& entry : json.at("members")) {
      page.members.push_back({.id = std::stoull(entry.at("id").get<std::string>()),
                              .name = entry.at("name").get<std::string>(),
                              .peer_urls = entry.at("peerURLs").get<std::vector<std::string>>(),
                              .client_urls = entry.at("clientURLs").get<std::vector<std::string>>(),
                              .is_learner = entry.at("isLearner").get<bool>()});
    }
    return page;
  } catch (const std::exception& error) {
    return absl::InvalidArgumentError(absl::StrCat("no list of members: ", error.what()));
  }
}

}  // namespace lockstep::server
