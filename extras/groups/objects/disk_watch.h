// DiskWatch keeps measuring the free space of the data disk. The measurement waits behind the replica's reads, so it
// also shows when those hang. All methods run on the scheduler's thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_DISK_WATCH_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_DISK_WATCH_H_

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

class DiskWatch {
 public:
  // The arguments outlive this object.
  DiskWatch(const ReplicaHost& host, ChunkStore& store) : host_(host), store_(store) {}

  // Must be called every `maintenance_micros`. Returns true once for each `disk_timeout_micros` that the disk hangs.
  // Counting ticks keeps a pause of the whole process from being taken for a hung disk.
  bool Tick() {
    const uint64_t reads = host_.packs.stats().reads;
    if (std::exchange(reads_, reads) != reads || !is_probing_) {
      silent_micros_ = 0;
      hangs_ = false;
    } else {
      silent_micros_ += host_.options.maintenance_micros;
    }
    if (!std::exchange(is_probing_, true)) Probe();
    if (silent_micros_ < host_.options.disk_timeout_micros) return false;
    silent_micros_ = 0;
    hangs_ = true;
    return true;
  }

  absl::Status status() const {
    return hangs_ ? absl::UnavailableError("the data disk does not complete reads: check or replace it")
                  : absl::OkStatus();
  }

 private:
  void Probe() {
    const auto measure = [&store = store_] {
      store.MeasureSpace();
      return absl::OkStatus();
    };
    host_.reader.RunInBackground(measure, host_.lifetime.Guard([this](const absl::Status&) { is_probing_ = false; }));
  }

  const ReplicaHost& host_;
  ChunkStore& store_;
  uint64_t reads_ = 0;
  int64_t silent_micros_ = 0;
  bool is_probing_ = false;
  bool hangs_ = false;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_DISK_WATCH_H_
