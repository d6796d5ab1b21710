// CertificateWatch: when the certificates end that this member shows. One that has ended shuts everybody out at once,
// so the log warns before.
#ifndef LOCKSTEP_SERVER_MEMBER_CERTIFICATE_WATCH_H_
#define LOCKSTEP_SERVER_MEMBER_CERTIFICATE_WATCH_H_

#include <string>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "server/member/environment.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/metrics.h"

namespace lockstep::runtime {

class CertificateWatch {
 public:
  // To whom certificates are shown, and when they expire; null: they are spoken to in the clear.
  using Shown = std::vector<std::pair<std::string, CertificateExpiry>>;

  // Everything outlives this object.
  CertificateWatch(MemberEnvironment& env, const LogLines& log, Shown shown)
      : env_(env), log_(log), shown_(std::move(shown)), timer_(env.scheduler()) {}

  // Warns from now on.
  void Begin();
  void AddMetrics(MetricsText& metrics) const;

 private:
  MemberEnvironment& env_;
  const LogLines& log_;
  const Shown shown_;
  Timer timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_SERVER_MEMBER_CERTIFICATE_WATCH_H_
