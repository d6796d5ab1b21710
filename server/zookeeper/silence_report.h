// A SilenceReport lists the sessions of one server whose clients have gone or have missed a ping. It travels in a
// znodes::Note, so that the other servers can go on with those timeouts if that server fails (reported_sessions.h).
//
//     report   | format 1 | number | clock_millis | count | session, epoch, left_millis | ... |      in Jute
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SILENCE_REPORT_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SILENCE_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvsm/znodes/protocol.h"

namespace lockstep::zookeeper {

struct SilentSession {
  znodes::SessionId session = 0;
  int64_t epoch = 0;
  int32_t left_millis = 0;  // This much is left of its timeout.
};

struct SilenceReport {
  static constexpr size_t kSessionsMax = 4096;

  int64_t number = 0;        // A report replaces those of its server with lower numbers.
  int64_t clock_millis = 0;  // This was State::clock_millis at that server when it made the report.
  std::vector<SilentSession> sessions;
};

std::string EncodeSilenceReport(const SilenceReport& report);
// Returns nothing if `bytes` are malformed, or of another format.
std::optional<SilenceReport> DecodeSilenceReport(std::string_view bytes);

// SilenceReporter decides when a server sends a report: whenever its list has changed, and one at a time.
class SilenceReporter {
 public:
  // A report is repeated after `period_micros`, because it may be lost, and a snapshot does not carry it.
  explicit SilenceReporter(int64_t period_micros) : period_micros_(period_micros) {}

  // Returns true while the last report is on its way.
  bool IsBusy(int64_t now_micros) const { return applied_number_ < last_.number && now_micros < repeat_micros_; }
  // Returns the report to send for `sessions`, which is valid until the next call, or null if none is needed.
  const SilenceReport* Report(std::vector<SilentSession> sessions, int64_t clock_millis, int64_t now_micros);
  void OnApplied(int64_t number);
  // Reports that the last report may have been lost.
  void OnLost() { repeat_micros_ = INT64_MIN; }

  // Returns the highest number among the applied reports.
  int64_t applied_number() const { return applied_number_; }

 private:
  const int64_t period_micros_;
  SilenceReport last_;
  int64_t repeat_micros_ = INT64_MIN;
  int64_t listing_number_ = 0;  // This is the last report that has listed a session.
  int64_t applied_number_ = 0;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SILENCE_REPORT_H_
