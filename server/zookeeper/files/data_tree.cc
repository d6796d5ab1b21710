#include "server/zookeeper/files/data_tree.h"

#include <zlib.h>

#include <algorithm>

#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {
namespace {

constexpr znodes::Acl kOpenAcl[] = {{znodes::kPermitAll, {"world", "anyone"}}};
constexpr znodes::Acl kReadOnlyAcl[] = {{znodes::kPermitRead, {"world", "anyone"}}};

std::string_view ParentOf(std::string_view path) { return path.substr(0, std::max<size_t>(1, path.rfind('/'))); }

// Returns the digest of one node. The digest of a tree is the sum of the digests of its nodes.
uint64_t DigestOf(std::string_view path, const Node& node) {
  if (path.starts_with("/zookeeper/")) return 0;
  std::string bytes(path == "/" ? "" : path);
  if (node.data.has_value()) bytes += *node.data;
  const znodes::Stat& stat = node.stat;
  znodes::JuteWriter out(bytes);
  out.Long(stat.czxid).Long(stat.mzxid).Long(stat.pzxid).Long(stat.ctime).Long(stat.mtime);
  out.Int(stat.version).Int(stat.cversion).Int(stat.aversion).Long(stat.ephemeral_owner);
  return crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
}

}  // namespace

SharedAcl DataTree::Share(std::span<const znodes::Acl> acl) {
  std::string encoded;
  znodes::JuteWriter(encoded).Acls(acl.empty() ? kOpenAcl : acl);
  SharedAcl& shared = acls_[encoded];
  if (shared == nullptr) shared = std::make_shared<const std::string>(std::move(encoded));
  return shared;
}

bool DataTree::AddNode(std::string_view path, Node node) {
  if (path != "/" && !nodes_.contains(ParentOf(path))) return false;
  const auto [added, is_new] = nodes_.try_emplace(std::string(path), std::move(node));
  if (!is_new) return false;
  digest_ += DigestOf(path, added->second);
  if (const int64_t owner = added->second.stat.ephemeral_owner; owner != 0) paths_by_owner_.emplace(owner, path);
  return true;
}

void DataTree::AddBuiltInNodes() {
  for (const char* path : {"/", "/zookeeper", kQuotaPath}) AddNode(path, {.data = "", .acl = Share(kOpenAcl)});
  AddNode(kConfigPath, {.data = "", .acl = Share(kReadOnlyAcl), .stat = {.aversion = -1}});
}

template <typename Function>
void DataTree::Modify(std::string_view path, Function modify) {
  const auto found = nodes_.find(path);
  if (found == nodes_.end()) return;
  digest_ -= DigestOf(path, found->second);
  modify(found->second);
  digest_ += DigestOf(path, found->second);
}

void DataTree::Apply(const Transaction& transaction) {
  for (const Change& change : transaction.changes) {
    switch (change.kind) {
      case Change::Kind::kCreate:
        Create(change, transaction);
        break;
      case Change::Kind::kDelete:
        Delete(change.path, transaction.zxid);
        break;
      case Change::Kind::kSetData:
        Modify(change.path, [&](Node& node) {
          node.data = change.data;
          node.stat.version = change.version;
          node.stat.mzxid = transaction.zxid;
          node.stat.mtime = transaction.time;
        });
        break;
      case Change::Kind::kSetAcl:
        Modify(change.path, [&](Node& node) {
          node.acl = Share(change.acl);
          node.stat.aversion = change.version;
        });
        break;
    }
  }
  if (transaction.new_session_timeout.has_value()) AddSession(transaction.session, *transaction.new_session_timeout);
  if (!transaction.closes_session) return;
  sessions_.erase(transaction.session);
  while (true) {
    const auto owned = paths_by_owner_.lower_bound({transaction.session, ""});
    if (owned == paths_by_owner_.end() || owned->first != transaction.session) return;
    Delete(std::string(owned->second), transaction.zxid);
  }
}

void DataTree::Create(const Change& change, const Transaction& transaction) {
  const znodes::Zxid zxid = transaction.zxid;
  const znodes::Stat stat{.czxid = zxid,
                          .mzxid = zxid,
                          .ctime = transaction.time,
                          .mtime = transaction.time,
                          .ephemeral_owner = change.owner,
                          .pzxid = zxid};
  const SharedAcl acl = Share(change.acl);
  if (!AddNode(change.path, {std::optional<std::string>(change.data), acl, stat})) {
    // The node is in the fuzzy snapshot, or the log lacks its deletion. It changes only if the snapshot lacks its ACL.
    Modify(change.path, [&acl](Node& node) {
      if (node.acl == nullptr) node.acl = acl;
    });
    if (!change.recounts_parent) return;
  }
  Modify(ParentOf(change.path), [&](Node& parent) {
    const int64_t created = change.version == -1 ? int64_t{parent.stat.cversion} + 1 : change.version;
    if (created <= parent.stat.cversion) return;
    parent.stat.cversion = static_cast<int32_t>(created);
    parent.stat.pzxid = zxid;
  });
}

void DataTree::Delete(std::string_view path, znodes::Zxid zxid) {
  // Update the parent even if the node is missing: a fuzzy snapshot may have saved the parent before the deletion.
  Modify(ParentOf(path), [zxid](Node& parent) { parent.stat.pzxid = std::max(parent.stat.pzxid, zxid); });
  const auto found = nodes_.find(path);
  if (found == nodes_.end()) return;
  Erase(found);
  // The deleted node has descendants only if the fuzzy snapshot captured a later node with the same path. Remove
  // them; later transactions will create them again.
  const std::string prefix = std::string(path) + "/";
  for (auto node = nodes_.lower_bound(prefix); node != nodes_.end() && node->first.starts_with(prefix);) {
    node = Erase(node);
  }
}

DataTree::Nodes::iterator DataTree::Erase(Nodes::iterator node) {
  digest_ -= DigestOf(node->first, node->second);
  paths_by_owner_.erase({node->second.stat.ephemeral_owner, node->first});
  return nodes_.erase(node);
}

}  // namespace lockstep::zookeeper::files
