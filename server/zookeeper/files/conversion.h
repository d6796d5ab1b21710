// Converts the recovered state of a ZooKeeper server to the key-value rows in which a znodes::State is stored.
//
// The rows depend only on the transactions that the server has applied and on its epoch. Servers of one ensemble
// therefore yield the same rows, whenever they took their snapshots.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_CONVERSION_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_CONVERSION_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/files/compatibility.h"
#include "server/zookeeper/files/recovery.h"

namespace lockstep::zookeeper::files {

struct Converted {
  // Holds the name and the value of each row, sorted by name.
  std::vector<std::pair<std::string, std::string>> rows;
  // Holds the first zxid of the epoch after the last transaction. No client of ZooKeeper has seen a higher zxid.
  znodes::Zxid zxid = 0;
  uint64_t nodes = 0;
  uint64_t ephemerals = 0;
  uint64_t sessions = 0;
  // Holds the warnings of the conversion, and those from reading ZooKeeper's files (Recovered::warnings).
  std::vector<std::string> warnings;
};

// Returns the password of a ZooKeeper session. ZooKeeper does not store it, but derives it from the id.
znodes::Password PasswordOf(znodes::SessionId session);

// Converts a recovered ZooKeeper state to key-value rows. `limits` affect only the warnings.
// Errors: DataLoss if the epoch number of the zxids would overflow.
absl::StatusOr<Converted> Convert(Recovered recovered, const ServingLimits& limits = {});

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_CONVERSION_H_
