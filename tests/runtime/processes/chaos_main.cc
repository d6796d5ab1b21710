// ./run chaos [--planted=ID] [--minutes=M] [--seed=N] [--folder=FOLDER]: three real processes under load and faults,
// then a verdict.
#include <signal.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <string>
#include <string_view>

#include "tests/runtime/processes/chaos.h"
#include "tests/runtime/processes/replica.h"

namespace lockstep::tests {
namespace {

constexpr const char* kUsage =
    "usage: ./run chaos [--planted=ID] [--minutes=2] [--seed=N] [--folder=DIR]\n\n"
    "Runs three real processes under load, injects faults, and checks that the clients' history is linearizable.\n\n"
    "  --planted=ID      inject a bug from tests/mutants into the core, to see which property it violates;\n"
    "                    only with ./run, and as the first argument\n"
    "  --minutes=M       the duration of the run (default: 2)\n"
    "  --seed=N          inject the same faults as the earlier run that printed this seed\n"
    "  --folder=DIR      the directory for the nodes' data and the history (default: in the temporary directory)\n\n"
    "Exit status: 0 success; 1 a check failed; 2 invalid arguments.\n";

int Usage() {
  std::fputs(kUsage, stderr);
  return 2;
}

// A run replaces the files of the previous run in `folder`, which a marker file identifies. Returns false if they are
// somebody else's.
bool ClaimFolder(const std::filesystem::path& folder) {
  const std::filesystem::path marker = folder / ".lockstep-chaos";
  for (const char* name : {"nodes", "history.ndjson"}) {
    if (exists(marker) || !exists(symlink_status(folder / name))) continue;
    std::fprintf(stderr, "chaos: %s would be overwritten: move it away, or choose another --folder\n",
                 (folder / name).c_str());
    return false;
  }
  create_directories(folder);
  const std::ofstream created(marker);
  return true;
}

// Runs the nodes again from what they recorded, and prints what that shows. True: all was as it should be.
bool TellReplay(const std::string& folder) {
  const std::string before = folder + kBeforeTheLoss;
  if (std::filesystem::exists(before) && !TellReplay(before)) return false;
  const auto replay = ReplayNodes(folder);
  if (!replay.ok()) {
    std::printf("FAILED: %s\n", replay.status().ToString().c_str());
    return false;
  }
  std::printf(
      "%s%llu steps run again from the recordings, %.0f times as fast as they were; %llu differed, %llu broke a "
      "property; ./run replay %s/[123]\n",
      replay->text.c_str(), static_cast<unsigned long long>(replay->steps),
      replay->recorded_seconds / replay->replayed_seconds, static_cast<unsigned long long>(replay->differences),
      static_cast<unsigned long long>(replay->violations), folder.c_str());
  return replay->good();
}

int Main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);
  setvbuf(stdout, nullptr, _IOLBF, 0);
  double minutes = 2;
  ChaosPlan plan;
  plan.seed = std::random_device()();  // Other faults each time.
  plan.program = std::filesystem::read_symlink("/proc/self/exe").string();
  plan.talks = true;
  std::string folder = (std::filesystem::temp_directory_path() / "lockstep_chaos").string();
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    const size_t equals = argument.find('=');
    const std::string value(equals == std::string_view::npos ? "" : argument.substr(equals + 1));
    if (argument == "--help") return std::fputs(kUsage, stdout), 0;
    if (argument.starts_with("--minutes=")) {
      minutes = std::atof(value.c_str());
    } else if (argument.starts_with("--seed=")) {
      plan.seed = std::strtoull(value.c_str(), nullptr, 10);
    } else if (argument.starts_with("--folder=")) {
      folder = value;
    } else {
      return Usage();
    }
  }
  if (minutes <= 0) return Usage();
  std::printf("--seed=%llu draws these faults again\n", static_cast<unsigned long long>(plan.seed));
  if (!ClaimFolder(folder)) return 2;
  plan.seconds = 60 * minutes;
  plan.folder = folder + "/nodes";
  plan.history = folder + "/history.ndjson";
  const auto report = RunChaos(plan);
  if (!report.ok()) {
    std::printf("FAILED: %s; the nodes' files are in %s, the history in %s\n", report.status().ToString().c_str(),
                plan.folder.c_str(), plan.history.c_str());
    // Why may stand there.
    TellReplay(plan.folder);
    return 1;
  }
  for (const auto& [fault, count] : report->faults) std::printf("%-12s %4d times\n", fault.c_str(), count);
  std::printf("%llu writes acknowledged, %llu reads, %llu operations refused, %llu of unknown outcome\n",
              static_cast<unsigned long long>(report->acknowledged), static_cast<unsigned long long>(report->reads),
              static_cast<unsigned long long>(report->failed), static_cast<unsigned long long>(report->unknown));
  std::printf("%.1f s without an acknowledged write, at most, while two nodes could have taken it\n",
              report->longest_pause_seconds);
  const auto verdict = CheckHistory(plan.history);
  if (!verdict.ok()) {
    std::printf("FAILED: %s\n", verdict.status().ToString().c_str());
    return 1;
  }
  const bool replays = TellReplay(plan.folder);
  const bool good =
      verdict->linearizable && report->lost == 0 && report->longest_pause_seconds <= kPauseSecondsMax && replays;
  std::printf("%s: %zu operations: %s%llu acknowledged writes lost; ./run check %s\n", good ? "PASSED" : "FAILED",
              verdict->operations, verdict->text.c_str(), static_cast<unsigned long long>(report->lost),
              plan.history.c_str());
  return good ? 0 : 1;
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == "replica") return lockstep::tests::RunReplica(argc - 2, argv + 2);
  return lockstep::tests::Main(argc, argv);
}
