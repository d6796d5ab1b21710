// Carries out an entry of an etcd member's log on our machine: what the member would have done with it.
#ifndef LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_
#define LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_

#include <functional>
#include <string>

#include "kvsm/machine.h"
#include "server/etcd/files/etcd_files.pb.h"

namespace lockstep::runtime {

// Makes the hash of a password, which etcd before 3.5 writes to its log as it is.
using HashPasswordOf = std::function<std::string(const std::string& password)>;

// What changes neither keys nor leases, users or alarms has no effect: members, versions, requests of etcd 2.
void ApplyEtcdEntry(const proto::EtcdEntry& entry, const HashPasswordOf& hash, kvsm::Machine& machine);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_ETCD_FILES_ETCD_ENTRY_H_
