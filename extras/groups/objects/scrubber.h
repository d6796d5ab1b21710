// Scrubber verifies the chunks on the disk at a limited rate, and repairs those that it or any read has found damaged
// or missing. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SCRUBBER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SCRUBBER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "extras/groups/objects/chunk_fetcher.h"
#include "extras/groups/objects/object_table.h"
#include "extras/groups/objects/replica_host.h"
#include "runtime/entropy.h"

namespace lockstep::runtime::objects {

// LostObjects describes the objects that have a chunk for which the last repair found no intact copy.
struct LostObjects {
  uint64_t count = 0;
  std::vector<std::string> keys;   // Holds the first kListObjectsMax of their keys.
  std::vector<uint64_t> versions;  // Holds the version for each key.
};

class Scrubber {
 public:
  // The PackStore must be open. `freeze` returns the present objects.
  Scrubber(const ReplicaHost& host, Entropy& entropy, ChunkFetcher& fetcher,
           std::function<ObjectTable::Frozen()> freeze);

  // Begins a scrub pass or a repair if one is due. It must be called about every `maintenance_micros`.
  void Tick();
  // Begins a scrub pass over all chunks, unless one is running.
  void StartPass();

  uint64_t passes() const { return passes_; }
  const absl::Status& repair_status() const { return repair_status_; }
  // Returns the lost objects, without those that `objects` shows to have been deleted or replaced since the repair.
  LostObjects ListLost(const ObjectTable& objects) const;

 private:
  void Step();
  void RepairMissing();
  void FindLostObjects(const absl::Status& why);

  const ReplicaHost& host_;
  ChunkFetcher& fetcher_;
  const std::function<ObjectTable::Frozen()> freeze_;
  int64_t next_pass_micros_;
  int64_t next_repair_micros_ = INT64_MIN;
  bool is_scrubbing_ = false;
  bool is_repairing_ = false;
  uint64_t passes_ = 0;
  absl::Status repair_status_;
  LostObjects lost_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_SCRUBBER_H_
