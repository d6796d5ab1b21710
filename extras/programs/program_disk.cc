#include "extras/programs/program_disk.h"

#include <algorithm>
#include <climits>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/programs/kernel.h"

namespace lockstep::sim::app {
namespace {

using runtime::MemoryFiles;
using runtime::OpenMode;

constexpr uint64_t kFileBytesMax = 256 << 20;

// Returns the errors that Linux gives for a path, which FullPath would hide.
absl::Status CheckPath(const runtime::MemoryDisk& disk, const std::string& path) {
  if (path.empty()) return absl::NotFoundError("the path is empty");
  std::filesystem::path above;
  for (const std::filesystem::path& name : std::filesystem::path(path)) {
    if (name.native().size() > NAME_MAX) return absl::InvalidArgumentError(path + ": a name is too long");
    if (disk.Exists(FullPath(above))) return absl::FailedPreconditionError(above.string() + ": is no directory");
    if (name == ".." && !disk.IsDirectory(FullPath(above))) return absl::NotFoundError(above.string() + ": is missing");
    above /= name;
  }
  return absl::OkStatus();
}

absl::Status CheckFile(const runtime::MemoryDisk& disk, const std::string& path, uint64_t bytes = 0) {
  if (disk.IsDirectory(path)) return absl::FailedPreconditionError(path + ": is a directory");
  return bytes <= kFileBytesMax ? absl::OkStatus()
                                : absl::ResourceExhaustedError(path + ": a simulated file has at most 256 MiB");
}

absl::Status SyncFile(MemoryFiles& files, const std::string& path) {
  const auto file = files.Open(path, OpenMode::kReadWrite);
  return file.ok() ? (*file)->Sync() : file.status();
}

}  // namespace

std::string FullPath(const std::string& path) {
  std::string full = kProgramDirectory + std::filesystem::path("/./" + path).lexically_normal().string();
  if (full.ends_with('/')) full.pop_back();
  return full;
}

void SpoilUnsyncedEnds(World& world, Kernel& kernel, Actor& actor, runtime::MemoryDisk& disk) {
  const std::set<std::string> paths = std::exchange(actor.written_files, {});
  if (paths.empty() || !world.MayStrike(Fault::kTornWrite)) return;
  // In this copy, each name leads to its present file after a power loss, and so tells that file's synced size.
  runtime::MemoryDisk named = disk.Clone();
  TaskList tasks(world.now);
  runtime::DiskFaults no_faults;
  MemoryFiles files(named, tasks, no_faults);
  for (const std::string& path : paths) {
    for (std::filesystem::path above = path; !above.empty();) {
      above = above.parent_path();
      files.SyncDirectory(above).IgnoreError();
    }
  }
  for (const std::string& path : paths) {
    const std::optional<runtime::SharedBytes> durable = named.DurableBytes(path);
    if (!disk.Exists(path) || !durable.has_value()) continue;
    const uint64_t synced = durable->size(), size = disk.Content(path).size();
    if (synced >= size || world.choices.Below(2) == 0) continue;
    const uint64_t begin = synced + (world.choices.Below(2) == 0 ? 0 : world.choices.Below(size - synced));
    disk.Tear(path, begin);
    const bool is_garbage = world.choices.Below(2) != 0;
    if (is_garbage) {
      Choices garbage = Choices::Seeded(world.choices.Below(UINT32_MAX));
      for (uint64_t at = begin; at < size; ++at) disk.Damage(path, at, static_cast<char>(garbage.Bits()));
    }
    kernel.lanes().ShowFault(
        actor.lane, absl::StrCat("the power loss leaves ", size - begin, " bytes of ", is_garbage ? "garbage" : "zeros",
                                 " at the end of ", path.substr(path.find('/') + 1)));
  }
}

runtime::MemoryDisk& ProgramDisk::disk() const { return *kernel_.actor().life.disk; }

absl::Status ProgramDisk::Call(const char* verb, const std::string& path, std::string_view detail, const Work& work) {
  kernel_.RequireThread();
  const SpanId span = kernel_.BeginSpan(
      absl::StrCat("files.", verb, " ", path, detail.empty() ? "" : " ", std::string(detail.substr(0, 400))),
      kernel_.ProcessId());
  member::Process& process = *kernel_.actor().process;
  kernel_.Park(nullptr, std::chrono::microseconds(process.DelayMicros()));
  runtime::DiskFaults no_faults;
  MemoryFiles(disk(), process.tasks(), no_faults).MakeDirectory(kProgramDirectory).IgnoreError();
  MemoryFiles files(disk(), process.tasks(), process);
  absl::Status status = CheckPath(disk(), path);
  if (status.ok()) status = work(files, FullPath(path));
  if (!process.is_dead())
    kernel_.EndCall(span, status.ok() ? kv::Outcome::kOk : kv::Outcome::kRefused,
                    status.ok() ? "ok" : status.ToString());
  kernel_.Yield();
  return status;
}

// A read is never damaged, because a program without checksums could not notice that.
absl::StatusOr<std::string> ProgramDisk::Read(const std::string& path, uint64_t offset, size_t bytes_max) {
  std::string bytes;
  const absl::Status status = Call("Read", path, "", [&](MemoryFiles& files, const std::string& full) {
    absl::Status found = CheckFile(disk(), full);
    found.Update(files.Open(full, OpenMode::kRead).status());
    if (found.ok() && offset < disk().Content(full).size()) bytes = disk().Content(full).substr(offset, bytes_max);
    return found;
  });
  if (!status.ok()) return status;
  return bytes;
}

absl::Status ProgramDisk::Write(const std::string& path, Place place, uint64_t offset, std::string_view bytes) {
  const char* const verb = place == Place::kWhole ? "Write" : place == Place::kEnd ? "Append" : "WriteAt";
  return Call(verb, path, bytes, [&](MemoryFiles& files, const std::string& full) {
    if (path.ends_with('/')) return absl::FailedPreconditionError(path + ": names a directory");
    const bool exists = disk().Exists(full);
    if (exists && place == Place::kEnd) offset = disk().Content(full).size();
    if (absl::Status status = CheckFile(disk(), full, std::max(offset, offset + bytes.size())); !status.ok())
      return status;
    if (exists && place == Place::kWhole) disk().SetContent(full, "");
    const auto file = files.Open(full, exists ? OpenMode::kReadWrite : OpenMode::kCreate);
    if (!file.ok()) return file.status();
    kernel_.actor().written_files.insert(full);
    // A write that fails may leave a part. So does a power loss, which would otherwise tear only at the edges of
    // sectors.
    const auto write_reliably = [&](size_t count) {
      runtime::DiskFaults no_faults;
      MemoryFiles reliable(disk(), kernel_.actor().process->tasks(), no_faults);
      return reliable.Open(full, OpenMode::kReadWrite).value()->Write(offset, bytes.substr(0, count));
    };
    const auto write_part = [&] { return write_reliably(world_.choices.Below(std::max<size_t>(1, bytes.size()))); };
    const bool is_full =
        world_.now < kernel_.actor().full_until_micros && offset + bytes.size() > disk().Content(full).size();
    if (is_full || bytes.size() < 2 || !kernel_.Strikes(Fault::kTornWrite, 4 * kernel_.RarityOf("Tear"))) {
      absl::Status status =
          is_full ? absl::ResourceExhaustedError(full + ": no space left on device") : (*file)->Write(offset, bytes);
      if (!status.ok()) status.Update(write_part());
      return status;
    }
    absl::Status status = write_part();
    status.Update((*file)->Sync());
    // The rest is not synced, so the power loss drops it or spoils it.
    if (world_.MayStrike(Fault::kTornWrite)) status.Update(write_reliably(bytes.size()));
    kernel_.actor().process->CutPower();
    return status;
  });
}

absl::Status ProgramDisk::Sync(const std::string& path) {
  return Call("Sync", path, "", [&](MemoryFiles& files, const std::string& full) {
    return disk().IsDirectory(full) ? files.SyncDirectory(full) : SyncFile(files, full);
  });
}

absl::Status ProgramDisk::Truncate(const std::string& path, uint64_t bytes) {
  return Call("Truncate", path, absl::StrCat(bytes), [&](MemoryFiles& files, const std::string& full) {
    absl::Status status = CheckFile(disk(), full, bytes);
    if (status.ok()) status = SyncFile(files, full);
    if (!status.ok()) return status;
    std::string content = disk().Content(full);
    content.resize(bytes);
    disk().SetContent(full, std::move(content));
    return status;
  });
}

absl::Status ProgramDisk::Rename(const std::string& from, const std::string& to) {
  return Call("Rename", from, to, [&](MemoryFiles& files, const std::string& full) {
    const std::string target = FullPath(to);
    if (target == full && (disk().Exists(full) || disk().IsDirectory(full))) return absl::OkStatus();
    if (target.starts_with(full + "/")) return absl::InvalidArgumentError(full + ": cannot move into itself");
    absl::Status status = CheckPath(disk(), disk().IsDirectory(full) ? to + "/" : to);
    status.Update(CheckFile(disk(), target));
    if (status.ok()) status = files.Rename(full, target);
    if (!status.ok()) return status;
    std::set<std::string> renamed;
    std::set<std::string>& written = kernel_.actor().written_files;
    for (auto path = written.lower_bound(full); path != written.end() && path->starts_with(full); ++path) {
      if (*path == full || (*path)[full.size()] == '/') renamed.insert(target + path->substr(full.size()));
    }
    written.merge(renamed);
    return status;
  });
}

absl::Status ProgramDisk::Remove(const std::string& path) {
  return Call("Remove", path, "", [&](MemoryFiles& files, const std::string& full) {
    return disk().IsDirectory(full) ? files.RemoveDirectory(full) : files.Remove(full);
  });
}

absl::Status ProgramDisk::MakeDirectory(const std::string& path) {
  return Call("MakeDirectory", path, "", [&](MemoryFiles& files, const std::string& full) {
    return disk().Exists(full) ? absl::AlreadyExistsError(full + ": is a file") : files.MakeDirectory(full);
  });
}

absl::StatusOr<std::vector<std::string>> ProgramDisk::List(const std::string& path) {
  std::vector<std::string> names;
  const absl::Status status = Call("List", path, "", [&](MemoryFiles& files, const std::string& full) {
    if (disk().Exists(full)) return absl::FailedPreconditionError(full + ": is no directory");
    for (const auto& some : {files.List(full), files.ListDirectories(full)}) {
      if (!some.ok()) return some.status();
      names.insert(names.end(), some->begin(), some->end());
    }
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return names;
}

}  // namespace lockstep::sim::app
