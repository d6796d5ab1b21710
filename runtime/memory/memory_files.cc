#include "runtime/memory/memory_files.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/memory/background_work.h"

namespace lockstep::runtime {
namespace {

// While background work runs, this points to the time of its syncs. The work may use any MemoryFiles of its process.
thread_local int64_t* background_sync_micros = nullptr;

std::string DirectoryOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

uint64_t DirectoryBit(std::string_view path) {
  const size_t slash = path.rfind('/');
  return uint64_t{1} << (std::hash<std::string_view>()(path.substr(0, slash == path.npos ? 0 : slash)) % 64);
}

bool IsBelow(const std::string& path, const std::string& directory) {
  return path.size() > directory.size() && path[directory.size()] == '/' && path.starts_with(directory);
}

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  return path == directory || IsBelow(path, directory);
}

absl::Status NoSuchFile(const std::string& path) { return absl::NotFoundError(absl::StrCat(path, ": no such file")); }

}  // namespace

// ---- The device ----------------------------------------------------------------------------------------

void MemoryDisk::CrashInode(Inode& inode, const Keep& keep) {
  // The size is part of what is in doubt: it goes back unless a sector beyond it stays.
  uint64_t size = inode.synced_size;
  for (const auto& [sector, before] : inode.unsynced) {
    const uint64_t offset = sector * kSectorBytes;
    if (keep()) {
      size = std::max(size, std::min<uint64_t>(inode.bytes.size(), offset + kSectorBytes));
      continue;
    }
    const size_t count = std::min<size_t>(kSectorBytes, inode.bytes.size() - std::min(inode.bytes.size(), offset));
    std::string old = before;
    old.resize(kSectorBytes, '\0');
    if (count > 0) std::memcpy(inode.bytes.data() + offset, old.data(), count);
  }
  inode.bytes.resize(std::max<uint64_t>(size, inode.synced_size), '\0');
  inode.synced_size = inode.bytes.size();
  inode.unsynced.clear();
  inode.doubtful.clear();
}

void MemoryDisk::Crash(const Keep& keep) {
  ++durable_changes_;
  // Names: of each directory the first few changes are there, the others never happened.
  std::set<std::string> cut;
  std::vector<NameChange> lost;
  for (NameChange& change : unsynced_names_) {
    if (!cut.contains(change.directory) && keep()) continue;
    cut.insert(change.directory);
    lost.push_back(std::move(change));
  }
  for (auto change = lost.rbegin(); change != lost.rend(); ++change) Revert(*change);
  unsynced_names_.clear();
  for (auto& [path, inode] : names_) CrashInode(*inode, keep);
}

void MemoryDisk::Revert(const NameChange& change) {
  for (const auto& before : change.directories_before) {
    const std::string& directory = before.first;
    if (before.second) {
      directories_.insert(directory);
      continue;
    }
    std::erase_if(directories_, [&](const std::string& other) { return IsAtOrBelow(other, directory); });
    std::erase_if(names_, [&](const auto& name) { return IsBelow(name.first, directory); });
  }
  for (const auto& [path, inode] : change.before) {
    if (inode == nullptr) {
      names_.erase(path);
    } else {
      names_[path] = inode;
    }
  }
}

void MemoryDisk::SettleBelow(const std::string& directory) {
  ++durable_changes_;
  std::erase_if(unsynced_names_, [&](const NameChange& change) { return IsAtOrBelow(change.directory, directory); });
}

bool MemoryDisk::HasUnsyncedDirectories() const {
  return std::ranges::any_of(unsynced_names_, [](const auto& change) { return !change.directories_before.empty(); });
}

MemoryDisk MemoryDisk::Clone() const {
  MemoryDisk clone = *this;
  std::map<const Inode*, std::shared_ptr<Inode>> copies;
  const auto unshare = [&copies](std::shared_ptr<Inode>& inode) {
    if (inode == nullptr) return;
    std::shared_ptr<Inode>& copy = copies[inode.get()];
    if (copy == nullptr) copy = std::make_shared<Inode>(*inode);
    inode = copy;
  };
  for (auto& [path, inode] : clone.names_) unshare(inode);
  for (NameChange& change : clone.unsynced_names_) {
    for (auto& [path, inode] : change.before) unshare(inode);
  }
  return clone;
}

