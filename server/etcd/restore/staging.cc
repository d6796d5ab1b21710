#include "server/etcd/restore/staging.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/offline_files.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"
#include "server/common/sha256.h"
#include "server/etcd/restore/raised_image.h"
#include "server/etcd/restore/restored_image.h"

namespace lockstep::server {
namespace {

constexpr const char* kNodeDirectory = "member";
constexpr uint64_t kPlanBytesMax = 1 << 20;
// A small WAL segment suffices, because the restore writes only three log records. The node allocates segments of its
// usual size when it starts.
constexpr uint64_t kSegmentBytes = 64 << 10;

// The log of a restored node starts after this position, so a member that joins later always receives a snapshot.
constexpr LogPosition kSnapshotPosition{1, 1};

// Forwards the data of another SnapshotSource, and also passes each chunk to a callback.
class TappedSource final : public runtime::SnapshotSource {
 public:
  TappedSource(runtime::SnapshotSource& source, std::function<void(std::string_view)> tap)
      : source_(source), tap_(std::move(tap)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    auto piece = source_.Read(bytes_wanted);
    if (piece.ok()) tap_(*piece);
    return piece;
  }

 private:
  runtime::SnapshotSource& source_;
  const std::function<void(std::string_view)> tap_;
};

// Durably removes the files of `directory`, if it exists.
absl::Status RemoveFilesIn(runtime::Files& files, const std::string& directory) {
  const auto names = files.List(directory);
  if (!names.ok()) return absl::IsNotFound(names.status()) ? absl::OkStatus() : names.status();
  for (const std::string& name : *names) {
    if (absl::Status status = files.Remove(absl::StrCat(directory, "/", name)); !status.ok()) return status;
  }
  return files.SyncDirectory(directory);
}

// The cluster id is not known yet when the snapshot is written to the staging directory. The snapshot's cluster field
// holds the random id of this restore instead (`founding.disk`), so it can be opened only with its own RestorePlan.
absl::StatusOr<std::unique_ptr<runtime::FileSnapshotStore>> OpenStaged(runtime::OfflineFiles& files,
                                                                       const RestorePlan& plan) {
  return runtime::FileSnapshotStore::Open(files, {.directory = kRestoreDirectory, .cluster = plan.founding.disk});
}

ConfigurationEntry ConfigurationOf(const RestorePlan& plan) {
  return {kSnapshotPosition.index, plan.founding.founders};
}

absl::Status WriteSnapshot(runtime::OfflineFiles& files, runtime::SnapshotStore& store, const RestorePlan& plan,
                           runtime::SnapshotSource& source, std::function<void(std::string_view)> tap) {
  absl::Status result = absl::InternalError("the snapshot store did not finish");
  store.Take(kSnapshotPosition, ConfigurationOf(plan), std::make_unique<TappedSource>(source, std::move(tap)),
             [&result](const absl::StatusOr<Snapshot>& taken) { result = taken.status(); });
  files.Settle();
  return result;
}

}  // namespace

absl::Status BeginRestore(runtime::Files& files) {
  const auto state = files.Open(kRestoreStateFile, runtime::OpenMode::kCreate);
  if (!state.ok()) return state.status();
  absl::Status status = (*state)->Sync();
  if (status.ok()) status = files.SyncDirectory("");
  if (status.ok()) status = RemoveFilesIn(files, kRestoreDirectory);
  return status.ok() ? files.MakeDirectory(kRestoreDirectory) : status;
}

SpillOptions SpillToRestoreDirectory(runtime::Files& files) {
  return {.files = &files, .path = absl::StrCat(kRestoreDirectory, "/sort")};
}

absl::StatusOr<RestorePlan> StageRestore(runtime::Files& files, runtime::Entropy& entropy,
                                         runtime::SnapshotSource& backup, RestorePlan plan,
                                         const BytesWritten& progress) {
  Configuration founders;
  for (uint32_t number = 1; number <= plan.members.size(); ++number) founders.voters.insert({number, 0});
  plan.founding = runtime::FirstRecord(plan.self, std::max<runtime::DiskId>(1, entropy.Draw()), founders);

  runtime::OfflineFiles offline(files, "");
  const auto staged = OpenStaged(offline, plan);
  if (!staged.ok()) return staged.status();
  RestoredImage restored(backup, plan.members);
  RaisedImage bumped(restored, {.bump = plan.bump_revision}, SpillToRestoreDirectory(files));
  runtime::SnapshotSource& image = plan.bump_revision > 0 ? static_cast<runtime::SnapshotSource&>(bumped) : restored;
  Sha256 digest;
  uint64_t bytes = 0;
  absl::Status status = WriteSnapshot(offline, **staged, plan, image, [&](std::string_view piece) {
    digest.Add(piece);
    progress(bytes += piece.size());
  });
  if (!status.ok()) return status;
  plan.digest = absl::BytesToHexString(digest.Finish());
  plan.revision = plan.bump_revision > 0 ? bumped.revision() : restored.revision();
  if (status = SavePlan(files, plan); !status.ok()) return status;
  return plan;
}

absl::StatusOr<RestorePlan> ReadPlan(runtime::Files& files) {
  const auto text = runtime::ReadWholeFile(files, kRestoreStateFile, kPlanBytesMax);
  if (!text.ok()) return text.status();
  if (text->empty()) return absl::AbortedError("a restore into this directory did not finish");
  auto plan = DecodePlan(*text);
  if (!plan.ok()) {
    return absl::DataLossError(
        absl::StrCat("the file ", kRestoreStateFile, " cannot be read: ", std::string(plan.status().message())));
  }
  // Sync the directory, because the process that renamed the file into place may have died before it did so.
  if (absl::Status status = files.SyncDirectory(""); !status.ok()) return status;
  return plan;
}

absl::Status SavePlan(runtime::Files& files, const RestorePlan& plan) {
  return runtime::ReplaceFile(files, "", kRestoreStateFile, EncodePlan(plan));
}

absl::Status RemoveInstalledFiles(runtime::Files& files) {
  for (const char* below : {"", "/log", "/snapshots"}) {
    if (absl::Status status = RemoveFilesIn(files, absl::StrCat(kNodeDirectory, below)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status InstallRestore(runtime::Files& files, runtime::Entropy& entropy, const RestorePlan& plan,
                            const BytesWritten& progress) {
  LOCKSTEP_CHECK(plan.founding.formed);
  runtime::OfflineFiles root(files, "");
  const auto staged = OpenStaged(root, plan);
  if (!staged.ok()) return staged.status();
  if (!(*staged)->current().has_value()) {
    return absl::DataLossError(absl::StrCat("the snapshot in ", kRestoreDirectory, "/ is missing"));
  }
  const auto source = (*staged)->OpenCurrent();
  if (!source.ok()) return source.status();

  if (absl::Status status = RemoveInstalledFiles(files); !status.ok()) return status;
  if (absl::Status status = files.MakeDirectory(kNodeDirectory); !status.ok()) return status;
  runtime::OfflineFiles node(files, kNodeDirectory);
  const runtime::LogIdentity identity{RestoredClusterId(plan), 0, plan.self};
  const auto data = runtime::OpenDataDirectory(
      node, entropy, {.identity = identity, .segment_bytes = kSegmentBytes, .founding = plan.founding.founders});
  if (!data.ok()) return data.status();
  RaisedImage raised(**source, {.wall_millis = plan.recovery_millis}, {.files = &node, .path = "sort"});
  uint64_t bytes = 0;
  absl::Status status = WriteSnapshot(node, *data->snapshots, plan, plan.recovery_millis != 0 ? raised : **source,
                                      [&](std::string_view piece) { progress(bytes += piece.size()); });
  if (!status.ok()) return status;

  data->log->Reset(kSnapshotPosition, ConfigurationOf(plan));
  data->log->SaveVote(kSnapshotPosition.term, kNoNode);
  status = absl::InternalError("the log did not finish");
  data->log->Commit([&status](const absl::Status& result) { status = result; });
  node.Settle();
  // The log does not report a failure to allocate its next segment, which a running node would retry.
  status.Update(node.background_error());
  if (!status.ok()) return status;
  data->log->Rest();
  return runtime::SaveFounding(node, identity, plan.founding);
}

absl::Status EndRestore(runtime::Files& files) {
  absl::Status status = RemoveFilesIn(files, kRestoreDirectory);
  if (!status.ok()) return status;
  status = files.Remove(kRestoreStateFile);
  return status.ok() || absl::IsNotFound(status) ? files.SyncDirectory("") : status;
}

}  // namespace lockstep::server
