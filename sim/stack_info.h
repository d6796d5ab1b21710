// A StackInfo says what campaigns, reports and shrinkers need to know about a stack.
//
// Each stack's directory defines one in its own stack_info.h, and cli/stacks lists them. A StackInfo refers to none of
// its stack's code, so every program knows every stack, and can merge its results, without linking it.
#ifndef LOCKSTEP_SIM_STACK_INFO_H_
#define LOCKSTEP_SIM_STACK_INFO_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/faults.h"
#include "sim/run.h"

namespace lockstep::sim {

struct StackInfo {
  // A Check is a line in a campaign's list of the properties that it has checked.
  struct Check {
    const char* kind = nullptr;
    const char* meaning = nullptr;
  };

  Stack id = Stack::kCore;

  // These fields say whose code runs. If neither of the first two is set, it is Lockstep's, and --stack selects it.
  bool runs_users_program = false;   // Only that program can run the stack. See application_run.h.
  bool needs_adapter = false;        // Another library runs in child processes, and Lockstep's core does not.
  bool may_call_users_code = false;  // A user's simulator then gives each run a process of its own.

  // These fields are for the verb `fuzz`.
  const char* description = "";          // The help of --stack says this.
  const char* servers = "";              // This plural follows the number of servers in a campaign's heading.
  const char* cluster_sizes = "1 to 7";  // DrawScenario chooses among these.
  uint64_t default_seeds = 1'000;        // If this is 0, a campaign lasts one minute by default.
  bool takes_disk_engine = false;        // The flag --disk-engine applies.
  Check check;                           // The stack checks this beside Raft's properties, unless `kind` is null.
  // A campaign of Lockstep that has passed suggests this next, unless it is empty.
  const char* next_step = "--stack=member tests the whole server";

  // These fields give the rows of a campaign's counters.
  bool counts_core = false;  // The core's actions, effects, transitions and goals have rows.
  const char* goals_title = "goals";
  std::vector<const char*> goals;               // These are the names of Counters::service.
  std::vector<std::string_view> absent_rows;    // Nothing asks the core for these actions and goals.
  std::vector<std::string_view> unwanted_rows;  // No campaign is expected to reach these goals.
  std::vector<Fault> optional_faults;           // These have a row only if they have occurred.

  // These fields are for the reports of failures, and for shrinking.
  bool has_processes = false;  // The run loop is that of sim/process, with operators and several clusters or groups.
  bool has_scenario_files = false;  // The cores' steps in a run can be written as a scenario file.
  const char* beyond_core = "";     // A scenario file leaves out these parts of a server.
  const char* hang_advice = "";     // This follows the report that a user's code hangs.
  const char* abort_advice = "";    // This follows the report that a user's code has aborted.

  const char* name() const { return ToString(id); }
  bool IsSelectable() const { return !runs_users_program && !needs_adapter; }
};

// A LinkedStack is a stack that a program can run. The function is not in the StackInfo, because it depends on what
// else the program links, such as RocksDB.
struct LinkedStack {
  Stack id;
  RunResult (*run)(const Scenario& scenario, Choices& choices, Observer* observer, const Checks& checks);
};

// Returns the result of a run of `stack` in a program that does not link it.
inline RunResult RefuseStack(Stack stack) {
  return {.violation =
              Violation{.property = "UnsupportedStack",
                        .evidence = std::string("this program does not link the ") + ToString(stack) + " stack"}};
}

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_STACK_INFO_H_
