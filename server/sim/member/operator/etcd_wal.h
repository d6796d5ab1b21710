// Writes the WAL of a stopped etcd member, for an import of its data directory.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ETCD_WAL_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ETCD_WAL_H_

#include <map>
#include <string>

#include "sim/choices.h"

namespace lockstep::sim::member {

// Every WAL file has a metadata record with this content.
inline constexpr const char* kEtcdWalMetadata = "metadata";

struct EtcdWal {
  std::map<std::string, std::string> files;  // The key is the file's name.
  // Holds the keys and values that replaying the WAL in `files` must produce. The replay must ignore the WAL's
  // entries that Raft has truncated, and an incomplete record at its end.
  std::map<std::string, std::string> keys;
};

// Generates a random WAL whose first entry has index 1. Its entries change only keys that begin with `prefix`. The
// database onto which the WAL is replayed must contain no such key.
EtcdWal DrawEtcdWal(Choices& choices, const std::string& prefix);

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_ETCD_WAL_H_
