// Generates a random history of a ZooKeeper ensemble, and writes the files that each of its servers has after it was
// killed.
//
// All servers have logged the same transactions. They differ in when they took snapshots, in how many changes
// happened during each snapshot, in the form of failed multis, in compression, in what they purged, and in what they
// were writing when killed.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_ENSEMBLE_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_ENSEMBLE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kvsm/znodes/protocol.h"
#include "server/zookeeper/files/testing/memory_file_system.h"

namespace lockstep::zookeeper::files {

// This callback returns a random number below `bound`.
using DrawBelow = std::function<uint64_t(uint64_t bound)>;

// ServedNode is a node as ZooKeeper's clients see it.
struct ServedNode {
  std::optional<std::string> data;
  std::vector<znodes::Acl> acl;  // The strings in the ACL point to literals, so they never dangle.
  znodes::Stat stat;
  int32_t children_created = 0;
  bool is_container = false;
  int64_t ttl_millis = 0;
};

struct ServerFiles {
  FileContents contents;
  RecoveryOptions options;
  std::string last_log;       // Names the newest log file that has at least one complete record.
  bool lacks_writes = false;  // If true, an import must report that it is incomplete.
};

struct Ensemble {
  std::vector<ServerFiles> servers;
  std::map<std::string, ServedNode> nodes;
  std::map<znodes::SessionId, int32_t> session_timeouts;
  // Holds the highest zxid that a client may have seen.
  znodes::Zxid zxid = 0;
};

Ensemble DrawEnsemble(size_t servers, const DrawBelow& below);

// Adds a log file to every server, which opens one more session and lacks other transactions. ZooKeeper starts from it.
void AppendIncompleteLog(Ensemble& ensemble, const DrawBelow& below);

}  // namespace lockstep::zookeeper::files

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_FILES_TESTING_ENSEMBLE_H_
