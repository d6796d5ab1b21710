#include "runtime/posix/folders.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/descriptors/directory_handle.h"

namespace lockstep::runtime {
namespace {

constexpr mode_t kDirectoryMode = 0700;
constexpr mode_t kPermissions = 0777;

// Returns true if a directory entry is a file, following links. A dangling link is an error, because it means that data
// is missing.
absl::StatusOr<bool> IsFile(SystemCalls& calls, const std::string& path, unsigned char type) {
  if (type == DT_REG) return true;
  if (type != DT_UNKNOWN && type != DT_LNK) return false;
  struct stat info {};
  if (calls.Stat(path.c_str(), &info) == 0) return S_ISREG(info.st_mode);
  if (errno != ENOENT) return ErrnoStatus(errno, path, "stat");
  if (calls.LStat(path.c_str(), &info) == 0) {
    return absl::DataLossError(
        absl::StrCat(WithDirectoryNames(path), " is a dangling symbolic link: check that its file system is mounted"));
  }
  // The file may have been removed since it was listed.
  return errno == ENOENT ? absl::StatusOr<bool>(false) : ErrnoStatus(errno, path, "stat");
}

}  // namespace

absl::Status SyncFolder(SystemCalls& calls, const std::string& path) {
  const auto folder = OpenDescriptor(calls, path, O_RDONLY | O_DIRECTORY);
  if (!folder.ok()) return folder.status();
  int result = 0;
  do {
    result = calls.FSync((*folder)->fd());
  } while (result != 0 && errno == EINTR);
  return result == 0 ? absl::OkStatus() : ErrnoStatus(errno, path, "sync");
}

absl::Status MakeFolders(SystemCalls& calls, const std::string& path) {
  struct stat info {};
  if (calls.Stat(path.c_str(), &info) == 0) {
    if (S_ISDIR(info.st_mode)) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(WithDirectoryNames(path), " is a file, but must be a directory"));
  }
  if (errno != ENOENT) return ErrnoStatus(errno, path, "stat");
  const size_t slash = path.find_last_of('/');
  const std::string above = slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
  if (above != path) {
    if (absl::Status status = MakeFolders(calls, above); !status.ok()) return status;
  }
  if (calls.MkDir(path.c_str(), kDirectoryMode) != 0 && errno != EEXIST) {
    return ErrnoStatus(errno, path, "create the directory");
  }
  // Restore any permissions of the owner that the umask has removed. Errors are ignored, because chmod fails on file
  // systems without permissions.
  calls.ChMod(path.c_str(), kDirectoryMode);
  return SyncFolder(calls, above);
}

absl::StatusOr<std::vector<std::string>> ListFiles(SystemCalls& calls, const std::string& path) {
  const auto close = [&calls](DIR* folder) { calls.CloseDir(folder); };
  const std::unique_ptr<DIR, decltype(close)> folder(calls.OpenDir(path.c_str()), close);
  if (folder == nullptr) return ErrnoStatus(errno, path, "list");
  std::vector<std::string> names;
  while (true) {
    errno = 0;  // At the end of the directory, readdir returns null without setting errno.
    const dirent* entry = calls.ReadDir(folder.get());
    if (entry == nullptr && errno != 0) return ErrnoStatus(errno, path, "list");
    if (entry == nullptr) break;
    const std::string name = entry->d_name;
    const auto is_file = IsFile(calls, absl::StrCat(path, "/", name), entry->d_type);
    if (!is_file.ok()) return is_file.status();
    if (*is_file) names.push_back(name);
  }
  std::sort(names.begin(), names.end());
  return names;
}

absl::Status KeepPrivate(SystemCalls& calls, const std::string& path) {
  struct stat info {};
  if (calls.Stat(path.c_str(), &info) != 0) return ErrnoStatus(errno, path, "stat");
  const mode_t wanted = S_ISDIR(info.st_mode) ? kDirectoryMode : kPrivateFileMode;
  if ((info.st_mode & kPermissions) == wanted) return absl::OkStatus();
  struct stat top {};
  const bool is_top = calls.Stat("/", &top) == 0 && info.st_dev == top.st_dev && info.st_ino == top.st_ino;
  if ((info.st_mode & S_ISVTX) != 0 || is_top) {
    return absl::FailedPreconditionError(
        absl::StrCat(WithDirectoryNames(path), " is a shared directory: use a dedicated one"));
  }
  if (calls.ChMod(path.c_str(), (info.st_mode & ~kPermissions) | wanted) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, path, "restrict the permissions");
}

absl::Status ReplaceFile(SystemCalls& calls, const std::string& folder, const std::string& name,
                         std::string_view content) {
  if (absl::Status status = MakeFolders(calls, folder); !status.ok()) return status;
  const std::string path = absl::StrCat(folder, "/", name);
  const std::string beside = absl::StrCat(path, ".new");
  const auto file = OpenDescriptor(calls, beside, O_RDWR | O_CREAT | O_TRUNC);
  if (!file.ok()) return file.status();
  KeepPrivate(calls, beside).IgnoreError();  // A failure is harmless: the directory itself is private.
  absl::Status status = WriteAll(**file, beside, 0, content);
  if (status.ok()) status = SyncData(**file, beside);
  if (!status.ok()) return status;
  if (calls.Rename(beside.c_str(), path.c_str()) != 0) return ErrnoStatus(errno, path, "replace");
  return SyncFolder(calls, folder);
}

absl::StatusOr<std::unique_ptr<Descriptor>> LockFolder(const std::string& root, SystemCalls& calls) {
  if (absl::Status status = MakeFolders(calls, root); !status.ok()) return status;
  auto folder = OpenDescriptor(calls, root, O_RDONLY | O_DIRECTORY);
  if (!folder.ok()) return folder.status();
  int result = 0;
  do {
    result = calls.FLock((*folder)->fd(), LOCK_EX | LOCK_NB);
  } while (result != 0 && errno == EINTR);
  if (result == 0) return folder;
  if (errno == EWOULDBLOCK) {
    return absl::UnavailableError(absl::StrCat(
        WithDirectoryNames(root), ": another process is using this directory: stop it, or use another one"));
  }
  const absl::Status status = ErrnoStatus(errno, root, "lock the directory");
  return absl::Status(status.code(),
                      absl::StrCat(std::string(status.message()),
                                   ". Two processes on the same files would destroy them: use a file system that has "
                                   "locks (NFS needs its lock service)"));
}

}  // namespace lockstep::runtime
