// A disk in memory that loses, like a real one, what was not synced, and fails when it is told to.
//
// MemoryDisk is the device: it outlives the process that uses it. MemoryFiles is a process's view of it. Crash() is the
// loss of power: each sector that was written and not synced stays or goes, and of the changed names of a directory a
// prefix stays, as the caller draws. A failed sync leaves its sectors in doubt for good: a later sync does not vouch
// for them, only writing them again does. What else goes wrong, DiskFaults decides at every operation.
#ifndef LOCKSTEP_RUNTIME_MEMORY_MEMORY_FILES_H_
#define LOCKSTEP_RUNTIME_MEMORY_MEMORY_FILES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/clock.h"
#include "runtime/files.h"

namespace lockstep::runtime {

inline constexpr uint64_t kSectorBytes = 512;

// What goes wrong, asked at each operation. The default is a faultless disk of unlimited size that answers at once.
class DiskFaults {
 public:
  virtual ~DiskFaults() = default;
  // An error here fails the operation. For OnWrite nothing is written, for OnSync nothing is vouched for.
  virtual absl::Status OnWrite(const std::string&, uint64_t, size_t) { return absl::OkStatus(); }
  virtual absl::Status OnSync(const std::string&) { return absl::OkStatus(); }
  // A name is made, changed or removed; nothing is, after an error.
  virtual absl::Status OnNames(const std::string&) { return absl::OkStatus(); }
  // May damage what is read, in `bytes`.
  virtual absl::Status OnRead(const std::string&, uint64_t, std::span<char>) { return absl::OkStatus(); }
  // Whether who asks waits for the operations that follow: for all but WriteAndSync and WriteInBackground.
  virtual void SetAwaited(bool) {}
  virtual uint64_t capacity_bytes() { return UINT64_MAX; }
  // How long the next write with sync, or background work, takes.
  virtual int64_t DelayMicros() { return 0; }
  // Returns how long each sync takes in addition.
  virtual int64_t SyncMicros() { return 0; }
  // Reports that the scheduler's own thread has synced, and so must stand still for `micros`.
  virtual void Block(int64_t /*micros*/) {}
};

class MemoryDisk {
 public:
  // Says for each thing in doubt whether it stays; asked in a fixed order.
  using Keep = std::function<bool()>;

  // Everything in doubt is decided: the power was lost. All files must be closed.
  void Crash(const Keep& keep);
  // Decides what is in doubt of one file: of what was written and not synced all before `offset` is there, and nothing
  // from there on. A system may write a page back while a process is still filling it: so this may be within a sector.
  void Tear(const std::string& path, uint64_t offset);
  // Flips bits of a file, as a failing device does. Requires: the file has a byte at `offset`.
  void Damage(const std::string& path, uint64_t offset, char flip);
  // A file is gone, for good and without a trace.
  void Remove(const std::string& path) {
    names_.erase(path);
    ++durable_changes_;
  }
  bool Exists(const std::string& path) const { return names_.contains(path); }
  bool IsDirectory(const std::string& path) const { return directories_.contains(path); }
  // The content as a process would read it.
  const std::string& Content(const std::string& path) const { return names_.at(path)->bytes; }
  void SetContent(const std::string& path, std::string bytes);
  std::vector<std::string> Paths() const;
  uint64_t used_bytes() const;
  // What a file holds for good: its content if the power were lost now. Nothing if there is no such file then.
  std::optional<std::string> DurableContent(const std::string& path) const;
  // The same without a copy, if it can be; until the file is next written.
  std::optional<SharedBytes> DurableBytes(const std::string& path) const;
  // Returns the paths that have synced content, but would not lead to it if the power were lost now.
  std::set<std::string> SyncedFilesWithUnsyncedNames() const;
  // Grows whenever what the disk holds for good may have changed.
  uint64_t durable_changes() const { return durable_changes_; }
  // The whole disk as it would be then.
  MemoryDisk Durable() const;
  // Returns an independent copy, in which the same writes and names are unsynced. An ordinary copy shares its files.
  MemoryDisk Clone() const;
  // Makes Files::PlaceOf return paths below `place`, for a library that reaches this disk through an adapter.
  void SetPlace(std::string place) { place_ = std::move(place); }
  const std::string& place() const { return place_; }

