#include "server/zookeeper/sim/tree_comparison.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::sim::zk {
namespace {

constexpr znodes::Id kSuperIdentities[] = {{"super", ""}};

bool IsSameGrant(const znodes::Acl& acl, const znodes::model::Grant& grant) {
  return acl == znodes::Acl{grant.permissions, {grant.scheme, grant.id}};
}

}  // namespace

std::optional<std::string> DataOf(const znodes::State& state, std::string_view path) {
  std::string body;
  const znodes::Operation read{.op = znodes::OpCode::kGetData, .path = path};
  if (state.Read(read, 0, kSuperIdentities, SIZE_MAX, body) != znodes::Error::kOk) return std::nullopt;
  return std::optional<std::string>(znodes::JuteReader(body).Buffer());
}

std::string FindDifference(const znodes::State& state, const znodes::model::Model& model) {
  // Only the model's znodes are visited. An extra znode in `state` would show up in its parent's child count.
  for (const auto& [path, node] : model.nodes()) {
    const std::optional<znodes::NodeInfo> found = state.Find(path);
    if (!found.has_value()) return path + " is missing";
    if (found->stat != node.stat) return path + " has another Stat";
    if (!std::ranges::equal(found->acl, node.acl, IsSameGrant)) return path + " has another ACL";
    if (DataOf(state, path) != node.data) return path + " has other data";
  }
  std::set<znodes::SessionId> sessions;
  state.VisitSessions([&sessions](const znodes::SessionRow& row) { sessions.insert(row.id); });
  if (sessions == model.sessions()) return "";
  return absl::StrCat("there are ", sessions.size(), " sessions, which are not the model's ", model.sessions().size());
}

}  // namespace lockstep::sim::zk