void MemoryDisk::Tear(const std::string& path, uint64_t offset) {
  ++durable_changes_;
  Inode& inode = *names_.at(path);
  for (auto& [sector, before] : inode.unsynced) {
    const uint64_t begin = std::max(offset, sector * kSectorBytes);
    const uint64_t end = std::min<uint64_t>(inode.bytes.size(), (sector + 1) * kSectorBytes);
    before.resize(kSectorBytes, '\0');
    for (uint64_t at = begin; at < end; ++at) inode.bytes[at] = before[at % kSectorBytes];
  }
  inode.synced_size = inode.bytes.size();
  inode.unsynced.clear();
  inode.doubtful.clear();
}

void MemoryDisk::Damage(const std::string& path, uint64_t offset, char flip) {
  ++durable_changes_;
  std::string& bytes = names_.at(path)->bytes;
  LOCKSTEP_CHECK(offset < bytes.size());
  bytes[offset] = static_cast<char>(bytes[offset] ^ flip);
}

void MemoryDisk::SetContent(const std::string& path, std::string bytes) {
  ++durable_changes_;
  auto inode = std::make_shared<Inode>();
  inode->synced_size = bytes.size();
  inode->bytes = std::move(bytes);
  names_[path] = std::move(inode);
}

std::vector<std::string> MemoryDisk::Paths() const {
  std::vector<std::string> paths;
  for (const auto& [path, inode] : names_) paths.push_back(path);
  return paths;
}

uint64_t MemoryDisk::used_bytes() const {
  uint64_t used = 0;
  std::set<const Inode*> shared;
  for (const auto& [path, inode] : names_) {
    if (inode.use_count() == 1 || shared.insert(inode.get()).second) used += inode->bytes.size();
  }
  return used;
}

std::set<std::string> MemoryDisk::SyncedFilesWithUnsyncedNames() const {
  std::set<std::string> paths;
  const auto examine = [&](const auto& name) {
    if (name.second->synced_size != 0 && DurableInode(name.first) != name.second) paths.insert(name.first);
  };
  for (const NameChange& change : unsynced_names_) {
    for (const auto& [path, before] : change.before) {
      if (const auto at = names_.find(path); at != names_.end()) examine(*at);
    }
    for (const auto& [directory, existed] : change.directories_before) {
      auto at = existed ? names_.end() : names_.lower_bound(directory + "/");
      for (; at != names_.end() && IsBelow(at->first, directory); ++at) examine(*at);
    }
  }
  return paths;
}

std::shared_ptr<MemoryDisk::Inode> MemoryDisk::DurableInode(const std::string& path) const {
  const uint64_t bit = DirectoryBit(path);
  for (const NameChange& change : unsynced_names_) {
    if ((change.directory_bits & bit) == 0) continue;
    for (const auto& [changed, before] : change.before) {
      if (changed == path) return before;
    }
    for (const auto& [directory, existed] : change.directories_before) {
      if (!existed && IsBelow(path, directory)) return nullptr;
    }
  }
  const auto at = names_.find(path);
  return at == names_.end() ? nullptr : at->second;
}

std::optional<std::string> MemoryDisk::DurableContent(const std::string& path) const {
  return DurableContentOf(DurableInode(path).get());
}

std::optional<std::string> MemoryDisk::DurableContentOf(const Inode* inode) {
  if (inode == nullptr) return std::nullopt;
  std::string bytes(inode->bytes, 0, std::min<uint64_t>(inode->bytes.size(), inode->synced_size));
  bytes.resize(inode->synced_size, '\0');
  for (const auto& [sector, before] : inode->unsynced) {
    const uint64_t offset = sector * kSectorBytes;
    if (offset >= bytes.size()) break;
    const size_t count = std::min<size_t>(kSectorBytes, bytes.size() - offset);
    std::fill_n(bytes.begin() + static_cast<ptrdiff_t>(offset), count, '\0');
    bytes.replace(offset, std::min(count, before.size()), before, 0, std::min(count, before.size()));
  }
  return bytes;
}

