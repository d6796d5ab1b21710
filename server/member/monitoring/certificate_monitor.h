// CertificateMonitor monitors the expiry of this member's certificates. An expired certificate locks out all clients or
// peers at once, so it logs warnings in advance.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_CERTIFICATE_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_CERTIFICATE_MONITOR_H_

#include <string>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "server/member/environment.h"
#include "server/telemetry/log_lines.h"
#include "server/telemetry/metrics.h"

namespace lockstep::server {

class CertificateMonitor {
 public:
  // Pairs each audience (clients or peers) with the expiry of its certificate, which is null if it uses no TLS.
  using Certificates = std::vector<std::pair<std::string, CertificateExpiry>>;

  // All references must outlive this object.
  CertificateMonitor(MemberEnvironment& env, const LogLines& log, Certificates certificates)
      : env_(env), log_(log), certificates_(std::move(certificates)), timer_(env.scheduler()) {}

  // Starts the check, which runs daily and when a certificate expires.
  void Begin();
  void AddMetrics(MetricsText& metrics) const;

 private:
  MemberEnvironment& env_;
  const LogLines& log_;
  const Certificates certificates_;
  runtime::Timer timer_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_CERTIFICATE_MONITOR_H_