 private:
  friend class MemoryFile;
  friend class MemoryFiles;

  // A file's content, and what its sectors would go back to.
  struct Inode {
    std::string bytes;
    uint64_t synced_size = 0;
    std::map<uint64_t, std::string> unsynced;  // Sector -> its content when it was last vouched for.
    std::set<uint64_t> doubtful;               // Those of them that a failed sync had been asked for.
  };
  // A name as it was before a change that is not synced.
  struct NameChange {
    std::string directory;
    std::vector<std::pair<std::string, std::shared_ptr<Inode>>> before;  // Null: no such name.
    std::vector<std::pair<std::string, bool>> directories_before;        // The flag is true if the directory existed.
    // Each path in `before` sets one bit, chosen by its directory, so that searches can skip most changes.
    uint64_t directory_bits = UINT64_MAX;
  };

  void ChangeNames(const std::string& directory, const std::vector<std::string>& paths);
  void Revert(const NameChange& change);
  // Makes the changed names in and below `directory` durable.
  void SettleBelow(const std::string& directory);
  bool HasUnsyncedDirectories() const;
  static void CrashInode(Inode& inode, const Keep& keep);
  static std::optional<std::string> DurableContentOf(const Inode* inode);
  std::shared_ptr<Inode> DurableInode(const std::string& path) const;

  std::map<std::string, std::shared_ptr<Inode>> names_;
  std::set<std::string> directories_{""};
  std::vector<NameChange> unsynced_names_;  // Oldest first.
  uint64_t durable_changes_ = 0;
  std::string place_;
};

// A process's view of the device. Ending it ends what is under way: no completion comes after that.
class MemoryFiles final : public Files {
 public:
  MemoryFiles(MemoryDisk& disk, Scheduler& scheduler, DiskFaults& faults)
      : disk_(disk), scheduler_(scheduler), faults_(faults) {}
  ~MemoryFiles() override;

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  // This also renames a directory, to a name that does not exist or is that of an empty directory.
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& directory) override;
  absl::Status MakeDirectory(const std::string& directory) override;
  absl::Status SyncDirectory(const std::string& directory) override;
  std::string PlaceOf(const std::string& path) const override;
  uint64_t FreeBytes() override;
  void RunInBackground(std::function<absl::Status()> work, Completion done) override;

  // The following changes are durable once the directory that holds the name is synced.
  // Gives a file a second name, as link(2) does. Returns AlreadyExists if `to` exists.
  absl::Status Link(const std::string& from, const std::string& to);
  // Creates one directory, as mkdir(2) does. A crash that loses it loses its content too.
  absl::Status CreateDirectory(const std::string& directory);
  // Removes a directory. Returns FailedPrecondition if it is not empty.
  absl::Status RemoveDirectory(const std::string& directory);
  // Returns the names of the subdirectories of `directory`, in ascending order.
  absl::StatusOr<std::vector<std::string>> ListDirectories(const std::string& directory) const;

  // Makes syncs take no time, for a user that has threads of its own.
  void IgnoreSyncMicros() { times_syncs_ = false; }

  // This call comes from there.
  bool is_in_background() const { return is_in_background_; }

 private:
  friend class MemoryFile;
  // Runs `task` after the disk's delay, after what was asked for before on the same `lane`; never once this object
  // has ended.
  enum Lane : uint8_t { kWrites, kBackground, kLanes };
  void RunLater(Lane lane, Task task);
  void RunFirst(Lane lane, int64_t micros = 0);
  // Charges the time of a sync to the background work that is running, or else to the scheduler's thread.
  void TimeSync();
  absl::Status RenameDirectory(const std::string& from, const std::string& to);
  // Returns an error unless `path` is an unused name in an existing directory.
  absl::Status CheckNewName(const std::string& path) const;
  absl::Status ReserveBytes(const std::string& path, uint64_t more) const;

  MemoryDisk& disk_;
  Scheduler& scheduler_;
  DiskFaults& faults_;
  std::vector<Task> waiting_[kLanes];
  TaskId running_[kLanes] = {};
  bool is_in_background_ = false;
  bool times_syncs_ = true;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_MEMORY_MEMORY_FILES_H_
