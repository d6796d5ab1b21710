// Applies an entry of an etcd member's log to the key-value state machine, with the effect that it has in etcd.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_

#include <functional>
#include <string>

#include "kvsm/machine.h"
#include "server/etcd/files/etcd_files.pb.h"

namespace lockstep::server {

// Hashes a password. etcd before 3.5 writes passwords to its log in plain text.
using HashPasswordOf = std::function<std::string(const std::string& password)>;

// Applies `entry` to the state machine. It ignores entries that change no keys, leases, users or alarms: membership
// changes, cluster version changes and etcd v2 requests.
void ApplyEtcdEntry(const runtime::proto::EtcdEntry& entry, const HashPasswordOf& hash, kvsm::Machine& machine);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_
