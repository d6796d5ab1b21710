#include "runtime/group/new_cluster.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/start.h"
#include "runtime/driver/cluster_note.h"
#include "runtime/driver/restore_machine.h"
#include "runtime/driver/state_at_start.h"
#include "runtime/group/offline_files.h"
#include "runtime/machine/durable_machine.h"
#include "runtime/machine/epoch.h"
#include "runtime/machine/state_machine.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

// The new files are staged in this directory. Once they are complete, it also holds one of the two marker files below.
constexpr const char* kStagingDirectory = "new-cluster";
// This marker file means that all of the new cluster's files are staged, so the former cluster's can be removed.
constexpr const char* kCompleteMarker = "whole";
constexpr const char* kMoving = "moving";  // This marker means: the old files are removed; move the new ones in.
constexpr const char* kStagedSubdirectories[] = {"log", "snapshots"};
// These files describe the former members (/runtime/group/bootstrap), so they are obsolete in the new cluster.
constexpr const char* kFormerMemberFiles[] = {"diverged", "refused", "testimonies"};

constexpr uint64_t kBatchBytes = 4 << 20;
constexpr size_t kBatchEntries = 4096;
constexpr uint64_t kIdentityFileBytesMax = 64 << 10;

std::string In(std::string_view directory, std::string_view name) {
  return absl::StrCat(std::string(directory), "/", std::string(name));
}

// Durably removes the files in a directory, if it exists. It syncs an empty one too, which a crashed process may have
// emptied: a marker that a power loss brought back would declare the next, half-written conversion complete.
absl::Status Empty(Files& files, const std::string& directory) {
  const auto names = files.List(directory);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (absl::Status status = files.Remove(In(directory, name)); !status.ok()) return status;
  }
  return files.SyncDirectory(directory);
}

absl::Status Move(Files& files, const std::string& from, const std::string& to) {
  const auto names = files.List(from);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  if (absl::Status status = files.MakeDirectory(to); !status.ok()) return status;
  for (const std::string& name : *names) {
    if (absl::Status status = files.Rename(In(from, name), In(to, name)); !status.ok()) return status;
  }
  absl::Status status = files.SyncDirectory(to);
  return status.ok() ? files.SyncDirectory(from) : status;
}

absl::Status CommitLog(OfflineFiles& files, DataDirectory& data) {
  absl::Status result = absl::InternalError("the log write did not finish");
  data.log->Commit([&result](const absl::Status& status) { result = status; });
  files.Settle();
  return result;
}

absl::Status WriteImage(OfflineFiles& files, DataDirectory& data, LogPosition last,
                        const ConfigurationEntry& configuration, std::unique_ptr<SnapshotSource> source) {
  absl::Status result = absl::InternalError("the snapshot has not been taken");
  data.snapshots->Take(last, configuration, std::move(source),
                       [&result](const absl::StatusOr<Snapshot>& taken) { result = taken.status(); });
  files.Settle();
  return result;
}

// Opens the empty files of a cluster of one member in the staging directory.
absl::StatusOr<DataDirectory> OpenStaged(OfflineFiles& staged, Entropy& entropy, DataDirectoryOptions options) {
  options.former.reset();
  options.founding.emplace().voters.insert(options.identity.node);
  auto data = OpenDataDirectory(staged, entropy, options);
  if (!data.ok() || !options.epoch_wall_millis.has_value()) return data;
  if (absl::Status status = RecordEpochs(staged); !status.ok()) return status;
  return data;
}

// Returns the term at which the new cluster continues from `term`.
Term FirstTerm(Term term, const DataDirectoryOptions& options) {
  if (!options.epoch_wall_millis.has_value()) return term;
  return RecoveryTerm(term, *options.epoch_wall_millis);
}

// A checkpoint (a snapshot made of copies of the state machine's files) contains its cluster's id, so it cannot be
// copied to the new cluster. This function instead makes sure that the state machine's live files durably include
// everything in the checkpoint.
absl::Status AbsorbCheckpoint(const DataDirectory& data, StateMachine& machine, ClusterId cluster) {
  DurableMachine& durable = *machine.durable();
  std::vector<Note> notes;
  const auto state = durable.Open(notes);
  if (!state.ok()) return state.status();
  if (absl::Status status = CheckClusterNote(notes, cluster); !status.ok()) return status;
  const auto goes_on = GoesOnFrom(*state, data.snapshots->current(), data.stored.log);
  if (!goes_on.ok()) return goes_on.status();
  if (*goes_on) return durable.Sync()();
  const auto source = data.snapshots->OpenCurrent();
  if (!source.ok()) return source.status();
  absl::Status status = RestoreMachine(machine, data.snapshots->current()->last_included, **source, cluster);
  if (status.ok()) machine.OnRestored();
  return status;
}

