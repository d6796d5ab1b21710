// FoundingWatch: whether the founders of this member's cluster have met, for the log and for clients.
#ifndef LOCKSTEP_SERVER_MEMBER_FOUNDING_WATCH_H_
#define LOCKSTEP_SERVER_MEMBER_FOUNDING_WATCH_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "runtime/group/observer.h"
#include "runtime/lifetime.h"
#include "server/member/environment.h"
#include "server/member/member_book.h"
#include "server/member/settings.h"
#include "server/telemetry/log_lines.h"

namespace lockstep::runtime {

class FoundingWatch {
 public:
  // Calls wait for `patience_micros` from now on, as they do for a leader, before they are told that this member is
  // apart. `status` is the node's, asked for once it has started. Everything outlives this object.
  FoundingWatch(MemberEnvironment& env, const Settings& settings, const LogLines& log, const MemberBook& book,
                int64_t patience_micros, std::function<NodeStatus()> status)
      : env_(env),
        settings_(settings),
        log_(log),
        book_(book),
        status_(std::move(status)),
        patient_until_micros_(env.clock().ReadMonotonic().micros + patience_micros) {}

  // As NodeObserver::OnFounding is called.
  void OnFounding(const absl::Status& status);

  // What clients are told: why this member takes no part in its cluster yet. Empty: it does, or they are to wait.
  std::string apart() const;

 private:
  void TellWhatIsMissing(const absl::Status& why);

  MemberEnvironment& env_;
  const Settings& settings_;
  const LogLines& log_;
  const MemberBook& book_;
  const std::function<NodeStatus()> status_;
  const int64_t patient_until_micros_;
  Lifetime lifetime_;
  std::string apart_;  // Empty: it takes part, or has not said.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_FOUNDING_WATCH_H_
