// ServiceReplica: the key-value store's services on one node, for one life: what lockstepd puts on its node, with the
// run's connections in the place of a transport.
//
// Machine, services and submitter are those of server/etcd/service; what they say to other nodes goes as notes over the
// node's own connections. Besides, what the node applies is entered in the ledger, and reads are shown to the monitor.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_REPLICA_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_REPLICA_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "runtime/driver/consensus.h"
#include "runtime/driver/driver.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/peers/peers.h"
#include "server/common/side_channel.h"
#include "server/etcd/history/response_recorder.h"
#include "server/etcd/service/services.h"
#include "server/rpc/memory_rpc.h"
#include "server/rpc/rpc.h"
#include "server/sim/service/call_audit.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/habits.h"
#include "server/sim/service/judge.h"
#include "server/sim/service/patience_check.h"
#include "server/sim/service/starving_scheduler.h"
#include "server/store/kv_machine.h"
#include "sim/entry_timer.h"
#include "sim/full/application.h"

namespace lockstep::sim {

// MemberHistory is what a run remembers of a member across its restarts.
struct MemberHistory {
  bool has_started = false;
  bool was_old = false;
  bool has_users = false;  // The daemon keeps this in its member file.
  // The newest auth revision that the member has applied, and whether authentication was enabled. The pair only grows.
  std::pair<uint64_t, bool> auth;
};

class ServiceReplica final : public Replica,
                             private runtime::Consensus,
                             private server::SideChannel,
                             private server::ServiceObserver {
 public:
  // Without a storage it keeps its keys in memory.
  ServiceReplica(World& world, const Habits& habits, Connections& connections, Judge& judge, const ReplicaHost& host,
                 std::shared_ptr<kvsm::Storage> storage, MemberHistory& history);
  ~ServiceReplica() override;

  runtime::StateMachine& machine() override { return machine_; }
  uint64_t Executed(const runtime::Command& command, std::string_view reply) override;
  uint64_t Hash() override;
  uint32_t version() const override { return version_; }
  bool is_outdated() const override { return version_ < judge_.cluster_version(); }
  void Attach(runtime::Driver& driver, runtime::Peers& peers) override;
  void Detach() override;
  void OnRoleChanged() override { services_.OnRoleChanged(); }
  void Receive(uint64_t argument) override;
  void Flush() override;

 private:
  using CallName = std::pair<uint64_t, uint64_t>;  // Connection and call.
  // A Debt is what the member owes a call, and for how long it has done so.
  struct Debt {
    std::string text;
    int64_t micros = 0;
    int64_t unhindered_checks = 0;
    // The calls that were open before this one may keep its memory for this much longer.
    int64_t readers_micros = 0;
    size_t unread_bytes = 0;     // At the last check, clients had yet to receive this much.
    int64_t latency_micros = 0;  // This is the longest that entries have taken meanwhile.
  };
  struct Open {
    std::shared_ptr<server::MemoryRpc> call;
    int under_way = 0;  // Messages said and not taken.
    std::string method;
    std::unique_ptr<CallAudit> audit;
    Debt debt;
    int64_t begun_micros = 0;
    int64_t checks = 0;       // CheckProgress has found the call open this many times.
    std::string own_request;  // Holds the request if no other call has the same.
    bool is_applied = false;  // This member has applied that request while the call was open.
    uint64_t doubts = 0;      // CountDoubts returned this when the call began.
  };

  // runtime::Consensus
  absl::StatusOr<RequestId> Propose(runtime::SharedBytes command, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> Read(std::string query, ReadLevel level, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> ChangeConfiguration(const ConfigurationChange& change, runtime::AnswerDone done) override;
  absl::StatusOr<RequestId> TransferLeadership(NodeId target, runtime::AnswerDone done) override;
  const State& state() const override { return driver_->state(); }
  runtime::Headway headway() const override { return driver_->headway(); }
  // server::SideChannel
  void Send(NodeId peer, std::string bytes) override;
  std::optional<uint32_t> VersionOf(NodeId peer) const override;
  uint64_t CountLosses(NodeId peer) const override { return peers_ != nullptr ? peers_->link(peer).losses : 0; }
  void RequireVersion(uint32_t version) override;
  void FilterMessages(const std::function<bool(const runtime::Envelope&)>& may_send) override {
    if (peers_ != nullptr) peers_->FilterMessages(may_send);
  }
  // server::ServiceObserver
  void OnStatesDiffer(const std::string& description) override;
  void OnHasUsers() override;
  void OnUnsupportedCommand(const absl::Status& why) override;

  server::ServiceOptions MakeOptions(const Habits& habits);
  void CheckVersion(const runtime::Command& command);
  void CheckProposedVersion(std::string_view command);
  std::pair<uint64_t, bool> AuthPosition() const;

  // Handles the held packets, one in each turn, after `turns` other turns.
  void Release(uint64_t turns);
  // Handles `packet` after the tasks that are ready, as an event loop does.
  void Deliver(const Packet& packet);
  void Handle(const Packet& packet);
  void Pump(CallName name, Open& open);
  void CheckTurn();
  // These check that a failover fails no call whose outcome this member can know (replica_failover.cc).
  uint64_t CountDoubts() const { return machine_.restores() + unknown_proposals_; }
  void NoteApplied(const runtime::Command& command);
  void CheckOutcomeKnown(const Open& open, const server::RpcStatus& status);
  // Runs once per election timeout (replica_progress.cc).
  void CheckProgress();
  void CheckCall(Open& open, bool awaits_cluster);
  void CheckLeasesExpire();
  void CheckNothingHeld(bool awaits_cluster);
  // Lists the accounts, queues and pins that are not at zero.
  std::string DescribeHeld() const;

  World& world_;
  Connections& connections_;
  Judge& judge_;
  const ReplicaHost host_;
  MemberHistory& history_;
  const uint32_t version_;
  const bool may_starve_;
  const std::shared_ptr<StarvingScheduler> scheduler_;
  bool has_passed_check_ = false;
  uint64_t proposals_failed_ = 0;
  runtime::MemoryEntropy entropy_;  // It is not the run's, whose draws may repeat in a replay, because tokens must not.
  server::KvMachine machine_;
  server::Services services_;
  std::unique_ptr<server::ResponseRecorder> response_recorder_;  // Null: nobody wants to know what clients are told.
  server::RpcMethods methods_;
  runtime::Driver* driver_ = nullptr;
  runtime::Peers* peers_ = nullptr;
  // Turns take no time, so a packet arrives between the turns of a command only if it waits for that command.
  std::deque<Packet> held_;
  runtime::Timer release_timer_{host_.scheduler};
  runtime::Timer check_timer_{host_.scheduler};
  bool awaits_command_ = false;
  PatienceCheck patience_{world_.scenario};
  EntryTimer entries_;
  std::map<CallName, Open> calls_;
  struct {
    std::string text;
    int64_t micros = 0;
  } needless_;                     // The member has held this for so long, although no client needs it.
  std::vector<CallName> touched_;  // Something is to be said on them, perhaps.
  const uint64_t turn_max_;        // Of kvsm::Work's units: more must not be done in one turn.
  uint64_t done_ = 0;              // Up to the end of the last turn.
  uint64_t restores_ = 0;
  uint64_t start_ = 0;
  bool has_proposed_ = false;
  uint64_t unknown_proposals_ = 0;  // Counts the proposals whose outcome the driver could not tell.
  // These name the last leadership transfer, and say how long it has lasted while this member had no backlog.
  RequestId transfer_id_ = 0;
  int64_t transfer_micros_ = 0;
  // The target of that transfer had answered this round of heartbeats, and no later one for this long.
  uint64_t target_round_ = 0;
  int64_t silent_micros_ = 0;
  uint64_t confirmed_round_ = 0;  // A majority had answered this round of heartbeats at the last check of the leases.
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_SERVICE_REPLICA_H_
