// AdminCaller carries out administrative calls, one at a time: it surveys the processes, lets a Plan decide, sends the
// step, and repeats that. A callback runs once, after its call has returned, unless this object is destroyed first.
//
// AdminCaller accesses the system only through abstract interfaces, so the simulator runs it unchanged. It is not
// thread-safe.
#ifndef LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ADMIN_CALLER_H_
#define LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ADMIN_CALLER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "extras/groups/client/admin/assignments.h"
#include "extras/groups/client/admin/plans.h"
#include "runtime/client/multi_caller.h"
#include "runtime/lifetime.h"

namespace lockstep::client {

struct AdminCallerOptions {
  int64_t poll_micros = 200'000;        // A call surveys its group at this interval, and after each step.
  int64_t timeout_micros = 60'000'000;  // A call fails after this long without progress.
  std::function<void(const std::string& line)> progress;  // The function may be null.
};

class AdminCaller {
 public:
  using Done = std::function<void(absl::Status)>;
  using SurveyDone = std::function<void(absl::StatusOr<Survey>)>;

  // `caller` outlives this object.
  AdminCaller(MultiCaller& caller, AdminCallerOptions options)
      : caller_(caller), options_(std::move(options)), timer_(caller.host().scheduler) {}

  // Asks all processes about `group`, or about all groups if it is 0. Fails if none answers, or if one refuses.
  void Look(uint64_t group, SurveyDone done);
  // Follows `plan` until it has a result.
  void Run(uint64_t group, Plan plan, Done done);
  // Moves the members on the process `from`, one group at a time. A group that fails does not keep the others waiting.
  // The call ends with Unavailable if it may have missed a group, whose processes are silent or cannot start it.
  // Its error gives each reason once, with the groups that have failed for it.
  void Replace(uint32_t from, uint32_t to, uint32_t voters, Done done);
  // GroupAdmin (extras/groups/client/group_admin.h) describes these three calls.
  void Drain(uint32_t from, uint32_t voters, Done done);
  void Replicate(uint32_t voters, Done done);
  void Forget(uint32_t process, Done done);

 private:
  struct Choice;
  struct Looking;
  struct Moving;
  struct Running {
    uint64_t group = 0;
    Plan plan;
    Done done;
    int64_t progress_micros = 0;         // The call last made progress at this time.
    std::deque<std::string> activities;  // Holds the latest distinct activities.
    absl::Status last_error;
    bool has_pending_step = false;
  };

  void AskOthers(const std::shared_ptr<Looking>& looking);
  void Ask(const std::shared_ptr<Looking>& looking, const std::string& address, uint64_t after);
  void Poll();
  void Decide(const Survey& survey, bool may_step);
  void OnStep(const absl::Status& status, bool is_last);
  void Finish(const absl::Status& status);
  void MoveAll(uint32_t from, uint32_t voters, std::function<Choice(const Survey&)> choose, Done done);
  void MoveNext(const std::shared_ptr<Moving>& moving);
  void Report(const std::string& line) const;
  int64_t now_micros() const { return caller_.host().clock.ReadMonotonic().micros; }

  MultiCaller& caller_;
  const AdminCallerOptions options_;
  Running running_;
  runtime::Timer timer_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::client

#endif  // LOCKSTEP_EXTRAS_GROUPS_CLIENT_ADMIN_ADMIN_CALLER_H_
