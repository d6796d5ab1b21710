// Damage befalls any file or directory of a stopped process, mostly by an operator's mistake, and is later undone.
#ifndef LOCKSTEP_SIM_PROCESS_DAMAGE_H_
#define LOCKSTEP_SIM_PROCESS_DAMAGE_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/memory/memory_files.h"
#include "sim/faults.h"
#include "sim/process/stack_context.h"

namespace lockstep::sim {

// Returns one of `files`, often the newest of a numbered series.
std::string DrawFile(StackContext& context, const std::vector<std::string>& files);

// Returns one of `files`, which must not be empty, or a directory above it that has at least `depth_min` parents.
std::string DrawPath(StackContext& context, const std::vector<std::string>& files, int depth_min);

// Returns true if the two paths are equal, or one lies below the other.
bool Overlap(const std::string& a, const std::string& b);

class Damage {
 public:
  // Replaces what `disk` has at `path` with what `source` has there, which may be nothing.
  Damage(Fault fault, std::string path, runtime::MemoryDisk& disk, const runtime::MemoryDisk& source);
  // Copies `path` from `source`. Sometimes the files that only `disk` has there stay, as after `cp -r`.
  static Damage CopyFrom(StackContext& context, Fault fault, const std::string& path, runtime::MemoryDisk& disk,
                         const runtime::MemoryDisk& source);
  // Cuts the file `path` at a random length.
  static Damage Truncate(StackContext& context, const std::string& path, runtime::MemoryDisk& disk);
  // Flips one bit of the file `path`, before the zeros at its end. Returns nothing if the file has only zeros.
  static std::optional<Damage> Flip(StackContext& context, const std::string& path, runtime::MemoryDisk& disk);

  // Declares that a process has accepted the files in `directory` and may build on them, so Undo takes none away there.
  void Adopt(const std::string& directory) { adopted_.insert(directory); }
  // Takes the misplaced files away, and puts the original ones back. Files that a process has added since stay.
  void Undo(runtime::MemoryDisk& disk) const;

  Fault fault() const { return fault_; }
  const std::string& path() const { return path_; }
  const std::vector<std::string>& misplaced() const { return misplaced_; }
  std::string description() const { return std::string(ToString(fault_)) + " " + path_; }

 private:
  Fault fault_;
  std::string path_;
  std::vector<std::string> misplaced_;
  std::set<std::string> adopted_;
  runtime::MemoryDisk original_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_DAMAGE_H_
