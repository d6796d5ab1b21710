#include "extras/groups/sim/mishandled_files.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "extras/groups/sim/process.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {

void MishandledFiles::BeforeStart(runtime::MemoryDisk& disk) {
  if (next_damage_ != nullptr) {
    own_files_ = disk.Paths();
    const std::string marker = PathOn(context_.tuning, runtime::DiskRole::kData, "data/tie-");
    const auto read_marker = [&] {
      std::vector<std::string> paths = disk.Paths();
      std::erase_if(paths, [&marker](const std::string& path) { return !path.starts_with(marker); });
      return paths;
    };
    const std::vector<std::string> own_marker = read_marker();
    damage_ = std::exchange(next_damage_, nullptr)();
    if (!damage_.has_value()) return;
    is_own_store_ = read_marker() == own_marker;
    context_.Log(server_, damage_->description());
    ExcuseSnapshots();
    context_.damaged |= Only(server_);
    if (damage_->path().ends_with(".pack") && !std::ranges::contains(own_files_, damage_->path()))
      context_.given_pack |= Only(server_);
    context_.once_damaged |= Only(server_);
    has_opened_ = false;
    undo_timer_.Set(context_.DrawDuration(), stop_);
  } else if (damage_.has_value() && !undo_timer_.is_set()) {
    context_.Reach(has_opened_ ? Goal::kDamageTolerated : Goal::kDamageRefused);
    CheckForeignPacksKept(disk);
    if (!has_opened_) Erase(disk, damage_->path());
    // Putting back a part of a log that has been written since would be a rollback.
    if (!has_opened_ || !Overlap(damage_->path(), kSharedLogPath)) {
      context_.Log(server_, "the original files are put back");
      for (const std::string& file : own_files_) {
        if (Overlap(file, damage_->path())) put_back_.insert(file);
      }
      // No replica can have built on a copy of a rotten snapshot, even if it has begun to start with it.
      for (const std::string& file : damage_->misplaced()) {
        if (!disk.IsDirectory(file) && disk.Exists(file) && context_.rotten_snapshots.contains(disk.Content(file)))
          Erase(disk, file);
      }
      damage_->Undo(disk);
      ExcuseSnapshots();
    }
    Forget();
  }
}

void MishandledFiles::OnOpened() {
  has_opened_ = true;
  if (!damage_.has_value() || damage_->fault() != Fault::kLostFile) return;
  if (damage_->path() == PathOn(context_.tuning, runtime::DiskRole::kData, "data") &&
      std::ranges::any_of(own_files_, [](const std::string& file) { return file.ends_with(".pack"); }))
    context_.world.Fail("ForeignCopyRefused", context_.processes[server_ - 1], "the process starts without its packs");
}

// Returns true if an operator has copied the label of another owner's packs into `directory`.
bool MishandledFiles::HasForeignLabel(const std::string& directory) const {
  if (damage_->fault() != Fault::kForeignCopy) return false;
  return std::ranges::any_of(damage_->misplaced(), [this, label = directory + "/tie-"](const std::string& file) {
    // The source may itself have been a copy of this replica's packs.
    const auto has_owner = [owner = file.substr(0, file.rfind('-') + 1)](const std::string& own) {
      return own.starts_with(owner);
    };
    return file.starts_with(label) && std::ranges::none_of(own_files_, has_owner);
  });
}

// Packs with another owner's label may be the only copy of its objects. Only the removal of a replica, which an
// operator has asked for, deletes that replica's directory in the process's own store whatever it holds.
void MishandledFiles::CheckForeignPacksKept(const runtime::MemoryDisk& disk) {
  if (has_removed_ && is_own_store_) return;
  for (const std::string& file : damage_->misplaced()) {
    if (!file.ends_with(".pack") || disk.Exists(file) || !HasForeignLabel(file.substr(0, file.rfind('/')))) continue;
    context_.world.Fail("NothingDestroyed", context_.processes[server_ - 1],
                        absl::StrCat("after ", damage_->description(), ", the process has deleted ", file));
  }
}

void MishandledFiles::CheckOwnPacks(const GroupRecord& group, NodeId replica, const runtime::MemoryDisk& disk) {
  if (has_removed_ || !group.stores_objects()) return;
  const std::string directory = DirectoryOfReplica(context_.tuning, runtime::DiskRole::kData, group.id, replica);
  for (const std::string& file : FilesAt(disk, directory)) {
    if (!file.ends_with(".pack") || !HasForeignLabel(file.substr(0, file.rfind('/')))) continue;
    return context_.Fail("ForeignCopyRefused", group, replica, "the replica starts after " + damage_->description());
  }
}

// A replica may start without a snapshot that its log replaces, and later with that snapshot again.
void MishandledFiles::ExcuseSnapshots() {
  for (auto& [id, group] : context_.groups) {
    for (const auto& [replica, record] : group.replicas) {
      const std::string directory = DirectoryOfReplica(context_.tuning, runtime::DiskRole::kLog, id, replica);
      if (replica.number == server_ && Overlap(damage_->path(), directory))
        group.checks().monitor.DiskLost(context_.world.step, replica);
    }
  }
}

void MishandledFiles::Forget() {
  next_damage_ = nullptr;
  damage_.reset();
  undo_timer_.Stop();
  context_.damaged &= ~Only(server_);
  context_.given_pack &= ~Only(server_);
}

void MishandledFiles::OnReplicaStarted(GroupRecord& group, const State& state, const runtime::MemoryDisk& disk) {
  if (!damage_.has_value()) return;
  const std::string snapshots = DirectoryOfReplica(context_.tuning, runtime::DiskRole::kLog, group.id, state.id);
  if (!damage_->misplaced().empty() && damage_->fault() != Fault::kTruncatedFile &&
      Overlap(damage_->path(), snapshots)) {
    Index& copied = group.replicas[state.id].copied_snapshot;
    copied = std::max(copied, state.snapshot.last_included.index);
  }
  CheckOwnPacks(group, state.id, disk);
  for (const runtime::DiskRole role : {runtime::DiskRole::kLog, runtime::DiskRole::kData}) {
    damage_->Adopt(DirectoryOfReplica(context_.tuning, role, group.id, state.id));
  }
}

}  // namespace lockstep::sim::multi
