#include "server/zookeeper/silence_report.h"

#include <algorithm>
#include <utility>

#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper {
namespace {

constexpr int32_t kReportFormat = 1;
constexpr size_t kSilentSessionBytes = 20;

bool IsSameEpoch(const SilentSession& a, const SilentSession& b) {
  return a.session == b.session && a.epoch == b.epoch;
}

}  // namespace

std::string EncodeSilenceReport(const SilenceReport& report) {
  std::string bytes;
  znodes::JuteWriter out(bytes);
  out.Int(kReportFormat).Long(report.number).Long(report.clock_millis);
  out.Int(static_cast<int32_t>(report.sessions.size()));
  for (const SilentSession& silent : report.sessions)
    out.Long(silent.session).Long(silent.epoch).Int(silent.left_millis);
  return bytes;
}

std::optional<SilenceReport> DecodeSilenceReport(std::string_view bytes) {
  znodes::JuteReader in(bytes);
  if (in.Int() != kReportFormat) return std::nullopt;
  SilenceReport report{.number = in.Long(), .clock_millis = in.Long()};
  report.sessions.resize(in.Count(kSilentSessionBytes));
  for (SilentSession& silent : report.sessions) silent = {in.Long(), in.Long(), in.Int()};
  if (!in.ok() || !in.rest().empty()) return std::nullopt;
  return report;
}

const SilenceReport* SilenceReporter::Report(std::vector<SilentSession> sessions, int64_t clock_millis,
                                             int64_t now_micros) {
  const bool is_retracted = listing_number_ == 0 || applied_number_ > listing_number_;
  if (sessions.empty() && is_retracted) return nullptr;
  if (now_micros < repeat_micros_ && std::ranges::equal(sessions, last_.sessions, IsSameEpoch)) return nullptr;
  last_ = {last_.number + 1, clock_millis, std::move(sessions)};
  if (!last_.sessions.empty()) listing_number_ = last_.number;
  repeat_micros_ = now_micros + period_micros_;
  return &last_;
}

void SilenceReporter::OnApplied(int64_t number) { applied_number_ = std::max(applied_number_, number); }

}  // namespace lockstep::zookeeper
