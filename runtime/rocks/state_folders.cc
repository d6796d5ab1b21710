#include "runtime/rocks/state_folders.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "base/crc32c.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kState = "state-";
constexpr std::string_view kCopy = "copy-";
constexpr std::string_view kUnfinished = "unfinished-";
constexpr const char* kCurrent = "/CURRENT";
constexpr const char* kNextCurrent = "/CURRENT.part";
constexpr size_t kReadBytes = 1 << 20;

uint64_t NumberOf(std::string_view name) {
  uint64_t number = 0;
  if (!name.starts_with(kState)) return 0;
  const char* const end = name.data() + name.size();
  return std::from_chars(name.data() + kState.size(), end, number).ptr == end ? number : 0;
}

// Lists the names in a directory. A missing directory counts as empty.
rocksdb::Status List(rocksdb::Env& env, const std::string& folder, std::vector<std::string>& names) {
  const rocksdb::Status status = env.GetChildren(folder, &names);
  std::erase_if(names, [](const std::string& name) { return name == "." || name == ".."; });
  return status.IsNotFound() || status.IsPathNotFound() ? rocksdb::Status::OK() : status;
}

// Returns true for the files that RocksDB writes only after it has created CURRENT.
bool IsOfCreatedDatabase(std::string_view name) {
  return name.ends_with(".sst") || name.ends_with(".log") ||
         (name.starts_with("MANIFEST-") && name != "MANIFEST-000001");
}

// Returns true if RocksDB or this file's functions give such a name to a file of a database.
bool IsDatabaseFile(std::string_view name) {
  constexpr std::string_view kNames[] = {"CURRENT", "CURRENT.part", "IDENTITY", "LOCK", "LOG"};
  constexpr std::string_view kPrefixes[] = {"LOG.old.", "MANIFEST-", "OPTIONS-", kUnfinished};
  constexpr std::string_view kExtensions[] = {".blob", ".dbtmp", ".log", ".sst", ".sst.trash"};
  const size_t digits = std::min(name.find_first_not_of("0123456789"), name.size());
  return std::ranges::contains(kNames, name) ||
         std::ranges::any_of(kPrefixes, [name](std::string_view prefix) { return name.starts_with(prefix); }) ||
         (digits != 0 && std::ranges::contains(kExtensions, name.substr(digits)));
}

bool IsCopy(std::string_view name) { return name.starts_with(kCopy); }

bool IsDatabaseOrCheckpoint(std::string_view name) { return NumberOf(name) != 0 || IsCopy(name); }

rocksdb::Status SyncDirectory(rocksdb::Env& env, const std::string& folder) {
  std::unique_ptr<rocksdb::Directory> directory;
  const rocksdb::Status status = env.NewDirectory(folder, &directory);
  return status.ok() ? directory->Fsync() : status;
}

rocksdb::Status StatusOf(const absl::Status& status) {
  const std::string text(status.message());
  if (status.ok()) return rocksdb::Status::OK();
  return absl::IsResourceExhausted(status) ? rocksdb::Status::NoSpace(text) : rocksdb::Status::IOError(text);
}

// Removes a database that was received from another node but has not been opened. Its CURRENT file is removed first,
// and durably. Otherwise, a restart after a crash would mistake the partly removed database for the newest one.
rocksdb::Status DiscardStateDirectory(rocksdb::Env& env, const std::string& folder) {
  std::vector<std::string> names;
  rocksdb::Status status = List(env, folder, names);
  if (status.ok() && std::ranges::contains(names, kCurrent + 1)) status = env.DeleteFile(folder + kCurrent);
  if (status.ok() && !names.empty()) status = SyncDirectory(env, folder);
  return status.ok() ? RemoveDirectory(env, folder) : status;
}

// Copies one file of another node's checkpoint to `to`, and verifies its checksum. The file was verified when it
// arrived, but this read can return damaged data too, and the copy is about to replace a good database.
rocksdb::Status ReadInto(rocksdb::Env& env, const Checkpoint& files, size_t part, const std::string& to) {
  std::unique_ptr<rocksdb::WritableFile> file;
  rocksdb::Status status = env.NewWritableFile(to, &file, rocksdb::EnvOptions());
  std::string piece(std::min<uint64_t>(kReadBytes, files.parts()[part].bytes), '\0');
  uint32_t crc32c = 0;
  for (uint64_t offset = 0; status.ok() && offset < files.parts()[part].bytes;) {
    const auto read = files.Read(part, offset, piece);
    if (!read.ok()) return StatusOf(read.status());
    if (*read == 0) return rocksdb::Status::Corruption(files.parts()[part].name + " is shorter than it was");
    status = file->Append({piece.data(), *read});
    crc32c = ExtendCrc32c(crc32c, {piece.data(), *read});
    offset += *read;
  }
  if (status.ok() && crc32c != files.parts()[part].crc32c) {
    return rocksdb::Status::IOError(files.parts()[part].name +
                                    " of the received checkpoint was read with a wrong checksum");
  }
  if (status.ok()) status = file->Sync();
  return status.ok() ? file->Close() : status;
}

}  // namespace

