// MemberFile: what a member remembers of itself and of the others, beside its node's files.
//
// Once a member has started, its flags about the initial cluster count no more: it is who this file says, and finds the
// others where they were last known to be.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "core/types.h"
#include "server/member/environment.h"

namespace lockstep::server {

struct MemberRecord {
  uint64_t cluster_id = 0;
  NodeId self;
  std::string name;
  bool is_founder = false;
  std::map<NodeId, std::string> addresses;  // "host:port" of the members, this one included.
  // --force-new-cluster (survivor.h): the cluster that the files are to become those of; 0: none.
  uint64_t next_cluster_id = 0;
  bool was_forced = false;  // It has been carried out, and the flag has been there at every start since.
  bool has_users = false;   // True once this member has applied a change of users or roles.
  bool has_log = false;     // True once `member/` holds a node that takes part.
  bool has_znodes = false;  // True once the state has znodes. Programs that do not know them cannot read the file then.
  // This is true from a start that ignores --force-new-cluster until session_ending.h is done. Only a marker stores it.
  bool has_sessions_to_end = false;

  // Holds the members of `addresses` that have been added, and are not known to have started.
  std::set<NodeId> awaited;
  // Holds further addresses of some members: those of their later peer URLs, and those where they were last reached.
  std::map<NodeId, std::set<std::string>> other_addresses;

  friend bool operator==(const MemberRecord&, const MemberRecord&) = default;
};

// Nothing: there is no file, the member has never started. Errors: DataLoss for a file that says something else.
absl::StatusOr<std::optional<MemberRecord>> ReadMemberFile(MemberEnvironment& env, const std::string& folder);
// Replaces the file, durably. Makes the folder if need be. Errors: those of the disk.
absl::Status WriteMemberFile(MemberEnvironment& env, const std::string& folder, const MemberRecord& record);
// Durably creates the empty file that makes ReadMemberFile set `flag`: `has_users`, `has_log` or `has_sessions_to_end`.
// That works on a full disk too, and outlasts the return of an older member file. Errors: those of the disk.
absl::Status MarkFlag(MemberEnvironment& env, const std::string& folder, bool MemberRecord::*flag);
// Durably removes that file, if it exists. `files` is rooted at its folder. Errors: those of the disk.
absl::Status UnmarkFlag(runtime::Files& files, bool MemberRecord::*flag);

// Creates the file `removed`, which says that the member of `record` has been removed. Errors: those of the disk.
absl::Status RecordRemoval(MemberEnvironment& env, const std::string& folder, const MemberRecord& record);
// Errors: Cancelled if RecordRemoval was called for this member of this cluster; those of the disk.
absl::Status CheckNotRemoved(MemberEnvironment& env, const std::string& folder, const MemberRecord& record);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBER_FILE_H_
