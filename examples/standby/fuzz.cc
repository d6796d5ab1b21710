// This program simulates the masters. If UNFENCED is set in its environment, they do not use the fencing token.
#include <cstdlib>

#include "examples/standby/deployment.h"

int main(int argc, char** argv) {
  const bool is_fenced = std::getenv("UNFENCED") == nullptr;
  return lockstep::sim::Main(argc, argv, [is_fenced](auto& run) { standby::Deploy(run, is_fenced); });
}
