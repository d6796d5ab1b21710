#include "cli/campaign/shard.h"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/campaign/file.h"
#include "cli/campaign/html.h"
#include "cli/campaign/merge.h"
#include "cli/campaign/verdict.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "sim/campaign.h"
#include "sim/choices.h"
#include "sim/swarm.h"

namespace lockstep::cli {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr uint64_t kFirstSeed = 100;
constexpr uint64_t kSeedCount = 40;
constexpr char kHostileText[] = "</script><b a=\"1\">&amp; ]]> \x01\nnext line";

// Returns the result of a real simulator run, with a fake violation added for some seeds. Several of those seeds
// fail after the same, lowest number of steps.
sim::RunResult PlantedResult(uint64_t seed) {
  static const std::vector<sim::RunResult> results = [] {
    std::vector<sim::RunResult> all;
    all.reserve(kSeedCount);
    for (uint64_t each = kFirstSeed; each < kFirstSeed + kSeedCount; ++each) {
      sim::Choices choices = sim::Choices::Seeded(each);
      all.push_back(sim::Run(sim::DrawScenario(each, {.allows_calm = false}), choices));
    }
    return all;
  }();
  sim::RunResult result = results[(seed - kFirstSeed) % kSeedCount];
  if (seed % 3 == 0) result.violation = {"Thirds", 5 + seed % 4, 1000, {2, 1}, kHostileText, "raw \xff\n"};
  if (seed % 15 == 14) result.violation = {"Rare", 1000 - seed, 2000, kNoNode, absl::StrCat("seed ", seed)};
  return result;
}

// Returns all reports of `summary`, without the parts that depend on the clock or on the number of shards.
std::string Reports(CampaignSummary summary) {
  summary.tally.seconds = 1;
  summary.tally.pace = {};
  const std::string reports = CampaignText(summary, 120, {}) + CampaignText(summary, 120, {}, /*shows_counters=*/true) +
                              CampaignHtml(summary) + CampaignJunit(summary);
  summary.plan.shards = 1;
  return reports + CampaignJson(summary);
}

class CampaignShardTest : public testing::Test {
 protected:
  void SetUp() override {
    program_.recorder.run = [this](const sim::Scenario& scenario, sim::Choices&, sim::Observer* observer,
                                   const sim::Checks&) {
      if (observer == nullptr && --runs_until_stop_ == 0) stop_ = true;
      sim::RunResult result = PlantedResult(scenario.seed);
      if (!has_bugs_) result.violation.reset();
      return result;
    };
    plan_.stack = "core";
    plan_.start_seed = kFirstSeed;
    plan_.seeds = kSeedCount;
    EmptyDirectory();
  }

  void EmptyDirectory() {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
  }

  std::string PathOf(uint32_t index) const { return absl::StrCat(directory_, "/", index, kResultExtension); }

  // Simulates one process that works on a shard. A stop is requested after `runs` runs, unless `runs` is 0. If
  // `is_killed` is true, only the process's first checkpoint is saved.
  ShardResult RunProcess(uint32_t index, uint32_t jobs = 1, int runs = 0, bool is_killed = false) {
    stop_ = false;
    runs_until_stop_ = runs;
    std::optional<ShardResult> checkpoint;
    const ShardOptions options{
        .jobs = jobs,
        .trace_directory = directory_,
        .checkpoint_seconds = 0,
        .checkpoint = [&](const ShardResult& so_far) { checkpoint = checkpoint.value_or(so_far); }};
    const ShardResult start = OpenShard(plan_, index, keep_going_, PathOf(index)).value();
    const ShardResult end = RunShard(program_, start, options, stop_);
    const ShardResult saved = is_killed ? checkpoint.value_or(start) : end;
    EXPECT_TRUE(SaveResult(PathOf(index), saved).ok());
    return saved;
  }

  CampaignSummary Merged() const { return MergeResults({directory_}).value(); }
  std::string MergeError() const { return std::string(MergeResults({directory_}).status().message()); }

