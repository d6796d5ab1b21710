// Recognizes the data directory of an etcd member, and tells the operator how to migrate it.
#ifndef LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_ADVICE_H_
#define LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_ADVICE_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/member/environment.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Returns the path of the database in an etcd data directory.
inline std::string EtcdDatabasePath(const std::string& directory) { return directory + "/member/snap/db"; }

// Reads the member list in an etcd data directory, and maps the name of each member that has ever started to its
// sorted peer URLs. The result is empty if the database cannot be read.
std::map<std::string, std::vector<std::string>> ReadEtcdMembers(MemberEnvironment& env, const std::string& directory);

// Returns FailedPrecondition if `settings.data_dir` belongs to an etcd member. The message gives the command that
// imports the directory. That command lists all members of the etcd cluster, so that running it on each of them
// yields one cluster.
absl::Status RefuseEtcdDirectory(MemberEnvironment& env, const Settings& settings);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RESTORE_ETCD_ADVICE_H_
