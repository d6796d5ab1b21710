// This program runs the inode state machine on simulated clusters with all kinds of fault injected. For example,
// `fuzz fuzz` searches for failures, and `fuzz replay TRACE` replays a recorded simulation.
#include "examples/inodes/mixed_application.h"

int main(int argc, char** argv) { return lockstep::sim::Main(argc, argv, inodes::MixedApplication()); }
