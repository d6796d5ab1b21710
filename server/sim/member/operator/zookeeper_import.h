// Generates random files of a stopped ZooKeeper ensemble for an import, together with the znodes that the new
// cluster must start with, and checks what their import reports.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ZOOKEEPER_IMPORT_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ZOOKEEPER_IMPORT_H_

#include <cstddef>
#include <memory>
#include <vector>

#include "kvsm/znodes/model/model.h"
#include "server/member/restore/backup_file.h"
#include "server/sim/member/context.h"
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

// Reads `files` for a restore on `server`. Checks that a loss is reported, and that a dry run agrees with the import.
absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenZooKeeperFiles(Context& context, uint32_t server,
                                                                            const zookeeper::files::ServerFiles& files,
                                                                            bool skip_hash_check,
                                                                            const server::RestoreContext& restore);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ZOOKEEPER_IMPORT_H_
