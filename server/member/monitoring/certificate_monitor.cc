#include "server/member/monitoring/certificate_monitor.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

constexpr int64_t kDaySeconds = 24 * 3600;
constexpr int64_t kWarnedDays = 14;

}  // namespace

void CertificateMonitor::Begin() {
  int64_t next_seconds = kDaySeconds;
  for (const auto& [whom, expiry] : certificates_) {
    if (expiry == nullptr) continue;
    const int64_t left = expiry() - env_.clock().ReadWallMillis() / 1000;
    if (left > kWarnedDays * kDaySeconds) continue;
    if (left <= 0) {
      log_.Error("a certificate has expired", {{"shown-to", whom}, {"days-ago", absl::StrCat(-left / kDaySeconds)}});
      continue;
    }
    log_.Warn("a certificate expires soon", {{"shown-to", whom}, {"days", absl::StrCat(left / kDaySeconds)}});
    next_seconds = std::min(next_seconds, left);
  }
  timer_.Set(next_seconds * 1'000'000, [this] { Begin(); });
}

void CertificateMonitor::AddMetrics(MetricsText& metrics) const {
  metrics.Gauge("lockstep_certificate_expiry_timestamp_seconds", "When this member's certificate expires.");
  for (const auto& [whom, expiry] : certificates_) {
    if (expiry != nullptr) metrics.Value(static_cast<double>(expiry()), {{"to", whom}});
  }
}

}  // namespace lockstep::server
