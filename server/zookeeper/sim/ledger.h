// Ledger is the history of one cluster's znodes, according to the simple reference model (znodes::model::Model).
//
// It follows the committed log with a private kvsm::Machine, from which it learns only which transactions happen and in
// which order. It checks that each of them was allowed, executes it on the model with the request and the identities
// that the client sent, and keeps the resulting tree. The clients' judges compare responses with this history.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_LEDGER_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_LEDGER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "kvsm/machine.h"
#include "kvsm/znodes/model/model.h"
#include "kvsm/znodes/observer.h"
#include "kvsm/znodes/rows.h"
#include "runtime/machine/state_machine.h"
#include "server/zookeeper/sim/context.h"

namespace lockstep::sim::zk {

// A Version holds the model's znode tree after one transaction, and the watch events that the transaction caused.
struct Version {
  znodes::model::Model tree;
  std::vector<znodes::model::Event> events;
};

// A WriteStream holds the writes of one connection.
struct WriteStream {
  struct Sent {
    znodes::OpCode op = znodes::OpCode::kCheck;
    std::string body;
    std::vector<znodes::Id> identities;
  };
  struct Applied {
    znodes::Zxid zxid = 0;
    Term term = 0;
    znodes::Error error = znodes::Error::kOk;
    std::string body;
  };

  znodes::SessionId session = 0;
  std::string address;
  std::vector<Sent> sent;
  std::vector<Applied> applied;  // Holds the outcomes of the writes applied so far, which are a prefix of `sent`.
  int32_t timeout_millis = 0;
  znodes::Zxid replaced_at = INT64_MAX;  // By this zxid, another connection had resumed the session.
};

class Ledger final : private znodes::Observer {
 public:
  struct Session {
    std::string password;
    WriteStream* newest_stream = nullptr;
    int64_t relied_on_until_micros = 0;
    std::optional<int64_t> expired_micros;
    int64_t opens = 0;       // Counts the connections that have opened or resumed the session.
    bool is_former = false;  // The session was open when --force-new-cluster created this cluster.
    // A repeated --force-new-cluster has ended the session, whatever its client relied on. If `had_nodes`, no lock may
    // be granted until that reliance has ended.
    bool is_forced_out = false;
    bool had_nodes = false;
  };

  // `context` outlives the ledger.
  explicit Ledger(Context& context);
  ~Ledger() override;

  // ---- Checks of the cluster's initial state. Call Inherit or Import before Follow. Their argument `first` is a
  // member's state machine before the cluster's first command.

  // Checks that the initial state machine `first` has the znodes that `parent` recorded at some zxid. `parent` is
  // the ledger of the cluster whose data this cluster starts from, or null for a bootstrapped cluster.
  void Inherit(const std::shared_ptr<kvsm::Machine>& first, const Ledger* parent);
  // Starts the ledger of a cluster that was created from imported data. Checks that the initial state machine
  // `first` has the znodes of `imported`. If `lacks_writes`, some sessions and locks may be missing from those.
  void Import(const std::shared_ptr<kvsm::Machine>& first, const znodes::model::Model& imported, bool lacks_writes);
  bool has_begun() const { return machine_ != nullptr; }
  // Checks that this cluster has inherited every transaction up to `zxid_min` from the cluster whose data it
  // started from. A cluster made by --force-new-cluster first replays the surviving member's log, so call this
  // only once a member is ready.
  void CheckInheritedUpTo(znodes::Zxid zxid_min);

  // ---- Applying committed Raft log commands to the reference model.

  // Processes a command that the member on `server` is about to apply. The command is executed only once, when the
  // first member reports it.
  void Follow(uint32_t server, const runtime::Command& command);
  // Adopts the revision and the zxid of `state` if a forced start has raised them, and checks that its znodes are the
  // same. A member is about to apply the command at `next_index` to `state`.
  void FollowRaise(const std::shared_ptr<kvsm::Machine>& state, Index next_index);
  // Returns when the member on `server` last applied a command or had its leader confirmed. Requires: it has.
  int64_t confirmed_micros(uint32_t server) const { return confirmed_micros_.at(server); }
  void NoteConfirmation(uint32_t server) { confirmed_micros_[server] = context_.world.now; }
  // Records that the operator has restarted a member without removing --force-new-cluster.
  void NoteRepeatedForce() { is_force_repeated_ = true; }
  // Checks that `replica` of the member on `server` has the model's znodes. Requires: the replica has applied the log
  // up to the command at `next_index`, which Follow has seen, or the whole log if `next_index` is 0.
  void CheckReplica(uint32_t server, const kvsm::Machine& replica, Index next_index) const;

  // ---- The clients' reports.

  // Registers the connection from `address`, on which the client has received the connect response for `session`.
  WriteStream& Establish(const std::string& address, znodes::SessionId session);
  // Records that a response guarantees to the client that `session` does not expire before the given time.
  void Rely(znodes::SessionId session, int64_t until_micros);
  // Records that a client has been told that the inherited `session` has expired.
  void RecordExpiryReport(znodes::SessionId session) { reported_micros_.try_emplace(session, context_.world.now); }
  // Checks a response with the zxid `at`, on a connection that was opened at `opened_micros`. It must not come from a
  // tree with the nodes of a session whose expiry had been reported by then.
  void CheckExpiredNodesGone(znodes::Zxid at, int64_t opened_micros) const;
  // Checks a client's successful write at the zxid `at`. It must not create an ephemeral node, which may be a lock,
  // while a client of the former cluster relies on one.
  void CheckFormerLocksKept(znodes::Zxid at) const;
  // Records that a sequential create has returned `path` at `zxid`, and checks that the sequence number in `path` has
  // not been used under that parent before.
  void RecordSequentialNode(std::string_view path, znodes::Zxid zxid);

