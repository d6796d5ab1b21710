// The program `lockstep`: the table of its verbs.
#include "cli/dispatch.h"
#include "cli/program.h"
#include "cli/run_verbs.h"
#include "cli/stacks/any_stack.h"
#include "cli/verbs.h"

int main(int argc, char** argv) {
  using namespace lockstep::cli;
  const Program program = Lockstep(lockstep::sim::SelectableStacks());
  std::vector<Verb> verbs = RunVerbs(program);
  verbs.push_back({"conform", "check that an adapter of a Raft library follows the protocol",
                   [&program](int count, char** arguments) { return RunConform(program, count, arguments); }});
  verbs.push_back({"recording", "save a cluster member's recording as one file, for replay", RunRecording});
  verbs.push_back({"check", "decide whether recorded histories are linearizable", RunCheck});
  verbs.push_back({"explore", "check all schedules of the Raft core within bounds", RunExplore});
  verbs.push_back({"groups", "list, create, move, repair and back up the groups of running processes", RunGroups});
  verbs.push_back({"objects", "list, verify or export the objects of a stopped process", RunObjects});
  verbs.push_back({"version", "print the version and the build options", RunVersion});
  return Dispatch("lockstep", verbs, argc, argv);
}