// Returns the state with which the Raft core would start from this directory. If the compacted entries exist only in
// the state machine's on-disk state, the `snapshot` field of the returned State has a size of 0.
absl::StatusOr<State> Begin(const DataDirectory& data, NodeId id, bool has_state_on_disk) {
  DurableState durable{data.stored.term, data.stored.voted_for, {}, data.stored.log};
  const Log& log = data.stored.log;
  const auto& current = data.snapshots->current();
  if (has_state_on_disk && (!current.has_value() || current->last_included.index < log.base_index())) {
    durable.snapshot = {log.base(), log.configurations().front(), 0};
  } else if (current.has_value()) {
    durable.snapshot = *current;
    if (has_state_on_disk && !data.snapshots->checkpoint_form().empty()) durable.snapshot.bytes = 0;
  } else {
    durable.snapshot.configuration = data.stored.log.configurations().front();
  }
  EffectSink effects;
  return Start(id, {}, 0, durable, effects);
}

// Copies a node's state into a newly created data directory.
class Copy {
 public:
  Copy(OfflineFiles& files, DataDirectory& from, DataDirectory& to, const State& state, Configuration alone)
      : files_(files), from_(from), to_(to), state_(state), alone_(std::move(alone)) {}

  absl::Status Run(Term term, const std::vector<std::string>& commands) {
    if (absl::Status status = CopySnapshot(); !status.ok()) return status;
    to_.log->SaveVote(term, term == state_.current_term ? state_.voted_for : kNoNode);
    Index next = state_.snapshot.last_included.index + 1;
    while (next <= state_.log.last_index()) {
      if (absl::Status status = CopyBatch(next); !status.ok()) return status;
    }
    for (const std::string& command : commands) {
      const EntryMeta entry{term, static_cast<uint32_t>(command.size()), EntryKind::kCommand};
      to_.log->Append({0, next++, {entry}, {}}, {MakePayload(SharedBytes(command))});
    }
    if (absl::Status status = Commit(); !status.ok()) return status;
    to_.log->Rest();
    return absl::OkStatus();
  }

 private:
  absl::Status Commit() { return CommitLog(files_, to_); }

  absl::Status CopySnapshot() {
    const LogPosition last = state_.snapshot.last_included;
    if (last.index == 0) return absl::OkStatus();
    const ConfigurationEntry configuration{last.index, alone_};
    absl::Status result;
    if (state_.snapshot.bytes != 0) {
      auto source = from_.snapshots->OpenCurrent();
      if (!source.ok()) return source.status();
      result = WriteImage(files_, to_, last, configuration, *std::move(source));
    }
    if (result.ok()) to_.log->Reset(last, configuration);
    return result;
  }

  // Copies log entries, starting at index `next`, until they fill one log write. Advances `next` past them.
  absl::Status CopyBatch(Index& next) {
    effect::AppendLog append;
    append.first = next;
    std::vector<Payload> payloads;
    uint64_t bytes = 0;
    for (; next <= state_.log.last_index() && bytes < kBatchBytes && append.entries.size() < kBatchEntries; ++next) {
      EntryMeta entry = state_.log.At(next);
      // Replace the former cluster's configuration entries with no-ops, which drops its members.
      if (entry.kind == EntryKind::kConfiguration) entry = {entry.term, 0, EntryKind::kNoOp};
      if (entry.kind == EntryKind::kCommand) {
        auto payload = Read(next);
        if (!payload.ok()) return payload.status();
        bytes += payload->bytes.size();
        payloads.push_back(*std::move(payload));
      }
      append.entries.push_back(entry);
    }
    to_.log->Append(append, std::move(payloads));
    return Commit();
  }

