// ProgramDisk keeps the files of the calling process on its computer's simulated disk.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_DISK_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_DISK_H_

#include <functional>
#include <string>

#include "runtime/memory/memory_files.h"
#include "server/embed/local_disk.h"
#include "sim/world.h"

namespace lockstep::sim::app {

class Kernel;
struct Actor;

// This directory is both the root and the working directory of a program. The operator leaves it alone.
inline constexpr const char* kProgramDirectory = "~";

// Returns where the disk keeps what the program calls `path`.
std::string FullPath(const std::string& path);

// Call this when the power fails. A file system may store a file's new size before its new bytes, so this leaves zeros
// or garbage in the unsynced ends of some of the program's files, if the run has torn writes.
void SpoilUnsyncedEnds(World& world, Kernel& kernel, Actor& actor, runtime::MemoryDisk& disk);

class ProgramDisk final : public kv::internal::LocalDisk {
 public:
  ProgramDisk(World& world, Kernel& kernel) : world_(world), kernel_(kernel) {}

  absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset, size_t bytes_max) override;
  absl::Status Write(const std::string& path, Place place, uint64_t offset, std::string_view bytes) override;
  absl::Status Sync(const std::string& path) override;
  absl::Status Truncate(const std::string& path, uint64_t bytes) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status MakeDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override;

 private:
  using Work = std::function<absl::Status(runtime::MemoryFiles& files, const std::string& full_path)>;

  // Shows the call `verb path detail`, and runs `work` after the disk's delay.
  absl::Status Call(const char* verb, const std::string& path, std::string_view detail, const Work& work);
  runtime::MemoryDisk& disk() const;

  World& world_;
  Kernel& kernel_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_DISK_H_
