// A Trouble is something that was wrong with a member or its links for a while.
#ifndef LOCKSTEP_SIM_INCIDENT_TROUBLE_H_
#define LOCKSTEP_SIM_INCIDENT_TROUBLE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/types.h"
#include "runtime/timing/episode.h"
#include "sim/incident/names.h"

namespace lockstep::sim {

// A kind can only be the effect of one that is listed before it.
enum class TroubleKind : uint8_t {
  kDown,
  kPaused,
  kThrottled,    // The process runs only in short bursts.
  kError,        // The member is unreachable, and has recorded an error just before or after that.
  kUnreachable,  // The member does not respond, and is not recorded at that time.
  kDiskError,    // The disk is full, or fails.
  kStalledDisk,
  kLostLink,
  kStarved,  // The event loop runs late.
  kSlowDisk,
  kSlowApply,
  kSlowLink,
  kOverload,
  kRefusing,  // The member refuses requests, for the reason in `detail`.
};

// Returns a machine-readable name, such as "stalledDisk".
const char* ToString(TroubleKind kind);
// Returns a label, such as "disk stalled".
const char* LabelOf(TroubleKind kind);

// This many short pauses in a row are one period of throttling.
inline constexpr size_t kThrottlingPausesMin = 3;
inline bool IsShortPause(int64_t micros, int64_t unit_micros) { return micros <= 3 * unit_micros; }

struct Trouble {
  TroubleKind kind = TroubleKind::kDown;
  NodeId member;
  std::vector<NodeId> peers = {};  // For links, this lists the other ends.
  runtime::Episode period{0};
  int64_t worst_from_micros = 0;  // The longest operation of the period began at this time.
  std::string detail = {};
  bool has_cost_leadership = false;  // The member handed over or stepped down meanwhile.
  bool is_length_unknown = false;    // The trouble lasted longer than `period`, but no clock has measured it.
  int64_t refused_calls = 0;
  size_t periods = 1;  // If there are several, `period` begins with the first, and is as long as all together.

  bool Involves(NodeId id) const;
};

// Returns text like "the disk of member 3 stalled for 10.02 s".
std::string TroubleText(const Trouble& trouble, const MemberNames& names);

// Returns `troubles`, with those that differ only in their time joined into one.
std::vector<Trouble> JoinRepeated(const std::vector<Trouble>& troubles);

// Returns the causes among `observed`, in the order of time. It drops the troubles that others explain, such as the
// silence of a member that is down, but none that a member has recorded as an error or a refusal. It joins a series of
// short pauses, and the links that have a member in common. An observed kError counts only if it explains a silence.
std::vector<Trouble> FindCauses(std::vector<Trouble> observed, int64_t unit_micros);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_INCIDENT_TROUBLE_H_
