// This file implements `lockstepd export`, which writes a backup as a data directory of ZooKeeper.
#ifndef LOCKSTEP_SERVER_LOCKSTEPD_EXPORT_COMMAND_H_
#define LOCKSTEP_SERVER_LOCKSTEPD_EXPORT_COMMAND_H_

#include <string>
#include <vector>

namespace lockstep::server {

// `arguments` follow the word "export". Returns the exit status.
int RunExport(const std::vector<std::string>& arguments);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_LOCKSTEPD_EXPORT_COMMAND_H_
