#include "cli/isolation/watchdog.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace lockstep::cli {

Watchdog::Usage Watchdog::ReadUsage() const {
  // These are positions of fields in /proc/PID/stat. They are counted from the end of the command name, because that
  // name may contain spaces.
  constexpr size_t kState = 1, kUserTicks = 12, kSystemTicks = 13, kResidentPages = 22;
  std::string line;
  std::getline(std::ifstream(absl::StrCat("/proc/", pid_, "/stat")), line, '\0');
  const std::vector<std::string> fields = absl::StrSplit(line.substr(line.rfind(')') + 1), ' ');
  uint64_t user = 0, system = 0, pages = 0;
  if (fields.size() <= kResidentPages || !absl::SimpleAtoi(fields[kUserTicks], &user) ||
      !absl::SimpleAtoi(fields[kSystemTicks], &system) || !absl::SimpleAtoi(fields[kResidentPages], &pages)) {
    return {};
  }
  return {.sleeps = fields[kState] == "S",
          .cpu_seconds = static_cast<double>(user + system) / static_cast<double>(sysconf(_SC_CLK_TCK)),
          .resident_bytes = pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE))};
}

bool Watchdog::HasStalled(uint64_t progress, double waited_seconds) {
  const Usage usage = ReadUsage();
  if (progress_ != progress) {
    progress_ = progress;
    at_progress_ = usage;
    longest_pause_seconds_ = std::max(longest_pause_seconds_, pause_seconds_);
    slept_seconds_ = pause_seconds_ = 0;
    return false;
  }
  if (usage.sleeps) slept_seconds_ += waited_seconds;
  pause_seconds_ = slept_seconds_ + usage.cpu_seconds - at_progress_.cpu_seconds;
  return pause_seconds_ > seconds_max_ || usage.resident_bytes > at_progress_.resident_bytes + growth_bytes_max_;
}

}  // namespace lockstep::cli
