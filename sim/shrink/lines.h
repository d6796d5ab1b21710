// Makes a scenario file that fails as short as it can, by taking lines away.
//
// Delta debugging: ever smaller pieces of the file are left out as long as it still breaks the same property, until no
// single line can go. Whole parts are tried first: disks that work by themselves, simpler options, fewer nodes. Every
// try is played by the simulator's own nodes; what cannot happen any more in a shorter file is passed over, and left
// out too.
#ifndef LOCKSTEP_SIM_SHRINK_LINES_H_
#define LOCKSTEP_SIM_SHRINK_LINES_H_

#include <functional>
#include <optional>
#include <string>

#include "sim/run.h"
#include "sim/script/player.h"
#include "sim/script/script.h"
#include "sim/script/setup.h"
#include "sim/shrink/shrinker.h"

namespace lockstep::sim {

// The comment of a file that was shrunk to a violation says this.
inline constexpr char kRegressionTestComment[] =
    "This is a regression test: it fails with the bug, and must pass with its fix. It expects no outcome, and\n"
    "`lenient` skips the lines that only the bug makes possible.";

struct ShrunkLines {
  // Its lines are those that happen, with the ranks that they have in it. A file with a violation is lenient, because
  // a correct core need not send the messages or ask for the writes that it names.
  Script script;
  Violation violation;  // If one is wanted.
  uint64_t steps = 0;   // Of the core.
  uint64_t runs = 0;
};

// The shortest file found that breaks `property` by a bug (assumptions.h). Nothing if `script` itself does not.
std::optional<ShrunkLines> ShrinkLines(const Script& script, const std::string& property, const ShrinkOptions& options);
// This overload also tells one failed assertion from another.
std::optional<ShrunkLines> ShrinkLines(const Script& script, const Violation& wanted, const ShrinkOptions& options);

// Plays a file, and returns what came of it if that is what is wanted. Called from several threads at once.
using PlayWanted = std::function<std::optional<PlayResult>(const Setup& setup, const Script& script)>;
// The shortest file found that still does what is wanted, by the same nodes with the same options.
std::optional<ShrunkLines> ShrinkLines(const Script& script, const PlayWanted& play, const ShrinkOptions& options);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_SHRINK_LINES_H_
