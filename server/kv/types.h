// This file defines the requests and responses of the key-value API. They follow etcd's data model: every change of the
// store has a number, its revision, and old revisions stay readable until they are compacted. Keys and values are
// arbitrary bytes.
#ifndef LOCKSTEP_SERVER_KV_TYPES_H_
#define LOCKSTEP_SERVER_KV_TYPES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/driver/outcome.h"

namespace lockstep::kv {

// Every failed read has the outcome kRefused.
using lockstep::Outcome;

struct Failure {
  absl::Status status;
  Outcome outcome = Outcome::kRefused;
};

// Empty is the value of a call that returns nothing.
struct Empty {};

// Result is what a call of the key-value API returns: a value or an error, and whether the call took effect.
template <typename T>
class [[nodiscard]] Result : public absl::StatusOr<T> {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(T value) : absl::StatusOr<T>(std::move(value)) {}
  // Requires: the status is not OK.
  // NOLINTNEXTLINE(google-explicit-constructor)
  Result(Failure failure) : absl::StatusOr<T>(std::move(failure.status)), outcome_(failure.outcome) {}

  Outcome outcome() const { return outcome_; }
  Failure failure() const { return {this->status(), outcome_}; }

 private:
  Outcome outcome_ = Outcome::kOk;
};

// Zero stands for no lease.
using LeaseId = int64_t;

// A Record is one version of a key.
struct Record {
  std::string key;
  std::string value;
  int64_t create_revision = 0;  // The key was created at this revision.
  int64_t mod_revision = 0;     // This version was written at this revision.
  int64_t version = 0;          // Counts the writes to the key since it was created.
  LeaseId lease = 0;

  friend bool operator==(const Record&, const Record&) = default;
};

// A KeyRange selects a single key or an interval of keys. A string converts implicitly to a single key.
class KeyRange {
 public:
  KeyRange(std::string key) : begin_(std::move(key)) {}  // NOLINT(google-explicit-constructor)
  KeyRange(std::string_view key) : begin_(key) {}        // NOLINT(google-explicit-constructor)
  KeyRange(const char* key) : begin_(key) {}             // NOLINT(google-explicit-constructor)

  // An empty prefix selects all keys.
  static KeyRange Prefix(std::string_view prefix);
  // Selects the keys from `begin` up to, but not including, `end`.
  static KeyRange Between(std::string_view begin, std::string_view end);
  // Selects `begin` and all later keys.
  static KeyRange From(std::string_view begin);

  // The next two methods return the fields `key` and `range_end` of etcd's protocol.
  const std::string& key() const { return begin_; }
  const std::string& range_end() const { return end_; }
  // Returns the range that has these two fields.
  static KeyRange OfFields(std::string key, std::string range_end) { return {std::move(key), std::move(range_end)}; }

  friend bool operator==(const KeyRange&, const KeyRange&) = default;

 private:
  KeyRange(std::string begin, std::string end) : begin_(std::move(begin)), end_(std::move(end)) {}

  std::string begin_;
  std::string end_;
};

// ---- Reads.

struct GetOptions {
  int64_t revision = 0;  // Zero reads the newest revision.
  // If true, the member answers from its own state without asking the leader, so the result may be stale.
  bool serializable = false;
};

struct GetResponse {
  int64_t revision = 0;          // Holds the store's revision at the time of the read.
  std::optional<Record> record;  // The record is empty if the key does not exist.
};

enum class SortBy : uint8_t { kKey, kVersion, kCreateRevision, kModRevision, kValue };

struct RangeOptions {
  int64_t limit = 0;     // Zero returns all keys.
  int64_t revision = 0;  // Zero reads the newest revision.
  SortBy sort_by = SortBy::kKey;
  bool descending = false;
  bool serializable = false;  // See GetOptions.
  bool keys_only = false;
  bool count_only = false;
  // The next four fields filter keys by revision. Each bound is inclusive, and zero means no bound.
  int64_t min_mod_revision = 0;
  int64_t max_mod_revision = 0;
  int64_t min_create_revision = 0;
  int64_t max_create_revision = 0;
};

struct RangeResponse {
  int64_t revision = 0;
  std::vector<Record> records;
  bool more = false;  // `more` is true if the limit has left keys out.
  int64_t count = 0;  // Counts the keys in the range, regardless of the limit and the filters.
};

// ---- Writes.

struct PutOptions {
  LeaseId lease = 0;  // The key is deleted when this lease ends.
  bool return_previous = false;
};

struct PutResponse {
  int64_t revision = 0;
  std::optional<Record> previous;
};

struct DeleteOptions {
  bool return_previous = false;
};

struct DeleteResponse {
  int64_t revision = 0;
  int64_t deleted = 0;
  std::vector<Record> previous;
};

// ---- Transactions.

enum class Relation : uint8_t { kEqual, kGreater, kLess, kNotEqual };

// A Compare is a transaction condition, which is true only if it is true for every key of a range. For a missing key,
// the version, revisions and lease count as zero, and every comparison of its value is false.
struct Compare {
  enum class Target : uint8_t { kVersion, kCreateRevision, kModRevision, kValue, kLease };

