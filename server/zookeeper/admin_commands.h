// This file implements the read-only commands of ZooKeeper's AdminServer, with its JSON fields and its layout. Fields
// about ZooKeeper's internals and the JVM are left out.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_ADMIN_COMMANDS_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_ADMIN_COMMANDS_H_

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::zookeeper {

struct Overview;

// Returns the answer to the command `name`. As in ZooKeeper, a failure is an answer whose field "error" is not null.
// Returns nothing if the command reads the tree while a transaction is partly applied.
std::optional<std::string> RunAdminCommand(std::string_view name, const Overview& overview);

// Returns an HTML page that links to each command. Requires: `root` ends with a slash, and needs no escaping.
std::string ListAdminCommands(const std::string& root);

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_ADMIN_COMMANDS_H_
