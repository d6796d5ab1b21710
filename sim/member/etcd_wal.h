// Writes the WAL of a stopped etcd member, for an import of its data directory.
#ifndef LOCKSTEP_SIM_MEMBER_ETCD_WAL_H_
#define LOCKSTEP_SIM_MEMBER_ETCD_WAL_H_

#include <map>
#include <string>

#include "sim/choices.h"

namespace lockstep::sim::member {

// Every WAL file has a metadata record with this content.
inline constexpr const char* kEtcdWalMetadata = "metadata";

struct EtcdWal {
  std::map<std::string, std::string> files;  // The key is the file's name.
  // Holds the keys and values that result from the member's Raft log. `files` also contains entries that Raft has
  // truncated, and may end within a record.
  std::map<std::string, std::string> keys;
};

// Draws a WAL whose first entry has index 1. The entries change only keys that begin with `prefix`, and no such key may
// exist yet.
EtcdWal DrawEtcdWal(Choices& choices, const std::string& prefix);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SIM_MEMBER_ETCD_WAL_H_
