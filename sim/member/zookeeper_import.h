// Generates random files of a stopped ZooKeeper ensemble for an import, together with the znodes that the new
// cluster must start with.
#ifndef LOCKSTEP_SIM_MEMBER_ZOOKEEPER_IMPORT_H_
#define LOCKSTEP_SIM_MEMBER_ZOOKEEPER_IMPORT_H_

#include <cstddef>
#include <memory>
#include <vector>

#include "kvsm/znodes/model/model.h"
#include "server/zookeeper/files/testing/ensemble.h"
#include "sim/choices.h"

namespace lockstep::sim::member {

struct ZooKeeperImport {
  std::vector<zookeeper::files::ServerFiles> servers;
  std::shared_ptr<const znodes::model::Model> znodes;
};

ZooKeeperImport DrawZooKeeperImport(Choices& choices, size_t servers);

// Flips a bit in the server's transaction log, or removes all of its log files, so that the import must be refused.
void DamageZooKeeperFiles(Choices& choices, zookeeper::files::ServerFiles& server);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_ZOOKEEPER_IMPORT_H_
