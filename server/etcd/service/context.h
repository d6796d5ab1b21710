// ServiceContext: the parts that all services share, and helpers that several of them use.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_CONTEXT_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_CONTEXT_H_

#include <google/protobuf/message_lite.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/machine.h"
#include "runtime/clock.h"
#include "runtime/driver/consensus.h"
#include "runtime/driver/log_clock.h"
#include "server/common/fresh_reads.h"
#include "server/common/own_tasks.h"
#include "server/common/side_channel.h"
#include "server/etcd/service/access.h"
#include "server/etcd/service/errors.h"
#include "server/etcd/service/garbage_collector.h"
#include "server/etcd/service/held_renewals.h"
#include "server/etcd/service/leader_duties.h"
#include "server/etcd/service/lease_ids.h"
#include "server/etcd/service/member_id.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/prefetcher.h"
#include "server/etcd/service/quota.h"
#include "server/etcd/service/reservation_line.h"
#include "server/etcd/service/response_budget.h"
#include "server/etcd/service/service_call.h"
#include "server/etcd/service/slice_scheduler.h"
#include "server/etcd/service/submitter.h"
#include "server/rpc/rpc.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

struct ServiceContext {
  ServiceContext(runtime::Clock& clock, runtime::Scheduler& scheduler, KvMachine& machine,
                 const ServiceOptions& options);
  ServiceContext(const ServiceContext&) = delete;
  ServiceContext& operator=(const ServiceContext&) = delete;

  // From now on requests are served with this node.
  void Attach(runtime::Consensus& node, SideChannel& channel, uint64_t start);
  // The node's role or leader may have changed. May come from an observer of the driver.
  void OnRoleChanged();

  // The state as this node has it.
  const kvsm::Machine& keys() const { return *machine.state(); }
  uint64_t self() const { return MemberOf(options.self); }
  // `ask` runs once no command is half applied: now, most often. For whatever is not kept by revision, as keys are:
  // leases, a whole image.
  void WhenWhole(std::function<void()> ask);
  bool leads() const { return consensus != nullptr && consensus->state().role == Role::kLeader; }
  bool has_leader() const { return consensus != nullptr && consensus->state().leader != kNoNode; }
  // Returns the election timeout that is in force, which is how long to wait for a silent member.
  int64_t TimeoutMicros() const;

  // Returns the encoded header of a response, with capacity for `other_bytes` more.
  std::string Header(int64_t revision, size_t other_bytes = 0) const;
  // Ends a call with the result of a command, which cannot be built again later. The call fails if `fields` are more
  // than the budget has room for.
  void ReplyWithResult(ServiceCall& call, int64_t revision, std::string_view fields);
  // Calls `read` once the state is fresh, unless the call has ended by then. An error ends the call.
  template <typename Read>
  void WhenFresh(const std::shared_ptr<ServiceCall>& call, Read read) {
    reads.Await([call, read = std::move(read)](const RpcStatus& status) {
      if (!status.ok()) return call->Finish(status);
      if (!call->ended()) read();
    });
  }

  runtime::Clock& clock;
  OwnTasks scheduler;
  KvMachine& machine;
  const ServiceOptions options;
  ServiceObserver null_observer;
  ServiceObserver& observer = options.observer != nullptr ? *options.observer : null_observer;
  runtime::Consensus* consensus = nullptr;
  SideChannel* channel = nullptr;
  LeaseIds lease_ids;
  runtime::LogClock log_clock;
  SliceScheduler turns;
  ResponseBudget responses;
  HeldRenewals renewals{machine, options};
  Submitter submitter;
  LeaderDuties duties;
  FreshReads reads;
  Prefetcher prefetcher;
  GarbageCollector collection;
  Access access;
  Quota quota{*this};
  ReservationLine parsing{scheduler, options, runtime::Account::kWork};
  // A reply cannot wait once its write is in the log, so transactions with large replies wait here for their room.
  ReservationLine large_txns{scheduler, options, runtime::Account::kResponses};

 private:
  std::string identity_;  // The header's first fields, encoded.
  runtime::Timer role_;
};

// False: the call has ended, for its request cannot be read.
bool ParseRequest(std::string_view bytes, google::protobuf::MessageLite& request, RpcControl& call);
void Refuse(RpcControl& call, kvsm::Error error);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_CONTEXT_H_
