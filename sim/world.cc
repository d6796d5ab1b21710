#include "sim/world.h"

#include <algorithm>
#include <utility>

#include "sim/portable_watch.h"

namespace lockstep::sim {

Configuration FoundingConfiguration(const Scenario& scenario) {
  Configuration founding;
  for (uint32_t n = 1; n <= scenario.founders; ++n) {
    const bool learner = n > scenario.founders - scenario.founding_learners;
    (learner ? founding.learners : founding.voters).insert({n, 0});
  }
  return founding;
}

bool World::StrikesInDisturbance(Fault fault, uint32_t ppm) {
  // A fault with few opportunities gets a rate at which a disturbance meets it.
  constexpr uint32_t kRateMin = 50'000;
  if (!StrikesOnce(fault)) return choices.Chance(std::max(ppm, kRateMin));
  // Several places may offer the same fault, so the first must not always take it.
  if (!disturbance.is_due || !choices.Chance(ppm == scenario.fault_ppm[fault] ? 600'000 : ppm)) return false;
  disturbance.is_due = false;
  return true;
}

int64_t World::FaultMicros(int64_t drawn_micros) const {
  if (!disturbance.kind.has_value() || scenario.stack == Stack::kApplication) return drawn_micros;
  return std::max<int64_t>(1, disturbance.begin_micros + disturbance.micros - now);
}

void World::Inject(Fault fault, FaultPhase phase, NodeId node, NodeId peer, int64_t value) {
  if (phase != FaultPhase::kEnd) ++counters.faults[fault];
  if (disturbance.kind.has_value()) {
    disturbance.is_mixed |= !disturbance.Includes(fault);
    if (node.number <= kServersMax) disturbance.victims |= Only(node.number);
  }
  digest.Add(uint64_t{0xfa} << 56 | static_cast<uint64_t>(fault) << 16 | static_cast<uint64_t>(phase) << 8 |
             node.number);
  if (observer != nullptr) observer->OnFault({now, fault, phase, node, peer, value});
}

void World::CheckPortably(const State& state, bool starts) const {
  if (portable != nullptr) portable->Check(state, starts);
}

void World::Fail(std::string property, NodeId node, std::string evidence) {
  if (failed()) return;
  violation = Violation{std::move(property), step, now, node, std::move(evidence)};
}

}  // namespace lockstep::sim
