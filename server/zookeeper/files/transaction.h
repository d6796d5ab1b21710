// A Transaction is one record of ZooKeeper's transaction log, reduced to its effects.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_TRANSACTION_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_TRANSACTION_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kvsm/znodes/protocol.h"

namespace lockstep::zookeeper::files {

// ZooKeeper stores the kind of a node in its ephemeralOwner. The owner of a TTL node is kTtlOwnerMark plus the TTL.
inline constexpr int64_t kContainerOwner = std::numeric_limits<int64_t>::min();
inline constexpr int64_t kTtlOwnerMark = -(int64_t{1} << 56);
inline constexpr int64_t kTtlMillisMax = (int64_t{1} << 40) - 1;

// DataTree::digest() computes this version of ZooKeeper's digest.
inline constexpr int32_t kDigestVersion = 2;

// A zxid has the leader's epoch in its upper half, and counts that leader's transactions from 1 in its lower half.
constexpr int64_t EpochOf(znodes::Zxid zxid) { return zxid >> 32; }
constexpr int64_t CounterOf(znodes::Zxid zxid) { return zxid & 0xffffffff; }
// Formats a zxid or a session id as ZooKeeper's tools do.
std::string Hex(int64_t number);

// Returns true if `path` is absolute and has no empty component.
bool IsWellFormedPath(std::string_view path);

struct Change {
  enum class Kind : uint8_t { kCreate, kDelete, kSetData, kSetAcl };

  Kind kind = Kind::kCreate;
  std::string_view path;
  std::optional<std::string_view> data;
  std::vector<znodes::Acl> acl;
  int64_t owner = 0;
  // Holds the node's new data version or ACL version. For kCreate, it holds the number of children that have been
  // created below the parent, or -1 in the logs of ZooKeeper 3.3.
  int32_t version = 0;
  // For the opcode create, unlike its later variants, ZooKeeper updates the parent even if the node already exists.
  bool recounts_parent = false;
};

struct Transaction {
  znodes::SessionId session = 0;
  znodes::Zxid zxid = 0;
  int64_t time = 0;
  std::optional<int32_t> new_session_timeout;
  bool closes_session = false;
  // Lists the changes to znodes. It is empty for a failed request, including a multi of which only one step failed.
  std::vector<Change> changes;
  // ZooKeeper 3.6 and later record the digest of the tree after the transaction.
  std::optional<uint64_t> digest;
};

// The views in the result point into `bytes`. Errors: DataLoss if the record is malformed or its type is unknown.
absl::StatusOr<Transaction> DecodeTransaction(std::string_view bytes);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_TRANSACTION_H_
