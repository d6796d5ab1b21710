// These functions choose the processes that take members, for the calls that concern all groups. They do no I/O.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ASSIGNMENTS_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ASSIGNMENTS_H_

#include <cstdint>
#include <vector>

#include "extras/groups/client/admin/survey.h"

namespace lockstep::client {

// An Assignment gives a member of `group` to the process `to`, which is 0 if no process can take it.
struct Assignment {
  uint64_t group = 0;
  uint32_t to = 0;
};

// Returns an assignment for each group in `listing` that may have a member on `from`. If `to` is 0, it chooses another
// process with enough space and few replicas.
std::vector<Assignment> ChooseReplacements(const Survey& listing, uint32_t from, uint32_t to);
// Returns the assignments that bring each group in `listing` up to `voters` voters.
std::vector<Assignment> ChooseAdditions(const Survey& listing, uint32_t voters);

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ASSIGNMENTS_H_