std::string UnfinishedPath(const std::string& state, uint64_t number) {
  return state + "/" + std::string(kUnfinished) + std::to_string(number);
}

bool IsUnfinishedPath(std::string_view path) { return path.substr(path.rfind('/') + 1).starts_with(kUnfinished); }

std::string CheckpointDirectory(const std::string& state, uint64_t number) {
  return state + "/" + std::string(kCopy) + std::to_string(number);
}

std::string StateDirectory(const std::string& root, uint64_t number) {
  return number == 0 ? root : root + "/" + std::string(kState) + std::to_string(number);
}

rocksdb::Status RemoveFiles(rocksdb::Env& env, const std::string& folder) {
  std::vector<std::string> names;
  rocksdb::Status status = List(env, folder, names);
  bool is_empty = true;
  for (const std::string& name : names) {
    if (!IsDatabaseFile(name)) {
      is_empty = false;
    } else if (status.ok()) {
      status = env.DeleteFile(folder + "/" + name);
    }
  }
  if (status.ok() && is_empty) env.DeleteDir(folder).PermitUncheckedError();
  return status;
}

rocksdb::Status RemoveDirectory(rocksdb::Env& env, const std::string& folder) {
  std::vector<std::string> names;
  rocksdb::Status status = List(env, folder, names);
  for (const std::string& name : names) {
    const std::string path = folder + "/" + name;
    if (status.ok()) status = IsDatabaseOrCheckpoint(name) ? RemoveDirectory(env, path) : env.DeleteFile(path);
  }
  if (status.ok() && env.FileExists(folder).ok()) env.DeleteDir(folder).PermitUncheckedError();
  return status;
}

rocksdb::Status FindDatabase(rocksdb::Env& env, const std::string& root, FoundDatabase& found) {
  std::vector<std::string> names;
  if (rocksdb::Status status = List(env, root, names); !status.ok()) return status;
  std::set<uint64_t, std::greater<>> numbers = {0};
  for (const std::string& name : names) numbers.insert(NumberOf(name));
  for (const uint64_t number : numbers) {
    const std::string folder = StateDirectory(root, number);
    names.clear();
    if (rocksdb::Status status = List(env, folder, names); !status.ok()) return status;
    found = {.exists = std::ranges::contains(names, kCurrent + 1), .number = number};
    if (found.exists) return rocksdb::Status::OK();
    // CURRENT is missing. That is corruption only if the database was once complete. A database received from another
    // node (number > 0) was complete if it has a LOCK file, which RocksDB creates when it first opens the database.
    // The node's original database (number 0) was complete if it has files that RocksDB writes after CURRENT. It was
    // also complete if a partly received database exists, because the old one is kept until the new one is complete.
    const bool is_damaged = number != 0 ? std::ranges::contains(names, "LOCK")
                                        : numbers.size() > 1 || std::ranges::any_of(names, IsOfCreatedDatabase);
    if (is_damaged) {
      return rocksdb::Status::Corruption(StateDirectory(root, number != 0 ? number : *numbers.begin()) + kCurrent +
                                         " is missing");
    }
  }
  return rocksdb::Status::OK();
}

rocksdb::Status MakeParentDirectories(rocksdb::Env& env, const std::string& folder) {
  const size_t name_end = folder.find_last_not_of('/');
  std::string above = folder.starts_with('/') ? "/" : ".";
  for (size_t end = folder.find('/', 1); end < name_end; end = folder.find('/', end + 1)) {
    const std::string parent = folder.substr(0, end);
    if (env.FileExists(parent).IsNotFound()) {
      rocksdb::Status status = env.CreateDirIfMissing(parent);
      if (status.ok()) status = SyncDirectory(env, above);
      if (!status.ok()) return status;
    }
    above = parent;
  }
  return rocksdb::Status::OK();
}

