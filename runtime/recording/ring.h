// Ring keeps the most recently written data in a set of files of bounded total size.
//
// It runs in the background (Files::RunInBackground), and must not touch data that belongs to the event loop's thread.
// After a write error the current file is abandoned, and later data goes to the next one.
#ifndef LOCKSTEP_RUNTIME_RECORDING_RING_H_
#define LOCKSTEP_RUNTIME_RECORDING_RING_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/files.h"

namespace lockstep::runtime {

class Ring {
 public:
  // A full ring has at least this many files, so that removing the oldest file discards only a small part of the data.
  static constexpr uint64_t kFilesMin = 8;

  // Keeps at most `bytes_max` bytes of files in `directory`.
  Ring(Files& files, std::string directory, uint64_t bytes_max)
      : files_(files), directory_(std::move(directory)), bytes_max_(bytes_max) {}

  // Returns the path of the file with this number in a ring in `directory`.
  static std::string PathOf(const std::string& directory, uint64_t number);

  // Starts the next file, whose number is then `file_number()`. Removes the oldest files to make room for it.
  absl::Status BeginFile();
  // Appends to the current file. Errors: I/O errors; FailedPrecondition after an I/O error, until the next BeginFile;
  // ResourceExhausted if this file alone would fill the ring.
  absl::Status Append(std::string_view bytes);
  absl::Status Sync();

  uint64_t file_number() const { return entries_.empty() ? 0 : entries_.back().number; }
  uint64_t file_bytes() const { return entries_.empty() ? 0 : entries_.back().bytes; }

 private:
  struct Entry {
    uint64_t number = 0;
    uint64_t bytes = 0;
  };

  std::string PathOf(uint64_t number) const { return PathOf(directory_, number); }
  absl::Status FindFiles();
  // Removes the oldest files until there is room for `more` bytes.
  absl::Status MakeRoom(uint64_t more);

  Files& files_;
  const std::string directory_;
  const uint64_t bytes_max_;
  bool found_ = false;
  bool is_name_synced_ = false;  // The directory has been synced since the current file was begun.
  std::deque<Entry> entries_;    // The oldest file comes first.
  uint64_t bytes_ = 0;           // Holds the total size of all files.
  std::unique_ptr<File> file_;   // The file is null if BeginFile must be called next.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_RECORDING_RING_H_
