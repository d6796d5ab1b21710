// ChunkFetcher copies the log entries that hold object chunks from peers into the local PackStore. It fetches many
// at once for a snapshot or after a scrub, or a single one for a read that is waiting. All methods and callbacks run
// on the scheduler's thread. A callback never runs before the method that it was passed to has returned.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_FETCHER_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_FETCHER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "extras/groups/objects/chunk_exchange.h"
#include "extras/groups/objects/replica_host.h"

namespace lockstep::runtime::objects {

class ChunkFetcher {
 public:
  using Repaired = DataStore::Repaired;

  // `is_in_log` returns true if the Raft log still holds the entry at the given log position.
  ChunkFetcher(const ReplicaHost& host, ChunkExchange& exchange, std::function<bool(LogPosition)> is_in_log)
      : host_(host), exchange_(exchange), is_in_log_(std::move(is_in_log)) {}

  // Fetches `entries` from peers and writes them to disk, using a bounded amount of memory. The caller must pin the
  // entries in advance, so that garbage collection keeps them once they are written. `done` gets OK once all are
  // durable. `snapshot` is the index of the snapshot that lists the entries, or 0. For a snapshot, the first error
  // ends the fetch; otherwise as many entries as possible are fetched.
  // Errors: those of ChunkExchange::Request and of the disk; ResourceExhausted if the disk is nearly full.
  void FetchAll(std::vector<DataReference> entries, Index snapshot, Completion done);

  // Obtains an intact copy of an entry that could not be read, and tries to replace the local copy with it.
  // Errors: those of ChunkExchange::Request.
  void Repair(const DataReference& entry, Repaired done);
  // Implements DataStore::Repair. It retries for as long as the entry is in the log and some peer that may have a
  // copy has not responded.
  bool RepairLogged(const DataReference& entry, const Repaired& done);

  uint64_t fetched_chunks() const { return fetched_chunks_; }
  uint64_t fetched_bytes() const { return fetched_bytes_; }
  // Counts the fetched chunks that were not for a snapshot.
  uint64_t repaired_chunks() const { return repaired_chunks_; }
  // Counts the entries for which RepairLogged has asked all peers in vain, and is still trying.
  uint64_t awaited_entries() const { return awaited_.size(); }

 private:
  struct Job;
  using Waiters = std::map<std::pair<Index, Term>, std::vector<Repaired>>;

  void Advance(const std::shared_ptr<Job>& job);
  void RequestBatch(const std::shared_ptr<Job>& job);
  void WriteArrived(const std::shared_ptr<Job>& job);
  void FinishRepair(const DataReference& entry, const absl::Status& status, std::vector<Datum> found);
  void TryLogged(const DataReference& entry, int refusals);
  static void Notify(Waiters& waiters, const DataReference& entry, const absl::StatusOr<SharedBytes>& result);

  const ReplicaHost& host_;
  ChunkExchange& exchange_;
  const std::function<bool(LogPosition)> is_in_log_;
  Waiters repairs_;
  Waiters logged_repairs_;
  std::set<std::pair<Index, Term>> awaited_;
  // Identifies an entry that the Raft log still needs, but of which no replica has an intact copy.
  std::optional<DataReference> lost_;
  uint64_t fetched_chunks_ = 0;
  uint64_t fetched_bytes_ = 0;
  uint64_t repaired_chunks_ = 0;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_CHUNK_FETCHER_H_