rocksdb::Status RemoveLeftovers(rocksdb::Env& env, const std::string& root, uint64_t number) {
  std::vector<std::string> names;
  rocksdb::Status status = List(env, root, names);
  for (const std::string& name : names) {
    const uint64_t other = NumberOf(name);
    const bool is_obsolete = other != 0 ? other != number : IsCopy(name);
    if (status.ok() && is_obsolete) status = RemoveDirectory(env, root + "/" + name);
    if (status.ok() && name.starts_with(kUnfinished)) status = env.DeleteFile(root + "/" + name);
  }
  if (!status.ok() || number == 0) return status;
  status = RemoveLeftovers(env, StateDirectory(root, number), 0);
  return status.ok() ? RemoveFiles(env, root) : status;
}

rocksdb::Status SyncManifest(rocksdb::Env& env, const std::string& folder) {
  std::string name;
  rocksdb::Status status = rocksdb::ReadFileToString(&env, folder + kCurrent, &name);
  std::unique_ptr<rocksdb::RandomRWFile> manifest;
  if (status.ok()) status = env.NewRandomRWFile(folder + "/" + name.substr(0, name.find('\n')), &manifest, {});
  if (status.ok()) status = manifest->Sync();
  if (status.ok()) status = SyncDirectory(env, folder);
  // Sync the parent directory too, because RocksDB does not when it creates the database. Skip this if the parent
  // cannot be opened, for example without read permission.
  std::unique_ptr<rocksdb::Directory> parent;
  return status.ok() && env.NewDirectory(folder + "/..", &parent).ok() ? parent->Fsync() : status;
}

rocksdb::Status RewriteManifest(rocksdb::Env& env, const std::string& folder) {
  std::string name, content, again;
  rocksdb::Status status = rocksdb::ReadFileToString(&env, folder + kCurrent, &name);
  const std::string path = folder + "/" + name.substr(0, name.find('\n'));
  // One faulty read must not become lasting damage.
  if (status.ok()) status = rocksdb::ReadFileToString(&env, path, &content);
  if (status.ok()) status = rocksdb::ReadFileToString(&env, path, &again);
  if (status.ok() && !again.starts_with(content)) status = rocksdb::Status::Corruption("two reads differ", path);
  std::unique_ptr<rocksdb::RandomRWFile> manifest;
  if (status.ok()) status = env.NewRandomRWFile(path, &manifest, {});
  if (status.ok()) status = manifest->Write(0, content);
  return status.ok() ? manifest->Sync() : status;
}

rocksdb::Status CopyFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size) {
  std::string content;
  rocksdb::Status status = rocksdb::ReadFileToString(&env, from, &content);
  if (status.ok() && content.size() < size)
    status = rocksdb::Status::Corruption(from + " is shorter than it should be");
  if (!status.ok()) return status;
  content.resize(size);
  return rocksdb::WriteStringToFile(&env, content, to, /*should_sync=*/true);
}

rocksdb::Status LinkFile(rocksdb::Env& env, const std::string& from, const std::string& to, uint64_t size) {
  const rocksdb::Status status = env.LinkFile(from, to);
  return status.IsNotSupported() ? CopyFile(env, from, to, size) : status;
}

rocksdb::Status MakeStateDirectory(rocksdb::Env& env, const std::string& folder, const Checkpoint& files) {
  rocksdb::Status status = DiscardStateDirectory(env, folder);
  if (status.ok()) status = env.CreateDirIfMissing(folder);
  for (size_t i = 0; i < files.parts().size() && status.ok(); ++i) {
    const Checkpoint::Part& part = files.parts()[i];
    const std::string to = folder + (part.name == kCurrent + 1 ? kNextCurrent : "/" + part.name);
    const std::string place = files.PlaceOf(i);
    status = place.empty() ? rocksdb::Status::NotSupported() : env.LinkFile(place, to);
    if (status.IsNotSupported()) status = ReadInto(env, files, i, to);
  }
  if (status.ok()) status = SyncDirectory(env, folder);
  if (status.ok()) status = env.RenameFile(folder + kNextCurrent, folder + kCurrent);
  if (status.ok()) status = SyncDirectory(env, folder);
  if (status.ok()) status = SyncDirectory(env, folder.substr(0, folder.rfind('/')));
  if (!status.ok()) DiscardStateDirectory(env, folder).PermitUncheckedError();
  return status;
}

}  // namespace lockstep::runtime
