// Who this member is: from its files, from its flags, or from those that are members already.
#ifndef LOCKSTEP_SERVER_MEMBER_JOIN_H_
#define LOCKSTEP_SERVER_MEMBER_JOIN_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "core/configuration.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/members_page.h"
#include "server/member/settings.h"

namespace lockstep::server {

// Returns "host:port" of each valid URL.
std::set<std::string> AddressesOf(const std::vector<std::string>& urls);

// The members that found a cluster, numbered in the order of their names.
std::vector<ListedMember> Founders(const Settings& settings);
// The same of a founder that has a record: its flags may have changed since, and then its files count. They know no
// names, which the members add by themselves.
std::vector<ListedMember> Founders(const Settings& settings, const MemberRecord& record);
// All of them voters.
Configuration FoundingConfiguration(const Settings& settings);
// What a founder that has a record is started with: its flags may have changed since, and then its files count. Should
// those be gone, it must still ask somebody whether it ever took part: the members that it remembers.
Configuration FoundingConfiguration(const Settings& settings, const MemberRecord& record);

// Which of the members that `page` lists has this one's peer URLs: who it is to be.
// Errors: FailedPrecondition with what to do.
absl::StatusOr<MemberRecord> RecordOfJoining(const Settings& settings, const MembersPage& page);
// Does the same with the pages of several members. Some may be outdated, so it takes no id that another page shows as
// removed or already started. Requires: `pages` is not empty.
absl::StatusOr<MemberRecord> RecordOfJoining(const Settings& settings, const std::vector<MembersPage>& pages);
MemberRecord RecordOfFounding(const Settings& settings);
// Errors: FailedPrecondition if `page`, another member's, says that this founder has been there before: its files are
// lost, and it may have voted.
absl::Status CheckNotBootstrapped(const Settings& settings, const MembersPage& page);

// The record that a member's files hold; nothing if it has none. A founder whose files nobody has heard of yet, and
// whose flags now name another cluster that it could found or join, begins anew: `member/` is removed, and no
// record is returned. Errors: those of the files.
absl::StatusOr<std::optional<MemberRecord>> RememberMember(MemberEnvironment& env, const Settings& settings);

// Returns FailedPrecondition if `settings` describe another member than `record`, as after a directory has been copied
// or swapped. A member may change its name and its address, but not take those of a peer.
absl::Status CheckOwnDirectory(const Settings& settings, const MemberRecord& record);

// The settings of a member that has a record: where its flags do not say at which URL the others reach it, its files
// do.
Settings WithRecord(Settings settings, const MemberRecord& record);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_JOIN_H_
