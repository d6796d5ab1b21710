// BackupTable is the part of the names group's state that keeps a backup of the whole store consistent.
//
// Each group is saved at a different moment. The names must be saved first, and no object may be collected until all
// data groups have been saved too. Then the backup has the data of every name.
#ifndef LOCKSTEP_EXAMPLES_FILESTORE_BACKUP_TABLE_H_
#define LOCKSTEP_EXAMPLES_FILESTORE_BACKUP_TABLE_H_

#include <cstdint>
#include <map>
#include <string>

namespace filestore {

class BackupTable {
 public:
  // These two record that the backup `name` of `group` begins or is complete. names.h lists the responses.
  std::string Begin(const std::string& name, uint64_t group, int64_t now_millis);
  std::string End(const std::string& name, uint64_t group, int64_t now_millis);
  // Returns false if there is no such backup.
  bool Abandon(const std::string& name);
  // Abandons all backups that began in another epoch. Otherwise a restored store would wait for its own backup.
  void SetEpoch(uint64_t epoch);

  // Returns the name of a backup that still needs the dead objects, or an empty string.
  std::string FindHolder(int64_t now_millis) const;

  // Appends a line to `text` for each backup.
  void Encode(std::string& text) const;
  // Returns false unless `line` comes from Encode.
  bool DecodeLine(const std::string& line);

 private:
  struct Backup {
    int64_t deadline_millis = 0;  // This is 0 once the backup is complete or abandoned, so that it gets no more groups.
    // These two have one bit for each group.
    uint64_t begun = 0;
    uint64_t ended = 0;
  };

  uint64_t epoch_ = 0;
  std::map<std::string, Backup> backups_;
};

}  // namespace filestore

#endif  // LOCKSTEP_EXAMPLES_FILESTORE_BACKUP_TABLE_H_
