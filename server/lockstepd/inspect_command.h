// `lockstepd inspect DIR...` describes data directories, and prints the commands that bring their cluster back.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_INSPECT_COMMAND_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_INSPECT_COMMAND_H_

#include <string>
#include <vector>

namespace lockstep::server {

// Returns the exit status: 0 if a member would start on each directory, 1 if not, and 2 for invalid arguments.
int RunInspect(const std::vector<std::string>& arguments);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_INSPECT_COMMAND_H_
