#include "server/member/posix/memory_limit.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "runtime/posix/file_calls.h"
#include "server/member/service_options.h"

namespace lockstep::server {
namespace {

// Returns NotFound only if there is no such file.
absl::StatusOr<std::string> ReadKernelFile(const std::string& path) {
  const auto file = runtime::OpenDescriptor(runtime::SystemCalls::Kernel(), path, O_RDONLY);
  if (!file.ok()) return file.status();
  std::string text;
  std::array<char, 4096> piece{};
  while (const ssize_t count = read((*file)->fd(), piece.data(), piece.size())) {
    if (count < 0 && errno != EINTR) return runtime::ErrnoStatus(errno, path, "read");
    if (count > 0) text.append(piece.data(), static_cast<size_t>(count));
  }
  return text;
}

// Lowers `limit` to the numbers in the files `name` of the cgroup at `path` and of its ancestors. A file that is
// missing or holds "max" sets no limit.
absl::Status LowerToCgroup(const std::string& mount, std::string path, const char* name, uint64_t& limit) {
  for (size_t end = path.size(); end != std::string::npos; end = path.rfind('/')) {
    path.resize(end);
    const std::string file = mount + path + "/" + name;
    const auto text = ReadKernelFile(file);
    if (absl::IsNotFound(text.status())) continue;
    if (!text.ok()) return text.status();
    uint64_t bytes = UINT64_MAX;
    if (!text->starts_with("max") && !absl::SimpleAtoi(*text, &bytes)) {
      return absl::FailedPreconditionError(file + ": holds no number");
    }
    limit = std::min(limit, bytes);
  }
  return absl::OkStatus();
}

absl::Status LowerToCgroups(const std::string& root, uint64_t& limit) {
  const auto cgroups = ReadKernelFile(root + "/proc/self/cgroup");
  if (!cgroups.ok()) return absl::IsNotFound(cgroups.status()) ? absl::OkStatus() : cgroups.status();
  absl::Status status;
  // A line is "0::PATH" for cgroup v2, and "N:memory:PATH" for the memory controller of v1.
  std::istringstream lines(*cgroups);
  for (std::string line; std::getline(lines, line);) {
    const std::string path = line.substr(std::min(line.find('/'), line.size()));
    if (line.starts_with("0::")) {
      // Beyond memory.high the kernel throttles the process, which stalls a member.
      for (const char* name : {"memory.max", "memory.high"}) {
        status.Update(LowerToCgroup(root + "/sys/fs/cgroup", path, name, limit));
      }
    } else if (line.contains(":memory:")) {
      status.Update(LowerToCgroup(root + "/sys/fs/cgroup/memory", path, "memory.limit_in_bytes", limit));
    }
  }
  return status;
}

// Holds the cgroups' limit at the last reading that succeeded.
std::atomic<uint64_t> cgroup_limit_bytes = 0;

constexpr uint64_t kNoCap = runtime::MemoryLimits::kNone * 2;

uint64_t PoolBytes() {
  // This leaves room for what no account counts: stacks, the log's cache, and freed memory that is too scattered for a
  // large response.
  constexpr uint64_t kUncountedBytes = 96 << 20;
  const uint64_t memory = MemoryLimit();
  return memory - std::min(kUncountedBytes, memory / 2);
}

}  // namespace

absl::Status ReadCgroupLimit(const std::string& root) {
  uint64_t limit = UINT64_MAX;
  if (const absl::Status status = LowerToCgroups(root, limit); !status.ok()) {
    return {status.code(), absl::StrCat("the memory limit is unknown: ", std::string(status.message()),
                                        ". Let the process read that file, and start it again")};
  }
  cgroup_limit_bytes = limit;
  return absl::OkStatus();
}

uint64_t MemoryLimit(const std::string& root) {
  uint64_t limit = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    if (rlimit set{}; getrlimit(resource, &set) == 0) limit = std::min<uint64_t>(limit, set.rlim_cur);
  }
  ReadCgroupLimit(root).IgnoreError();
  return std::min(limit, cgroup_limit_bytes.load());
}

void ScaleLimitsToMemory(Settings& settings) {
  settings.memory_bytes = PoolBytes();
  settings.read_memory_bytes = PoolBytes;
  settings.client_connections_max = INT32_MAX;
  settings.client_buffer_bytes_max = settings.watch_bytes_max = kNoCap;
  settings.response_bytes_max = kResponseBytesLimit;
}

int64_t MemoryForData() { return static_cast<int64_t>(UsualDataBytes(PoolBytes())); }

uint64_t DefaultCacheBytes() { return UsualCacheBytes(PoolBytes()); }

void SetDefaultQuota(Settings& settings) {
  settings.resident_quota_bytes = std::min(kEtcdQuotaBytes, MemoryForData());
  settings.quota_bytes = settings.keeps_on_disk ? kEtcdQuotaBytes : settings.resident_quota_bytes;
}

uint64_t ZooKeeperBufferBytes(const Settings& settings) {
  return settings.client_buffer_bytes_max != kNoCap ? settings.client_buffer_bytes_max : settings.memory_bytes / 3;
}

void DeriveZooKeeperLimits(Settings& settings) {
  zookeeper::Options& options = settings.zookeeper.options;
  options.buffer_bytes_max = ZooKeeperBufferBytes(settings);
  options.connections_max = settings.client_connections_max;
  options.watch_bytes_max = settings.watch_bytes_max;
  options.connection_watch_bytes_max = options.watch_bytes_max;
  // The limit on a response's size must leave room for the largest znode, but must stay below 1 GiB.
  // A response is built at once, so it may block the event loop for long only if the operator has raised the buffers.
  // The server also keeps it in proportion to the pool, whose size may change.
  const bool is_raised = settings.client_buffer_bytes_max != kNoCap;
  const uint64_t wanted = std::min<uint64_t>(
      settings.response_bytes_max, is_raised ? options.buffer_bytes_max / 4 : zookeeper::Options().response_bytes_max);
  options.response_bytes_max = std::clamp<uint64_t>(wanted, options.request_bytes_max + 1024, INT32_MAX / 2);
}

}  // namespace lockstep::server
