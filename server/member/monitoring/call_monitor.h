// CallMonitor logs the calls of clients that are slow, hang or fail, and sums up how the clients have fared.
#ifndef LOCKSTEP_SERVER_MEMBER_MONITORING_CALL_MONITOR_H_
#define LOCKSTEP_SERVER_MEMBER_MONITORING_CALL_MONITOR_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "core/state.h"
#include "runtime/timing/service_summary.h"
#include "server/http/call_meter.h"
#include "server/telemetry/symptom.h"

namespace lockstep::server {

class CallMonitor {
 public:
  // Observes `counters`, which must outlive this object, as must `log`.
  CallMonitor(const LogLines& log, int64_t unit_micros, HttpCounters& counters);
  CallMonitor(const CallMonitor&) = delete;
  CallMonitor& operator=(const CallMonitor&) = delete;
  ~CallMonitor() {
    counters_.on_closed = nullptr;
    counters_.on_unmetered = nullptr;
  }

  // Samples the open calls. Call this several times in each period.
  void Poll(int64_t now_micros, const State& state);
  // A Period describes all calls that ended in a period, however they arrived.
  struct Period {
    runtime::ServiceSummary summary;
    std::map<std::string, int64_t> refusals;  // Counts the refused calls by their reason.

    // Adds to `refusals`, which keeps only a few reasons apart.
    void AddRefusals(const std::string& reason, int64_t calls);
  };
  // Returns the period that ends now, and logs its failures.
  Period EndPeriod(int64_t from_micros, int64_t now_micros);
  // Makes the period that has just ended a part of the next one.
  void CarryOver(Period period) { period_ = std::move(period); }

  // Returns a description if most calls have been refused or dropped for several periods, and otherwise "".
  std::string Overload() const;
  // Returns the number of calls that have failed before they got their turn.
  uint64_t dropped() const { return dropped_; }

 private:
  void OnClosed(const CallMeter& call, const RpcStatus& status);
  void Count(const RpcStatus& status, int64_t calls, int64_t micros);
  // `status` is null if the call is still open.
  void ReportSlow(const CallMeter& call, const RpcStatus* status);

  const int64_t unit_micros_;
  HttpCounters& counters_;
  Symptom slow_;
  Symptom failing_;
  Period period_;
  // These describe the period's calls that had a CallMeter. Only failures through no fault of the client count.
  int64_t metered_ = 0;
  int64_t failed_ = 0;
  std::string error_;
  uint64_t dropped_ = 0;
  int64_t dropped_in_period_ = 0;
  // An Overrun is a time in which most calls were dropped. Clients give up in waves, so it may have quiet periods.
  struct Overrun {
    int64_t calls = 0;
    int64_t dropped = 0;
    int64_t bad_periods = 0;
    int64_t periods_since_bad = 0;
  };
  Overrun overrun_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_MEMBER_MONITORING_CALL_MONITOR_H_
