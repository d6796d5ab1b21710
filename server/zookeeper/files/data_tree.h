// DataTree holds the nodes and sessions of a ZooKeeper server while its files are read.
//
// ZooKeeper applies transactions while it writes a snapshot, so the snapshot is fuzzy: it may contain any of the
// changes that followed its zxid. Every transaction states the resulting versions, so it can safely be applied
// twice. Replaying all later transactions in order therefore yields the server's state, whichever of their changes
// the snapshot already had.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_DATA_TREE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_DATA_TREE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/files/transaction.h"

namespace lockstep::zookeeper::files {

inline constexpr const char* kConfigPath = "/zookeeper/config";
inline constexpr const char* kQuotaPath = "/zookeeper/quota";

// A SharedAcl holds an ACL in the encoding of JuteWriter::Acls.
using SharedAcl = std::shared_ptr<const std::string>;

struct Node {
  std::optional<std::string> data;
  // The pointer is null if a snapshot refers to an ACL that it does not define, because the ACL came into use while the
  // snapshot was written.
  SharedAcl acl;
  // As in ZooKeeper's files, cversion counts only child creations, and ephemeral_owner also encodes containers and
  // TTLs. The data length and the number of children are unused.
  znodes::Stat stat;
};

class DataTree {
 public:
  using Nodes = std::map<std::string, Node, std::less<>>;
  // Sessions maps each session id to the session's timeout in milliseconds.
  using Sessions = std::map<znodes::SessionId, int32_t>;

  // Returns the interned copy of `acl`. An empty ACL permits everything in ZooKeeper, so it is stored as world:anyone.
  SharedAcl Share(std::span<const znodes::Acl> acl);

  // Adds a znode. Returns false if it exists already or its parent does not. Requires: IsWellFormedPath(path).
  bool AddNode(std::string_view path, Node node);
  // Adds those of /, /zookeeper, /zookeeper/config and /zookeeper/quota that are missing.
  void AddBuiltInNodes();
  void AddSession(znodes::SessionId id, int32_t timeout_millis) { sessions_[id] = timeout_millis; }

  // Applies `transaction`. A change to a missing node is ignored. ZooKeeper takes snapshots while writes continue,
  // so a snapshot can already lack a node that a later transaction in the log deletes.
  void Apply(const Transaction& transaction);

  const Nodes& nodes() const { return nodes_; }
  const Sessions& sessions() const { return sessions_; }
  // Returns ZooKeeper's digest of the nodes. It covers neither ACLs nor the nodes below /zookeeper.
  uint64_t digest() const { return digest_; }

  Nodes TakeNodes() && { return std::move(nodes_); }

 private:
  template <typename Function>
  void Modify(std::string_view path, Function modify);
  void Create(const Change& change, const Transaction& transaction);
  void Delete(std::string_view path, znodes::Zxid zxid);
  Nodes::iterator Erase(Nodes::iterator node);

  Nodes nodes_;
  Sessions sessions_;
  std::set<std::pair<int64_t, std::string>> paths_by_owner_;
  std::map<std::string, SharedAcl> acls_;
  uint64_t digest_ = 0;
};

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_DATA_TREE_H_
