// This header defines the rule that keeps a member that has forgotten its promises from taking part.
//
// Every replica and every group has a random identity. Each member keeps a roster: the group's identity, and every
// member's identity and latest known position. Two members send each other their rosters before any Raft message:
//
//     your group has replaced mine by force               I stop, and you refuse me
//     I know you with another identity                    I refuse you
//     you know me with another identity, or further on    I stop
//     you have seen a run of mine that I do not continue  I stop
//     we are strangers, and our groups differ             we refuse each other
//     one of us has not stored the group's ancestry       we wait until it has
//
// These functions perform no I/O. rollback_detector.h drives them, and /spec/Identity.tla specifies the rule.
#ifndef LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROSTER_H_
#define LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROSTER_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "core/state.h"
#include "runtime/group/bootstrap/acknowledged_position.h"
#include "runtime/group/bootstrap/founding.h"

namespace lockstep::runtime::roster {

struct Identity {
  DiskId value = 0;  // The value is 0 if the identity is unknown.
  // This flag marks the identity of a directory that was created without one. Such a directory draws again after a
  // rollback to an earlier release, so two of these identities never contradict each other.
  bool is_migrated = false;

  friend bool operator==(const Identity&, const Identity&) = default;
};

// Extent says how far a node's own term and log reach.
struct Extent {
  Term term = 0;
  Index last_index = 0;

  friend bool operator==(const Extent&, const Extent&) = default;
};

// A run lasts from one start of a node to its next. Two copies of a directory share the runs before the copy was made,
// and no later one, so an older copy cannot hide behind the entries that it has written since.
struct RunId {
  uint64_t series = 0;  // This random number stays until the roster is lost. It is 0 if the run is unknown.
  uint64_t number = 0;  // The runs of a series are numbered consecutively.
  uint64_t nonce = 0;   // This random number is 0 until the node has met a peer.

  friend bool operator==(const RunId&, const RunId&) = default;
};

struct Run {
  RunId id;
  Extent at_start;

  friend bool operator==(const Run&, const Run&) = default;
};

// A Sighting is a position, and the run in which a member first showed it.
struct Sighting {
  RunId run;
  AcknowledgedPosition position;

  friend bool operator==(const Sighting&, const Sighting&) = default;
};

struct Entry {
  Identity identity;
  AcknowledgedPosition seen;   // The member itself has shown this position to the roster's owner.
  AcknowledgedPosition heard;  // This position also includes what other members have reported.
  Sighting sighting;           // A member shows a run only after it has stored it, so this may lag behind `seen`.

  friend bool operator==(const Entry&, const Entry&) = default;
};

// This bit marks a group identity that a leader has chosen. Unlike the founders' identity, it may be chosen again.
inline constexpr uint64_t kChosenByLeader = uint64_t{1} << 63;

struct Roster {
  uint64_t group = 0;     // Holds the group's random identity, or 0 while it is unknown.
  bool replaces = false;  // The operator lets the owner take the place of a lost disk (`unsafe_may_vote_twice`).
  // The owner has an entry too. In a handshake, that entry has a position once the owner has admitted the receiver.
  std::map<NodeId, Entry> members;
  std::vector<Run> runs;  // Holds the owner's latest runs, oldest first. A handshake omits them.
  NodeId owner;           // A handshake omits the owner too.
  // This is set once the group has been restored or restarted by force (ancestry.h), and begins with `group`.
  std::vector<uint64_t> ancestry{};
  bool is_survivor = false;  // A forced restart began at the owner. Encode omits this.
  // Only format 4 has this entry, which Encode omits. The owner is a known older copy until its log has reached it.
  LogPosition floor{};

  // Returns the entry of `node`, or an empty one.
  Entry Find(NodeId node) const;
  friend bool operator==(const Roster&, const Roster&) = default;
};

// Returns the identity of the group that the replicas with these identities form, or 0 if there are none.
uint64_t GroupIdentityOf(const std::map<NodeId, DiskId>& replicas);

// Returns the position that `state` has made durable.
AcknowledgedPosition PositionOf(const State& state);

// Makes `self`, which has `identity`, the owner of a stored roster. If an operator has copied the roster from another
// member, what that member saw becomes hearsay: it may be of a run that has not admitted `self` yet.
void Adopt(Roster& roster, NodeId self, Identity identity);

// Appends a run without a nonce to `roster`. If the last run has met no peer, it goes on instead, so that no number of
// lonely starts displaces a run that a peer knows. `series` must be random.
void BeginRun(Roster& roster, uint64_t series, Extent at_start);

// Compares the roster of `self` with that of `source`. `before` is the extent of `self` before it first admitted
// `source` in this run, so that nothing written since hides a loss. If it has admitted `source`, `before` equals `now`.
// Errors: FailedPrecondition if `self` must refuse `source`; DataLoss if `self` has forgotten and must stop; Aborted if
// a forced restart has left `self` out, which must stop too; Unavailable while one of the two lacks the ancestry.
absl::Status Compare(NodeId self, const Roster& mine, Extent before, Extent now, NodeId source, const Roster& theirs);

// Returns DataLoss if the owner of `mine`, whose log ends at `last`, has not reached Roster::floor.
absl::Status CheckFloor(const Roster& mine, LogPosition last);

// Returns true if a forced restart of the group of `self` has left the owner of `theirs` out.
bool IsFormerMember(NodeId self, const Roster& mine, const Roster& theirs);

// Returns true if the owner of `mine`, which has the extent `now`, may take over the group and the ancestry of
// `theirs`. Requires: Compare has returned Unavailable.
bool MayInherit(const Roster& mine, Extent now, const Roster& theirs);

// Records that `node` has shown `position`. Returns true if `roster` changed.
bool Record(Roster& roster, NodeId node, Identity identity, const AcknowledgedPosition& position);

// Adds what `source` knows to `mine`. Returns true if `mine` changed. Requires: Compare has accepted `theirs`.
bool Absorb(NodeId self, Roster& mine, NodeId source, const Roster& theirs);

// Encodes a roster as lines of text with a checksum, for files and messages.
std::string Encode(const Roster& roster);
// Parses the result of Encode, or a roster of format 1 (migrate.h). Errors: InvalidArgument.
absl::StatusOr<Roster> Decode(std::string_view text);

}  // namespace lockstep::runtime::roster

#endif  // LOCKSTEP_RUNTIME_GROUP_BOOTSTRAP_ROSTER_H_
