// These functions give a test addresses and directories that it shares with no other test.
#ifndef LOCKSTEP_TESTS_SUPPORT_SCRATCH_H_
#define LOCKSTEP_TESTS_SUPPORT_SCRATCH_H_

#include <cstddef>
#include <string>
#include <vector>

namespace lockstep::tests {

// Returns this process's own loopback address, which it draws at random from 16 million.
const std::string& OwnHost();
// Returns "HOST:PORT" with OwnHost() and a port that no earlier call has returned.
std::string NewAddress();
std::vector<std::string> NewAddresses(size_t count);

// Returns a new empty directory that is removed when the program ends. Its path is short enough for Unix sockets.
std::string NewDirectory();

}  // namespace lockstep::tests

#endif  // LOCKSTEP_TESTS_SUPPORT_SCRATCH_H_
