#include "sim/member/zookeeper_import.h"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim::member {

ZooKeeperImport DrawZooKeeperImport(Choices& choices, size_t servers) {
  zookeeper::files::Ensemble ensemble =
      zookeeper::files::DrawEnsemble(servers, [&choices](uint64_t bound) { return choices.Below(bound); });
  std::map<std::string, znodes::model::Node> nodes;
  for (const auto& [path, served] : ensemble.nodes) {
    znodes::model::Node& node = nodes[path] = {.data = served.data,
                                               .stat = served.stat,
                                               .next_sequence = served.children_created,
                                               .is_container = served.is_container,
                                               .ttl_millis = served.ttl_millis};
    for (const znodes::Acl& entry : served.acl) {
      node.acl.push_back({entry.permissions, std::string(entry.id.scheme), std::string(entry.id.id)});
    }
  }
  std::set<znodes::SessionId> sessions;
  for (const auto& [id, timeout] : ensemble.session_timeouts) sessions.insert(id);
  return {std::move(ensemble.servers),
          std::make_shared<const znodes::model::Model>(std::move(nodes), std::move(sessions), ensemble.zxid)};
}

void DamageZooKeeperFiles(Choices& choices, zookeeper::files::ServerFiles& server) {
  // These byte offsets lie within the first record of a ZooKeeper transaction log, however short that record is.
  constexpr int64_t kFirstOffset = 16;
  constexpr int64_t kLastOffset = 60;
  if (choices.Below(4) == 3) {
    std::erase_if(server.contents, [](const auto& file) { return file.first.find("/log.") != std::string::npos; });
  } else {
    char& byte = server.contents.at(server.last_log)[static_cast<size_t>(choices.Between(kFirstOffset, kLastOffset))];
    byte = static_cast<char>(byte ^ (1 << choices.Below(8)));
  }
}

}  // namespace lockstep::sim::member
