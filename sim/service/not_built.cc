// This file replaces the simulated key-value service in a build with --define=service=off. `./run fuzz` uses that build
// for --stack=core and --stack=full, so that it need not compile the key-value store.
#include <cstdio>
#include <cstdlib>

#include "sim/service/disk_application.h"
#include "sim/service/service_application.h"

namespace lockstep::sim {

std::unique_ptr<Application> MakeServiceApplication(World&, StorageOpener) {
  std::fputs("lockstep: this program was built with --define=service=off; use ./run fuzz --stack=service\n", stderr);
  std::_Exit(2);
}

std::unique_ptr<Application> MakeDiskServiceApplication(World& world) { return MakeServiceApplication(world); }

}  // namespace lockstep::sim
