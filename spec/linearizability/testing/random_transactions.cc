#include "spec/linearizability/testing/random_transactions.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace lockstep::linearizability {
namespace {

class Database {
 public:
  Database(const TransactionShape& shape, const Choose& choose)
      : shape_(shape), choose_(choose), active_(shape.keys), keys_(shape.keys), processes_(shape.processes) {
    std::iota(active_.begin(), active_.end(), 0u);
    for (Process& process : processes_) process.number = next_process_++;
  }

  std::string Run() && {
    for (uint32_t begun = 0, ended = 0; ended < shape_.transactions;) {
      Process& process = processes_[choose_(shape_.processes)];
      if (process.steps.empty()) {
        if (begun == shape_.transactions) continue;
        ++begun;
        Invoke(process);
      } else if (process.completion.empty()) {
        Execute(process);
      } else {
        text_ += std::exchange(process.completion, "");
        process.steps.clear();
        ++ended;
      }
    }
    return std::move(text_);
  }

 private:
  struct Step {
    uint32_t key;
    uint32_t value;  // A step with the value 0 is a read.
  };
  struct Process {
    uint32_t number = 0;
    uint32_t commits_at_start = 0;
    std::vector<Step> steps;
    std::string completion;
  };
  struct Version {
    uint32_t commit, value;
  };
  struct KeyState {
    uint32_t issued = 0;
    std::vector<Version> versions;
  };

  bool Chance(uint32_t percent) const { return percent != 0 && choose_(100) < percent; }
  uint32_t StaleCommit() const { return commits_ - std::min(commits_, 1 + choose_(3)); }
  std::string Text(const Step& step, const std::string& result) const {
    if (step.value == 0) return absl::StrCat("[:r ", step.key, " ", result, "]");
    return absl::StrCat(shape_.lists ? "[:append " : "[:w ", step.key, " ", step.value, "]");
  }
  static std::string Event(const Process& process, const char* type, const std::string& steps) {
    return absl::StrCat("{:process ", process.number, " :type :", type, " :f :txn :value [", steps, "]}\n");
  }

  void Invoke(Process& process) {
    std::string steps;
    for (uint32_t count = 1 + choose_(shape_.steps_max); count > 0; --count) {
      uint32_t& key = active_[choose_(shape_.keys)];
      process.steps.push_back({key, choose_(2) == 0 ? 0 : ++keys_[key].issued});
      steps += Text(process.steps.back(), "nil");
      if (keys_[key].issued < shape_.writes_per_key) continue;
      key = static_cast<uint32_t>(keys_.size());
      keys_.emplace_back();
    }
    process.commits_at_start = commits_;
    text_ += Event(process, "invoke", steps);
  }

  void Garble(uint32_t key, std::vector<uint32_t>& seen) const {
    const uint32_t at = choose_(static_cast<uint32_t>(seen.size()) + 1);
    if (at == seen.size()) {
      seen.push_back(1 + choose_(keys_[key].issued + 1));
    } else if (choose_(2) == 0) {
      seen.erase(seen.begin() + at);
    } else {
      std::swap(seen[at], seen.back());
    }
  }

  void Execute(Process& process) {
    const uint32_t latest = shape_.snapshot_isolation ? process.commits_at_start : commits_;
    const uint32_t snapshot = Chance(shape_.stale_snapshot_percent) ? StaleCommit() : latest;
    std::map<uint32_t, std::vector<uint32_t>> written;
    std::string steps;
    for (const Step& step : process.steps) {
      std::vector<uint32_t>& own = written[step.key];
      if (step.value != 0) own.push_back(step.value);
      const uint32_t visible = Chance(shape_.stale_read_percent) ? StaleCommit() : snapshot;
      std::vector<uint32_t> seen;
      for (const Version& version : keys_[step.key].versions) {
        if (step.value == 0 && version.commit <= visible) seen.push_back(version.value);
      }
      seen.insert(seen.end(), own.begin(), own.end());
      if (Chance(shape_.garbled_percent)) Garble(step.key, seen);
      steps += Text(step, seen.empty()   ? "nil"
                          : shape_.lists ? "[" + absl::StrJoin(seen, " ") + "]"
                                         : absl::StrCat(seen.back()));
    }
    if (shape_.snapshot_isolation && std::ranges::any_of(process.steps, [&](const Step& step) {
          const std::vector<Version>& versions = keys_[step.key].versions;
          return step.value != 0 && !versions.empty() && versions.back().commit > snapshot;
        })) {
      process.completion = Event(process, "fail", steps);
      return;
    }
    const bool is_unknown = Chance(shape_.unknown_percent);
    process.completion = Event(process, is_unknown ? "info" : Chance(shape_.dirty_percent) ? "fail" : "ok", steps);
    if (is_unknown) process.number = next_process_++;
    if (is_unknown && choose_(2) == 0) return;
    ++commits_;
    for (auto& [key, values] : written) {
      if (!values.empty() && Chance(shape_.torn_percent)) Garble(key, values);
      for (const uint32_t value : values) keys_[key].versions.push_back({commits_, value});
    }
  }

  const TransactionShape& shape_;
  const Choose& choose_;
  std::vector<uint32_t> active_;
  std::vector<KeyState> keys_;
  std::vector<Process> processes_;
  uint32_t next_process_ = 0;
  uint32_t commits_ = 0;
  std::string text_;
};

}  // namespace

std::string MakeTransactions(const TransactionShape& shape, const Choose& choose) {
  return Database(shape, choose).Run();
}

}  // namespace lockstep::linearizability
