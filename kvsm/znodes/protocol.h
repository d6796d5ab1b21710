// This file defines the constants and small records of ZooKeeper's client protocol. The numbers are those on the wire.
#ifndef LOCKSTEP_KVSM_ZNODES_PROTOCOL_H_
#define LOCKSTEP_KVSM_ZNODES_PROTOCOL_H_

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

namespace lockstep::znodes {

using SessionId = int64_t;
// A zxid numbers the transactions that change the tree or the sessions.
using Zxid = int64_t;
using Password = std::array<char, 16>;

enum class OpCode : int32_t {
  kCloseSession = -11,
  kError = -1,  // This opcode marks a failed step in the response to a multi.
  kCreate = 1,
  kDelete = 2,
  kExists = 3,
  kGetData = 4,
  kSetData = 5,
  kGetAcl = 6,
  kSetAcl = 7,
  kGetChildren = 8,
  kSync = 9,
  kPing = 11,
  kGetChildren2 = 12,
  kCheck = 13,
  kMulti = 14,
  kCreate2 = 15,
  kReconfig = 16,
  kCheckWatches = 17,
  kRemoveWatches = 18,
  kCreateContainer = 19,
  kCreateTtl = 21,
  kMultiRead = 22,
  kAuth = 100,
  kSetWatches = 101,
  kSasl = 102,
  kGetEphemerals = 103,
  kGetAllChildrenNumber = 104,
  kSetWatches2 = 105,
  kAddWatch = 106,
  kWhoAmI = 107,
};

enum class Error : int32_t {
  kOk = 0,
  kSystemError = -1,
  kRuntimeInconsistency = -2,
  kMarshallingError = -5,
  kUnimplemented = -6,
  kBadArguments = -8,
  kNoNode = -101,
  kNoAuth = -102,
  kBadVersion = -103,
  kNoChildrenForEphemerals = -108,
  kNodeExists = -110,
  kNotEmpty = -111,
  kSessionExpired = -112,
  kInvalidAcl = -114,
  kAuthFailed = -115,
  kNotReadOnly = -119,
  kNoWatcher = -121,
  kReconfigDisabled = -123,
  kAuthRequired = -124,
  kQuotaExceeded = -125,
  // A full store answers with this code. Clients from before ZooKeeper 3.7 do not survive kQuotaExceeded.
  kNoSpace = kSystemError,
};

// These are the values of a create request's `flags`.
enum class CreateMode : int32_t {
  kPersistent = 0,
  kEphemeral = 1,
  kPersistentSequential = 2,
  kEphemeralSequential = 3,
  kContainer = 4,
  kPersistentWithTtl = 5,
  kPersistentSequentialWithTtl = 6,
};

enum class EventType : int32_t {
  kCreated = 1,
  kDeleted = 2,
  kDataChanged = 3,
  kChildrenChanged = 4,
};

// These are the values of `mode` in checkWatches and removeWatches.
enum class WatcherType : int32_t { kChildren = 1, kData = 2, kAny = 3, kPersistent = 4, kPersistentRecursive = 5 };
// These are the values of `mode` in addWatch.
enum class AddWatchMode : int32_t { kPersistent = 0, kPersistentRecursive = 1 };

// These xids are reserved. They mark watch events, and responses to requests that have no sequence number.
inline constexpr int32_t kEventXid = -1;
inline constexpr int32_t kPingXid = -2;
inline constexpr int32_t kAuthXid = -4;
inline constexpr int32_t kSetWatchesXid = -8;

// These are the bits of Acl::permissions.
inline constexpr int32_t kPermitRead = 1;
inline constexpr int32_t kPermitWrite = 2;
inline constexpr int32_t kPermitCreate = 4;
inline constexpr int32_t kPermitDelete = 8;
inline constexpr int32_t kPermitAdmin = 16;
inline constexpr int32_t kPermitAll = 31;

// A request with this version matches every version of a node.
inline constexpr int32_t kAnyVersion = -1;

// An Id names a principal, for example {"world", "anyone"} or {"ip", "10.0.0.0/8"}. It does not own its strings.
struct Id {
  std::string_view scheme;
  std::string_view id;

  friend bool operator==(const Id&, const Id&) = default;
};

// Identities are the principals as which a connection is authenticated: its address ("ip"), its certificate's subject
// ("x509") and its logins ("digest", "sasl"). An identity with the scheme "super" passes every permission check.
using Identities = std::span<const Id>;

// A write may put the scheme "sasl" into an ACL only if this marker is among its identities. Servers add it from
// cluster version 5 on, so a write in an older log still fails when it is replayed.
// The marker also lets a setACL enlarge an ACL to at most 256 bytes on a full store.
inline constexpr Id kSaslAllowed = {"allowed", "sasl"};

struct Acl {
  int32_t permissions = 0;
  Id id;

  friend bool operator==(const Acl&, const Acl&) = default;
};

// Stat is a node's metadata as clients see it. The times are in milliseconds since 1970.
struct Stat {
  Zxid czxid = 0;
  Zxid mzxid = 0;
  int64_t ctime = 0;
  int64_t mtime = 0;
  int32_t version = 0;
  int32_t cversion = 0;
  int32_t aversion = 0;
  SessionId ephemeral_owner = 0;
  int32_t data_length = 0;
  int32_t child_count = 0;
  Zxid pzxid = 0;

  friend bool operator==(const Stat&, const Stat&) = default;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_PROTOCOL_H_
