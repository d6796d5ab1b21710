#include "sim/first_difference.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/observer.h"

namespace lockstep::sim {
namespace {

constexpr int kRepetitionsMax = 8;
constexpr size_t kActivitiesMax = 1'000'000;

struct Transcript final : Observer {
  void OnActivity(const ActivityEvent& event) override {
    if (lines.size() == kActivitiesMax) return;
    lines.push_back(absl::StrCat(event.time_micros / 1000, ".", absl::Dec(event.time_micros % 1000, absl::kZeroPad3),
                                 " ms [", std::string(event.lane), "] ", std::string(event.text)));
  }

  std::vector<std::string> lines;
};

}  // namespace

std::string FindFirstDifference(const Runner& run, const Scenario& scenario, uint64_t seed, const Checks& checks) {
  const auto transcribe = [&] {
    Transcript transcript;
    Choices choices = Choices::Seeded(seed);
    run(scenario, choices, &transcript, checks);
    transcript.lines.emplace_back("the end");
    return transcript.lines;
  };
  const std::vector<std::string> first = transcribe();
  for (int repetition = 0; repetition < kRepetitionsMax; ++repetition) {
    const std::vector<std::string> second = transcribe();
    if (const auto [one, other] = std::ranges::mismatch(first, second); one != first.end())
      return absl::StrCat("\nThey first differ here:\n  one:   ", *one, "\n  other: ", *other);
  }
  return "";
}

}  // namespace lockstep::sim
