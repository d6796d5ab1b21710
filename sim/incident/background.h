// The Background of an incident is what is known before its events are told: the members' names, the common time, and
// what was wrong with the clocks and the recordings themselves.
#ifndef LOCKSTEP_SIM_INCIDENT_BACKGROUND_H_
#define LOCKSTEP_SIM_INCIDENT_BACKGROUND_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/types.h"
#include "sim/incident/common_time.h"
#include "sim/incident/survey.h"
#include "traces/recording_index.h"

namespace lockstep::sim {

struct ClockFinding {
  enum class Kind : uint8_t {
    kSkew,        // The wall clock was `micros` ahead of that of `peer`.
    kStandstill,  // Both clocks stood still for `-micros`, as in a paused virtual machine.
    kJump,        // The wall clock jumped forward by `micros`.
    kUnaligned,   // No message relates the member's clock to that of `peer`.
  };

  Kind kind = Kind::kSkew;
  NodeId member;
  NodeId peer = kNoNode;
  int64_t from_micros = 0;
  int64_t until_micros = 0;
  int64_t micros = 0;     // This is negative for a clock that was behind, or jumped back.
  bool varies = false;    // The skew changed during the period, and `micros` is the greatest.
  bool is_least = false;  // The jump was greater than `micros` by a downtime of unknown length.
};

// Returns a machine-readable name, such as "clockJump".
const char* ToString(ClockFinding::Kind kind);
// Returns a label, such as "clock jump".
const char* LabelOf(ClockFinding::Kind kind);
// Returns text like "the clock of member 3 jumped forward by 90.00 s".
std::string ClockText(const ClockFinding& finding, const MemberNames& names);

// An EarlyEnd is the end of a recording whose member kept running.
struct EarlyEnd {
  size_t member = 0;  // This is an index into the recordings.
  NodeId id;
  int64_t end_micros = 0;
  int64_t heard_micros = 0;  // Another member still heard it at this time. It is 0 if `recording save` saw it run.
};

// Returns text like "the recording of member 3 ends early: ...".
std::string EarlyEndText(const EarlyEnd& end, const MemberNames& names);

struct Background {
  explicit Background(const std::vector<traces::MemberRecording>& recordings);

  // Returns the common time of a reading in the `stint`-th process of a member.
  int64_t TimeOf(size_t member, size_t stint, int64_t own_micros) const;
  // Returns CommonTime::FollowsUnknownTime for the `stint`-th process of a member.
  bool FollowsUnknownTime(size_t member, size_t stint) const {
    return time.FollowsUnknownTime(survey.first_stint[member] + stint);
  }

  const Survey survey;
  const CommonTime time;
  const std::vector<ClockFinding> clocks;  // They are in the order of time.
  const std::vector<EarlyEnd> early_ends;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_BACKGROUND_H_
