// ./run bench objects: writes objects to three server processes, and reads them back. docs/performance.md describes the
// method.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <future>
#include <mutex>
#include <numeric>
#include <random>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "examples/filestore/arguments.h"
#include "extras/groups/tests/filestore/benchmark_servers.h"
#include "lockstep/client.h"
#include "lockstep/objects.h"

namespace lockstep::tests {
namespace {

constexpr char kUsage[] = R"(usage: ./run bench objects [FLAG...] [large] [small]

  --directory=PATH   the disk to measure; the data goes into a new subdirectory, which is removed (default: .)
  --groups=N         the number of object groups (default: 1)
  --mib=N            the total size of the large objects (default: 1024)
  --streams=N        the number of large objects in transfer at once (default: 2)
  --chunk-kib=N      the size of their chunks (default: 1024)
  --window=N         the number of chunks in flight in each stream (default: 8)
  --objects=N        the number of small objects (default: 100000)
  --in-flight=N      the number of small objects in transfer at once (default: 1024)
)";
constexpr uint64_t kMiB = 1 << 20;

struct Settings {
  std::string directory;
  uint64_t groups = 0;
  uint64_t large_bytes = 0;
  uint64_t streams = 0;
  ObjectClientOptions client;
  uint64_t small_objects = 0;
  uint64_t in_flight = 0;
};

volatile std::sig_atomic_t interrupted = 0;

absl::Status CheckInterrupt() { return interrupted != 0 ? absl::CancelledError("interrupted") : absl::OkStatus(); }

// Returns the `count` bytes (at most 2 MiB) at `offset` of the object `number`. They are incompressible.
std::string_view Contents(uint64_t number, uint64_t offset, size_t count) {
  constexpr size_t kPeriod = 2 * kMiB + 17;
  static const std::string pattern = [] {
    std::mt19937_64 random(1);
    std::string period(kPeriod, '\0');
    for (char& byte : period) byte = static_cast<char>(random());
    return period + period;
  }();
  return std::string_view(pattern).substr((number * 7919 + offset) % kPeriod, count);
}

template <typename Work>
double Seconds(Work work) {
  const auto start = std::chrono::steady_clock::now();
  work();
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

// Calls `work` for each number below `count`, on `threads` threads.
void InParallel(uint64_t threads, uint64_t count, const std::function<void(uint64_t)>& work) {
  std::atomic<uint64_t> next = 0;
  std::vector<std::future<void>> running;
  running.reserve(threads);
  for (uint64_t i = 0; i < threads; ++i) {
    running.push_back(std::async(std::launch::async, [&] {
      for (uint64_t number = next++; number < count; number = next++) work(number);
    }));
  }
  for (std::future<void>& thread : running) thread.get();
}

// Runs `count` asynchronous operations, with `window` of them in flight. Each completion starts the next.
void InWindow(uint64_t window, uint64_t count,
              const std::function<void(uint64_t, std::function<void(absl::Status)>)>& start) {
  std::mutex mutex;
  std::condition_variable idle;
  uint64_t next = 0;
  uint64_t chains = window;
  absl::Status failure;
  std::function<void(absl::Status)> advance = [&](const absl::Status& status) {
    std::unique_lock lock(mutex);
    failure.Update(status.ok() ? CheckInterrupt() : status);
    if (next == count || !failure.ok()) {
      if (--chains == 0) idle.notify_one();
      return;
    }
    const uint64_t number = next++;
    lock.unlock();
    start(number, std::ref(advance));
  };
  for (uint64_t i = 0; i < window; ++i) advance(absl::OkStatus());
  std::unique_lock lock(mutex);
  idle.wait(lock, [&] { return chains == 0; });
  Require(failure);
}

class ScratchDirectory {
 public:
  ScratchDirectory(const std::string& parent, uint64_t bytes) : path_(parent + "/objects-benchmark-XXXXXX") {
    const uint64_t needed = kServers * bytes + 1024 * kMiB;
    if (std::filesystem::space(parent).available < needed) {
      throw std::runtime_error(absl::StrCat(parent, " needs ", needed / kMiB, " MiB of free space"));
    }
    if (mkdtemp(path_.data()) == nullptr) throw std::system_error(errno, std::generic_category(), parent);
  }
  // Deletes the directory and syncs the file system, so that the deletion's I/O does not disturb the next measurement.
  ~ScratchDirectory() {
    std::error_code ignored;
    const int fd = open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    std::filesystem::remove_all(path_, ignored);
    syncfs(fd);
    close(fd);
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// Measures the disk's baseline: three threads append to new files, and sync after every `sync_bytes` bytes. Returns
// the bytes per second of one thread.
double MeasurePlainWriters(const Settings& settings, uint64_t sync_bytes) {
  const ScratchDirectory directory(settings.directory, settings.large_bytes);
  const auto append = [&](uint64_t writer) {
    const int fd = open(absl::StrCat(directory.path(), "/", writer).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    for (uint64_t written = kMiB; written <= settings.large_bytes; written += kMiB) {
      Require(CheckInterrupt());
      const bool syncs = written % sync_bytes == 0 || written == settings.large_bytes;
      if (write(fd, Contents(writer, written, kMiB).data(), kMiB) != kMiB || (syncs && fdatasync(fd) != 0)) {
        throw std::system_error(errno, std::generic_category(), directory.path());
      }
      // Evict synced data from the page cache, as the servers do. Otherwise these baseline writers would be slowed
      // down by a growing page cache.
      if (syncs) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    }
    close(fd);
  };
  return static_cast<double>(settings.large_bytes) / Seconds([&] { InParallel(kServers, kServers, append); });
}

// Each workload runs on a new cluster, so that the peak memory reflects only that workload.
class Run {
 public:
  Run(const Settings& settings, std::vector<uint64_t> sizes)
      : groups_(settings.groups),
        sizes_(std::move(sizes)),
        bytes_(std::reduce(sizes_.begin(), sizes_.end())),
        directory_(settings.directory, 2 * bytes_),
        servers_(directory_.path(), groups_),
        client_(servers_.client_addresses(), {.window = 1024, .default_timeout = std::chrono::minutes(1)}),
        objects_(client_, settings.client) {
    // An empty put to each group opens the client's sessions before the measurement.
    for (uint64_t number = 0; number < groups_; ++number) Require(objects_.Put(Group(number), "first", "").status);
  }

  void PutStream(uint64_t number) const {
    uint64_t offset = 0;
    const auto source = [&](std::span<char> buffer) -> absl::StatusOr<size_t> {
      if (interrupted != 0) return CheckInterrupt();
      const size_t count = std::min<uint64_t>(buffer.size(), sizes_[number] - offset);
      return Contents(number, std::exchange(offset, offset + count), count).copy(buffer.data(), count);
    };
    Require(objects_.Put(Group(number), Key(number), source).status);
  }

  void GetStream(uint64_t number) const {
    uint64_t offset = 0;
    const auto sink = [&](std::string_view bytes) {
      const uint64_t start = std::exchange(offset, offset + bytes.size());
      return bytes == Contents(number, start, bytes.size()) ? CheckInterrupt() : Differs(number);
    };
    Require(objects_.Get(Group(number), Key(number), {}, sink).status());
    if (offset != sizes_[number]) Require(Differs(number));
  }

  void PutSmall(uint64_t number, std::function<void(absl::Status)> done) const {
    objects_.PutAsync(Group(number), Key(number), std::string(Contents(number, 0, sizes_[number])),
                      [done = std::move(done)](const ObjectWriteResult& result) { done(result.status); });
  }

  void GetSmall(uint64_t number, std::function<void(absl::Status)> done) const {
    objects_.GetAsync(Group(number), Key(number), {}, [=, this](const absl::StatusOr<std::string>& bytes) {
      done(bytes.ok() && *bytes != Contents(number, 0, sizes_[number]) ? Differs(number) : bytes.status());
    });
  }

  // Runs `work`, which transfers all objects. Prints its throughput, and each process's CPU time, peak memory and
  // write amplification. Returns the bytes per second.
  double Measure(const char* name, const std::function<void()>& work) {
    const std::vector<ProcessUsage> before = MeasureAll();
    const double seconds = Seconds([&] { work(), servers_.WaitForAllReplicas(); });
    const std::vector<ProcessUsage> after = MeasureAll();
    const auto bytes = static_cast<double>(bytes_);
    std::printf("%s %zu objects, %.0f MB: %.2f s, %.0f MB/s, %.0f objects/s\n", name, sizes_.size(), bytes / 1e6,
                seconds, bytes / seconds / 1e6, static_cast<double>(sizes_.size()) / seconds);
    for (size_t i = 0; i < after.size(); ++i) {
      std::printf("  %-8s  CPU %5.2f s  peak memory %4.0f MB  %.3f bytes written per byte\n",
                  i < kServers ? absl::StrCat("server ", i + 1).c_str() : "client",
                  after[i].cpu_seconds - before[i].cpu_seconds, static_cast<double>(after[i].peak_resident_bytes) / 1e6,
                  static_cast<double>(after[i].written_bytes - before[i].written_bytes) / bytes);
    }
    return bytes / seconds;
  }

 private:
  static std::string Key(uint64_t number) { return absl::StrCat("object/", number * 2654435761 % (uint64_t{1} << 32)); }
  static absl::Status Differs(uint64_t number) { return absl::DataLossError(Key(number) + " has other contents"); }
  uint64_t Group(uint64_t number) const { return 1 + number % groups_; }

  std::vector<ProcessUsage> MeasureAll() const {
    std::vector<ProcessUsage> usage = servers_.Measure();
    usage.push_back(MeasureProcess(getpid()));
    return usage;
  }

  const uint64_t groups_;
  const std::vector<uint64_t> sizes_;
  const uint64_t bytes_;
  const ScratchDirectory directory_;
  Servers servers_;
  Client client_;
  const ObjectClient objects_;
};

void MeasureLargeObjects(const Settings& settings) {
  double best_plain = 0;
  for (const uint64_t mib : {1, 8}) {
    const double rate = MeasurePlainWriters(settings, mib * kMiB);
    std::printf("three plain appending writers, a sync every %d MiB: %.0f MB/s each\n", static_cast<int>(mib),
                rate / 1e6);
    best_plain = std::max(best_plain, rate);
  }
  std::vector<uint64_t> sizes;  // The sizes cycle through 1, 2, 4, ... 128 MiB.
  for (uint64_t left = settings.large_bytes; left > 0; left -= sizes.back()) {
    sizes.push_back(std::min(left, kMiB << (sizes.size() % 8)));
  }
  Run run(settings, sizes);
  const double rate = run.Measure(
      "put", [&] { InParallel(settings.streams, sizes.size(), [&](uint64_t number) { run.PutStream(number); }); });
  std::printf("  this is %.0f %% of the faster plain writers\n", 100 * rate / best_plain);
  run.Measure("get",
              [&] { InParallel(settings.streams, sizes.size(), [&](uint64_t number) { run.GetStream(number); }); });
}

void MeasureSmallObjects(const Settings& settings) {
  std::mt19937_64 random(1);
  std::vector<uint64_t> sizes(settings.small_objects);
  for (uint64_t& size : sizes) size = 100 + random() % 9901;
  Run run(settings, sizes);
  run.Measure("put", [&] { InWindow(settings.in_flight, sizes.size(), std::bind_front(&Run::PutSmall, &run)); });
  run.Measure("get", [&] { InWindow(settings.in_flight, sizes.size(), std::bind_front(&Run::GetSmall, &run)); });
}

int Main(filestore::Arguments arguments) {
  const std::vector<std::string>& words = arguments.positional();
  if (!words.empty() && words[0] == "serve") return Serve(words), 0;
  if (arguments.Text("--help").has_value()) return std::fputs(kUsage, stdout), 0;
  const Settings settings{.directory = arguments.Text("--directory").value_or("."),
                          .groups = arguments.Number("--groups", 1, 1, 1000),
                          .large_bytes = arguments.Number("--mib", 1024, 1, 1 << 20) * kMiB,
                          .streams = arguments.Number("--streams", 2, 1, 64),
                          .client = {.chunk_bytes = arguments.Number("--chunk-kib", 1024, 1, 2048) << 10,
                                     .window_chunks = arguments.Number("--window", 8, 1, 1024)},
                          .small_objects = arguments.Number("--objects", 100'000, 1, 4'000'000),
                          .in_flight = arguments.Number("--in-flight", 1024, 1, 20'000)};
  const auto large = std::ranges::count(words, "large");
  const auto small = std::ranges::count(words, "small");
  if (const absl::Status flags = arguments.Check(); !flags.ok() || large + small != std::ssize(words)) {
    std::fprintf(stderr, "%s\n%s", flags.ok() ? "unknown workload" : std::string(flags.message()).c_str(), kUsage);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  if (large > 0 || words.empty()) MeasureLargeObjects(settings);
  if (small > 0 || words.empty()) MeasureSmallObjects(settings);
  return 0;
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  // On Ctrl-C the transfers end cleanly, so that the data is removed. The servers run until then.
  for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { lockstep::tests::interrupted = 1; });
  std::signal(SIGPIPE, SIG_IGN);
  try {
    return lockstep::tests::Main({argc, argv});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "objects benchmark: %s\n", error.what());
    return 1;
  }
}
