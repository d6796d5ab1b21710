#include "extras/groups/objects/object_snapshots.h"

#include <algorithm>
#include <utility>

#include "extras/groups/objects/object_machine.h"

namespace lockstep::runtime::objects {
namespace {

// Each snapshot is delayed in proportion to the previous one's size, so that a busy group writes snapshot data
// at no more than about 16 MB/s on average.
constexpr uint64_t kSnapshotBytesPerMicro = 16;
// While a peer fetches a snapshot's chunks, they stay pinned for this many times `fetch_timeout_micros` after
// the peer's last request.
constexpr int64_t kKeptTimeouts = 4;

}  // namespace

void ObjectSnapshots::Take(LogPosition last_included, const ConfigurationEntry& configuration,
                           std::unique_ptr<SnapshotSource> source, Taken done) {
  delayed_ = std::move(source);
  const auto taken = host_.lifetime.Guard([this, done = std::move(done)](absl::StatusOr<Snapshot> snapshot) {
    ReleaseUnused();
    done(std::move(snapshot));
  });
  const auto pacing = static_cast<int64_t>(current().has_value() ? current()->bytes / kSnapshotBytesPerMicro : 0);
  host_.scheduler.RunAfter(host_.options.compaction_delay_micros + pacing,
                           host_.lifetime.Guard([this, last_included, configuration, taken] {
                             store_.Take(last_included, configuration, std::move(delayed_), taken);
                           }));
}

void ObjectSnapshots::StoreChunk(LogPosition last_included, uint64_t offset, const Payload& chunk, Completion done) {
  store_.StoreChunk(last_included, offset, chunk, std::move(done));
}

void ObjectSnapshots::ReadChunk(LogPosition last_included, uint64_t offset, uint32_t bytes, ChunkRead done) {
  // Refuse to begin a transfer of an outdated snapshot, so that the current one is sent instead. The outdated
  // snapshot may list a chunk that is damaged here and garbage-collected on all other replicas. The receiver could
  // then never install it.
  if (offset == 0 && last_included.index != current_index()) {
    host_.scheduler.RunAfter(0, host_.lifetime.Guard([done = std::move(done)] {
      done(absl::NotFoundError("a newer snapshot has replaced this one"));
    }));
    return;
  }
  KeepForPeer(last_included.index);
  store_.ReadChunk(last_included, offset, bytes, std::move(done));
}

void ObjectSnapshots::KeepForPeer(Index index) {
  kept_until_micros_[index] = host_.NowMicros() + kKeptTimeouts * host_.options.fetch_timeout_micros;
}

void ObjectSnapshots::Install(const Snapshot& snapshot, Completion done) {
  is_installing_ = true;
  const Completion finish = host_.lifetime.Guard([this, done = std::move(done)](const absl::Status& status) {
    is_installing_ = false;
    done(status);
  });
  store_.OpenIncoming(snapshot, host_.lifetime.Guard([this, snapshot, finish](auto source) {
    if (!source.ok()) return finish(source.status());
    PinListed(snapshot, *std::move(source), finish);
  }));
}

// Installation is the work on the chunks that one received snapshot lists.
struct ObjectSnapshots::Installation {
  Snapshot snapshot;
  Completion done;
  Entries listed;
  Entries lacking;
  Entries unverified;  // The next entry to verify is the last one.
};

void ObjectSnapshots::PinListed(const Snapshot& snapshot, std::shared_ptr<SnapshotSource> source,
                                const Completion& done) {
  auto job = std::make_shared<Installation>(Installation{.snapshot = snapshot, .done = done});
  host_.reader.RunInBackground(
      [&packs = host_.packs, source = std::move(source), job,
       known = std::max(current_index(), verified_through_)]() -> absl::Status {
        absl::StatusOr<Entries> listed = ListSnapshotEntries(*source);
        if (!listed.ok()) return listed.status();
        job->listed = *std::move(listed);
        PinAll(packs, job->listed);
        for (const DataReference& entry : job->listed) {
          if (!packs.Contains(entry)) {
            job->lacking.push_back(entry);
          } else if (entry.position.index > known) {
            job->unverified.push_back(entry);
          }
        }
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, job](const absl::Status& status) {
        if (!status.ok()) return job->done(status);
        UnpinLater(host_, std::exchange(fetched_, {}));
        // Pins do not survive a restart, so garbage collection starts out disabled to protect the chunks that an
        // interrupted snapshot installation had fetched. Those that are still needed are now pinned again.
        host_.packs.EnableCollection();
        std::ranges::reverse(job->unverified);
        VerifyAndFetch(job);
      }));
}

