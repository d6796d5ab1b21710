#include "cli/operation_counts.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "sim/observer.h"

namespace lockstep::cli {
namespace {

// At most this many outcomes get their own row. The others share the row "(others)", which keeps the table readable.
constexpr size_t kRowsMax = 60;
constexpr size_t kBytesMax = 40;

class DoneOperations final : public sim::Observer {
 public:
  void OnClient(const sim::ClientEvent& event) override {
    if (event.answer == sim::Answer::kOk) ++times[OperationRow(event.words)];
  }
  void OnActivity(const sim::ActivityEvent& event) override {
    const bool returns = event.kind == sim::ActivityEvent::Kind::kCall && event.phase == sim::FaultPhase::kEnd;
    if (returns) ++times[OperationRow(event.text.substr(0, event.text.find_first_of("('", event.text.find(": "))))];
  }
  std::map<std::string, uint64_t> times;
};

bool IsPlain(std::string_view word) {
  return !word.empty() &&
         std::all_of(word.begin(), word.end(), [](char c) { return absl::ascii_isalpha(c) || c == '_'; });
}

}  // namespace

std::string OperationRow(std::string_view words) {
  const size_t colon = words.find(": ");
  const std::string_view operation = words.substr(0, colon);
  std::string row(operation.substr(0, operation.find(' ')));
  if (colon == std::string_view::npos) return row;
  std::string_view answer = words.substr(colon + 2);
  for (bool is_first = true; !answer.empty() && row.size() < kBytesMax;) {
    const std::string_view word = answer.substr(0, answer.find(' '));
    answer.remove_prefix(std::min(answer.size(), word.size() + 1));
    if (!IsPlain(word)) continue;
    absl::StrAppend(&row, std::exchange(is_first, false) ? ": " : " ", std::string(word));
  }
  return row;
}

sim::Runner OperationCounts::Counting(sim::Runner run) {
  return [this, run = std::move(run)](const sim::Scenario& scenario, sim::Choices& choices, sim::Observer*,
                                      const sim::Checks& checks) {
    DoneOperations done;
    sim::RunResult result = run(scenario, choices, &done, checks);
    const std::lock_guard<std::mutex> lock(mutex_);
    for (const auto& [name, times] : done.times) {
      const bool fits = rows_.contains(name) || rows_.size() < kRowsMax;
      CoverageRow& row = rows_[fits ? name : "(others)"];
      row.name = fits ? name : "(others)";
      row.times += times;
      ++row.seeds;
    }
    return result;
  };
}

CoverageSection OperationCounts::Section() const {
  CoverageSection section{"operations", {}};
  for (const auto& [name, row] : rows_) section.rows.push_back(row);
  return section;
}

}  // namespace lockstep::cli