std::optional<SharedBytes> MemoryDisk::DurableBytes(const std::string& path) const {
  const std::shared_ptr<Inode> inode = DurableInode(path);
  if (inode == nullptr) return std::nullopt;
  if (inode->unsynced.empty() && inode->synced_size == inode->bytes.size()) {
    return SharedBytes(inode, inode->bytes.data(), inode->bytes.size());
  }
  return SharedBytes(*DurableContent(path));
}

MemoryDisk MemoryDisk::Durable() const {
  if (HasUnsyncedDirectories()) {
    MemoryDisk crashed = Clone();
    crashed.Crash([] { return false; });
    return crashed;
  }
  MemoryDisk durable;
  durable.directories_ = directories_;
  durable.place_ = place_;
  // As in DurableInode, the oldest change of a name knows what it stands for.
  std::map<std::string_view, const Inode*> inodes;
  for (const NameChange& change : unsynced_names_) {
    for (const auto& [path, before] : change.before) inodes.try_emplace(path, before.get());
  }
  for (const auto& [path, inode] : names_) inodes.try_emplace(path, inode.get());
  for (const auto& [path, inode] : inodes) {
    if (auto content = DurableContentOf(inode)) durable.SetContent(std::string(path), *std::move(content));
  }
  return durable;
}

void MemoryDisk::ChangeNames(const std::string& directory, const std::vector<std::string>& paths) {
  NameChange change{directory, {}, {}, 0};
  for (const std::string& path : paths) {
    change.directory_bits |= DirectoryBit(path);
    const auto at = names_.find(path);
    change.before.emplace_back(path, at == names_.end() ? nullptr : at->second);
  }
  unsynced_names_.push_back(std::move(change));
}

// ---- A file --------------------------------------------------------------------------------------------

class MemoryFile final : public File {
 public:
  MemoryFile(MemoryFiles& files, std::string path, std::shared_ptr<MemoryDisk::Inode> inode, bool writable)
      : files_(files), path_(std::move(path)), inode_(std::move(inode)), writable_(writable) {}

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override {
    const std::string& bytes = inode_->bytes;
    if (offset >= bytes.size()) return 0;
    const size_t count = std::min<size_t>(out.size(), bytes.size() - offset);
    std::memcpy(out.data(), bytes.data() + offset, count);
    if (absl::Status status = files_.faults_.OnRead(path_, offset, out.first(count)); !status.ok()) return status;
    return count;
  }

  absl::Status Write(uint64_t offset, std::string_view bytes) override {
    LOCKSTEP_CHECK(writable_);
    if (absl::Status status = files_.faults_.OnWrite(path_, offset, bytes.size()); !status.ok()) return status;
    if (bytes.empty()) return absl::OkStatus();
    const uint64_t end = offset + bytes.size();
    if (absl::Status status = GrowTo(end); !status.ok()) return status;
    for (uint64_t sector = offset / kSectorBytes; sector * kSectorBytes < end; ++sector) Touch(sector);
    std::memcpy(inode_->bytes.data() + offset, bytes.data(), bytes.size());
    return absl::OkStatus();
  }

  absl::Status Preallocate(uint64_t bytes) override {
    if (absl::Status status = files_.faults_.OnWrite(path_, bytes, 0); !status.ok()) return status;
    return GrowTo(bytes);
  }

  absl::Status Sync() override {
    files_.TimeSync();
    return SyncAtOnce();
  }

  absl::Status SyncAtOnce() {
    if (absl::Status status = files_.faults_.OnSync(path_); !status.ok()) {
      // The system forgets that these sectors were to be written: no later sync will write them.
      for (const auto& [sector, before] : inode_->unsynced) inode_->doubtful.insert(sector);
      return status;
    }
    if (inode_->doubtful.empty()) inode_->unsynced.clear();
    std::erase_if(inode_->unsynced, [this](const auto& entry) { return !inode_->doubtful.contains(entry.first); });
    inode_->synced_size = inode_->bytes.size();
    ++files_.disk_.durable_changes_;
    return absl::OkStatus();
  }

