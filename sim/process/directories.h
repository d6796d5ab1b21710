// These functions operate on whole directories of a simulated disk.
#ifndef LOCKSTEP_SIM_PROCESS_DIRECTORIES_H_
#define LOCKSTEP_SIM_PROCESS_DIRECTORIES_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/files.h"
#include "runtime/memory/memory_files.h"

namespace lockstep::sim {

// Completions says when the completion callback of background file work runs: right after the work, or later, so that
// other tasks and the next background work can run in between.
enum class Completions : uint8_t { kImmediate, kDelayed };

// Returns a process's view of the existing directory `root`, with background queues of its own.
std::unique_ptr<runtime::Files> OpenSubdirectory(runtime::MemoryDisk& disk, runtime::Scheduler& scheduler,
                                                 runtime::DiskFaults& faults, std::string root,
                                                 Completions completions = Completions::kImmediate);

// Returns `path` if it is a file, and otherwise all files below it.
std::vector<std::string> FilesAt(const runtime::MemoryDisk& disk, const std::string& path);

// Removes a file or a directory with its content, and syncs nothing. `files` is a view of all of `disk`.
absl::Status RemoveTree(runtime::MemoryFiles& files, const runtime::MemoryDisk& disk, const std::string& path);

// The following are an operator's actions on a disk that no process uses. Their results are durable.
void SyncAll(runtime::MemoryDisk& disk);
void Erase(runtime::MemoryDisk& disk, const std::string& path);
// Copies the files at `path` from `from` to `to`, overwriting those that exist. Other files of `to` are left alone.
void Copy(const runtime::MemoryDisk& from, runtime::MemoryDisk& to, const std::string& path);

// Flips a bit in the file's byte at `first`, and in every `stride`th byte after it.
void Rot(runtime::MemoryDisk& disk, const std::string& path, size_t first, size_t stride);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_DIRECTORIES_H_
