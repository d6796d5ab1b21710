// LocalDisk carries out the file functions of this_process.h, on the operating system or in the simulator.
#ifndef LOCKSTEP_SERVER_EMBED_LOCAL_DISK_H_
#define LOCKSTEP_SERVER_EMBED_LOCAL_DISK_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace lockstep::kv::internal {

class LocalDisk {
 public:
  // Place says where a write puts its bytes.
  enum class Place : uint8_t { kWhole, kOffset, kEnd };

  virtual absl::StatusOr<std::string> Read(const std::string& path, uint64_t offset, size_t bytes_max) = 0;
  virtual absl::Status Write(const std::string& path, Place place, uint64_t offset, std::string_view bytes) = 0;
  virtual absl::Status Sync(const std::string& path) = 0;
  virtual absl::Status Truncate(const std::string& path, uint64_t bytes) = 0;
  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  virtual absl::Status Remove(const std::string& path) = 0;
  virtual absl::Status MakeDirectory(const std::string& path) = 0;
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& path) = 0;

 protected:
  ~LocalDisk() = default;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_LOCAL_DISK_H_
