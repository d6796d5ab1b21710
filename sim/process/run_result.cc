#include "sim/process/run_result.h"

#include <exception>

#include "sim/invariant.h"

namespace lockstep::sim {

RunResult RunToResult(World& world, const std::function<HistoryVerdict()>& run) {
  RunResult result;
  try {
    const InvariantScope scope;
    result.history = run();
  } catch (const InvariantError& error) {
    world.Fail("InternalInvariant", kNoNode, error.what());
  } catch (const std::exception& error) {
    world.Fail("UncaughtException", kNoNode, error.what());
  }
  result.violation = world.violation;
  result.counters = world.counters;
  result.steps = world.step;
  result.events = world.events;
  result.simulated_micros = world.now;
  result.digest = world.digest.Finish();
  result.rare_operations = world.rare_operations;
  result.draws = world.choices.draws();
  // This flag keeps the teardown from consuming the run's random choices and from adding to its trace.
  world.over = true;
  world.faults_on = false;
  return result;
}

}  // namespace lockstep::sim
