#include "sim/incident/collapse.h"

#include <algorithm>

namespace lockstep::sim {
namespace {

// These count buckets. Members report about once in each, so a single bucket may lack a report by chance.
constexpr int64_t kUsualBuckets = 10;
constexpr int64_t kBucketsMin = 3;
// Fewer requests in a bucket vary too much by chance.
constexpr int64_t kUsualRequestsMin = 10;

int64_t ValueOf(const Series& series, int64_t bucket) {
  const auto found = series.buckets().find(bucket);
  return found == series.buckets().end() ? 0 : found->second;
}

// Returns the median of the buckets from `first` to before `end`. `skips_empty` leaves out those without a value.
int64_t MedianOf(const Series& series, int64_t first, int64_t end, bool skips_empty) {
  std::vector<int64_t> values;
  for (auto at = series.buckets().lower_bound(first); at != series.buckets().end() && at->first < end; ++at)
    values.push_back(at->second);
  if (!skips_empty) values.resize(static_cast<size_t>(end - first));
  std::ranges::sort(values);
  return values.empty() ? 0 : values[(values.size() - 1) / 2];
}

bool Coincides(const Collapse& collapse, const Trouble& cause) {
  const int64_t common = std::min(collapse.until_micros, cause.period.until_micros) -
                         std::max(collapse.from_micros, cause.period.from_micros);
  return 2 * common > collapse.until_micros - collapse.from_micros;
}

}  // namespace

std::optional<Collapse> FindCollapse(const Series& ended, const Series& slowest_micros,
                                     const std::vector<Trouble>& causes) {
  if (ended.buckets().empty()) return std::nullopt;
  const int64_t first = ended.buckets().begin()->first, last = ended.buckets().rbegin()->first;
  const int64_t width = ended.width_micros();
  std::optional<Collapse> worst;
  int64_t most_lost = 0;
  for (auto at = ended.buckets().begin(); at != ended.buckets().end();) {
    const int64_t begin = (at++)->first + 1, before = std::max(first, begin - kUsualBuckets);
    const int64_t usual = MedianOf(ended, before, begin, /*skips_empty=*/false);
    if (begin - before < kBucketsMin || usual < kUsualRequestsMin || 2 * ValueOf(ended, begin) >= usual) continue;
    // The period lasts until two buckets together reach half of the usual rate. The last bucket is incomplete.
    auto next = at;
    int64_t served = 0;
    for (; next != ended.buckets().end() && next->first < last; served += (next++)->second) {
      if (2 * next->second >= usual && next->second + ValueOf(ended, next->first + 1) >= usual) break;
    }
    const int64_t end = next == ended.buckets().end() ? begin : next->first, buckets = end - begin;
    if (buckets < kBucketsMin || 2 * served >= usual * buckets) continue;
    at = next;
    const double per_second = 1e6 / static_cast<double>(width);
    const Collapse collapse{begin * width, end * width, static_cast<double>(usual) * per_second,
                            static_cast<double>(served) * per_second / static_cast<double>(buckets)};
    const bool was_slow = 2 * std::distance(ended.buckets().lower_bound(begin), next) >= buckets &&
                          MedianOf(slowest_micros, begin, end, /*skips_empty=*/true) >
                              2 * MedianOf(slowest_micros, before, begin, /*skips_empty=*/true);
    const bool has_cause =
        std::ranges::any_of(causes, [&](const Trouble& cause) { return Coincides(collapse, cause); });
    if (const int64_t lost = usual * buckets - served; (was_slow || has_cause) && lost > most_lost) {
      most_lost = lost;
      worst = collapse;
    }
  }
  return worst;
}

}  // namespace lockstep::sim
