#include "server/sim/member/operator/file_mistakes.h"

#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/host.h"
#include "sim/process/directories.h"

namespace lockstep::sim::member {
namespace {

constexpr int kStartsWithDamage = 2;

// Returns the names of the stamps in the data directory. Each start has its own.
std::set<std::string> StartsOn(const runtime::MemoryDisk& disk) {
  std::set<std::string> starts;
  for (const std::string& path : FilesAt(disk, kDataDirectory)) {
    if (const size_t at = path.find("tie-"); at != std::string::npos) starts.insert(path.substr(at));
  }
  return starts;
}

}  // namespace

bool CopyOntoOlder(runtime::MemoryDisk& disk, const runtime::MemoryDisk& older) {
  const auto read = [](const runtime::MemoryDisk& from, const std::string& path) {
    return from.Exists(path) ? from.Content(path) : "";
  };
  // The database has been replaced since the older copy.
  const std::string database = read(older, "data/keys/IDENTITY");
  if (older.IsDirectory("data/keys") && (database.empty() || database != read(disk, "data/keys/IDENTITY")))
    return false;
  std::vector<std::string> deleted = FilesAt(older, kDataDirectory);
  std::erase_if(deleted, [&disk](const std::string& path) { return disk.Exists(path); });
  // A fault has kept a start from listing its predecessor.
  for (const std::string& path : deleted) {
    const size_t tie = path.find("tie-");
    if (tie != std::string::npos && !absl::StrContains(read(disk, "data/member/former-ties"), path.substr(tie) + "\n"))
      return false;
  }
  for (const std::string& path : deleted) Copy(older, disk, path);
  return true;
}

void FileMistakes::Clear() {
  next_damage_ = nullptr;
  damage_.reset();
  older_log_.reset();
  has_older_roster_ = has_refused_roster_ = false;
  unopened_tables_.clear();
}

bool FileMistakes::BeforeStart(runtime::MemoryDisk& disk) {
  if (next_damage_ == nullptr) return false;
  auto newest = std::make_shared<runtime::MemoryDisk>(disk.Clone());
  damage_ = std::exchange(next_damage_, nullptr)(disk);
  failed_starts_ = 0;
  if (!damage_.has_value()) return false;
  context_.world.Inject(damage_->fault(), FaultPhase::kOnce, {server_, 0});
  context_.Log(server_, damage_->description());
  // The manual promises that a directory from before the last start is not used beside newer ones.
  if (damage_->fault() == Fault::kOlderCopy && disk.IsDirectory(damage_->path())) {
    const std::set<std::string> before = StartsOn(*newest);
    const std::set<std::string> after = StartsOn(disk);
    must_be_refused_ = before.size() == 1 && after.size() == 2 && after.contains(*before.begin());
  }
  if (MayShortenLog(*damage_, disk)) {
    older_log_.emplace(context_, std::move(newest));
    return false;
  }
  has_older_roster_ = has_older_roster_ || (damage_->fault() == Fault::kOlderCopy && damage_->path() == kRosterPath);
  return true;
}

void FileMistakes::OnStarted() {
  if (!damage_.has_value()) return;
  if (must_be_refused_) {
    context_.world.Fail("ForeignCopyRefused", {server_, 0}, "the member has started after " + damage_->description());
    return;
  }
  if (has_older_log()) return;
  context_.Reach(Goal::kDamageTolerated);
  if (damage_->path().ends_with(".sst")) unopened_tables_.push_back(*std::move(damage_));
  damage_.reset();
}

bool FileMistakes::Explain(const absl::Status& why) {
  if (has_older_roster_ && absl::StrContains(why.message(), "these files are an older copy")) {
    has_refused_roster_ = true;
  } else if (!unopened_tables_.empty() && (absl::IsDataLoss(why) || absl::StrContains(why.message(), "Corruption"))) {
    has_refused_table_ = true;
  } else {
    return false;
  }
  return true;
}

bool FileMistakes::EndsOlderLog(const Host& member) {
  if (!older_log_.has_value() || !older_log_->IsOver(member)) return false;
  failed_starts_ = kStartsWithDamage;
  return true;
}

void FileMistakes::AfterExit(std::shared_ptr<runtime::MemoryDisk>& disk) {
  if (damage_.has_value() && failed_starts_ == kStartsWithDamage) UndoDamage(disk);
  if (std::exchange(has_refused_roster_, false)) {
    context_.Log(server_, "the older roster is deleted, as the manual says");
    context_.Reach(Goal::kOlderRosterDeleted);
    for (const char* path : {kRosterPath, kRefusalPath}) Erase(*disk, path);
    has_older_roster_ = false;
  }
  if (std::exchange(has_refused_table_, false)) {
    for (const Damage& table : std::exchange(unopened_tables_, {})) table.Undo(*disk);
  }
}

void FileMistakes::UndoDamage(std::shared_ptr<runtime::MemoryDisk>& disk) {
  context_.Log(server_, "the original files are put back");
  if (older_log_.has_value()) {
    if (disk->Exists(kRefusalPath)) context_.Reach(Goal::kOlderLogRefused);
    disk = older_log_->newest();
    older_log_.reset();
  } else {
    context_.Reach(damage_->fault() == Fault::kForeignCopy ? Goal::kForeignCopyRefused : Goal::kDamageRefused);
    if (damage_->fault() != Fault::kLostFile) Erase(*disk, damage_->path());
    damage_->Undo(*disk);
  }
  damage_.reset();
}

}  // namespace lockstep::sim::member
