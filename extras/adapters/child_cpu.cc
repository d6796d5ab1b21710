#include "extras/adapters/child_cpu.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

namespace lockstep::sim::adapter {
namespace {

std::array<std::atomic<bool>, CPU_SETSIZE> is_cpu_taken;
thread_local int shared_cpu = -1;

}  // namespace

SharedCpu::SharedCpu() {
  if (sched_getaffinity(0, sizeof allowed_, &allowed_) != 0) return;
  // The kernel wakes a thread on an idle CPU if there is one, so this avoids those that other programs keep busy.
  std::this_thread::sleep_for(std::chrono::microseconds(1));
  const int first = std::max(0, sched_getcpu());
  for (int i = 0; i < CPU_SETSIZE && shared_cpu < 0; ++i) {
    const int cpu = (first + i) % CPU_SETSIZE;
    if (CPU_ISSET(cpu, &allowed_) && !is_cpu_taken[cpu].exchange(true)) shared_cpu = cpu;
  }
  if (shared_cpu < 0) return;
  cpu_set_t one = {};
  CPU_SET(shared_cpu, &one);
  sched_setaffinity(0, sizeof one, &one);  // A failure only makes the run slower.
}

SharedCpu::~SharedCpu() {
  if (shared_cpu < 0) return;
  sched_setaffinity(0, sizeof allowed_, &allowed_);
  is_cpu_taken[shared_cpu] = false;
  shared_cpu = -1;
}

int SharedCpu::Current() { return shared_cpu; }

void SharedCpu::Attract(int pid) {
  constexpr size_t kProcessesMax = 64;
  cpu_set_t own = {};
  if (sched_getaffinity(0, sizeof own, &own) != 0) return;
  std::vector<int> processes = {pid};
  for (size_t i = 0; i < processes.size(); ++i) {
    std::error_code error;
    std::filesystem::directory_iterator task("/proc/" + std::to_string(processes[i]) + "/task", error);
    for (; !error && task != std::filesystem::directory_iterator(); task.increment(error)) {
      sched_setaffinity(std::stoi(task->path().filename()), sizeof own, &own);
      std::ifstream children(task->path() / "children");
      for (int child = 0; processes.size() < kProcessesMax && children >> child;) processes.push_back(child);
    }
  }
}

}  // namespace lockstep::sim::adapter