  // The sectors that a failed sync has left in doubt were only in the cache.
  void LeaveCache() override {
    for (const uint64_t sector : std::exchange(inode_->doubtful, {})) {
      std::string before = std::move(inode_->unsynced.extract(sector).mapped());
      before.resize(std::min(kSectorBytes, inode_->bytes.size() - sector * kSectorBytes), '\0');
      inode_->bytes.replace(sector * kSectorBytes, before.size(), before);
    }
  }

  void WriteAndSync(uint64_t offset, std::vector<SharedBytes> parts, Completion done) override {
    // The write is under way at once; only the sync waits. So a crash in between tears it.
    absl::Status status;
    files_.faults_.SetAwaited(false);
    for (const SharedBytes& part : parts) {
      if (status.ok()) status = Write(offset, part.view());
      offset += part.size();
    }
    files_.faults_.SetAwaited(true);
    files_.RunLater(MemoryFiles::kWrites,
                    [&files = files_, path = path_, inode = inode_, status, done = std::move(done)] {
                      done(status.ok() ? MemoryFile(files, path, inode, true).SyncAtOnce() : status);
                    });
  }

  void WriteInBackground(uint64_t offset, const SharedBytes& bytes) override {
    files_.faults_.SetAwaited(false);
    Write(offset, bytes.view()).IgnoreError();
    files_.faults_.SetAwaited(true);
  }

  absl::StatusOr<uint64_t> Size() const override { return inode_->bytes.size(); }

 private:
  absl::Status GrowTo(uint64_t size) {
    if (size <= inode_->bytes.size()) return absl::OkStatus();
    if (absl::Status status = files_.ReserveBytes(path_, size - inode_->bytes.size()); !status.ok()) return status;
    inode_->bytes.resize(size, '\0');
    return absl::OkStatus();
  }

  void Touch(uint64_t sector) {
    inode_->doubtful.erase(sector);
    const auto [entry, is_new] = inode_->unsynced.try_emplace(sector);
    if (!is_new) return;
    // Readers pad the saved content with zeros, so a sector of zeros, as most are, needs no copy.
    static constexpr char kZeros[kSectorBytes] = {};
    const std::string_view before = std::string_view(inode_->bytes).substr(sector * kSectorBytes, kSectorBytes);
    if (before != std::string_view(kZeros, before.size())) entry->second = before;
  }

  MemoryFiles& files_;
  const std::string path_;
  const std::shared_ptr<MemoryDisk::Inode> inode_;
  const bool writable_;
};

// ---- A process's view ----------------------------------------------------------------------------------

MemoryFiles::~MemoryFiles() {
  // Destroying a task may queue another one.
  while (!waiting_[kWrites].empty() || !waiting_[kBackground].empty()) {
    for (std::vector<Task>& tasks : waiting_) std::exchange(tasks, {}).clear();
  }
  for (const TaskId id : running_) {
    if (id != 0) scheduler_.Cancel(id);
  }
}

uint64_t MemoryFiles::FreeBytes() {
  const uint64_t capacity = faults_.capacity_bytes();
  return capacity == UINT64_MAX ? capacity : capacity - std::min(capacity, disk_.used_bytes());
}

absl::Status MemoryFiles::ReserveBytes(const std::string& path, uint64_t more) const {
  const uint64_t capacity = faults_.capacity_bytes();
  if (capacity == UINT64_MAX || disk_.used_bytes() + more <= capacity) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(path, ": no space left on the disk"));
}

absl::StatusOr<std::unique_ptr<File>> MemoryFiles::Open(const std::string& path, OpenMode mode) {
  if (mode == OpenMode::kCreate) {
    if (!disk_.directories_.contains(DirectoryOf(path))) return NoSuchFile(path);
    if (absl::Status status = faults_.OnNames(path); !status.ok()) return status;
    disk_.ChangeNames(DirectoryOf(path), {path});
    disk_.names_[path] = std::make_shared<MemoryDisk::Inode>();
  }
  const auto at = disk_.names_.find(path);
  if (at == disk_.names_.end()) return NoSuchFile(path);
  return std::make_unique<MemoryFile>(*this, path, at->second, mode != OpenMode::kRead);
}

