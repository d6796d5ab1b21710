#include "server/zookeeper/files/conversion.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/rows.h"

namespace lockstep::zookeeper::files {
namespace {

using znodes::NodeKind;

// An ephemeral node whose session is unknown gets a session with the longest timeout that ZooKeeper grants by default.
constexpr int32_t kUnknownSessionTimeoutMillis = 40'000;
constexpr znodes::Acl kClosedAcl[] = {{0, {"world", "anyone"}}};
constexpr std::string_view kLimitsSuffix = "/zookeeper_limits";

// Recomputes the usage of each quota, as ZooKeeper does at startup. The stored usage may be stale, because
// ZooKeeper updates it without logging a transaction.
Affected RecountQuotas(DataTree::Nodes& nodes) {
  Affected limited;
  const std::string root = absl::StrCat(kQuotaPath, "/");
  for (auto limits = nodes.lower_bound(root); limits != nodes.end() && limits->first.starts_with(root); ++limits) {
    if (!limits->first.ends_with(kLimitsSuffix)) continue;
    const std::string quota = limits->first.substr(0, limits->first.size() - kLimitsSuffix.size());
    const std::string path = quota.substr(root.size() - 1);
    limited.Add(path);
    const auto usage = nodes.find(quota + "/zookeeper_stats");
    if (usage == nodes.end()) continue;
    uint64_t count = 0;
    uint64_t bytes = 0;
    for (auto node = nodes.lower_bound(path); node != nodes.end() && node->first.starts_with(path); ++node) {
      if (node->first.size() > path.size() && node->first[path.size()] != '/') continue;
      ++count;
      if (node->second.data.has_value()) bytes += node->second.data->size();
    }
    usage->second.data = absl::StrCat("count=", count, ",bytes=", bytes);
  }
  return limited;
}

// The config node lists the old ZooKeeper servers, to which clients such as Curator would connect. It is cleared here,
// and the new cluster fills it again.
void ClearConfig(Node& config) {
  config.data = "";
  config.stat = {.cversion = config.stat.cversion, .aversion = config.stat.aversion, .pzxid = config.stat.pzxid};
}

// Derives the znode's kind from its ephemeralOwner. The files do not say whether ZooKeeper's extended types (TTL
// nodes) were enabled. If they were not, a server with id 255 may have issued session ids that look like TTLs. An
// owner that matches a known session is therefore treated as a session.
void DecodeOwner(const DataTree::Sessions& sessions, znodes::NodeRow& row) {
  const int64_t owner = std::exchange(row.stat.ephemeral_owner, 0);
  const int64_t mark = owner & ~kTtlMillisMax;
  if (owner == 0) {
    row.kind = NodeKind::kPersistent;
  } else if (owner == kContainerOwner) {
    row.kind = NodeKind::kContainer;
  } else if (!sessions.contains(owner) && owner != mark && (mark == kTtlOwnerMark || mark == kContainerOwner)) {
    // ZooKeeper 3.5.3 marked a TTL node by setting only the sign bit of ephemeralOwner, whose low bits hold the TTL.
    row.kind = NodeKind::kTtl;
    row.ttl_millis = owner & kTtlMillisMax;
  } else {
    row.kind = NodeKind::kEphemeral;
    row.stat.ephemeral_owner = owner;
  }
}

bool HasChild(const DataTree::Nodes& nodes, const std::string& path) {
  const auto next = nodes.lower_bound(path + "/");
  return next != nodes.end() && next->first.starts_with(path + "/");
}

absl::StatusOr<znodes::Zxid> NextEpochStart(const Recovered& recovered) {
  // This function normally returns the first zxid of epoch E + 1, where E is the epoch of `last_zxid`. But
  // `last_zxid` can have a counter of 0, because ZooKeeper may name a snapshot after the zxid that starts an
  // epoch. Epoch E then has no transactions, so the function may return the first zxid of E itself.
  const znodes::Zxid last = recovered.last_zxid;
  const int64_t epoch = std::max({int64_t{1}, recovered.current_epoch, EpochOf(last) + (CounterOf(last) != 0 ? 1 : 0)});
  if (epoch >= std::numeric_limits<int32_t>::max()) {
    return absl::DataLossError(absl::StrCat("no zxids are left in epoch ", epoch));
  }
  return epoch << 32;
}

}  // namespace

znodes::Password PasswordOf(znodes::SessionId session) {
  // The following code reproduces java.util.Random::nextBytes, whose algorithm the Java specification fixes.
  constexpr uint64_t kZooKeeperSecret = 0xB3415C00;
  constexpr uint64_t kMultiplier = 0x5DEECE66D;
  constexpr uint64_t kIncrement = 11;
  uint64_t state = static_cast<uint64_t>(session) ^ kZooKeeperSecret ^ kMultiplier;
  znodes::Password password;
  for (size_t i = 0; i < password.size(); ++i) {
    if (i % 4 == 0) state = state * kMultiplier + kIncrement;
    password[i] = static_cast<char>(state >> (16 + 8 * (i % 4)));
  }
  return password;
}

absl::StatusOr<Converted> Convert(Recovered recovered, const ServingLimits& limits) {
  const auto zxid = NextEpochStart(recovered);
  if (!zxid.ok()) return zxid.status();
  Converted result{.zxid = *zxid, .warnings = std::move(recovered.warnings)};
  const auto add_row = [&result](std::string_view name, std::string_view value) {
    result.rows.emplace_back(name, value);
  };
  znodes::EncodeRows(znodes::HeadRow{.zxid = *zxid}, add_row);

  recovered.tree.AddBuiltInNodes();
  const SharedAcl closed_acl = recovered.tree.Share(kClosedAcl);
  DataTree::Sessions sessions = recovered.tree.sessions();
  DataTree::Nodes nodes = std::move(recovered.tree).TakeNodes();
  ClearConfig(nodes.at(kConfigPath));
  RecountQuotas(nodes).Report("the quotas below /zookeeper/quota are kept, but not enforced", result.warnings);

  CompatibilityCheck compatibility(limits);
  Affected closed;
  Affected orphans;
  Affected parents;
  DataTree::Sessions unknown_sessions;
  // Each node is freed as soon as it has been encoded.
  for (auto next = nodes.begin(); next != nodes.end(); next = nodes.erase(next)) {
    auto& [path, node] = *next;
    if (node.acl == nullptr) {
      node.acl = closed_acl;
      closed.Add(path);
    }
    znodes::NodeRow row{.path = path,
                        .data = node.data,
                        .acl = znodes::JuteReader(*node.acl).Acls(),
                        .stat = node.stat,
                        .children_created = node.stat.cversion};
    DecodeOwner(sessions, row);
    // An ephemeral node has children only if the log lacks its deletion and the creation of its successor.
    if (row.kind == NodeKind::kEphemeral && HasChild(nodes, path)) {
      row.kind = NodeKind::kPersistent;
      row.stat.ephemeral_owner = 0;
      parents.Add(path);
    }
    if (row.kind == NodeKind::kEphemeral) {
      ++result.ephemerals;
      if (!sessions.contains(row.stat.ephemeral_owner)) {
        unknown_sessions[row.stat.ephemeral_owner] = kUnknownSessionTimeoutMillis;
        orphans.Add(path);
      }
    }
    compatibility.AddNode(row, node.acl->size());
    znodes::EncodeRows(row, add_row);
    ++result.nodes;
  }
  for (const auto& [id, timeout_millis] : sessions) compatibility.AddSession(timeout_millis);
  compatibility.Report(result.warnings);
  closed.Report("some ACLs are missing from the files, so only a super user can use their nodes or set new ones",
                result.warnings);
  parents.Report("ephemeral nodes that have children become persistent", result.warnings);
  orphans.Report("ephemeral nodes of unknown sessions will be deleted unless their clients reconnect", result.warnings);

  sessions.merge(unknown_sessions);
  for (const auto& [id, timeout_millis] : sessions) {
    znodes::EncodeRows(znodes::SessionRow{.id = id, .password = PasswordOf(id), .timeout_millis = timeout_millis},
                       add_row);
  }
  result.sessions = sessions.size();
  std::ranges::sort(result.rows);
  return result;
}

}  // namespace lockstep::zookeeper::files
