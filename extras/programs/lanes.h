// Lanes reports the activities of processes and resources to the run's observer.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_LANES_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_LANES_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/embed/simulator.h"
#include "sim/world.h"

namespace lockstep::sim::app {

using Kind = ActivityEvent::Kind;
using kv::internal::SpanId;

struct Lane {
  std::string name;
  uint32_t server = 0;  // The lane's process uses the network links of this server. A resource has none.
};

// Returns a user's `text` with its control characters and invalid UTF-8 escaped, cut after `bytes_max` bytes.
std::string Readable(std::string_view text, size_t bytes_max);

class Lanes {
 public:
  explicit Lanes(World& world) : world_(world) {}

  // Keeps the text of log lines out of the run's digest, because it may hold real times.
  void IgnoreLogText() { digests_logs_ = false; }
  void Log(const Lane& lane, std::string_view text);
  // Shows a fault that takes no time.
  void ShowFault(const Lane& lane, std::string_view text);
  // `lane` outlives the span.
  SpanId Begin(const Lane& lane, Kind kind, std::string_view text);
  // Returns false if the span is not open.
  bool End(SpanId span, std::string_view result);
  void EndAll(const Lane& lane, std::string_view result);
  // Returns a clause for each of the oldest unfinished calls, each after a semicolon.
  std::string DescribeOpenCalls() const;

 private:
  struct Span {
    const Lane& lane;
    Kind kind;
    std::string text;
  };
  void Report(const Span& span, FaultPhase phase, SpanId id);

  World& world_;
  bool digests_logs_ = true;
  SpanId last_id_ = 0;
  std::map<SpanId, Span> open_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_LANES_H_