absl::Status MemoryFiles::Rename(const std::string& from, const std::string& to) {
  if (disk_.IsDirectory(from)) return RenameDirectory(from, to);
  const auto at = disk_.names_.find(from);
  if (at == disk_.names_.end()) return NoSuchFile(from);
  if (!disk_.directories_.contains(DirectoryOf(to))) return NoSuchFile(to);
  if (absl::Status status = faults_.OnNames(from); !status.ok()) return status;
  disk_.ChangeNames(DirectoryOf(to), {from, to});
  disk_.names_[to] = at->second;
  disk_.names_.erase(from);
  return absl::OkStatus();
}

absl::Status MemoryFiles::CheckNewName(const std::string& path) const {
  if (disk_.Exists(path) || disk_.IsDirectory(path)) return absl::AlreadyExistsError(absl::StrCat(path, ": exists"));
  return disk_.IsDirectory(DirectoryOf(path)) ? absl::OkStatus() : NoSuchFile(path);
}

absl::Status MemoryFiles::RenameDirectory(const std::string& from, const std::string& to) {
  // As in POSIX, a directory replaces an empty one.
  if (to != from && disk_.IsDirectory(to)) {
    if (absl::Status status = RemoveDirectory(to); !status.ok()) return status;
  }
  if (absl::Status status = CheckNewName(to); !status.ok()) return status;
  if (absl::Status status = faults_.OnNames(from); !status.ok()) return status;
  disk_.SettleBelow(from);
  MemoryDisk::NameChange change{DirectoryOf(to), {}, {{to, false}}};
  for (const std::string& directory : std::set(disk_.directories_)) {
    if (!IsAtOrBelow(directory, from)) continue;
    change.directories_before.emplace_back(directory, true);
    disk_.directories_.erase(directory);
    disk_.directories_.insert(to + directory.substr(from.size()));
  }
  for (const std::string& path : disk_.Paths()) {
    if (!IsBelow(path, from)) continue;
    change.before.emplace_back(path, disk_.names_.extract(path).mapped());
    disk_.names_[to + path.substr(from.size())] = change.before.back().second;
  }
  disk_.unsynced_names_.push_back(std::move(change));
  return absl::OkStatus();
}

absl::Status MemoryFiles::Link(const std::string& from, const std::string& to) {
  if (!disk_.Exists(from)) return NoSuchFile(from);
  if (absl::Status status = CheckNewName(to); !status.ok()) return status;
  if (absl::Status status = faults_.OnNames(to); !status.ok()) return status;
  disk_.ChangeNames(DirectoryOf(to), {to});
  disk_.names_[to] = disk_.names_.at(from);
  return absl::OkStatus();
}

absl::Status MemoryFiles::CreateDirectory(const std::string& directory) {
  if (absl::Status status = CheckNewName(directory); !status.ok()) return status;
  if (absl::Status status = faults_.OnNames(directory); !status.ok()) return status;
  disk_.unsynced_names_.push_back({DirectoryOf(directory), {}, {{directory, false}}});
  disk_.directories_.insert(directory);
  return absl::OkStatus();
}

