#include "extras/groups/objects/log_salvager.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "core/check.h"
#include "extras/groups/objects/log_replay.h"
#include "extras/groups/objects/object_format.h"
#include "extras/groups/objects/object_replica.h"
#include "runtime/group/read_only_files.h"
#include "runtime/log_store.h"

namespace lockstep::runtime::objects {
namespace {

// An entry is given up only after this many recoveries of the packs, because a read can fail or be garbled once.
constexpr int kSalvageAttempts = 3;

// Returns true if a read has failed for a lack of the process, which says nothing about the data.
bool IsFaultOfProcess(const absl::Status& error) {
  return absl::IsResourceExhausted(error) || absl::IsPermissionDenied(error);
}

}  // namespace

// One step at a time uses a Job. Its methods block.
struct LogSalvager::Job {
  Job(const SurvivorLog& survivor, Completion completion)
      : log(survivor.stored.log),
        read(survivor.read),
        snapshots(survivor.snapshots),
        configuration(survivor.configuration),
        done(std::move(completion)),
        unreadable(survivor.stored.outside) {
    for (const DataReference& entry : survivor.stored.outside) outside[entry.position.index].entry = entry;
  }

  absl::Status ReadChunks(Files& data_files, const PackStoreOptions& options) {
    for (int attempt = 0; attempt < kSalvageAttempts && !unreadable.empty(); ++attempt) {
      ReadOnlyFiles files(data_files, "");
      PackStore packs(files, options);
      if (absl::Status status = packs.Open({}); !status.ok()) return status;
      for (const DataReference& entry : std::exchange(unreadable, {})) {
        std::string& head = outside.at(entry.position.index).head;
        const absl::StatusOr<std::string> found = head.empty() ? ReadHead(packs, entry) : head;
        const absl::Status status = found.ok() ? packs.Load(entry).status() : found.status();
        if (IsFaultOfProcess(status)) return status;
        head = found.value_or("");
        if (!status.ok()) unreadable.push_back(entry);
      }
    }
    return absl::OkStatus();
  }

  absl::Status RestoreSnapshot() {
    if (!snapshots.current().has_value()) return absl::OkStatus();
    const auto source = snapshots.OpenCurrent();
    return source.ok() ? replay.Restore(**source) : source.status();
  }

  // `payloads` holds the commands from `first` to `last` that are in the log itself.
  void Apply(Index first, Index last, const std::vector<Payload>& payloads) {
    auto payload = payloads.begin();
    for (Index index = first; index <= last; ++index) {
      if (log.At(index).kind != EntryKind::kCommand) continue;
      if (const auto at = outside.find(index); at == outside.end()) {
        LOCKSTEP_CHECK(payload != payloads.end());
        replay.Apply({index, log.At(index).term}, *payload++);
      } else if (at->second.head.empty()) {
        replay.SkipLost(at->second.entry);
      } else {
        replay.ApplyHead(at->second.entry, std::move(at->second.head));
      }
    }
  }

  struct Outside {
    DataReference entry;
    std::string head;  // The head is empty if it is lost.
  };

  const Log log;
  const SurvivorLog::Read read;
  SnapshotStore& snapshots;
  const ConfigurationEntry configuration;
  const Completion done;
  std::map<Index, Outside> outside;
  std::vector<DataReference> unreadable;
  LogReplay replay;
};

void LogSalvager::Salvage(const SurvivorLog& log, Completion done) {
  const auto job = std::make_shared<Job>(log, std::move(done));
  const auto examine = [this, job] {
    // Another replica's packs would make every chunk seem lost.
    absl::Status status = label_.Check();
    if (status.ok()) status = job->ReadChunks(host_.writer, pack_options_);
    return status.ok() && !job->unreadable.empty() ? job->RestoreSnapshot() : status;
  };
  host_.writer.RunInBackground(examine, host_.lifetime.Guard([this, job](const absl::Status& status) {
    if (!status.ok() || job->unreadable.empty()) return job->done(status);
    unreadable_ = job->unreadable;
    ReplayFrom(job, job->snapshots.current().value_or(Snapshot()).last_included.index + 1);
  }));
}

// Each step takes entries that are all in the log itself, or all outside it.
void LogSalvager::ReplayFrom(const std::shared_ptr<Job>& job, Index first) {
  if (first > job->log.last_index()) return TakeSnapshot(job);
  const bool is_outside = job->outside.contains(first);
  Index last = first;
  for (uint64_t bytes = job->log.At(first).bytes; last < job->log.last_index() && bytes < pack_options_.step_bytes &&
                                                  job->outside.contains(last + 1) == is_outside;) {
    bytes += job->log.At(++last).bytes + sizeof(Payload);
  }
  const auto apply = [this, job, first, last](absl::StatusOr<std::vector<Payload>> read) {
    if (!read.ok()) return job->done(read.status());
    host_.writer.RunInBackground(
        [job, first, last, payloads = *std::move(read)] {
          job->Apply(first, last, payloads);
          return absl::OkStatus();
        },
        host_.lifetime.Guard([this, job, last](const absl::Status&) { ReplayFrom(job, last + 1); }));
  };
  is_outside ? apply(std::vector<Payload>()) : job->read(first, last, host_.lifetime.Guard(apply));
}

void LogSalvager::TakeSnapshot(const std::shared_ptr<Job>& job) {
  job->snapshots.Take(
      {job->log.last_index(), job->log.last_term()}, job->configuration, job->replay.Finish(),
      host_.lifetime.Guard([done = job->done](const absl::StatusOr<Snapshot>& taken) { done(taken.status()); }));
}

void LogSalvager::RevealDamage(const ObjectTable& objects) {
  objects.Scan(kLostWritesPrefix, [this, left = kListObjectsMax](const Object& object) mutable {
    if (!object.key().starts_with(kLostWritesPrefix)) return false;
    if (!object.chunks().empty()) unreadable_.push_back(object.chunks().front().entry);
    return --left > 0;
  });
  if (unreadable_.empty()) return;
  host_.reader.RunInBackground(
      [&packs = host_.packs, entries = std::exchange(unreadable_, {})] {
        for (const DataReference& entry : entries) packs.Load(entry).IgnoreError();
        return absl::OkStatus();
      },
      [](const absl::Status&) {});
}

}  // namespace lockstep::runtime::objects
