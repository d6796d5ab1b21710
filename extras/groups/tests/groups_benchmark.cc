// Measures 1,000 groups on three processes: their cost when idle, their write rate, and their failover.
//
//     ./run bench groups [DIRECTORY [idle|busy|failover]... [no-recording]]
//
// docs/performance.md describes the method.
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/host/group_set_options.h"
#include "extras/groups/tests/host_process.h"

namespace lockstep::tests {
namespace {

constexpr uint64_t kGroups = 1000;
constexpr uint64_t kBusyGroups = 16;
constexpr uint64_t kInFlight = 1024;
constexpr uint64_t kCommandBytes = 256;
constexpr int kRounds = 5;
constexpr double kLoadSeconds = 2;
constexpr double kIdleSeconds = 10;

double Seconds(clockid_t clock) {
  timespec time{};
  LOCKSTEP_CHECK(clock_gettime(clock, &time) == 0);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

double NowSeconds() { return Seconds(CLOCK_MONOTONIC); }

void Sleep(double seconds) { std::this_thread::sleep_for(std::chrono::duration<double>(seconds)); }

// Returns the user and system time of each process, with all its threads.
std::vector<double> CpuSeconds(const HostProcesses& hosts) {
  std::vector<double> seconds;
  for (size_t i = 0; i < HostProcesses::kCount; ++i) {
    clockid_t clock = 0;
    LOCKSTEP_CHECK(clock_getcpuclockid(hosts.pid(i), &clock) == 0);
    seconds.push_back(Seconds(clock));
  }
  return seconds;
}

double ResidentMegabytes(pid_t pid) {
  double size = 0;
  double pages = 0;
  LOCKSTEP_CHECK(static_cast<bool>(std::ifstream(absl::StrCat("/proc/", pid, "/statm")) >> size >> pages));
  return pages * static_cast<double>(sysconf(_SC_PAGESIZE)) / 1e6;
}

ptrdiff_t CountEntries(pid_t pid, const char* directory) {
  return std::distance(std::filesystem::directory_iterator(absl::StrCat("/proc/", pid, "/", directory)), {});
}

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

const char* Verdict(bool is_reached) { return is_reached ? "reached" : "NOT REACHED"; }

// Waits until every group has a leader, and the balancer has transferred no leadership for three seconds.
void AwaitBalance(HostProcesses& hosts) {
  LOCKSTEP_CHECK(hosts.AwaitLeaders(kGroups));
  std::vector<uint64_t> previous;
  for (int i = 0; i < 60; ++i) {
    const std::vector<uint64_t> counts = hosts.CountLeaders(kGroups);
    if (counts == previous) return;
    previous = counts;
    Sleep(3);
  }
  std::printf("  the leaders are still moving\n");
}

void MeasureIdle(HostProcesses& hosts) {
  const std::vector<uint64_t> leaders = hosts.CountLeaders(kGroups);
  const std::vector<double> before = CpuSeconds(hosts);
  const double begin = NowSeconds();
  Sleep(kIdleSeconds);
  const std::vector<double> after = CpuSeconds(hosts);
  const double seconds = NowSeconds() - begin;
  double worst_percent = 0;
  double worst_megabytes = 0;
  for (size_t i = 0; i < HostProcesses::kCount; ++i) {
    const double percent = 100 * (after[i] - before[i]) / seconds;
    const double megabytes = ResidentMegabytes(hosts.pid(i));
    std::printf("  process %zu leads %zu groups: %.1f %% of a core, %.1f MB, %td threads, %td descriptors\n", i + 1,
                static_cast<size_t>(leaders[i]), percent, megabytes, CountEntries(hosts.pid(i), "task"),
                CountEntries(hosts.pid(i), "fd"));
    worst_percent = std::max(worst_percent, percent);
    worst_megabytes = std::max(worst_megabytes, megabytes);
  }
  std::printf("idle: at most %.1f %% of a core; target 5 %%: %s\n", worst_percent, Verdict(worst_percent <= 5));
  std::printf("idle: at most %.1f MB resident; target 64 MB: %s\n", worst_megabytes, Verdict(worst_megabytes <= 64));
}

struct Rate {
  double per_second = 0;
  double cpu_micros = 0;  // Holds the CPU time per command, summed over all three processes.
};

Rate RunLoad(HostProcesses& hosts, uint64_t groups) {
  LOCKSTEP_CHECK(hosts.AwaitLeaders(groups));
  const std::vector<double> before = CpuSeconds(hosts);
  double done = 0;
  for (const std::string& response :
       hosts.Ask(absl::StrCat("load ", groups, " ", kInFlight / groups, " ", kCommandBytes, " ", kLoadSeconds))) {
    double commands = 0;
    double failed = 0;
    std::istringstream(response) >> commands >> failed;
    if (failed > 0) std::printf("  %.0f commands failed, and were not replaced\n", failed);
    done += commands;
  }
  const std::vector<double> after = CpuSeconds(hosts);
  double cpu = 0;
  for (size_t i = 0; i < after.size(); ++i) cpu += after[i] - before[i];
  return {.per_second = done / kLoadSeconds, .cpu_micros = 1e6 * cpu / done};
}

// Writes until the log reuses its segments, which begins after the first snapshots. Before that, writes are slower
// because each new segment is filled with zeros.
void WarmUp(HostProcesses& hosts, uint64_t groups) {
  constexpr double kCommands = 2'000'000;
  constexpr int kLoadsMax = 20;
  double done = 0;
  for (int i = 0; i < kLoadsMax && done < kCommands; ++i) done += RunLoad(hosts, groups).per_second * kLoadSeconds;
}

// Measures the write rate of a single-group node, and of a multi-group node with one and with many busy groups. The
// three measurements alternate, so that a change in the computer's speed affects all of them.
void MeasureBusy(HostProcesses& hosts, const HostPlan& plan) {
  HostProcesses single({.directory = plan.directory + "/single", .is_single_node = true, .records = plan.records});
  std::vector<double> rates;
  std::vector<double> to_node;
  std::vector<double> to_one;
  WarmUp(single, 1);
  WarmUp(hosts, kBusyGroups);
  for (int round = 0; round < kRounds; ++round) {
    const Rate node = RunLoad(single, 1);
    const Rate one = RunLoad(hosts, 1);
    const Rate many = RunLoad(hosts, kBusyGroups);
    std::printf(
        "  commands/s (CPU us each): a Node %.0f (%.1f); 1 busy group %.0f (%.1f); 16 busy groups %.0f (%.1f)\n",
        node.per_second, node.cpu_micros, one.per_second, one.cpu_micros, many.per_second, many.cpu_micros);
    rates.push_back(many.per_second);
    to_node.push_back(100 * many.per_second / node.per_second);
    to_one.push_back(100 * many.per_second / one.per_second);
  }
  std::printf("busy: %.0f commands/s, %.0f %% of a Node's rate and %.0f %% of one busy group's; target 80 %%: %s\n",
              Median(rates), Median(to_node), Median(to_one), Verdict(std::min(Median(to_node), Median(to_one)) >= 80));
}

void MeasureFailover(HostProcesses& hosts) {
  const double timeout = static_cast<double>(runtime::ReplicaOptions().driver.election_timeout_micros) / 1e6;
  double worst = 0;
  for (size_t victim = 0; victim < HostProcesses::kCount; ++victim) {
    const uint64_t led = hosts.CountLeaders(kGroups)[victim];
    const double killed = NowSeconds();
    hosts.Kill(victim);
    LOCKSTEP_CHECK(hosts.AwaitLeaders(kGroups));
    const double elected = NowSeconds();
    hosts.Start(victim);
    const double started = NowSeconds();
    AwaitBalance(hosts);
    std::printf(
        "  process %zu led %zu groups: all have a leader after %.2f s; its restart takes %.2f s, balancing %.0f s\n",
        victim + 1, static_cast<size_t>(led), elected - killed, started - elected, NowSeconds() - started);
    worst = std::max(worst, (elected - killed) / timeout);
  }
  std::printf("failover: at most %.2f election timeouts of %.0f ms; target 3: %s\n", worst, timeout * 1e3,
              Verdict(worst <= 3));
}

int Main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);
  setvbuf(stdout, nullptr, _IOLBF, 0);
  const std::string parent = argc > 1 ? argv[1] : std::filesystem::temp_directory_path().string();
  std::set<std::string> parts(argv + std::min(argc, 2), argv + argc);
  const HostPlan plan{.directory = absl::StrCat(parent, "/lockstep-bench-groups-", getpid()),
                      .records = parts.erase("no-recording") == 0};
  const std::set<std::string> all = {"idle", "busy", "failover"};
  if (parts.empty()) parts = all;
  if (!std::ranges::includes(all, parts) || !std::filesystem::is_directory(parent)) {
    std::fprintf(stderr, "usage: ./run bench groups [DIRECTORY [idle|busy|failover]... [no-recording]]\n");
    return 2;
  }
  std::printf("%zu groups on three processes, loopback, %u cores, files in %s, recording %s\n",
              static_cast<size_t>(kGroups), std::thread::hardware_concurrency(), plan.directory.c_str(),
              plan.records ? "on" : "off");
  HostProcesses hosts(plan);
  const double begin = NowSeconds();
  hosts.Ask(absl::StrCat("create ", kGroups));
  LOCKSTEP_CHECK(hosts.AwaitLeaders(kGroups));
  std::printf("  all are created and have a leader after %.1f s\n", NowSeconds() - begin);
  AwaitBalance(hosts);
  if (parts.contains("idle")) MeasureIdle(hosts);
  if (parts.contains("busy")) MeasureBusy(hosts, plan);
  if (parts.contains("failover")) MeasureFailover(hosts);
  return 0;
}

}  // namespace
}  // namespace lockstep::tests

int main(int argc, char** argv) {
  lockstep::tests::RunHostIfChild(argc, argv);
  return lockstep::tests::Main(argc, argv);
}
