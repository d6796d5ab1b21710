// Services: everything that a node of the key-value store serves, without sockets or gRPC.
//
//     transport --> RpcMethods --> services --> Submitter, FreshReads --> node
//                                     ^------ KvMachine, WatchHub <------ log
//
// Everything runs on the host's thread. Make the state machine first, then the services, then the node, and connect
// them with Attach; destroy them in the opposite order.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_SERVICES_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_SERVICES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "kvsm/api/cluster.pb.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "server/common/side_channel.h"
#include "server/etcd/service/options.h"
#include "server/rpc/rpc.h"
#include "server/store/kv_machine.h"
#include "server/store/replicated_store.h"

namespace lockstep::server {

// For metrics and health.
struct ServiceFigures {
  size_t proposals_open = 0;
  uint64_t proposals_failed = 0;
  size_t reads_waiting = 0;
  size_t calls_waiting = 0;  // These wait for admission.
  size_t calls_admitted = 0;
  size_t pinned_revisions = 0;
  size_t watches = 0;
  size_t watches_behind = 0;
  size_t leases = 0;
  int64_t keys = 0;
  int64_t bytes = 0;
  int64_t revision = 0;
  int64_t compact_revision = 0;
  bool has_leader = false;
  bool is_cut_off = false;  // The member has had no leader for longer than an election takes, or none yet.
  bool has_alarm = false;
  uint32_t cluster_version = 0;
  uint64_t state_checks_passed = 0;
};

class Services final : public ReplicatedStore {
 public:
  Services(runtime::Clock& clock, runtime::Scheduler& scheduler, KvMachine& machine, const ServiceOptions& options);
  ~Services() override;

  // Adds every method of etcd's services, locks and elections included. Requires: this object outlives the calls.
  void Register(RpcMethods& methods);

  // From now on requests are served with this node. `start` is drawn anew at each start of it.
  void Attach(runtime::Consensus& consensus, SideChannel& channel, uint64_t start);
  // A role or a leader has changed. May come from the driver's observer.
  void OnRoleChanged();
  // Compacts of this node's own accord.
  void Compact(int64_t revision);
  // Starts a corruption check soon. May come from the driver's observer.
  void CompareStates();
  // Gives the budget a new size. The storage engine now takes `cache_bytes` of it.
  void ResizeMemory(size_t total_bytes, uint64_t cache_bytes);
  // Makes the calls that would have to wait for a lock or an election fail and leave their lines, because this member
  // is about to stop.
  void DismissWaiters();
  // Returns true until all of those calls have ended, and the keys of the failed ones are deleted.
  bool has_waiters() const;
  // What another node's services sent over the side channel.
  void ReceiveFromPeer(NodeId source, std::string_view bytes);
  // `changed` hears, later, that the table of members may have changed: where they are reached, who has left.
  void SetMembersChanged(std::function<void()> changed);

  // The following methods implement ReplicatedStore.
  void SubmitZnodes(std::string_view batch, std::function<void(bool is_applied)> done) override;
  void AwaitFresh(std::function<void(bool is_fresh)> done) override;
  bool is_open() const override;
  runtime::AdmissionQueue& writes() override;
  void SetLeaderChanged(std::function<void()> changed) override;
  const std::shared_ptr<runtime::MemoryBudget>& memory() const override;
  int64_t quota_bytes() const override;

  // By id, as this node knows them; see kvsm/members.h.
  const std::map<uint64_t, etcdserverpb::Member>& members() const;

  ServiceFigures figures() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_SERVICES_H_