// Reads the chunks that the packs already have but the replica's own snapshot does not cover, one batch at a time. No
// scrub has verified them, and they may come from a pack that an operator has copied. Then fetches what is lacking.
void ObjectSnapshots::VerifyAndFetch(const std::shared_ptr<Installation>& job) {
  if (job->unverified.empty()) {
    const Index index = job->snapshot.last_included.index;
    verified_through_ = std::max(verified_through_, index);
    return fetcher_.FetchAll(std::move(job->lacking), index, [this, job](const absl::Status& fetched) {
      OnFetched(job->snapshot, std::move(job->listed), fetched, job->done);
    });
  }
  host_.reader.RunInBackground(
      [&host = host_, job] {
        for (uint64_t bytes = 0; !job->unverified.empty() && bytes < host.options.fetch_batch_bytes;) {
          const DataReference entry = job->unverified.back();
          job->unverified.pop_back();
          bytes += entry.bytes;
          if (!host.packs.Load(entry).ok()) job->lacking.push_back(entry);
        }
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, job](const absl::Status&) {
        ++verified_batches_;
        VerifyAndFetch(job);
      }));
}

void ObjectSnapshots::OnFetched(const Snapshot& snapshot, Entries listed, const absl::Status& status,
                                const Completion& done) {
  const Index index = snapshot.last_included.index;
  if (absl::IsResourceExhausted(status)) pins_.ReleaseAllBut(state_, listed);
  if (!status.ok()) return KeepFetched(index, std::move(listed), status, done);
  UnpinLater(host_, std::exchange(received_[index], std::move(listed)));
  store_.Install(snapshot, done);
}

void ObjectSnapshots::KeepFetched(Index index, Entries listed, const absl::Status& why, const Completion& done) {
  auto kept = std::make_shared<Entries>();
  host_.reader.RunInBackground(
      [&packs = host_.packs, listed = std::move(listed), kept] {
        for (const DataReference& entry : listed) {
          if (packs.Contains(entry)) {
            kept->push_back(entry);
          } else {
            packs.Unpin(entry);
          }
        }
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, index, kept, why, done](const absl::Status&) {
        fetched_ = std::move(*kept);
        fetched_for_ = index;
        // The failure is reported after a delay, because the leader resends the snapshot as soon as it learns of the
        // failure.
        host_.scheduler.RunAfter(host_.options.maintenance_micros, [why, done] { done(why); });
      }));
}

void ObjectSnapshots::OnRestored() {
  if (const auto restored = received_.extract(current_index())) UnpinLater(host_, std::move(restored.mapped()));
  ReleaseUnused();
}

void ObjectSnapshots::ReleaseUnused() {
  Index oldest = current_index();
  while (!received_.empty() && received_.begin()->first < oldest) {
    UnpinLater(host_, std::move(received_.extract(received_.begin()).mapped()));
  }
  if (fetched_for_ <= oldest) UnpinLater(host_, std::exchange(fetched_, {}));
  std::erase_if(kept_until_micros_, [now = host_.NowMicros()](const auto& kept) { return kept.second <= now; });
  if (!kept_until_micros_.empty()) oldest = std::min(oldest, kept_until_micros_.begin()->first);
  pins_.ReleaseThrough(oldest);
}

}  // namespace lockstep::runtime::objects
