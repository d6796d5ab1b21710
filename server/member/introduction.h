// Introduction determines the cluster id and member id of a member that has no member.json yet, by fetching
// /members from the other members.
//
// A member that bootstraps a cluster sends the requests once, to find out whether that cluster already knows it
// from an earlier start. A member that joins an existing cluster retries until a response lists it.
#ifndef LOCKSTEP_SERVER_MEMBER_INTRODUCTION_H_
#define LOCKSTEP_SERVER_MEMBER_INTRODUCTION_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/http/http_get.h"
#include "server/member/environment.h"
#include "server/member/member_file.h"
#include "server/member/members_page.h"
#include "server/member/settings.h"

namespace lockstep::server {

class Introduction {
 public:
  // This callback is called once, from a task of its own, and may destroy the Introduction. Errors: those of
  // RecordOfJoining and CheckNotBootstrapped (join.h); Unavailable if the member is to join and nobody answers.
  using Done = std::function<void(const absl::StatusOr<MemberRecord>&)>;

  // `env`, `network` and `settings` must outlive the result. Errors: FailedPrecondition if the data directory
  // belongs to an etcd member; those of CheckInitialCluster.
  static absl::StatusOr<std::unique_ptr<Introduction>> Start(MemberEnvironment& env, runtime::Network& network,
                                                             const Settings& settings, Done done);

 private:
  Introduction(runtime::Scheduler& scheduler, runtime::Network& network, const Settings& settings, Done done);

  // Requests /members from all other members of the initial cluster in parallel.
  void Ask();
  void OnResponse(const absl::StatusOr<std::string>& text);
  void DecideSoon();
  void DecideAsFounder();
  void DecideAsJoiner();
  void Finish(const absl::StatusOr<MemberRecord>& record);

  runtime::Scheduler& scheduler_;
  runtime::Network& network_;
  const Settings& settings_;
  Done done_;
  int attempts_ = 0;
  std::vector<std::unique_ptr<HttpGet>> requests_;
  size_t open_requests_ = 0;
  std::vector<MembersPage> pages_;  // Collects the responses of the current attempt.
  std::string errors_;              // Collects the errors of the current attempt's failed requests.
  absl::Status last_refusal_;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_INTRODUCTION_H_