  static Compare Exists(KeyRange keys) { return Version(std::move(keys), Relation::kGreater, 0); }
  static Compare Missing(KeyRange keys) { return Version(std::move(keys), Relation::kEqual, 0); }
  static Compare Value(KeyRange keys, Relation relation, std::string value) {
    return {std::move(keys), Target::kValue, relation, 0, std::move(value)};
  }
  static Compare Version(KeyRange keys, Relation relation, int64_t version) {
    return {std::move(keys), Target::kVersion, relation, version, {}};
  }
  static Compare CreateRevision(KeyRange keys, Relation relation, int64_t revision) {
    return {std::move(keys), Target::kCreateRevision, relation, revision, {}};
  }
  static Compare ModRevision(KeyRange keys, Relation relation, int64_t revision) {
    return {std::move(keys), Target::kModRevision, relation, revision, {}};
  }
  static Compare Lease(KeyRange keys, Relation relation, LeaseId lease) {
    return {std::move(keys), Target::kLease, relation, lease, {}};
  }

  KeyRange keys;
  Target target = Target::kVersion;
  Relation relation = Relation::kEqual;
  int64_t number = 0;
  std::string value;
};

struct RangeOp {
  KeyRange keys;
  RangeOptions options = {};
};

struct PutOp {
  std::string key;
  std::string value;
  PutOptions options = {};
};

struct DeleteOp {
  KeyRange keys;
  DeleteOptions options = {};
};

// Atomically runs the operations in `then` if all conditions in `when` are true, and those in `otherwise` if not. A
// branch may write each key only once.
struct Transaction {
  using Op = std::variant<RangeOp, PutOp, DeleteOp, Transaction>;

  std::vector<Compare> when = {};
  std::vector<Op> then = {};
  std::vector<Op> otherwise = {};
};

struct TxnResponse {
  using OpResponse = std::variant<RangeResponse, PutResponse, DeleteResponse, TxnResponse>;

  int64_t revision = 0;
  bool succeeded = false;             // `succeeded` is true if `then` has run.
  std::vector<OpResponse> responses;  // Holds one response for each operation of the branch that has run.
};

// ---- Watches.

struct WatchOptions {
  int64_t start_revision = 0;  // With zero, the watch starts after the member's current revision.
  bool return_previous = false;
  bool skip_puts = false;
  bool skip_deletes = false;
  // If true, the watch fails with Unavailable once it has been cut off from a leader for a few seconds. Otherwise it
  // waits for as long as that lasts, and the consumer cannot tell this from a time without changes.
  bool require_leader = false;
};

struct Event {
  bool is_delete = false;
  Record record;  // For a deletion, only the key and `mod_revision` are set.
  std::optional<Record> previous;
};

struct WatchResponse {
  int64_t revision = 0;  // The watch has delivered every event up to this revision.
  // The events are in revision order. The events of one revision are never split between responses.
  std::vector<Event> events;
};

// ---- Leases, members and backups.

struct LeaseInfo {
  LeaseId id = 0;
  int64_t ttl_seconds = 0;        // The lease was granted for this long, which may exceed what was requested.
  int64_t remaining_seconds = 0;  // The remaining time is rounded down.
  std::vector<std::string> keys;  // Only Client::InspectLease fills this in.
};

struct Member {
  uint64_t id = 0;
  std::string name;  // The name is empty until the member has started.
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
};

// MemberStatus is one member's own view, which may be out of date.
struct MemberStatus {
  uint64_t member_id = 0;
  uint64_t cluster_id = 0;
  uint64_t leader_id = 0;  // The id is zero if the member knows no leader.
  uint64_t term = 0;
  uint64_t commit_index = 0;
  uint64_t applied_index = 0;
  int64_t revision = 0;
  int64_t stored_bytes = 0;
  int64_t used_bytes = 0;  // In Lockstep, this size counts against the quota.
  bool is_learner = false;
  std::string version;
};

struct Alarm {
  enum class Type : uint8_t { kNoSpace = 1, kCorrupt = 2 };

  uint64_t member_id = 0;
  Type type = Type::kNoSpace;

  friend bool operator==(const Alarm&, const Alarm&) = default;
};

struct BackupInfo {
  uint64_t bytes = 0;
  int64_t revision = 0;  // The revision is zero if the server does not report it, as with etcd before 3.6.
};

// ---- Users and roles.

enum class Access : uint8_t { kRead, kWrite, kReadWrite };

struct Permission {
  KeyRange keys;
  Access access = Access::kRead;

  friend bool operator==(const Permission&, const Permission&) = default;
};

// Credentials identify a user of a cluster that has authentication enabled.
struct Credentials {
  std::string user = {};
  std::string password = {};
};

}  // namespace lockstep::kv

#endif  // LOCKSTEP_SERVER_KV_TYPES_H_
