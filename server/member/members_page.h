// The page GET /members on a member's peer URL, which lists the members. New members read it when they join, and old
// ones to see whether they still belong.
#ifndef LOCKSTEP_SERVER_MEMBER_MEMBERS_PAGE_H_
#define LOCKSTEP_SERVER_MEMBER_MEMBERS_PAGE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace lockstep::server {

struct ListedMember {
  uint64_t id = 0;
  std::string name;  // Empty: it has never started.
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;

  friend bool operator==(const ListedMember&, const ListedMember&) = default;
};

struct MembersPage {
  uint64_t cluster_id = 0;
  std::vector<ListedMember> members;
  // The highest number that the table has ever given to a member.
  uint32_t last_number = 0;
  // The answering member's data directory registers it at this address. After `member update`, that is the new one; a
  // copy of a member has the original's. It is empty on the page of release 0.4.0.
  std::string registered_address;

  friend bool operator==(const MembersPage&, const MembersPage&) = default;
};

// Returns true if `page` proves that `member` has been removed. Its absence alone does not, because the page may come
// from a member that has not yet applied its addition. Numbers are given in order and never reused.
bool ShowsRemoval(const MembersPage& page, uint64_t member);

std::string EncodeMembersPage(const MembersPage& page);
// Errors: InvalidArgument: that is no such page.
absl::StatusOr<MembersPage> DecodeMembersPage(const std::string& text);

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MEMBERS_PAGE_H_
