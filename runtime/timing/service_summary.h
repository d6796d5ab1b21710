// A ServiceSummary says how a server's clients fared during about a second, which its Raft core cannot see. The
// server keeps it in its recording as the text of a note.
#ifndef LOCKSTEP_RUNTIME_TIMING_SERVICE_SUMMARY_H_
#define LOCKSTEP_RUNTIME_TIMING_SERVICE_SUMMARY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::runtime {

struct ServiceSummary {
  int64_t calls = 0;   // Counts the calls that ended.
  int64_t failed = 0;  // Counts those that ended with an error, or for which the client waited in vain.
  int64_t queued = 0;  // Counts those that were refused, or were slow because they waited for their turn.
  int64_t slowest_micros = 0;
  int64_t blocked_micros = 0;  // For this long, the event loop was late.
  std::string error;           // This is the error of the last call that failed without a RefusalNote.

  std::string ToText() const;
  // Returns nothing if `text` is not a result of ToText.
  static std::optional<ServiceSummary> FromText(std::string_view text);

  friend bool operator==(const ServiceSummary&, const ServiceSummary&) = default;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_TIMING_SERVICE_SUMMARY_H_
