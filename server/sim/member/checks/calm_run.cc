#include "server/sim/member/checks/calm_run.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/member/daemon.h"
#include "server/member/member_server.h"
#include "server/sim/member/checks/idle_checks.h"
#include "server/sim/member/checks/trial.h"
#include "sim/promises.h"

namespace lockstep::sim::member {

void CalmRun::Disturb(Nemesis& nemesis, Operator& person) {
  World& world = context_.world;
  Disturbances::Stack stack = nemesis.MakeStack();
  stack.members = [this] {
    std::vector<Disturbances::Member> members;
    for (const Host* host : fleet_.Serving()) {
      members.push_back({.server = host->number()});
      if (!host->is_listening() || !host->is_ready()) continue;
      const runtime::Headway headway = host->server()->daemon()->group().headway();
      members.back().state = host->state();
      members.back().estimates = {headway.latency_micros, headway.timeout_micros};
    }
    return members;
  };
  stack.tend = [&person]() -> std::string {
    const Procedure& steps = person.backup().is_idle() ? person.procedure() : person.backup();
    return steps.is_idle() ? "" : "this has not happened: " + steps.Describe();
  };
  stack.hash = [this](uint32_t server) -> std::optional<uint64_t> {
    const std::optional<std::string> image = ImageOf(fleet_[server]);
    if (!image.has_value()) return std::nullopt;
    return std::hash<std::string>()(*image);
  };
  load_.Start();
  Disturbances(world, context_.wires, std::move(stack)).Run();
  load_.Stop();
  streams_.Stop();
  leases_.Stop();
  const auto is_checked = [&world] { return world.checks.liveness && !world.failed() && !world.disturbance.is_outage; };
  while (is_checked() && !leases_.have_all_ended()) context_.RunNextTask();
  // The checks that follow stop members as they please.
  world.disturbance.duties = {};
  world.disturbance.is_outage = true;
  api_.Reconnect();
}

void CalmRun::RunTrials(ZooKeeperClients& zookeeper) {
  // A trial costs far less than the run before it.
  constexpr int kTrialsMax = 6;
  std::vector<TrialKind> kinds;
  for (const auto list : {LimitTrials, DutyTrials, DisturbanceTrials, MemoryTrials})
    std::ranges::copy(list(), std::back_inserter(kinds));
  for (int left = kTrialsMax; left > 0 && !context_.world.failed(); --left) {
    const TrialKind kind = context_.Pick(kinds);
    std::erase_if(kinds, [&kind](const TrialKind& other) { return other.run == kind.run; });
    context_.Log(0, std::string("a trial begins: ") + kind.witness);
    Trial trial(context_, fleet_, computer_, api_, zookeeper);
    trial.name = kind.witness;
    trial.Reset();
    kind.run(trial);
    if (!trial.is_skipped) Exercise(context_.world, kind.witness);
    if (kind.is_last) return;
  }
}

}  // namespace lockstep::sim::member
