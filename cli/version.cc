// The verb `version`.
#include "runtime/version.h"

#include <cstdio>

#include "CLI/CLI.hpp"
#include "cli/arguments.h"
#include "cli/verbs.h"

namespace lockstep::cli {

int RunVersion(int argc, char** argv) {
  CLI::App app("Prints the version and the build options.", "lockstep version");
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  std::printf("lockstep %s (%s, compiler %s)\n", runtime::kVersion, LOCKSTEP_BUILD_MODE, __VERSION__);
  return 0;
}

}  // namespace lockstep::cli
