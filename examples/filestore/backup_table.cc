#include "examples/filestore/backup_table.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "examples/filestore/names.h"

namespace filestore {
namespace {

// A backup that has neither begun nor completed a group for this long no longer keeps dead objects.
constexpr int64_t kBackupIdleMillisMax = 24 * 3'600'000;
constexpr size_t kBackupsMax = 256;

constexpr uint64_t BitOf(uint64_t group) { return uint64_t{1} << group; }
constexpr uint64_t kNamesBit = BitOf(kNamesGroup);
constexpr uint64_t kDataBits = BitOf(kLastDataGroup + 1) - BitOf(kFirstDataGroup);

}  // namespace

std::string BackupTable::Begin(const std::string& name, uint64_t group, int64_t now_millis) {
  if (backups_.size() == kBackupsMax && !backups_.contains(name)) {
    backups_.erase(
        std::ranges::min_element(backups_, {}, [](const auto& each) { return each.second.deadline_millis; }));
  }
  Backup& backup = backups_[name];
  const bool has_expired = backup.deadline_millis <= now_millis;
  if (group == kNamesGroup) {
    if (!has_expired && (backup.begun & kDataBits) != 0) return "late";
    backup = {};
  } else if ((backup.begun & kNamesBit) != 0) {
    if (has_expired) return "expired";
    if ((backup.ended & kNamesBit) == 0) return "early";
  }
  backup.begun |= BitOf(group);
  backup.deadline_millis = now_millis + kBackupIdleMillisMax;
  return "ok";
}

std::string BackupTable::End(const std::string& name, uint64_t group, int64_t now_millis) {
  const auto at = backups_.find(name);
  if (at == backups_.end() || at->second.deadline_millis <= now_millis) return "expired";
  Backup& backup = at->second;
  backup.ended |= BitOf(group);
  backup.deadline_millis = now_millis + kBackupIdleMillisMax;
  if (backup.ended == (kNamesBit | kDataBits)) backup.deadline_millis = 0;
  return "ok";
}

bool BackupTable::Abandon(const std::string& name) {
  const auto at = backups_.find(name);
  if (at != backups_.end()) at->second.deadline_millis = 0;
  return at != backups_.end();
}

void BackupTable::SetEpoch(uint64_t epoch) {
  if (std::exchange(epoch_, epoch) == epoch) return;
  for (auto& [name, backup] : backups_) backup.deadline_millis = 0;
}

std::string BackupTable::FindHolder(int64_t now_millis) const {
  for (const auto& [name, backup] : backups_) {
    if ((backup.begun & kNamesBit) != 0 && backup.deadline_millis > now_millis) return name;
  }
  return "";
}

void BackupTable::Encode(std::string& text) const {
  for (const auto& [name, backup] : backups_) {
    absl::StrAppend(&text, "\nbackup ", name, " ", epoch_, " ", backup.deadline_millis, " ", backup.begun, " ",
                    backup.ended);
  }
}

bool BackupTable::DecodeLine(const std::string& line) {
  if (!line.starts_with("backup ")) return false;
  std::istringstream fields(line.substr(line.find(' ')));
  std::string name;
  Backup backup;
  fields >> name >> epoch_ >> backup.deadline_millis >> backup.begun >> backup.ended;
  return !fields.fail() && fields.eof() && backups_.emplace(name, backup).second;
}

}  // namespace filestore
