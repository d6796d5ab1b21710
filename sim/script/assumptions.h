// Tells a bug of the core from a violation that the scenario file itself causes.
//
// A file can break Raft's assumptions, and then fails with a correct core too. A program that derives a file from a
// failure can do so by accident, in two ways:
//  - The logs with which the nodes start could not have come about, or a node is elected in a term that they show to
//    have had a leader.
//  - An election timer fires while its node's promise to a leader lasts, so that the leader's lease is worthless.
// `lose-disk` is not judged, because only a person writes it.
#ifndef LOCKSTEP_SIM_SCRIPT_ASSUMPTIONS_H_
#define LOCKSTEP_SIM_SCRIPT_ASSUMPTIONS_H_

#include <optional>

#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/script/setup.h"

namespace lockstep::sim {

// Plays the file like PlayFrom. Returns the result if it has a violation that neither of these explains.
std::optional<PlayResult> PlayToBug(const Setup& setup, const Script& script);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SCRIPT_ASSUMPTIONS_H_
