#include "server/etcd/service/range_index.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

namespace lockstep::server {
namespace {

// Generates pseudo-random numbers that are the same in every run.
class Sequence {
 public:
  uint64_t Next(uint64_t below) {
    state_ = state_ * 6364136223846793005u + 1442695040888963407u;
    return (state_ >> 33) % below;
  }

 private:
  uint64_t state_ = 1;
};

TEST(RangeIndexTest, FindsWhatASearchThroughAllFinds) {
  Sequence sequence;
  const auto key = [&sequence] { return std::to_string(100 + sequence.Next(60)); };
  RangeIndex<int> index;
  std::map<std::pair<std::string, std::string>, int> all;
  for (int i = 1; i < 5000; ++i) {
    const std::string begin = key();
    const std::string end = sequence.Next(8) == 0 ? std::string(1, '\0') : key();
    const std::pair range(begin, end);
    if (all.contains(range)) {
      ASSERT_EQ(*index.Get(begin, end), all[range]);
      index.Erase(begin, end);
      all.erase(range);
    } else {
      ASSERT_EQ(index.Get(begin, end), nullptr);
      index.At(begin, end) = all[range] = i;
    }
    const std::string wanted = key();
    std::vector<int> expected;
    for (const auto& [held, value] : all) {
      if (kvsm::KeyRange::Of(held.first, held.second).Contains(wanted)) expected.push_back(value);
    }
    std::vector<int> found;
    index.Visit(wanted, [&found](int value) { found.push_back(value); });
    ASSERT_EQ(found, expected) << "after " << i;
  }
}

}  // namespace
}  // namespace lockstep::server
