#include "extras/groups/objects/stored_objects.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/replica_records.h"
#include "extras/groups/objects/chunk_store.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"

namespace lockstep::runtime::objects {

StoredObjects::StoredObjects(Files& own, Files& bulk, const ReplicaName& name)
    : group_(name.group),
      files_(own, ReplicaDirectory(DiskRole::kLog, name) + "/"),
      data_files_(bulk, ReplicaDirectory(DiskRole::kData, name) + "/") {}

absl::StatusOr<bool> StoredObjects::Open(ClusterId cluster, SharedLog* log) {
  if (log != nullptr) {
    const auto descriptor = ReadDescriptor(*log, group_);
    if (!descriptor.ok()) return descriptor.status();
    if (descriptor->machine != MachineKind::kSessions) return false;
  }
  if (absl::Status status = packs_.Open({}); !status.ok()) return status;
  const bool has_packs = packs_.stats().packs > 0;
  const auto snapshots = FileSnapshotStore::Open(files_, {.cluster = cluster, .group = group_});
  if (!snapshots.ok() && !absl::IsNotFound(snapshots.status())) return snapshots.status();
  LogPosition restored;
  if (snapshots.ok() && (*snapshots)->current().has_value()) {
    if (!(*snapshots)->checkpoint_form().empty()) return false;
    const auto source = (*snapshots)->OpenCurrent();
    const absl::Status status = source.ok() ? replay_.Restore(**source) : source.status();
    if (absl::IsFailedPrecondition(status) && !has_packs) return false;
    if (!status.ok()) return status;
    restored = (*snapshots)->current()->last_included;
  }
  auto has_commands = log != nullptr ? Replay(*log, restored) : false;
  if (!has_commands.ok()) return has_commands;
  return has_packs || restored.index != 0 || *has_commands;
}

// Returns true if the log may have commands of an object group.
absl::StatusOr<bool> StoredObjects::Replay(SharedLog& log, LogPosition after) {
  const auto replica = log.OpenReplica(group_);
  if (!replica.ok()) return replica.status();
  const StoredLog& stored = replica->stored;
  if (after.index < stored.log.base_index()) {
    return absl::DataLossError(absl::StrCat("the snapshot of entry ", stored.log.base_index(), " is missing"));
  }
  if (!stored.log.Matches(after)) return false;  // The snapshot has replaced the log.
  bool has_commands = !stored.outside.empty();
  for (Index index = after.index + 1; index <= stored.log.last_index(); ++index) {
    const EntryMeta entry = stored.log.At(index);
    if (entry.kind != EntryKind::kCommand) continue;
    const auto outside = std::ranges::lower_bound(stored.outside, index, {},
                                                  [](const DataReference& each) { return each.position.index; });
    absl::Status status;
    if (outside != stored.outside.end() && outside->position.index == index) {
      absl::StatusOr<std::string> head = ReadHead(packs_, *outside);
      status = head.status();
      head.ok() ? replay_.ApplyHead(*outside, *std::move(head)) : replay_.SkipLost(*outside);
    } else if (const auto payloads = replica->log->Read(index, index); payloads.ok()) {
      has_commands = has_commands || DecodeRequest(InnerCommand(payloads->front().bytes.view())).ok();
      replay_.Apply({index, entry.term}, payloads->front());
    } else {
      status = payloads.status();
    }
    if (!status.ok()) ++unread_entries_;
    first_error_.Update(status);
  }
  return has_commands || unread_entries_ > 0;
}

absl::Status StoredObjects::gaps() const {
  if (unread_entries_ == 0) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("recent objects are missing or outdated, because ", unread_entries_,
                                          " of the log's entries cannot be read: ", first_error_.message()));
}

absl::Status StoredObjects::Read(const Object& object, const std::function<absl::Status(std::string_view)>& sink) {
  for (const Chunk& chunk : object.chunks()) {
    const auto bytes = packs_.Read(chunk.entry, chunk.entry.bytes - chunk.length, chunk.length);
    if (absl::Status status = bytes.ok() ? sink(bytes->view()) : bytes.status(); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace lockstep::runtime::objects
