// `./run bench versus` compares this checker with another one on histories that are hard in different ways.
//
// $OTHER_CHECKER names a program, such as a small wrapper around Porcupine, that checks the NDJSON history file
// (format/FORMATS.md) named by its argument. The time reported for that program is the run time of its process, minus
// its run time on an empty history.

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/output.h"
#include "spec/linearizability/format/write.h"
#include "spec/linearizability/testing/random_history.h"

namespace lockstep::linearizability {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int kHistories = 48;
constexpr int kSecondsMax = 60;

double MillisSince(Clock::time_point begin) {
  return std::chrono::duration<double, std::milli>(Clock::now() - begin).count();
}

HistoryShape ShapeOf(uint64_t seed) {
  constexpr uint32_t kOperations[] = {200, 1000, 3000};
  constexpr uint32_t kProcesses[] = {3, 5, 10};
  constexpr uint32_t kValues[] = {2, 5};
  constexpr uint32_t kUnknown[] = {0, 2, 10, 40};
  return {.operations = kOperations[seed % 3],
          .processes = kProcesses[seed / 3 % 3],
          .values = kValues[seed / 9 % 2],
          .cas_percent = 30,
          .unknown_percent = kUnknown[seed / 2 % 4],
          .lies_percent = seed % 4 == 3 ? 1u : 0u};
}

// Returns the other program's run time on the file in milliseconds. The program is stopped after kSecondsMax.
double RunOther(const std::string& program, const std::string& file) {
  const auto begin = Clock::now();
  const std::string command = absl::StrCat("timeout ", kSecondsMax, " ", program, " '", file, "' >/dev/null 2>&1");
  if (std::system(command.c_str()) == -1) std::perror(program.c_str());
  return MillisSince(begin);
}

int Compare(const std::string& program) {
  const std::string folder = std::filesystem::temp_directory_path() / absl::StrCat("lockstep-versus-", getpid());
  std::filesystem::create_directories(folder);
  const std::string file = folder + "/history.ndjson";
  format::HistoryFile history;
  const auto write = [&] { return format::WriteFile(file, format::WriteNdjson(history)); };
  if (const absl::Status status = write(); !status.ok()) {
    std::fprintf(stderr, "%s\n", status.ToString().c_str());
    return 1;
  }
  const double start = std::min(RunOther(program, file), RunOther(program, file));

  std::printf("operations  clients  values  unknown  verdict             ours, ms   theirs, ms   theirs / ours\n");
  int slower = 0;
  for (uint64_t seed = 0; seed < kHistories; ++seed) {
    const HistoryShape shape = ShapeOf(seed);
    history.history = MakeHistory(shape, FromSeed(seed)).history;
    if (!write().ok()) return 1;
    const auto begin = Clock::now();
    const auto result = Check(history.history, {.want_minimal_conflict = false});
    const double ours = MillisSince(begin);
    const double theirs = std::max(0.0, RunOther(program, file) - start);
    std::printf("%s\n", absl::StrFormat("%10d  %7d  %6d  %6d%%  %-18s  %8.2f  %11.2f  %14.1f", shape.operations,
                                        shape.processes, shape.values, shape.unknown_percent,
                                        result.ok() ? Describe(*result) : "malformed", ours, theirs, theirs / ours)
                            .c_str());
    slower += ours > theirs + start;
  }
  std::filesystem::remove_all(folder);
  std::printf("slower than the other checker including its startup (%.1f ms): %d of %d histories\n", start, slower,
              kHistories);
  return slower == 0 ? 0 : 1;
}

}  // namespace
}  // namespace lockstep::linearizability

int main() {
  const char* program = std::getenv("OTHER_CHECKER");
  if (program == nullptr) {
    std::fprintf(stderr,
                 "bench versus: set OTHER_CHECKER to a program that checks the NDJSON history file in its argument\n");
    return 2;
  }
  return lockstep::linearizability::Compare(program);
}
