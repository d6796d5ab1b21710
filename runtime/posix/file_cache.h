// FileCache limits how many idle files hold a descriptor.
//
// The files that it returns behave like those of the underlying Files object. However, the least recently used ones are
// closed, and are reopened by name on their next use. A file stays open while it has unsynced writes, so that no write
// error is lost. It also stays open once its name has been removed or replaced, because it could not be reopened. All
// renames and removals must therefore go through this object.
//
// All methods are thread-safe, provided that Open, Rename and Remove of the underlying Files are.
#ifndef LOCKSTEP_RUNTIME_POSIX_FILE_CACHE_H_
#define LOCKSTEP_RUNTIME_POSIX_FILE_CACHE_H_

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "runtime/files.h"

namespace lockstep::runtime {

class FileCache {
 public:
  // `files` outlives this object, which outlives the files that it returns.
  FileCache(Files& files, size_t idle_files_max) : files_(files), idle_files_max_(idle_files_max) {}
  FileCache(const FileCache&) = delete;
  FileCache& operator=(const FileCache&) = delete;

  // Open, Rename and Remove behave like the methods of Files.
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode);
  absl::Status Rename(const std::string& from, const std::string& to);
  absl::Status Remove(const std::string& path);

  Files& files() const { return files_; }

 private:
  class CachedFile;
  struct Entry;
  using EntryPtr = std::shared_ptr<Entry>;

  // Opens the cached file `entry` if it is closed, and keeps it open until the matching Release.
  absl::StatusOr<File*> Acquire(Entry& entry);
  void Release(Entry& entry);
  // Prepares to rename or remove `path`: acquires all files with this name, and appends them to `held`. The caller must
  // then call EndChange, even after an error.
  absl::Status BeginChange(const std::string& path, std::vector<EntryPtr>& held);
  // Ends a rename or removal. If `is_done` is true, it succeeded: the files in `held` now have the name `new_path`, or
  // were removed if that is empty.
  void EndChange(const std::string& path, const std::vector<EntryPtr>& held, bool is_done, const std::string& new_path);
  void Forget(Entry& entry);
  // The next two methods require `mutex_` to be held.
  void RemoveName(Entry& entry);
  void RemoveFromIdle(Entry& entry);

  Files& files_;
  const size_t idle_files_max_;
  std::mutex mutex_;  // Guards the members below, and the entries. It is never held during a system call.
  std::multimap<std::string, EntryPtr> by_name_;
  std::list<Entry*> idle_;  // Lists the open files that may be closed, least recently used first.
  std::multiset<std::string> changing_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_POSIX_FILE_CACHE_H_