  absl::StatusOr<Payload> Read(Index index) {
    const auto& outside = from_.stored.outside;
    const auto at =
        std::lower_bound(outside.begin(), outside.end(), index,
                         [](const DataReference& reference, Index i) { return reference.position.index < i; });
    // A command stored in the DataStore is not copied. The new log entry, like the old one, holds only its checksum.
    if (at != outside.end() && at->position.index == index) return Payload{{}, at->crc32c};
    auto payloads = from_.log->Read(index, index);
    if (!payloads.ok()) return payloads.status();
    return std::move(payloads->front());
  }

  OfflineFiles& files_;
  DataDirectory& from_;
  DataDirectory& to_;
  const State& state_;
  const Configuration alone_;
};

absl::Status Fill(Files& files, Entropy& entropy, const DataDirectoryOptions& options) {
  OfflineFiles old(files, "");
  DataDirectoryOptions former = options;
  former.identity.cluster = options.former->cluster;
  former.former.reset();
  former.founding.reset();
  former.may_be_refused = true;
  auto from = OpenDataDirectory(old, entropy, former);
  if (!from.ok()) return from.status();
  const bool has_state_on_disk = options.machine != nullptr && options.machine->durable() != nullptr;
  if (has_state_on_disk && !from->snapshots->checkpoint_form().empty()) {
    if (absl::Status status = AbsorbCheckpoint(*from, *options.machine, former.identity.cluster); !status.ok())
      return status;
  }
  const auto state = Begin(*from, options.identity.node, has_state_on_disk);
  if (!state.ok()) return state.status();
  if (state->current_term == 0) {
    return absl::FailedPreconditionError(
        "this node has never known a leader, so it has no data to start a new cluster from");
  }
  OfflineFiles beside(files, kStagingDirectory);
  auto to = OpenStaged(beside, entropy, options);
  if (!to.ok()) return to.status();
  return Copy(beside, *from, *to, *state, to->stored.log.configuration().configuration)
      .Run(FirstTerm(state->current_term, options), options.former->commands);
}

absl::Status CheckHasNoNode(Files& files) {
  const absl::Status identity = files.Open("identity", OpenMode::kRead).status();
  if (!identity.ok() && !absl::IsNotFound(identity)) return identity;
  bool is_used = identity.ok();
  for (const char* directory : kStagedSubdirectories) {
    const auto names = files.List(directory);
    if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
    is_used = is_used || (names.ok() && !names->empty());
  }
  if (!is_used) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the directory holds a node's data, which has not been changed: use an empty one. If you are repeating an "
      "interrupted restore, it had finished: start the node");
}

absl::Status StageSnapshot(OfflineFiles& staged, Entropy& entropy, const DataDirectoryOptions& options,
                           LogPosition last, std::unique_ptr<SnapshotSource> source) {
  auto data = OpenStaged(staged, entropy, options);
  if (!data.ok() || last.index == 0) return data.status();
  const ConfigurationEntry configuration{last.index, data->stored.log.configuration().configuration};
  if (absl::Status status = WriteImage(staged, *data, last, configuration, std::move(source)); !status.ok())
    return status;
  data->log->Reset(last, configuration);
  data->log->SaveVote(last.term, kNoNode);
  return CommitLog(staged, *data);
}

absl::Status StageFirstTerm(OfflineFiles& staged, Entropy& entropy, const DataDirectoryOptions& options) {
  auto data = OpenDataDirectory(staged, entropy, options);
  if (!data.ok()) return data.status();
  data->log->SaveVote(FirstTerm(data->stored.term, options), kNoNode);
  return CommitLog(staged, *data);
}

}  // namespace

absl::Status MakeNewCluster(Files& files, Entropy& entropy, const DataDirectoryOptions& options) {
  absl::Status status = files.MakeDirectory(kStagingDirectory);
  if (status.ok()) status = Fill(files, entropy, options);
  if (status.ok()) status = ReplaceFile(files, kStagingDirectory, kCompleteMarker, "");
  return status.ok() ? FinishNewCluster(files) : status;
}

