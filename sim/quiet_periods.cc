// This file connects a Simulation to the disturbances of a calm run.
#include <string>
#include <utility>
#include <vector>

#include "sim/disturbances.h"
#include "sim/membership.h"
#include "sim/simulation.h"

namespace lockstep::sim {

void Simulation::RunDisturbances() {
  const auto members = [this] {
    const Server* const leader = Leader();
    std::vector<Disturbances::Member> found;
    for (const Server& node : servers_) {
      if (!node.disk_intact() || (leader != nullptr && !leader->state().configuration().IsMember(node.id()))) continue;
      found.push_back({0, node.id().number, node.up() ? &node.state() : nullptr, node.estimates()});
    }
    return found;
  };
  Disturbances::Stack stack{
      .step = [this] { Step(); },
      .strike = [this] { nemesis_.Strike(); },
      .repair = [this] { Repair(); },
      .members = members,
      .tend = [this] { return Tend(); },
      .has_lost_quorum = [this] { return HasLostQuorum(); },
      .hand_over = [this](uint64_t, uint32_t leader) { servers_[leader - 1].Operate(input::TransferLeadership{}); },
      .has_forecasts = world_.scenario.stack != Stack::kAdapter};
  // The simulator applies an adapter's commands itself, and compares each of them.
  if (world_.scenario.stack != Stack::kAdapter)
    stack.hash = [this](uint32_t server) { return servers_[server - 1].machine_hash(); };
  Disturbances(world_, wires_, std::move(stack)).Run();
}

void Simulation::Repair() {
  nemesis_.Stop();
  for (Server& node : servers_) {
    node.Repair();
    if (node.paused()) node.Resume();
  }
  Tend();
}

ServerSet Simulation::IntactServers() const {
  ServerSet intact = 0;
  for (const Server& node : servers_) intact |= node.disk_intact() ? Only(node.id().number) : 0;
  const Options& options = world_.scenario.options;
  return options.pre_vote && options.check_quorum
             ? intact
             : WithoutOutsiders(servers_, intact, world_.committed_configuration_index());
}

std::string Simulation::Tend() {
  healthy_ = IntactServers();
  for (Server& node : servers_) {
    if (world_.failed() || Has(healthy_, node.id().number) == node.up()) continue;
    // A damaged node may stop at any later time, which would be a disturbance of its own.
    node.up() ? node.Crash() : node.Start();
  }
  UpgradeOutdatedServers();
  const Server* const leader = Leader();
  if (leader == nullptr) return "there is no leader";
  const State& state = leader->state();
  if (state.transfer.has_value()) return "a transfer of the leadership has not ended";
  return state.configuration().joint() && state.configuration().auto_leave ? "the configuration is still joint" : "";
}

}  // namespace lockstep::sim
