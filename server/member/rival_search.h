// RivalSearch keeps a start from making a member or a cluster run twice. It asks for pages on peer URLs before this
// member runs, and changes no file. An address at which nothing answers proves nothing, and lets the start go on.
#ifndef LOCKSTEP_SERVER_MEMBER_RIVAL_SEARCH_H_
#define LOCKSTEP_SERVER_MEMBER_RIVAL_SEARCH_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/http/http_get.h"
#include "server/member/environment.h"
#include "server/member/forced_start_page.h"
#include "server/member/member_file.h"
#include "server/member/members_page.h"
#include "server/member/settings.h"

namespace lockstep::server {

class RivalSearch {
 public:
  // This callback is called once, from a task of its own, and may destroy the search. Errors: FailedPrecondition.
  using Done = std::function<void(const absl::Status&)>;

  // The first two arguments of these functions must outlive the result. It is null if there is nobody to ask.

  // Fails if --force-new-cluster would take effect, and a member at a former member's URL knows a leader, or is being
  // forced too. Further errors: those of reading the data directory, and of listening on the peer URLs.
  static absl::StatusOr<std::unique_ptr<RivalSearch>> ForFormerLeader(MemberEnvironment& env, runtime::Network& network,
                                                                      const Settings& settings, Done done);
  // Fails if the member of `record` already runs at one of its registered peer URLs. A copy of a cluster's only member
  // has nobody to mislead, and is a store of its own.
  static std::unique_ptr<RivalSearch> ForOriginal(runtime::Scheduler& scheduler, runtime::Network& network,
                                                  const Settings& settings, const MemberRecord& record, Done done);

  RivalSearch(runtime::Scheduler& scheduler, runtime::Network& network, Done done);

 private:
  using TakeText = std::function<void(const absl::StatusOr<std::string>&)>;
  using TakePage = std::function<void(const std::string& address, const MembersPage&)>;

  // Calls `take` for each of `addresses` at which a member of `cluster` answers, or without one, any member.
  void FindMembers(const std::set<std::string>& addresses, std::optional<uint64_t> cluster, int64_t timeout_micros,
                   const TakePage& take);
  void FindForcedStarts(const std::set<std::string>& addresses, int64_t timeout_micros);
  // The search succeeds when the last request has ended.
  void Get(const std::string& address, const std::string& path, int64_t timeout_micros, TakeText take);
  void Refuse(const std::string& why);
  void Finish(const absl::Status& status);

  runtime::Scheduler& scheduler_;
  runtime::Network& network_;
  Done done_;
  std::unique_ptr<ForcedStartPage> page_;  // Only ForFormerLeader sets it.
  std::vector<std::unique_ptr<HttpGet>> requests_;
  size_t open_requests_ = 0;
  runtime::Timer wait_;   // While it is set, more requests will follow.
  runtime::Timer timer_;  // Calls `done_`.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_RIVAL_SEARCH_H_
