// Machine: the replicated key-value store: commands in, replies out, and what may be asked of the state in between.
//
//     commands --> Apply --> store (keys), leases, alarms, members, znodes --> replies, changes by revision
//
// Pure and total: no clock, no chance, no I/O, and whatever bytes come as a command have one meaning. The same commands
// give the same replies and the same snapshot, byte by byte, on every node. What a request must look like is checked
// before it becomes a command; a command that slipped through does no harm but to its keys. Who may ask for it is
// checked here, where its place in the log decides (auth.h).
//
// A command may be long: a million keys deleted at one revision. Then it is applied in slices, and in between everybody
// sees the state before it, whole.
#ifndef LOCKSTEP_KVSM_MACHINE_H_
#define LOCKSTEP_KVSM_MACHINE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/lease.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/auth.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/engine.h"
#include "kvsm/leases.h"
#include "kvsm/members.h"
#include "kvsm/store.h"

namespace lockstep::znodes {
class Observer;
class State;
}  // namespace lockstep::znodes

namespace lockstep::kvsm {

class ZnodeHost;

// At most so many leases end by one command, and so many versions are forgotten after it.
inline constexpr size_t kExpiredMax = 1000;
inline constexpr size_t kCollectedPerCommand = 4;

// Maps a counter to a lease id, or rarely to 0. The ids are spread over all positive numbers.
LeaseId SpreadLeaseId(uint64_t counter);

class Machine {
 public:
  explicit Machine(std::unique_ptr<Engine> engine);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // Appends the reply to `reply`, as command.h says.
  void Apply(std::string_view command, std::string& reply) { ApplySome(command, Slice::Whole(work()), reply); }
  // The same until `slice` is over. True: there is more to do, and no reply yet: it is to be called again with the same
  // command, before any other. Within a CacheMisses::Scope, it also pauses where it would wait for the disk.
  bool ApplySome(std::string_view command, const Slice& slice, std::string& reply);
  // Limits the reply bodies of the puts, deletions and transactions that begin from now on. The limit never changes
  // what a command does to the state, so nodes may have different ones. A command whose body would be larger replies
  // kResponseOmitted (txn.h). Use 0 if nobody awaits the reply.
  void SetReplyLimit(size_t bytes_max) { reply_bytes_max_ = bytes_max; }
  // A command has begun and not ended. Leases, alarms and members may be as it leaves them, or not yet; keys are not.
  bool is_applying() const { return store_.is_open(); }

  // ---- Questions.
  // Sets the response but for its header. Long ones are better asked in slices: query.h.
  Error Range(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& response) const;

  Revision revision() const { return store_.revision(); }
  Revision compact_revision() const { return store_.compact_revision(); }
  // Changes in the order in which they happened, of all revisions from compact_revision() on.
  void ScanChanges(ChangePosition first, Revision last, Engine::Visitor visitor) const {
    store_.engine().ScanChanges(first, last, visitor);
  }
  // What the key was at a revision that is not compacted, or pinned; kNewest: what it is.
  bool Find(std::string_view key, Revision at, VersionView& found) const {
    return store_.engine().Find(key, at == kNewest ? store_.Outside().now : at, found);
  }
  // Visits the keys of `range` at such a revision, other than kNewest. After a miss, `next` follows the visited keys.
  void Scan(const KeyRange& range, Revision at, Engine::Visitor visitor, std::string& next) const {
    store_.engine().ScanSome(range, at == revision() ? store_.Outside().now : at, Slice::Whole(work()), visitor, &next);
  }
  void Expect(std::span<const std::string_view> keys) const { store_.engine().Expect(keys); }
  // Of an engine on disk: as Engine::IsAtHand and Prefetch.
  bool is_in_memory() const { return store_.engine().keeps_views(); }
  bool IsAtHand(const WantedKey& wanted) const { return store_.engine().IsAtHand(wanted); }
  std::function<void()> Prefetch(std::vector<WantedKey> keys) const {
    return store_.engine().Prefetch(std::move(keys));
  }
  std::function<void()> PrefetchForCommands(std::vector<WantedKey> keys) const {
    return store_.engine().PrefetchForCommands(std::move(keys));
  }
  // Keeps all that can be seen from `revision` on, until it is unpinned as often as pinned. Changes no state.
  void Pin(Revision revision) { store_.engine().Pin(revision); }
  void Unpin(Revision revision) { store_.engine().Unpin(revision); }
  size_t pinned_revisions() const { return store_.engine().pinned_revisions(); }

  // Null: there is none.
  const Lease* FindLease(LeaseId id) const { return leases_.Find(id); }
  const Leases& leases() const { return leases_; }
  int64_t log_millis() const { return log_millis_; }
  // Whether a kExpireLeases at this time would end one, or a token, a ZooKeeper session, or a container or TTL znode.
  bool HasExpired(int64_t log_millis) const;

