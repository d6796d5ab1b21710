#include "server/member/forced_revision.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/start.h"
#include "kvsm/cluster_version.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/offline_files.h"
#include "runtime/remedy.h"
#include "server/etcd/restore/raised_image.h"
#include "server/member/keys_on_disk.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {
namespace {

using OfflineWork = std::function<absl::Status(runtime::OfflineFiles&, runtime::DataDirectory&)>;

absl::Status WithNodeFiles(MemberEnvironment& env, const Settings& settings, const runtime::LogIdentity& node,
                           const OfflineWork& work) {
  const std::string path = settings.data_dir + "/member";
  const auto files = env.OpenDirectory(path);
  if (!files.ok()) return files.status();
  const auto lock = env.LockDirectory(path);
  if (!lock.ok()) return lock.status();
  runtime::OfflineFiles offline(**files, "");
  auto data =
      runtime::OpenDataDirectory(offline, env.entropy(), {.identity = node, .segment_bytes = settings.segment_bytes});
  const absl::Status status = data.ok() ? work(offline, *data) : data.status();
  if (status.ok()) return status;
  return runtime::WithRemedy({status.code(), absl::StrCat(path, ": ", status.message())}, runtime::RemedyOf(status));
}

// Returns the state with which the node would start.
absl::StatusOr<State> StateAtStart(const runtime::DataDirectory& data, NodeId id) {
  DurableState durable{data.stored.term, data.stored.voted_for, {}, data.stored.log};
  durable.snapshot = data.snapshots->current().value_or(Snapshot{{}, data.stored.log.configurations().front(), 0});
  EffectSink effects;
  return Start(id, {}, 0, durable, effects);
}

absl::Status CommitOffline(runtime::OfflineFiles& files, runtime::DataDirectory& data) {
  absl::Status result = absl::InternalError("the log write did not finish");
  data.log->Commit([&result](const absl::Status& status) { result = status; });
  files.Settle();
  return result;
}

// Writes the pending changes of `machine`. The disk engine refuses them while its flushes lag.
absl::Status WritePending(kvsm::Machine& machine, kvsm::Storage* storage) {
  constexpr int kAttempts = 600;
  absl::Status status = machine.EndTurn();
  for (int attempt = 1; absl::IsResourceExhausted(status) && attempt < kAttempts; ++attempt) {
    if (status = storage->Sync()(); !status.ok()) return status;
    status = machine.EndTurn();
  }
  return status;
}

// Gives `machine`, which is empty and uses `storage`, the state after the last entry of the log.
absl::Status ReplayLog(MemberEnvironment& env, const runtime::LogIdentity& node, runtime::DataDirectory& data,
                       const State& start, KvMachine& machine, kvsm::Storage* storage) {
  if (data.snapshots->current().has_value()) {
    const auto source = data.snapshots->OpenCurrent();
    if (!source.ok()) return source.status();
    if (absl::Status status = machine.Restore(**source); !status.ok()) return status;
    machine.OnRestored();
  }
  const std::shared_ptr<kvsm::Machine>& keys = machine.state();
  keys->SetReplyLimit(0);
  absl::Status status = WritePending(*keys, storage);
  for (Index index = start.applied_index + 1; status.ok() && index <= start.log.last_index(); ++index) {
    if (start.log.At(index).kind != EntryKind::kCommand) continue;
    const auto payloads = data.log->Read(index, index);
    if (!payloads.ok()) return payloads.status();
    const runtime::Command command{index, start.log.At(index).term, payloads->front().bytes.view()};
    if (status = kvsm::CheckSupportedCommand(command.bytes); !status.ok()) return status;
    env.OnOfflineCommand(node, keys, command);
    std::string reply;
    keys->Apply(command.bytes, reply);
    status = WritePending(*keys, storage);
  }
  return status;
}

absl::Status RaiseInFiles(MemberEnvironment& env, const Settings& settings, const runtime::LogIdentity& node,
                          const LogLines& log, runtime::OfflineFiles& files, runtime::DataDirectory& data) {
  const auto start = StateAtStart(data, node.node);
  if (!start.ok()) return start.status();
  // A learner may hold an entry of the current term that this node has sent but not stored.
  const LogPosition last{start->log.last_index() + 1, start->current_term + 1};
  const ConfigurationEntry configuration = start->log.configuration();
  env.OnOfflineElection(node);
  data.log->SaveVote(last.term, node.node);
  absl::Status status = CommitOffline(files, data);
  if (!status.ok()) return status;

  const auto scratch = OpenScratchKeys(env, settings, log);
  if (!scratch.ok()) return scratch.status();
  KvMachine machine(*scratch);
  if (status = ReplayLog(env, node, data, *start, machine, scratch->get()); !status.ok()) return status;
  const std::unique_ptr<runtime::SnapshotSource> image = machine.Freeze();
  const Raise raise{.wall_millis = env.clock().ReadWallMillis()};
  const auto revision = raise.From(machine.state()->revision(), "revision");
  if (!revision.ok()) return revision.status();
  status = absl::InternalError("the snapshot has not been taken");
  data.snapshots->Take(last, configuration,
                       std::make_unique<RaisedImage>(*image, raise, SpillOptions{.files = &files, .path = "sort"}),
                       [&status](const absl::StatusOr<Snapshot>& taken) { status = taken.status(); });
  files.Settle();
  if (!status.ok()) return status;
  data.log->Reset(last, configuration);
  if (status = CommitOffline(files, data); !status.ok()) return status;
  data.log->Rest();
  log.Warn("--force-new-cluster has raised the revision and compacted the history, because writes may be lost",
           {{"former-revision", absl::StrCat(machine.state()->revision())}, {"revision", absl::StrCat(*revision)}});
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<bool> IsStoredAsOnlyVoter(MemberEnvironment& env, const Settings& settings,
                                         const runtime::LogIdentity& node) {
  bool is_only_voter = false;
  const absl::Status status =
      WithNodeFiles(env, settings, node, [&](runtime::OfflineFiles&, runtime::DataDirectory& data) {
        // A snapshot that is ahead of the log replaces it. The disk engine needs none for the entries that the log
        // lacks.
        const std::optional<Snapshot>& snapshot = data.snapshots->current();
        const Log& stored = data.stored.log;
        const bool is_replaced = snapshot.has_value() && snapshot->last_included.index >= stored.base_index() &&
                                 !stored.Matches(snapshot->last_included);
        const Configuration& latest = (is_replaced ? snapshot->configuration : stored.configuration()).configuration;
        is_only_voter = !latest.joint() && latest.voters == NodeSet{node.node};
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  return is_only_voter;
}

absl::Status RaiseStoredRevision(MemberEnvironment& env, const Settings& settings, const runtime::LogIdentity& node,
                                 const LogLines& log) {
  absl::Status status =
      WithNodeFiles(env, settings, node, [&](runtime::OfflineFiles& files, runtime::DataDirectory& data) {
        return RaiseInFiles(env, settings, node, log, files, data);
      });
  status.Update(RemoveRetiredKeys(env, settings));
  return status;
}

}  // namespace lockstep::server
