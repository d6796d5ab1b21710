#include "runtime/posix/file_cache.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <type_traits>
#include <utility>

namespace lockstep::runtime {

struct FileCache::Entry {
  std::string path;  // The path is empty if the file cannot be reopened by name.
  OpenMode mode = OpenMode::kRead;
  std::unique_ptr<File> file;
  size_t users = 0;
  std::optional<std::list<Entry*>::iterator> idle;
  std::atomic<bool> has_unsynced_writes = false;
};

class FileCache::CachedFile final : public File {
  template <typename Call>
  std::invoke_result_t<Call, File&> With(const Call& call) const {
    const absl::StatusOr<File*> file = cache_.Acquire(*entry_);
    if (!file.ok()) return file.status();
    auto result = call(**file);
    cache_.Release(*entry_);
    return result;
  }

 public:
  CachedFile(FileCache& cache, EntryPtr entry) : cache_(cache), entry_(std::move(entry)) {}
  ~CachedFile() override { cache_.Forget(*entry_); }

  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> out) const override {
    return With([&](File& file) { return file.Read(offset, out); });
  }
  absl::Status Write(uint64_t offset, std::string_view bytes) override {
    return With([&](File& file) { return Changed(file.Write(offset, bytes)); });
  }
  absl::Status Preallocate(uint64_t bytes) override {
    return With([&](File& file) { return Changed(file.Preallocate(bytes)); });
  }
  absl::Status Sync() override {
    return With([&](File& file) {
      entry_->has_unsynced_writes = false;
      return file.Sync();
    });
  }
  void LeaveCache() override {
    With([](File& file) {
      file.LeaveCache();
      return absl::OkStatus();
    }).IgnoreError();
  }
  void WriteAndSync(uint64_t offset, std::vector<SharedBytes> parts, Completion done) override {
    const absl::Status opened = With([&](File& file) {
      file.WriteAndSync(offset, std::move(parts), done);
      return absl::OkStatus();
    });
    if (!opened.ok()) cache_.files_.RunInBackground([opened] { return opened; }, std::move(done));
  }
  absl::StatusOr<uint64_t> Size() const override {
    return With([](File& file) { return file.Size(); });
  }

 private:
  absl::Status Changed(absl::Status status) {
    entry_->has_unsynced_writes = true;
    return status;
  }

  FileCache& cache_;
  const EntryPtr entry_;
};

absl::StatusOr<std::unique_ptr<File>> FileCache::Open(const std::string& path, OpenMode mode) {
  const auto entry = std::make_shared<Entry>();
  entry->mode = mode == OpenMode::kRead ? mode : OpenMode::kReadWrite;
  entry->users = 1;
  std::unique_ptr<File> cached = std::make_unique<CachedFile>(*this, entry);
  {
    const std::lock_guard lock(mutex_);
    // While `path` is being renamed or removed, it is unknown which file the name will refer to. The entry then gets no
    // path, so its file stays open and is never reopened by name.
    if (!changing_.contains(path)) {
      entry->path = path;
      by_name_.emplace(path, entry);
    }
  }
  auto file = files_.Open(path, mode);
  if (!file.ok()) return file.status();
  {
    const std::lock_guard lock(mutex_);
    if (entry->file == nullptr) entry->file = *std::move(file);
  }
  Release(*entry);
  return cached;
}

absl::StatusOr<File*> FileCache::Acquire(Entry& entry) {
  std::unique_lock lock(mutex_);
  ++entry.users;
  RemoveFromIdle(entry);
  if (entry.file != nullptr) return entry.file.get();
  const std::string path = entry.path;
  lock.unlock();
  // An entry has neither an open file nor a path only if the cache's user has just destroyed the File object
  // that owns the entry.
  auto file = path.empty() ? absl::NotFoundError("the file has been closed") : files_.Open(path, entry.mode);
  lock.lock();
  // If another thread has renamed or removed the file meanwhile, it opened the file first and stored it in
  // `entry.file`. Keep that descriptor, because the path may now name a different file.
  if (entry.file == nullptr && file.ok()) entry.file.swap(*file);
  File* const opened = entry.file.get();
  if (opened == nullptr) --entry.users;
  lock.unlock();
  if (opened == nullptr) return file.status();
  return opened;
}

void FileCache::Release(Entry& entry) {
  std::unique_ptr<File> closed;  // The file is closed after the lock has been released.
  const std::lock_guard lock(mutex_);
  if (--entry.users > 0 || entry.path.empty() || entry.has_unsynced_writes) return;
  entry.idle = idle_.insert(idle_.end(), &entry);
  if (idle_.size() <= idle_files_max_) return;
  Entry& oldest = *idle_.front();
  RemoveFromIdle(oldest);
  closed = std::move(oldest.file);
}

void FileCache::RemoveFromIdle(Entry& entry) {
  if (entry.idle.has_value()) idle_.erase(*entry.idle);
  entry.idle.reset();
}

void FileCache::RemoveName(Entry& entry) {
  const auto [begin, end] = by_name_.equal_range(std::exchange(entry.path, ""));
  const auto at = std::find_if(begin, end, [&entry](const auto& each) { return each.second.get() == &entry; });
  if (at != end) by_name_.erase(at);
}

void FileCache::Forget(Entry& entry) {
  const std::lock_guard lock(mutex_);
  RemoveFromIdle(entry);
  RemoveName(entry);
}

absl::Status FileCache::BeginChange(const std::string& path, std::vector<EntryPtr>& held) {
  std::vector<EntryPtr> entries;
  {
    const std::lock_guard lock(mutex_);
    changing_.insert(path);
    for (auto [at, end] = by_name_.equal_range(path); at != end; ++at) entries.push_back(at->second);
  }
  for (EntryPtr& entry : entries) {
    const absl::StatusOr<File*> file = Acquire(*entry);
    if (file.ok()) held.push_back(std::move(entry));
    if (!file.ok() && !absl::IsNotFound(file.status())) return file.status();
  }
  return absl::OkStatus();
}

void FileCache::EndChange(const std::string& path, const std::vector<EntryPtr>& held, bool is_done,
                          const std::string& new_path) {
  {
    const std::lock_guard lock(mutex_);
    changing_.erase(changing_.find(path));
    for (const EntryPtr& entry : held) {
      if (!is_done || entry->path != path) continue;
      RemoveName(*entry);
      if (new_path.empty()) continue;
      entry->path = new_path;
      by_name_.emplace(new_path, entry);
    }
  }
  for (const EntryPtr& entry : held) Release(*entry);
}

absl::Status FileCache::Remove(const std::string& path) {
  std::vector<EntryPtr> held;
  absl::Status status = BeginChange(path, held);
  if (status.ok()) status = files_.Remove(path);
  EndChange(path, held, status.ok(), "");
  return status;
}

absl::Status FileCache::Rename(const std::string& from, const std::string& to) {
  std::vector<EntryPtr> moved;
  std::vector<EntryPtr> replaced;
  absl::Status status = BeginChange(from, moved);
  status.Update(BeginChange(to, replaced));
  if (status.ok()) status = files_.Rename(from, to);
  EndChange(to, replaced, status.ok(), "");
  EndChange(from, moved, status.ok(), to);
  return status;
}

}  // namespace lockstep::runtime