  // Returns ZooKeeper's tree and sessions (znodes/state.h). They are null until the first kZnodes command takes effect.
  const znodes::State* znodes() const;
  // Reports the effects of later commands on the znodes to `observer`, which may be null.
  void SetZnodeObserver(znodes::Observer* observer);

  using Alarms = std::set<std::pair<uint64_t, etcdserverpb::AlarmType>>;  // By member.
  const Alarms& alarms() const { return alarms_; }
  bool HasAlarm(etcdserverpb::AlarmType type) const;
  const Members& members() const { return members_; }
  const Auth& auth() const { return auth_; }
  // Returns the cluster version (cluster_version.h). Versions 1 and 2 did not record it; users imply version 2.
  uint32_t cluster_version() const;
  // Returns true if an operator has lowered the cluster version, and it has not been raised since.
  bool is_downgraded() const { return is_downgraded_; }

  // Of all keys, versions included that are not compacted, and of all znodes; the same on every node.
  int64_t bytes() const;
  int64_t key_count() const { return store_.engine().key_count(); }
  int64_t uncollected_bytes() const { return store_.engine().uncollected_bytes(); }
  // With what a command under way has done so far.
  int64_t CountNewest(const KeyRange& range) const { return store_.engine().Count(range, kNewest); }

  // Forgets what is compacted, some versions at a time. False: there is nothing to do. Changes no state.
  bool Collect(size_t versions_max) { return store_.engine().Collect(versions_max); }
  // Does the same to keep pace with commands, except with those whose replay a restart waits for.
  void CollectWithCommands(size_t versions_max) {
    if (!store_.engine().may_be_replaying()) Collect(versions_max);
  }
  void EndCollectionDelay() { store_.engine().EndCollectionDelay(); }
  // ---- Of a machine whose state lasts (Engine::lasts).
  // The state that is kept there. Errors: DataLoss.
  static absl::StatusOr<std::unique_ptr<Machine>> Open(std::unique_ptr<Engine> engine);
  // Writes what commands have changed since the last call, with rows of others. As Engine::EndTurn.
  absl::Status EndTurn();
  void SetRow(std::string_view name, std::string_view value) { store_.engine().SetRow(name, value); }
  void ScanRows(std::string_view begin, Engine::RowVisitor visitor) const { store_.engine().ScanRows(begin, visitor); }

  // Ends the state piece by piece, before the machine itself ends; false: nothing is left that takes long. Nothing else
  // may be asked of it any more.
  bool Dismantle(const Slice& slice);

  // What has been done on this state, by whomever.
  Work& work() const { return store_.engine().work(); }

 private:
  friend class Image;
  friend class ImageReader;
  friend class VersionReader;
  friend class Query;
  friend class StateHasher;
  friend class ZnodeReader;

  // What is left to do of a command that may be long.
  class Rest;
  class PutRest;
  class DeletionRest;
  class TxnRest;
  class CompactionRest;
  class LeasesRest;
  class ExpiryRest;
  class ZnodesRest;

  Error Run(const Command& command, std::string& reply);
  Error RunPut(const Command& command, std::string& reply);
  Error RunDeleteRange(const Command& command);
  Error RunTxn(const Command& command);
  Error RunCompact(const Command& command);
  Error RunLeaseGrant(const Command& command, std::string& reply);
  Error RunLeaseRevoke(const Command& command);
  Error RunKeepAlive(const Command& command, std::string& reply);
  Error RunExpireLeases(const Command& command);
  Error RunAlarm(const Command& command, std::string& reply);
  Error RunChangeMember(const Command& command, std::string& reply);
  Error RunChangeAuth(const Command& command);
  Error RunSetClusterVersion(const Command& command);
  Error RunZnodes(const Command& command);
  void RecordClusterVersion(uint32_t version, bool is_downgraded);
  LeaseId ChooseLease();
  // All but versions and leases.
  void SaveHead(proto::SnapshotHead& head, Auth::Tokens tokens = Auth::Tokens::kInclude) const;
  void RestoreHead(const proto::SnapshotHead& head);
  void SaveTokenRows(std::set<std::string> changed);

  Leases leases_;
  Store store_;
  int64_t log_millis_ = 0;
  uint64_t leases_granted_ = 0;  // For which the machine chose the id.
  Alarms alarms_;
  Members members_;
  Auth auth_;
  const std::unique_ptr<ZnodeHost> znodes_;
  uint32_t recorded_version_ = 0;  // This is 0 until a command records the cluster version.
  bool is_downgraded_ = false;
  std::set<std::string> unused_token_rows_;  // Open has found rows with these hashes, which an older release has left.
  bool are_token_rows_current_ = false;  // The engine's token rows lack only the changes that auth_ reports.

  bool is_cluster_saved_ = false;  // Alarms, members and users lie as they are in the engine's rows.
  std::unique_ptr<Rest> rest_;     // Of the command under way.
  etcdserverpb::PutRequest put_;   // Kept for its space.
  size_t reply_bytes_max_ = SIZE_MAX;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_MACHINE_H_