  const std::string directory_ = std::filesystem::path(testing::TempDir() + "/shards").lexically_normal();
  Program program_ = {"./run", {"0.0.1", 42}, false};
  CampaignPlan plan_ = PlanFor(program_);
  bool has_bugs_ = true;
  bool keep_going_ = true;
  std::atomic<bool> stop_ = false;
  std::atomic<int> runs_until_stop_ = 0;
};

TEST_F(CampaignShardTest, AnyShardingInterruptionAndResumptionMergesToTheSingleRun) {
  uint64_t resumptions = 0;
  for (uint64_t trial = 0; trial < 24; ++trial) {
    SCOPED_TRACE(absl::StrCat("trial ", trial));
    sim::Choices choices = sim::Choices::Seeded(trial);
    has_bugs_ = trial % 4 != 0;
    plan_.seeds = trial % 3 == 0 ? 1 + choices.Below(6) : kSeedCount;
    plan_.shards = 1;
    EmptyDirectory();
    const std::string single = Reports(SummaryOf(RunProcess(0)));
    EmptyDirectory();
    plan_.shards = static_cast<uint32_t>(1 + choices.Below(7));
    std::vector<std::string> paths;
    for (uint32_t index = 0; index < plan_.shards; ++index) {
      for (uint64_t interruptions = choices.Below(3); interruptions > 0; --interruptions) {
        const auto jobs = static_cast<uint32_t>(1 + choices.Below(4));
        const auto runs = static_cast<int>(1 + choices.Below(8));
        const ShardResult saved = RunProcess(index, jobs, runs, /*is_killed=*/choices.Below(2) == 0);
        if (saved.tally.seeds > 0 && !saved.IsFinished()) ++resumptions;
      }
      ASSERT_TRUE(RunProcess(index, static_cast<uint32_t>(1 + choices.Below(4))).IsFinished());
      paths.insert(paths.begin() + static_cast<int>(choices.Below(paths.size() + 1)), PathOf(index));
    }
    const absl::StatusOr<CampaignSummary> merged = MergeResults(paths);
    ASSERT_TRUE(merged.ok()) << merged.status();
    ASSERT_EQ(merged->tally.seeds, plan_.seeds);
    ASSERT_EQ(Reports(*merged), single);
  }
  EXPECT_GT(resumptions, 5u);
}

TEST_F(CampaignShardTest, FailuresAreGroupedByPropertyWithTheSmallestTrace) {
  plan_.shards = 3;
  for (uint32_t index = 0; index < 3; ++index) RunProcess(index);
  const CampaignSummary summary = Merged();
  EXPECT_THAT(CampaignText(summary, 120, {}),
              AllOf(HasSubstr("FAILED: 16 of 40 seeds violate 2 properties\n"
                              "  Rare: 3 seeds (104, 119, 134); the smallest is seed 134, with 866 steps\n"
                              "  Thirds: 13 seeds (102, 105, 108, 111, 114, 117, 120, 123, 126, 129, ...); "
                              "the smallest is seed 108, with 5 steps\n"),
                    HasSubstr("Replay: ./run replay " + directory_ + "/seed-134.trace\n"),
                    HasSubstr("Again:  ./run fuzz --stack=core --start-seed=108 --seeds=1\n")));
  const std::string moved = directory_ + "-moved";
  std::filesystem::rename(directory_, moved);
  for (const FailureGroup& group : std::vector(MergeResults({moved}).value().tally.failures)) {
    EXPECT_TRUE(std::filesystem::exists(group.smallest.trace)) << group.smallest.trace;
  }
  std::filesystem::remove_all(moved);
}

TEST_F(CampaignShardTest, AShardStopsAtItsFirstViolationUntilItKeepsGoing) {
  plan_.shards = 2;
  keep_going_ = false;
  EXPECT_EQ(RunProcess(0, 4).tally.seeds, 3u);
  EXPECT_EQ(RunProcess(0, 4).tally.seeds, 3u);
  EXPECT_EQ(RunProcess(1, 4).tally.seeds, 1u);
  EXPECT_THAT(CampaignText(Merged(), 120, {}), HasSubstr("Stopped shards (of 2): 0-1;"));
  keep_going_ = true;
  for (uint32_t index = 0; index < 2; ++index) RunProcess(index);
  EXPECT_EQ(Merged().tally.failing_seeds(), 16u);
}

TEST_F(CampaignShardTest, MissingAndUnfinishedShardsNeverPass) {
  has_bugs_ = false;
  plan_.shards = 8;
  for (const uint32_t index : {1, 5, 6}) RunProcess(index);
  RunProcess(7, 1, 2);
  const CampaignSummary summary = Merged();
  EXPECT_THAT(CampaignText(summary, 120, {}),
              AllOf(HasSubstr("Missing shards (of 8): 0,2-4\nUnfinished shards (of 8): 7\n"
                              "UNFINISHED: no violation in 17 of 40 seeds; run shards 0,2-4,7 again"),
                    Not(HasSubstr("PASSED")), Not(HasSubstr("Again:"))));
  const auto json = nlohmann::ordered_json::parse(CampaignJson(summary));
  EXPECT_EQ(json["verdict"], "unfinished");
  EXPECT_THAT(json["shards"]["missing"].get<std::vector<int>>(), ElementsAre(0, 2, 3, 4));
  EXPECT_THAT(CampaignJunit(summary), HasSubstr("tests=\"1\" failures=\"0\" errors=\"1\""));
  EXPECT_THAT(CampaignHtml(summary), HasSubstr("Missing shards (of 8): 0,2-4"));
}

TEST_F(CampaignShardTest, MergeNamesEveryProblemAtOnce) {
  plan_.shards = 6;
  for (const uint32_t index : {1, 2}) RunProcess(index);
  std::filesystem::copy_file(PathOf(1), PathOf(9));
  std::ofstream(PathOf(5)) << "notes";
  plan_.build = BuildName(43);
  RunProcess(0);
  plan_.build = BuildName(42);
  plan_.nodes = 3;
  RunProcess(3);
  EXPECT_THAT(
      MergeError(),
      AllOf(HasSubstr(PathOf(0) + " does not match " + PathOf(1) + ": it has build " + BuildName(43) +
                      " (0.0.1) instead of build 000000000000002a"),
            HasSubstr(PathOf(3) + " does not match " + PathOf(1) + ": it has --nodes=3 instead of no --nodes"),
            HasSubstr("shard 1 is duplicated: it is in " + PathOf(1) + " and in " + PathOf(9)),
            HasSubstr(PathOf(5) + ": this is not a result file"), HasSubstr("shards without a usable result: 0,3-5")));
  EmptyDirectory();
  EXPECT_THAT(MergeError(), HasSubstr("contains no *.result file"));
}

TEST_F(CampaignShardTest, OnlyTheSameShardOfTheSameCampaignResumes) {
  plan_.shards = 2;
  RunProcess(0, 1, 3);
  std::vector<CampaignPlan> others(9, plan_);
  others[0].build = BuildName(43);
  others[1].stack = "full";
  others[2].start_seed += 1;
  others[3].seeds += 1;
  others[4].nodes = 3;
  others[5].faults = "crash";
  others[6].disk_engine = true;
  others[7].shards = 3;
  others[8].seeds = 0;
  others[8].minutes = 1;
  for (const CampaignPlan& other : others) {
    EXPECT_THAT(std::string(OpenShard(other, 0, true, PathOf(0)).status().message()),
                AllOf(HasSubstr("cannot resume from " + PathOf(0)), HasSubstr(" instead of ")));
  }
  EXPECT_FALSE(OpenShard(plan_, 1, true, PathOf(0)).ok());
  plan_.command = "/elsewhere/lockstep";
  EXPECT_EQ(OpenShard(plan_, 0, true, PathOf(0)).value().tally.seeds, 3u);
}

TEST_F(CampaignShardTest, TimedShardsRunDisjointSeedsAndKeepTheirTimeWhenResumed) {
  has_bugs_ = false;
  plan_.seeds = 0;
  plan_.minutes = 1;
  plan_.shards = 2;
  ShardResult result = RunProcess(1, 1, 3);
  EXPECT_EQ(SummaryOf(result).range.value().first, kFirstSeed + kSeedsPerTimedShard);
  result.tally.seconds = 59.99;
  ASSERT_TRUE(SaveResult(PathOf(1), result).ok());
  EXPECT_FALSE(result.IsFinished());
  EXPECT_TRUE(RunProcess(1).IsFinished());
}

TEST_F(CampaignShardTest, AUsersTextStaysText) {
  RunProcess(0);
  const CampaignSummary summary = Merged();
  const auto smallest = nlohmann::ordered_json::parse(CampaignJson(summary))["failures"][1]["smallest"];
  EXPECT_EQ(smallest["evidence"], kHostileText);
  EXPECT_EQ(smallest["output"], "raw \xEF\xBF\xBD\n");
  EXPECT_THAT(CampaignJunit(summary), AllOf(HasSubstr("tests=\"2\" failures=\"2\" errors=\"0\""),
                                            HasSubstr("&lt;/script&gt;&lt;b a=&quot;1&quot;&gt;&amp;amp; ]]&gt; ?\n"),
                                            HasSubstr("raw \xEF\xBF\xBD\n")));
  EXPECT_THAT(CampaignHtml(summary), AllOf(HasSubstr("\\u003c/script>\\u003cb a="), Not(HasSubstr("<b a="))));
}

}  // namespace
}  // namespace lockstep::cli