  // ---- Queries on the recorded history of znodes and sessions.

  znodes::Zxid zxid() const { return versions_.rbegin()->first; }
  Term term() const { return term_; }
  const znodes::model::Model& tree() const { return versions_.rbegin()->second.tree; }
  const std::map<znodes::Zxid, Version>& versions() const { return versions_; }
  // These return null if the ledger has never seen the session or the connection.
  const Session* FindSession(znodes::SessionId id) const;
  const WriteStream* FindStream(std::string_view address) const;
  // Returns the state after the last committed command, or null if there are no znodes yet.
  const znodes::State* state() const { return machine_ == nullptr ? nullptr : machine_->znodes(); }
  // Visits the rows of state(), which must not be null.
  void VisitRows(znodes::RowVisitor visitor) const;
  // Returns when the last batch of `owner` was committed. Requires: there was one.
  int64_t renewed_micros(znodes::OwnerId owner) const { return renewed_micros_.at(owner); }
  // Returns true if the session was opened in an earlier cluster.
  bool IsInherited(znodes::SessionId id) const;
  // Returns true if the server must eventually delete some container or TTL node, unless a client changes it first.
  bool HasRemovableNode() const;

 private:
  // Unrequested describes a server-generated transaction: an update of the config node, or the deletion of a container
  // or TTL node.
  struct Unrequested {
    znodes::Zxid zxid = 0;
    znodes::EventType type = znodes::EventType::kDeleted;
    std::string path;
  };

  bool OnBatch(const znodes::BatchHeader& header) override;
  void OnOpen(znodes::OwnerId owner, const znodes::Open& open, int64_t epoch) override;
  void OnChange(const znodes::Change& change) override;
  void OnWrite(const znodes::Write& write, znodes::Error error, std::string_view body) override;
  void OnSessionEnded(znodes::SessionId session) override;

  void CopyMachine(const std::shared_ptr<kvsm::Machine>& first);
  // Compares the znodes of `machine_` with `tree`. If they match, records `tree` as the first version of the znode
  // tree and returns an empty string. Otherwise returns a description of the difference.
  std::string TryToBeginWith(const znodes::model::Model& tree);
  // Applies to the reference model the queued changes with a zxid below `end`. The server made these by itself,
  // for example to delete a TTL node. The rest of the queue is dropped, because it comes from the transaction at
  // `end`, which the caller applies.
  void ExecuteUnrequested(znodes::Zxid end);
  // Runs `transaction` on a copy of the newest tree, and adds the result as the version `zxid`.
  void AddVersion(znodes::Zxid zxid,
                  const std::function<std::vector<znodes::model::Event>(znodes::model::Model&,
                                                                        const znodes::model::Moment&)>& transaction);
  // Returns until when a client may rely on a session of `timeout_millis` that is renewed now.
  int64_t RelianceEndMicros(int32_t timeout_millis) const;
  void OnForced();
  WriteStream* StreamOf(const znodes::Write& write);
  void CheckKept(znodes::SessionId id, const Session& session);
  void Fail(std::string property, std::string evidence) const;

  Context& context_;
  std::shared_ptr<kvsm::Machine> machine_;
  // Points to the ledger of the cluster whose data this cluster started from, if any. CheckInheritedUpTo resets it
  // to null.
  const Ledger* parent_ = nullptr;
  znodes::Zxid parent_zxid_ = 0;  // The history starts with the tree that the parent cluster had at this zxid.
  // The owners of the former cluster's ephemeral nodes rely on them until this time, by the responses that they had
  // when this cluster began. The simulator leaves that cluster running, but an operator must have stopped it by then.
  int64_t former_locks_until_micros_ = 0;
  // If this is false, the cluster has inherited no sign that ZooKeeper's clients exist, and promises them nothing.
  bool has_inherited_znodes_ = false;
  bool is_force_repeated_ = false;
  std::map<znodes::SessionId, int64_t> reported_micros_;
  std::map<znodes::Zxid, Version> versions_;
  std::map<Index, znodes::Zxid> zxids_before_;  // Maps each command's log index to the zxid before that command.
  std::map<znodes::SessionId, Session> sessions_;
  std::map<std::string, WriteStream, std::less<>> streams_;
  // Records the sequence numbers in use. Each key holds a parent's path, its czxid, and a number that one of its
  // children has had. The value holds that child's path and czxid.
  std::map<std::tuple<std::string, znodes::Zxid, std::string>, std::pair<std::string, znodes::Zxid>> sequence_numbers_;

  // These fields describe the command that is being applied.
  Term term_ = 0;
  std::optional<znodes::BatchHeader> batch_;
  size_t applied_writes_ = 0;
  std::vector<Unrequested> unrequested_;

  std::map<uint32_t, int64_t> confirmed_micros_;
  std::map<znodes::OwnerId, int64_t> renewed_micros_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_LEDGER_H_