absl::Status MemoryFiles::RemoveDirectory(const std::string& directory) {
  const auto files = List(directory);
  if (!files.ok()) return files.status();
  if (!files->empty() || !ListDirectories(directory)->empty()) {
    return absl::FailedPreconditionError(absl::StrCat(directory, ": the directory is not empty"));
  }
  if (absl::Status status = faults_.OnNames(directory); !status.ok()) return status;
  // The removed files must not return in a later directory of the same name.
  disk_.SettleBelow(directory);
  disk_.unsynced_names_.push_back({DirectoryOf(directory), {}, {{directory, true}}});
  disk_.directories_.erase(directory);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> MemoryFiles::ListDirectories(const std::string& directory) const {
  if (!disk_.IsDirectory(directory)) return NoSuchFile(directory);
  std::vector<std::string> names;
  for (const std::string& path : disk_.directories_) {
    if (!path.empty() && DirectoryOf(path) == directory) names.push_back(path.substr(path.rfind('/') + 1));
  }
  return names;
}

std::string MemoryFiles::PlaceOf(const std::string& path) const {
  return disk_.place().empty() ? std::string() : absl::StrCat(disk_.place(), "/", path);
}

absl::Status MemoryFiles::Remove(const std::string& path) {
  if (!disk_.names_.contains(path)) return NoSuchFile(path);
  if (absl::Status status = faults_.OnNames(path); !status.ok()) return status;
  disk_.ChangeNames(DirectoryOf(path), {path});
  disk_.names_.erase(path);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> MemoryFiles::List(const std::string& directory) {
  if (!disk_.directories_.contains(directory)) return NoSuchFile(directory);
  std::vector<std::string> names;
  for (const auto& [path, inode] : disk_.names_) {
    if (DirectoryOf(path) == directory) names.push_back(directory.empty() ? path : path.substr(directory.size() + 1));
  }
  return names;
}

absl::Status MemoryFiles::MakeDirectory(const std::string& directory) {
  if (absl::Status status = faults_.OnNames(directory); !status.ok()) return status;
  for (std::string above = directory; !above.empty(); above = DirectoryOf(above)) disk_.directories_.insert(above);
  disk_.durable_changes_ += std::erase_if(disk_.unsynced_names_, [&directory](const MemoryDisk::NameChange& change) {
    return change.directories_before.size() == 1 && IsAtOrBelow(directory, change.directories_before.front().first);
  });
  return absl::OkStatus();
}

absl::Status MemoryFiles::SyncDirectory(const std::string& directory) {
  if (!disk_.directories_.contains(directory)) return NoSuchFile(directory);
  TimeSync();
  if (absl::Status status = faults_.OnSync(directory); !status.ok()) return status;
  ++disk_.durable_changes_;
  std::erase_if(disk_.unsynced_names_, [&directory](const auto& change) { return change.directory == directory; });
  return absl::OkStatus();
}

bool IsInBackgroundWork() { return background_sync_micros != nullptr; }

void MemoryFiles::TimeSync() {
  const int64_t micros = times_syncs_ ? faults_.SyncMicros() : 0;
  if (background_sync_micros != nullptr) {
    *background_sync_micros += micros;
  } else if (micros > 0) {
    faults_.Block(micros);
  }
}

void MemoryFiles::RunInBackground(std::function<absl::Status()> work, Completion done) {
  RunLater(kBackground, [this, work = std::move(work), done = std::move(done)] {
    is_in_background_ = true;
    int64_t micros = 0;
    absl::Status status;
    {
      const absl::Cleanup restore = [outer = std::exchange(background_sync_micros, &micros)] {
        background_sync_micros = outer;
      };
      status = work();
    }
    is_in_background_ = false;
    if (micros == 0) return done(std::move(status));
    // The completion and all later work wait for the syncs.
    scheduler_.Cancel(running_[kBackground]);
    waiting_[kBackground].insert(waiting_[kBackground].begin(), [done, status] { done(status); });
    RunFirst(kBackground, micros);
  });
}

void MemoryFiles::RunLater(Lane lane, Task task) {
  waiting_[lane].push_back(std::move(task));
  if (running_[lane] == 0) RunFirst(lane);
}

void MemoryFiles::RunFirst(Lane lane, int64_t micros) {
  if (lane == kWrites) micros += faults_.SyncMicros();
  running_[lane] = scheduler_.RunAfter(micros + faults_.DelayMicros(), [this, lane] {
    const Task task = std::move(waiting_[lane].front());
    waiting_[lane].erase(waiting_[lane].begin());
    running_[lane] = 0;
    if (!waiting_[lane].empty()) RunFirst(lane);
    task();
  });
}

}  // namespace lockstep::runtime
