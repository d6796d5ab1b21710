#include "extras/groups/objects/chunk_fetcher.h"

#include <iterator>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "runtime/remedy.h"

namespace lockstep::runtime::objects {
namespace {

// A fetch job has at most this many batches of entries requested from peers, and at most twice as many in memory.
constexpr size_t kRequestsInFlight = 8;
// The chunk data of a Raft log entry counts as lost once all peers have answered this many times in a row that
// they have no copy of it.
constexpr int kRefusalsMax = 3;

std::pair<Index, Term> KeyOf(const DataReference& entry) { return {entry.position.index, entry.position.term}; }

uint64_t BytesOf(const std::vector<Datum>& data) {
  uint64_t bytes = 0;
  for (const Datum& datum : data) bytes += datum.reference.bytes;
  return bytes;
}

}  // namespace

struct ChunkFetcher::Job {
  std::vector<DataReference> entries;
  Index snapshot = 0;
  Completion done;
  size_t next = 0;  // The elements of `entries` from this index on have not been requested from peers yet.
  size_t requested_batches = 0;
  size_t arrived_batches = 0;
  size_t writing_batches = 0;
  std::vector<Datum> arrived;
  absl::Status status;
};

void ChunkFetcher::FetchAll(std::vector<DataReference> entries, Index snapshot, Completion done) {
  auto job = std::make_shared<Job>(Job{.entries = std::move(entries), .snapshot = snapshot, .done = std::move(done)});
  host_.scheduler.RunAfter(0, host_.lifetime.Guard([this, job] { Advance(job); }));
}

void ChunkFetcher::Advance(const std::shared_ptr<Job>& job) {
  if (job->writing_batches == 0 && job->arrived_batches > 0) WriteArrived(job);
  const auto batches = [&job] { return job->requested_batches + job->arrived_batches + job->writing_batches; };
  while (job->next < job->entries.size() && job->requested_batches < kRequestsInFlight &&
         batches() < 2 * kRequestsInFlight) {
    RequestBatch(job);
  }
  if (batches() == 0) job->done(job->status);
}

void ChunkFetcher::RequestBatch(const std::shared_ptr<Job>& job) {
  std::vector<DataReference> batch;
  uint64_t bytes = 0;
  for (; job->next < job->entries.size() && batch.size() < kEntriesPerRequestMax; ++job->next) {
    bytes += job->entries[job->next].bytes;
    if (!batch.empty() && bytes > host_.options.fetch_batch_bytes) break;
    batch.push_back(job->entries[job->next]);
  }
  ++job->requested_batches;
  exchange_.Request(std::move(batch), job->snapshot, [this, job](const absl::Status& status, std::vector<Datum> found) {
    --job->requested_batches;
    job->status.Update(status);
    if (!status.ok() && job->snapshot != 0) job->next = job->entries.size();
    if (!found.empty()) ++job->arrived_batches;
    std::ranges::move(found, std::back_inserter(job->arrived));
    Advance(job);
  });
}

// Writes to disk, with a single sync, all batches of fetched entries that are waiting in memory. Batches that
// arrive during this write wait for the next one.
void ChunkFetcher::WriteArrived(const std::shared_ptr<Job>& job) {
  job->writing_batches = std::exchange(job->arrived_batches, 0);
  auto data = std::make_shared<const std::vector<Datum>>(std::exchange(job->arrived, {}));
  host_.writer.RunInBackground(
      [&host = host_, data] {
        // Client writes stop when the free space falls to `free_bytes_min`, but fetching continues down to a quarter of
        // that. A replica can thus copy all the data of a peer whose disk has the same size.
        const uint64_t free_bytes = host.disk.free_bytes = host.writer.FreeBytes();
        if (free_bytes < host.options.free_bytes_min / 4 + BytesOf(*data)) {
          return absl::ResourceExhaustedError("the data disk is too full to fetch chunks from peers: add space");
        }
        return host.packs.Put(*data);
      },
      host_.lifetime.Guard([this, job, data](const absl::Status& status) {
        job->writing_batches = 0;
        if (status.ok()) {
          fetched_chunks_ += data->size();
          if (job->snapshot == 0) repaired_chunks_ += data->size();
          fetched_bytes_ += BytesOf(*data);
        } else {
          job->status = status;
          job->next = job->entries.size();
        }
        Advance(job);
      }));
}

void ChunkFetcher::Notify(Waiters& waiters, const DataReference& entry, const absl::StatusOr<SharedBytes>& result) {
  const auto waiting = waiters.extract(KeyOf(entry));
  for (const Repaired& done : waiting.mapped()) done(result);
}

void ChunkFetcher::Repair(const DataReference& entry, Repaired done) {
  std::vector<Repaired>& waiting = repairs_[KeyOf(entry)];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  exchange_.Request({entry}, 0, [this, entry](const absl::Status& status, std::vector<Datum> found) {
    FinishRepair(entry, status, std::move(found));
  });
}

void ChunkFetcher::FinishRepair(const DataReference& entry, const absl::Status& status, std::vector<Datum> found) {
  auto result = std::make_shared<absl::StatusOr<SharedBytes>>(
      status.ok() ? absl::UnavailableError("a chunk was damaged on its way from a peer") : status);
  host_.writer.RunInBackground(
      [&packs = host_.packs, entry, result, found = std::move(found)]() -> absl::Status {
        if (found.empty() || Crc32c(found.front().data.view()) != entry.crc32c) {
          // No peer supplied an intact copy. Retry the local read, because its error may have been transient.
          if (auto local = packs.Load(entry); local.ok()) *result = *std::move(local);
          return absl::NotFoundError("nothing was fetched");
        }
        *result = found.front().data;
        packs.Pin(entry);
        absl::Status stored = packs.Put(found);
        packs.Unpin(entry);
        return stored;
      },
      // If the copy could not be stored, the store still lists the entry as missing, and maintenance tries again.
      host_.lifetime.Guard([this, entry, result](const absl::Status& stored) {
        if (stored.ok()) {
          ++fetched_chunks_;
          ++repaired_chunks_;
          fetched_bytes_ += entry.bytes;
        }
        Notify(repairs_, entry, *result);
      }));
}

bool ChunkFetcher::RepairLogged(const DataReference& entry, const Repaired& done) {
  if (lost_ == entry) return false;
  const auto [waiting, is_new] = logged_repairs_.try_emplace(KeyOf(entry));
  waiting->second.push_back(done);
  if (is_new) TryLogged(entry, 0);
  return true;
}

void ChunkFetcher::TryLogged(const DataReference& entry, int refusals) {
  Repair(entry, [this, entry, refusals](const absl::StatusOr<SharedBytes>& result) {
    awaited_.erase(KeyOf(entry));
    if (result.ok() || !is_in_log_(entry.position)) return Notify(logged_repairs_, entry, result);
    const int refused = absl::IsDataLoss(result.status()) ? refusals + 1 : 0;
    if (refused < kRefusalsMax) {
      awaited_.insert(KeyOf(entry));
      host_.scheduler.RunAfter(host_.options.maintenance_micros,
                               host_.lifetime.Guard([this, entry, refused] { TryLogged(entry, refused); }));
      return;
    }
    lost_ = entry;
    const absl::Status lost = absl::DataLossError(
        absl::StrCat("the log needs a chunk that cannot be read, and ", result.status().message(),
                     ": restore its pack file from a copy and restart. Without a copy, delete the object and replace "
                     "this replica if the group still works, and otherwise force a restart from this replica"));
    Notify(logged_repairs_, entry, WithRemedy(lost, {Remedy::Action::kForceRestart}));
  });
}

}  // namespace lockstep::runtime::objects
