// Tuning holds the options of the production code in one run. All sizes are tiny, so that a short run reaches every
// limit.
#ifndef LOCKSTEP_EXTRAS_GROUPS_SIM_TUNING_H_
#define LOCKSTEP_EXTRAS_GROUPS_SIM_TUNING_H_

#include <cstdint>

#include "extras/groups/host/group_set_options.h"
#include "extras/groups/host/placement/placement.h"
#include "extras/groups/objects/object_replica.h"
#include "extras/groups/objects/object_types.h"
#include "runtime/client/multi_caller.h"
#include "sim/choices.h"
#include "sim/process/directories.h"
#include "sim/scenario.h"
#include "sim/world.h"

namespace lockstep::sim::multi {

inline constexpr uint32_t kObjectBytesMax = 1500;

// Each simulator run chooses these parameters at random when it starts, in addition to its Scenario.
struct Tuning {
  // Each host copies these options, and adds its own id, its listen address and the other hosts' addresses.
  runtime::GroupSetOptions process;
  runtime::PlacementOptions placement;
  runtime::objects::ObjectOptions objects;
  client::MultiCallerOptions caller;
  ObjectClientOptions object_client;

  uint32_t first_groups = 1;      // The operator creates this many groups at the start.
  uint32_t object_group_ppm = 0;  // This is the probability that a new group stores objects.
  uint32_t burst_ppm = 0;         // This is the probability that a client sends many commands at once.
  // If true, the fault `crash-at-cleanup` strikes only where a pack is created, synced or removed. Log rewriting is
  // far more frequent, and would otherwise take most of its strikes.
  bool aims_at_packs = false;
  // If true, bulk data has a separate disk, which can fill up independently of the log's disk.
  bool has_data_disk = false;
  uint32_t rotting_server = 1;  // Only this server's files are damaged, so that every chunk keeps an intact copy.
  // Each connection sends at most this many bytes per election timeout. 0 means no limit.
  size_t link_bytes = 0;
  Completions completions = Completions::kImmediate;
};

Tuning DrawTuning(Choices& choices, const Scenario& scenario);
// Does the same, and then draws the settings of sim/settings.h.
Tuning DrawTuning(const World& world);

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_EXTRAS_GROUPS_SIM_TUNING_H_
