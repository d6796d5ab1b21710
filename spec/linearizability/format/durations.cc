#include "spec/linearizability/format/durations.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/format/event.h"
#include "spec/linearizability/format/reading_table.h"

namespace lockstep::linearizability::format {
namespace {

using Sample = Durations::Sample;

// Pace compares the durations with the times between the starts.
class Pace {
 public:
  // Requires: `samples` are sorted by client and start, and there is one.
  explicit Pace(const std::vector<Sample>& samples) {
    std::vector<long double> durations;
    durations.reserve(samples.size());
    for (size_t i = 0; i < samples.size(); ++i) {
      const Sample& sample = samples[i];
      durations.push_back(sample.duration);
      if (i + 1 < samples.size() && sample.client && sample.client == samples[i + 1].client &&
          samples[i + 1].begin > sample.begin)
        shares_.push_back(sample.duration / (samples[i + 1].begin - sample.begin));
    }
    std::ranges::sort(durations);
    std::ranges::sort(shares_);
    longest_ = durations.back();
    const auto [earliest, latest] = std::ranges::minmax(samples, {}, &Sample::begin);
    if (latest.begin == earliest.begin) return;
    const auto gaps = static_cast<long double>(samples.size() - 1);
    const long double gap = (latest.begin - earliest.begin) / gaps;
    load_ = has_clients() ? shares_.back() : longest_ / gap;
    // Without clients, a typical operation may overlap all others, or a hundred of them.
    crowding_ = has_clients() ? load_ : durations[(durations.size() - 1) / 2] / gap / std::min(gaps, 100.0L);
  }

  bool has_clients() const { return !shares_.empty(); }
  long double longest() const { return longest_; }
  // Rounded times may overlap a little.
  bool LeavesGaps(double scale) const { return load_ * scale <= 2; }
  bool Fits(double scale) const { return load_ * scale > 2e-4 && crowding_ * scale <= 2; }
  // Returns true if most operations end just before their client's next one, which is hardly a coincidence.
  bool IsTight(double scale) const {
    return shares_.size() >= 4 && shares_[(shares_.size() - 1) / 2] * scale >= 0.8 && load_ * scale <= 1.001;
  }

 private:
  std::vector<long double> shares_;  // Each is the ratio of a duration to the time until its client's next start.
  long double longest_ = 0, load_ = 0, crowding_ = 0;
};

// Returns the unit in which `time` falls between 2001 and 2096, or 0.
double UnitSince1970(long double time) {
  for (const double unit : {1.0, 1e3, 1e6, 1e9}) {
    if (time * unit > 1e18L && time * unit < 4e18L) return unit;
  }
  return 0;
}

// Returns the proposed factor, and then the other plausible ones.
std::vector<double> PlausibleScales(const std::vector<Sample>& samples) {
  const Sample& first = samples.front();
  if (first.begin_unit != 0 && first.duration_unit != 0) return {first.duration_unit / first.begin_unit};
  const Pace pace(samples);
  const auto is_whole = [](const Sample& sample) { return sample.begin == std::floor(sample.begin); };
  const bool has_whole_starts = std::ranges::all_of(samples, is_whole);
  const double epoch_unit = first.begin_unit == 0 ? UnitSince1970(std::abs(first.begin)) : 0;
  const bool is_stated = epoch_unit != 0 && first.duration_unit != 0;
  const bool may_share_unit = !first.begin_is_date && first.duration_unit == 0;
  // A clock of ticks that cannot resolve the longest operation would be of no use for a history.
  const bool has_ticks = may_share_unit && has_whole_starts && epoch_unit == 0 && first.begin_unit == 0 &&
                         (!pace.has_clients() || pace.Fits(1));
  std::vector<double> scales;
  if (is_stated) scales = {first.duration_unit / epoch_unit};
  if (may_share_unit) scales = {1};
  for (const double scale : {1e9, 1e6, 1e3, 1.0, 1e-3, 1e-6, 1e-9}) {
    const double unit = first.duration_unit != 0 ? first.duration_unit / scale : first.begin_unit * scale;
    if (unit != 0 && (unit < 0.5 || unit > 2e9)) continue;  // Units range from nanoseconds to seconds.
    // A clock with a finer unit and a later epoch can show the same numbers.
    if (is_stated && !(has_whole_starts && scale > scales[0] && pace.LeavesGaps(scale))) continue;
    if (pace.IsTight(scale)) return {scale};
    if (pace.Fits(scale) && !(has_ticks && pace.longest() * scale < 1) && !std::ranges::contains(scales, scale))
      scales.push_back(scale);
  }
  if (scales.empty()) scales = {1};
  return scales;
}

}  // namespace

double UnitInName(std::string_view name) {
  if (name.ends_with(')') || name.ends_with(']')) name.remove_suffix(1);
  size_t last_word = 0;
  for (size_t i = 1; i < name.size(); ++i) {
    if (!absl::ascii_isalpha(name[i - 1]) || (absl::ascii_islower(name[i - 1]) && absl::ascii_isupper(name[i])))
      last_word = i;
  }
  const std::string word = InSmallLetters(name.substr(last_word));
  if (IsOneOf(word, {"ns", "nano", "nanos"})) return 1;
  if (IsOneOf(word, {"us", "micros"})) return 1e3;
  if (IsOneOf(word, {"ms", "millis"})) return 1e6;
  return IsOneOf(word, {"s", "sec", "secs", "seconds"}) ? 1e9 : 0;
}

double Durations::Settle(const ReadOptions& options, HistoryFile* file) {
  if (options.map.scale) return *options.map.scale;
  std::ranges::sort(samples_, {}, [](const Sample& sample) { return std::pair(sample.client, sample.begin); });
  const std::vector<double> scales = PlausibleScales(samples_);
  const std::string entry = absl::StrCat("scale=", scales[0]);
  const bool counts_back = std::ranges::count(options.map.paths, "return", &FieldMap::Entries::value_type::first) != 0;
  file->assumed.push_back(absl::StrCat(counts_back ? "an operation begins at its end minus its duration"
                                                   : "an operation ends at its start plus its duration",
                                       scales[0] == 1 ? "" : absl::StrCat(" times ", scales[0])));
  TableRow row{"scale", absl::StrCat(scales[0])};
  for (size_t i = 1; i < scales.size(); ++i) {
    row.others.push_back(absl::StrCat("scale=", scales[i]));
    file->doubts.push_back({absl::StrCat("if a duration of 1 is ", scales[0], " in the unit of the start"),
                            MapOption(entry), absl::StrCat("if a duration of 1 is ", scales[i]),
                            MapOption(row.others.back()), options,
                            scales[i] < scales[0] ? Reading::Overturns::kPass : Reading::Overturns::kViolation});
    file->doubts.back().other.map.scale = scales[i];
  }
  file->table.push_back(std::move(row));
  return scales[0];
}

}  // namespace lockstep::linearizability::format
