// State is ZooKeeper's data model as a deterministic state machine: a tree of znodes and the sessions that own its
// ephemeral nodes. It is a part of kvsm::Machine. It uses no clock, random numbers or I/O, and is not thread-safe.
#ifndef LOCKSTEP_KVSM_ZNODES_STATE_H_
#define LOCKSTEP_KVSM_ZNODES_STATE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/work.h"
#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/observer.h"
#include "kvsm/znodes/protocol.h"
#include "kvsm/znodes/request.h"
#include "kvsm/znodes/rows.h"

namespace lockstep::znodes {

// Returns true if `acl` grants one of the `permissions` to `identities`.
bool Permits(std::span<const Acl> acl, int32_t permissions, Identities identities);

struct NodeInfo {
  Stat stat;
  std::span<const Acl> acl;  // The ACL is valid until the state changes.
};

struct Statistics {
  int64_t nodes = 0;
  int64_t ephemerals = 0;
  int64_t sessions = 0;
  int64_t bytes = 0;  // This data size counts against the storage quota, and is the same on every replica.
};

class State {
 public:
  class Frozen;
  class Loader;

  // Creates a state with the nodes /, /zookeeper, /zookeeper/config and /zookeeper/quota. `work` must outlive it.
  explicit State(kvsm::Work& work);
  ~State();
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // ---- Commands. A method returns true if its work budget `slice` ran out before the command was complete. It must
  // then be called again with the same arguments and a new budget, before any other command. `observer` may be null.
  // `log_millis` is the command's timestamp in the log. Timestamps decrease only after a restore, and each deadline
  // then keeps its remaining time.

  // Applies a batch with the log timestamp `log_millis`. If `no_space` or BatchHeader::no_space is set, every create
  // and setData fails whatever its data, and so does a setACL that makes the ACL larger, except as kSaslAllowed
  // permits. The error is kNoSpace, unless the request would have failed anyway. A malformed batch has no effect.
  bool ApplySome(std::string_view batch, int64_t log_millis, bool no_space, const kvsm::Slice& slice,
                 Observer* observer);

  // Returns true if ExpireSome would expire a session or node at the log timestamp `log_millis`.
  bool HasExpired(int64_t log_millis) const;
  // Expires sessions and nodes. Each server renews a lease through the log to keep its clients' sessions alive
  // (batch.h), and a session ends once that lease has been lapsed for longer than the session's timeout. Container and
  // TTL nodes are deleted once their deadline has passed. One command expires a bounded number of sessions and nodes.
  bool ExpireSome(int64_t log_millis, const kvsm::Slice& slice, Observer* observer);
  // Gives every session a full timeout from `log_millis` on.
  void ExtendLeases(int64_t log_millis);
  // Returns true if a new leader must have ExtendLeases applied before it resumes log time at `log_millis`. That is so
  // after an import, and while a server with a positive OwnerId owns sessions.
  bool NeedsExtension(int64_t log_millis) const;
  // Changes the password and the epoch of every session, so that no client can resume it, and no record that was made
  // before affects it. The session and its ephemeral nodes remain until they expire.
  void DisownSessions();

  // Sets the data of /zookeeper/config to the "server.N=..." lines in `servers`, followed by a version line. Does
  // nothing if the node already has those server lines.
  void SetConfig(std::string_view servers, Observer* observer);

  // ---- Reads.

  // Returns true if a command has paused in the middle of a transaction. Only the next five methods may be called then.
  bool is_in_transaction() const;
  // Returns the zxid of the last complete transaction.
  Zxid zxid() const;
  Statistics statistics() const;
  // Returns the clock by which leases end. It advances with the timestamps of the commands that change the state.
  int64_t clock_millis() const;
  // Returns the time that is left of the lease of `owner` at the log timestamp `log_millis`, which is negative if the
  // lease has lapsed. Returns nothing if that server owns no session.
  std::optional<int64_t> LeaseLeftMillis(OwnerId owner, int64_t log_millis) const;
  // Returns the longest time that is left of the lease of any server except `other_than`, or 0.
  int64_t LongestLeaseMillis(OwnerId other_than) const;

  // Executes exists, getData, getACL, getChildren, getChildren2, getEphemerals or getAllChildrenNumber. Returns the
  // response's error, and appends its body to `out` if that is kOk. Returns kMarshallingError if the body would be
  // larger than `bytes_max`.
  Error Read(const Operation& read, SessionId session, Identities identities, size_t bytes_max, std::string& out) const;
  // Returns a node's metadata without a permission check, or nothing if there is no such node.
  std::optional<NodeInfo> Find(std::string_view path) const;
  std::optional<SessionRow> FindSession(SessionId id) const;
  // Visits the sessions in the order of their ids, and the ephemeral nodes of one session in the order of their paths.
  void VisitSessions(absl::FunctionRef<void(const SessionRow&)> visitor) const;
  void VisitEphemerals(SessionId id, absl::FunctionRef<void(std::string_view path)> visitor) const;

  // ---- Persistence. Requires: no command is half applied.

  // Starts to track changed rows for TakeChangedRows. If `all` is set, every existing row counts as changed.
  void TrackChangedRows(bool all);
  // Visits the rows that have changed since they were last visited, until the work budget `slice` is used up. A deleted
  // row has an empty value. Returns true if more remain.
  bool TakeChangedRows(const kvsm::Slice& slice, RowVisitor visitor);
  // Returns a point-in-time view of the rows, without copying them. Several views may exist at once, and they must not
  // outlive the state.
  std::unique_ptr<Frozen> Freeze();

  // Frees memory incrementally, so that the destructor has little to do. Stops when the work budget `slice` is used up,
  // and returns true if more remains.
  bool Dismantle(const kvsm::Slice& slice);

 private:
  struct Parts;
  explicit State(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

// Frozen is a point-in-time view of a State, which stays readable while later commands are applied. It yields the
// state's znodes and sessions serialized as name-value pairs (rows). Equal states yield the same rows.
class State::Frozen {
 public:
  virtual ~Frozen() = default;
  // Visits the next rows in the order of their names, until the work budget `slice` is used up. Every call makes
  // progress. Returns true if more remain.
  virtual bool ReadSome(const kvsm::Slice& slice, RowVisitor visitor) = 0;
};

// Loader builds a State from its rows, which must arrive in the order of their names.
class State::Loader {
 public:
  // `work` must outlive the loader and the state.
  explicit Loader(kvsm::Work& work);
  ~Loader();

  // Adds a row. Errors: DataLoss if the row is malformed, unknown or out of order, or if its parent node is missing.
  absl::Status Add(std::string_view name, std::string_view value);
  // Returns the loaded state. Errors: DataLoss if the rows do not form a complete and consistent state.
  absl::StatusOr<std::unique_ptr<State>> Finish();

 private:
  struct Progress;
  std::unique_ptr<Progress> progress_;
};

}  // namespace lockstep::znodes

#endif  // LOCKSTEP_KVSM_ZNODES_STATE_H_
