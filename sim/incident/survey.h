// A Survey holds what must be known of all recordings before their events can be put on one time axis: the members'
// clocks, the messages between them, and their names. All its times are readings of a member's own monotonic clock.
#ifndef LOCKSTEP_SIM_INCIDENT_SURVEY_H_
#define LOCKSTEP_SIM_INCIDENT_SURVEY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "core/types.h"
#include "sim/incident/names.h"
#include "traces/recording_index.h"

namespace lockstep::sim {

// Returns by how much two sound monotonic clocks may run apart in `micros`. NTP changes a rate by at most 0.05 %.
inline int64_t DriftMicros(int64_t micros) { return (micros < 0 ? -micros : micros) / 500; }

// A Stint is one process of a member, from its start to its end. Each has its own monotonic clock, because the machine
// may have been rebooted in between.
struct Stint {
  struct WallReading {
    int64_t own_micros = 0;
    int64_t wall_micros = 0;
  };
  struct Silence {
    int64_t from_micros = 0;
    int64_t until_micros = 0;
  };

  size_t member = 0;  // This is an index into the recordings.
  NodeId id;
  int64_t first_micros = 0;
  int64_t last_micros = 0;
  bool is_stopped = false;         // The process recorded its own end.
  bool is_stuck = false;           // The process ran on without recording, as `recording save` has seen.
  bool is_set_back = false;        // The monotonic clock went backwards, which no sound one does.
  std::vector<WallReading> walls;  // There is one about every second, and one on each side of a jump.
  std::vector<Silence> silences;   // These intervals without an event are longer than any timer.
};

// A Passage relates two stints, which it gives by their indexes.
struct Passage {
  size_t from = 0;
  size_t to = 0;
  int64_t sent_micros = 0;
  int64_t received_micros = 0;
};

struct Survey {
  // Replays each recording. The parts that cannot be read or replayed add nothing.
  static Survey Of(const std::vector<traces::MemberRecording>& recordings);

  // Returns true if `stint` is the next process of the member that ran the stint before it.
  bool HasPredecessor(size_t stint) const { return stint > 0 && stints[stint - 1].member == stints[stint].member; }

  std::vector<Stint> stints;        // They are ordered by member, and then as in the member's recording.
  std::vector<size_t> first_stint;  // This holds the index of each member's first stint.
  // This holds Member::stints_of_files for each member.
  std::vector<std::vector<size_t>> stints_of_files;
  // These messages were certainly received after they were sent. Of very many, this is a sample. They are ordered by
  // receiver, and then by the time of receipt.
  std::vector<Passage> messages;
  // In these, both stints received a heartbeat of the same round, and so probably at about the same time.
  std::vector<Passage> coincidences;
  // Maps a sender and a receiving stint to the time of a late message. The very last ones do not count, because they
  // may have waited for a paused receiver.
  std::map<std::pair<NodeId, size_t>, int64_t> heard_micros;
  MemberNames names;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_SURVEY_H_
