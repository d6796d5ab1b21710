// This program runs the masters' state machine on simulated clusters under all faults, for example with `fuzz fuzz` or
// `fuzz replay TRACE`.
#include "examples/inodes/mixed_application.h"

int main(int argc, char** argv) { return lockstep::sim::Main(argc, argv, inodes::MixedApplication()); }
