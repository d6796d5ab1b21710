#include "server/sim/service/service_application.h"

#include <map>
#include <utility>

#include "kvsm/memory/poisoning_engine.h"
#include "kvsm/storage.h"
#include "server/sim/service/clients.h"
#include "server/sim/service/connections.h"
#include "server/sim/service/habits.h"
#include "server/sim/service/judge.h"
#include "server/sim/service/reload_check.h"
#include "server/sim/service/service_replica.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {
namespace {

class ServiceApplication final : public Application {
 public:
  ServiceApplication(World& world, StorageOpener open_storage)
      : world_(world),
        open_storage_(std::move(open_storage)),
        habits_(DrawHabits(world.scenario, world.choices)),
        memory_(habits_.poisons_views ? std::make_shared<kvsm::PoisoningStorage>() : nullptr),
        judge_(world, habits_.quota_bytes, habits_.response_bytes_max),
        connections_(world) {}

  std::unique_ptr<Replica> MakeReplica(const ReplicaHost& host) override {
    const bool on_disk = open_storage_ != nullptr && host.disk.has_value();
    return std::make_unique<ServiceReplica>(world_, habits_, connections_, judge_, host,
                                            on_disk ? open_storage_(*host.disk) : memory_, histories_[host.node]);
  }
  std::unique_ptr<runtime::StateMachine> OpenStoredState(const ServerDisk& disk) override {
    return open_storage_ == nullptr ? nullptr : std::make_unique<server::KvMachine>(open_storage_(disk));
  }
  bool ComparesStateAt(Index index) const override { return open_storage_ != nullptr && IsSampled(index); }
  Workload* MakeWorkload(Servers& servers) override {
    clients_ = std::make_unique<ServiceClients>(world_, habits_, servers, connections_, judge_, [this] {
      constexpr size_t kGeneratedCommands = 400;
      if (!habits_.is_crowded && world_.choices.Below(2) == 1)
        CheckReloads(world_, judge_.ledger().commands(), kGeneratedCommands, open_storage_);
    });
    if (habits_.changes_members) servers.SetPlans(&clients_->member_plans());
    return clients_.get();
  }
  void Ended(uint32_t server) override { connections_.EndProcess(server); }
  void Refuse(uint64_t argument) override { connections_.Refuse(argument); }

 private:
  World& world_;
  const StorageOpener open_storage_;
  const Habits habits_;
  const std::shared_ptr<kvsm::Storage> memory_;  // Null selects the engine in memory.
  std::map<NodeId, MemberHistory> histories_;
  Judge judge_;
  Connections connections_;
  std::unique_ptr<ServiceClients> clients_;
};

}  // namespace

std::unique_ptr<Application> MakeServiceApplication(World& world, StorageOpener open_storage) {
  return std::make_unique<ServiceApplication>(world, std::move(open_storage));
}

}  // namespace lockstep::sim
