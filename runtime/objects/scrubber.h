// Scrubber verifies the chunks on the disk at a limited rate, and repairs those that it or any read has found damaged
// or missing. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_RUNTIME_OBJECTS_SCRUBBER_H_
#define LOCKSTEP_RUNTIME_OBJECTS_SCRUBBER_H_

#include <cstdint>

#include "runtime/entropy.h"
#include "runtime/objects/chunk_fetcher.h"
#include "runtime/objects/replica_host.h"

namespace lockstep::runtime::objects {

class Scrubber {
 public:
  // The PackStore must be open.
  Scrubber(const ReplicaHost& host, Entropy& entropy, ChunkFetcher& fetcher);

  // Begins a scrub pass or a repair if one is due. It must be called about every `maintenance_micros`.
  void Tick();
  // Begins a scrub pass over all chunks, unless one is running.
  void StartPass();

  uint64_t passes() const { return passes_; }
  const absl::Status& repair_status() const { return repair_status_; }

 private:
  void Step();
  void RepairMissing();

  const ReplicaHost& host_;
  ChunkFetcher& fetcher_;
  int64_t next_pass_micros_;
  int64_t next_repair_micros_ = INT64_MIN;
  bool is_scrubbing_ = false;
  bool is_repairing_ = false;
  uint64_t passes_ = 0;
  absl::Status repair_status_;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_RUNTIME_OBJECTS_SCRUBBER_H_