absl::Status MakeClusterFromSnapshot(Files& files, Entropy& entropy, const DataDirectoryOptions& options,
                                     LogPosition last, std::unique_ptr<SnapshotSource> source,
                                     const std::function<absl::Status(Files&)>& add_files) {
  absl::Status status = FinishNewCluster(files);
  if (status.ok()) status = CheckHasNoNode(files);
  for (const char* directory : {kStagingDirectory, kStagedSubdirectories[0], kStagedSubdirectories[1]}) {
    if (status.ok()) status = files.MakeDirectory(directory);
  }
  OfflineFiles staged(files, kStagingDirectory);
  if (status.ok()) status = StageSnapshot(staged, entropy, options, last, std::move(source));
  if (status.ok()) status = add_files(staged);
  if (status.ok() && options.epoch_wall_millis.has_value()) status = StageFirstTerm(staged, entropy, options);
  if (status.ok()) status = ReplaceFile(files, kStagingDirectory, kCompleteMarker, "");
  return status.ok() ? FinishNewCluster(files) : status;
}

absl::Status FinishNewCluster(Files& files) {
  const auto names = files.List(kStagingDirectory);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  const auto has = [&names](std::string_view name) { return std::count(names->begin(), names->end(), name) != 0; };
  absl::Status status;
  if (has(kCompleteMarker) || has(kMoving)) {
    // The process that wrote the marker may have crashed before syncing it. Make it durable before relying on it.
    if (status = files.SyncDirectory(kStagingDirectory); !status.ok()) return status;
  }
  if (has(kCompleteMarker)) {
    for (const char* directory : kStagedSubdirectories) {
      if (status = Empty(files, directory); !status.ok()) return status;
    }
    for (const char* name : kFormerMemberFiles) {
      if (status = files.Remove(name); !status.ok() && !absl::IsNotFound(status)) return status;
    }
    if (status = files.SyncDirectory(""); !status.ok()) return status;
    status = files.Rename(In(kStagingDirectory, kCompleteMarker), In(kStagingDirectory, kMoving));
    if (status.ok()) status = files.SyncDirectory(kStagingDirectory);
    if (!status.ok()) return status;
  }
  if (has(kCompleteMarker) || has(kMoving)) {
    for (const char* directory : kStagedSubdirectories) {
      if (status = Move(files, In(kStagingDirectory, directory), directory); !status.ok()) return status;
    }
    for (const std::string& name : *names) {
      if (name == kCompleteMarker || name == kMoving) continue;
      if (status = files.Rename(In(kStagingDirectory, name), name); !status.ok()) return status;
    }
    if (status = files.SyncDirectory(""); !status.ok()) return status;
  }
  // Clean up the staging directory. If the conversion to a new cluster was incomplete, this discards all staged files.
  // Otherwise they have been moved into place, and the final Empty call removes just the progress marker file.
  for (const char* directory : kStagedSubdirectories) {
    if (status = Empty(files, In(kStagingDirectory, directory)); !status.ok()) return status;
  }
  return Empty(files, kStagingDirectory);
}

absl::Status CheckAwaitsNoRestore(Files& files) {
  const absl::Status staging = files.List(kStagingDirectory).status();
  if (!staging.ok()) return absl::IsNotFound(staging) ? absl::OkStatus() : staging;
  return WithRemedy(absl::FailedPreconditionError("a restore into this directory has not finished: repeat it, or "
                                                  "delete new-cluster/ to start without any data"),
                    {Remedy::Action::kRestore});
}

absl::StatusOr<ClusterId> FindCluster(Files& files) {
  const auto names = files.List(kStagingDirectory);
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  const bool is_decided = names.ok() && std::any_of(names->begin(), names->end(), [](const std::string& name) {
                            return name == kCompleteMarker || name == kMoving;
                          });
  absl::StatusOr<std::string> text = absl::NotFoundError("");
  if (is_decided) {
    if (absl::Status status = files.SyncDirectory(kStagingDirectory); !status.ok()) return status;
    text = ReadWholeFile(files, In(kStagingDirectory, "identity"), kIdentityFileBytesMax);
  }
  if (absl::IsNotFound(text.status())) text = ReadWholeFile(files, "identity", kIdentityFileBytesMax);
  if (!text.ok()) return text.status();
  constexpr std::string_view kLine = "\ncluster ";
  ClusterId cluster = 0;
  const size_t at = text->find(kLine);
  if (at != std::string::npos) {
    std::from_chars(text->data() + at + kLine.size(), text->data() + text->size(), cluster, 16);
  }
  if (cluster == 0) return absl::DataLossError("the file 'identity' names no cluster: it is damaged");
  return cluster;
}

}  // namespace lockstep::runtime
