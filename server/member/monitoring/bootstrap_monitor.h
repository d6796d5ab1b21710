// BootstrapMonitor tracks whether the cluster's bootstrap has completed, and reports that in log messages and to
// clients.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_BOOTSTRAP_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_BOOTSTRAP_MONITOR_H_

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

namespace lockstep::server {

class BootstrapMonitor {
 public:
  // If the cluster's bootstrap is incomplete, client calls wait during the first `wait_micros`, as they would for
  // a leader. After that they are refused with a message that says why this member does not participate yet.
  // `status` returns the node's status, and is called only after the node has started. All references must outlive
  // this object.
  BootstrapMonitor(MemberEnvironment& env, const Settings& settings, const LogLines& log, const MemberBook& book,
                   int64_t wait_micros, std::function<runtime::NodeStatus()> status)
      : env_(env),
        settings_(settings),
        log_(log),
        book_(book),
        status_(std::move(status)),
        wait_deadline_micros_(env.clock().ReadMonotonic().micros + wait_micros) {}

  // Handles NodeObserver::OnFounding, which reports the progress of the bootstrap. OK means that it is complete.
  void OnFounding(const absl::Status& status);

  // Returns the message that tells clients why this member does not participate in its cluster yet. It is empty if
  // the member participates. It is also empty during the initial period (the constructor's `wait_micros`) in which
  // client calls wait for the bootstrap to complete instead of being refused.
  std::string apart() const;

 private:
  void ReportMissingFounders(const absl::Status& why);

  MemberEnvironment& env_;
  const Settings& settings_;
  const LogLines& log_;
  const MemberBook& book_;
  const std::function<runtime::NodeStatus()> status_;
  const int64_t wait_deadline_micros_;
  runtime::Lifetime lifetime_;
  std::string why_unavailable_;  // The reason is empty if the node participates or has not reported yet.
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_BOOTSTRAP_MONITOR_H_
