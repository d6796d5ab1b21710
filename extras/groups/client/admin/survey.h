// A Survey holds what all known processes have reported about one group, or about all groups.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_SURVEY_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_SURVEY_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "extras/groups/host/admin/reports.h"

namespace lockstep::client {

struct Survey {
  // Returns the process with this number if it has answered, and otherwise null.
  const runtime::ProcessReport* FindProcess(uint32_t number) const;
  // Returns the replicas of all processes.
  std::vector<const runtime::ReplicaReport*> ListReplicas() const;
  // Returns "; ADDRESS: ERROR" for each process that has not answered.
  std::string DescribeSilence() const;
  // Returns a survey of each group, which has only the processes with a replica of it.
  std::map<uint64_t, Survey> SplitByGroup() const;
  // Returns the groups that some process knows, that none has destroyed, and of which none has reported a replica.
  std::vector<uint64_t> FindMissingGroups() const;
  // Returns what to do about them.
  std::string AdviseOnMissingGroups() const;

  // The following methods are for the survey of one group. They return null if there is no such replica.
  const runtime::ReplicaReport* FindReplica(uint32_t process) const;
  // Returns a replica that has log entries or may have some, unless it is just changing.
  const runtime::ReplicaReport* FindData() const;
  // Returns true if some process remembers that the group has had log entries.
  bool HasExisted() const;
  // Returns the leader, if a majority has confirmed it.
  const runtime::ReplicaReport* FindLeader() const;
  // Returns the working replica with the most recent log.
  const runtime::ReplicaReport* FindNewest() const;
  // Returns true if a quorum of the voters that `view` knows are working members.
  // A voter counts only if its log reaches `last_index_min`.
  bool HasMajority(const runtime::ReplicaReport& view, Index last_index_min = 0) const;
  // Returns true if too few of the newest replica's voters work to form a quorum.
  bool LacksMajority() const;
  // Returns true if the group needs a voter that lags behind `newest`, which always wins but cannot send its log.
  bool IsStuckOnUnreadableEntries(const runtime::ReplicaReport& newest) const;
  // Returns true if only the lost objects of `newest` keep a needed voter behind it. That voter cannot install a
  // snapshot with those objects or receive their entries, and nobody can delete them without it.
  bool IsStuckOnLostObjects(const runtime::ReplicaReport& newest) const;
  // Returns two replicas of separate copies of the group. They are leaders if the group has been restarted by force
  // twice. If it has been created or restored twice, their identities show that. The first is from the later recovery,
  // or else has the longer history.
  std::pair<const runtime::ReplicaReport*, const runtime::ReplicaReport*> FindRivals() const;
  // Describes those two, or returns an empty string.
  std::string DescribeSplit() const;

  std::vector<runtime::ProcessReport> processes;
};

// These functions return true if `view` lists `replica` as a voter, and as a voter or a learner, respectively.
bool IsVoter(const runtime::ReplicaReport& view, NodeId replica);
bool IsMember(const runtime::ReplicaReport& view, NodeId replica);
// Returns true if `replica` has failed before it could read its term and its members.
bool CannotStart(const runtime::ReplicaReport& replica);
// Says what to do about `replica`, whose restore has failed.
std::string AdviseOnFailedRestore(const runtime::ReplicaReport& replica);

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_SURVEY_H_
