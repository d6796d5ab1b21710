// Checks that the responses which simulated members record are linearizable under all faults. planted_answers.cc and
// answers_test.sh test that wrong responses are detected.
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <string>

#include "tests/sim/recording/answered_run.h"

namespace lockstep::sim {
namespace {

TEST(AnswersTest, WhatClientsAreToldIsLinearizable) {
  uint64_t answers = 0, facts = 0, late = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    const AnsweredRun run = RunWithAnswers(seed, ::testing::TempDir() + "/answers", {});
    ASSERT_EQ(run.wrong, "") << "seed " << seed;
    ASSERT_EQ(run.violation, "") << "seed " << seed;
    answers += run.totals.answers;
    facts += run.totals.facts;
    late += run.totals.late;
  }
  std::printf("%llu answers, %llu facts of keys, %llu late\n", static_cast<unsigned long long>(answers),
              static_cast<unsigned long long>(facts), static_cast<unsigned long long>(late));
  EXPECT_GT(answers, 1000u);
  EXPECT_GT(facts, 200u);
}

// One response is changed to omit a key that was never deleted, which simulates a lost write.
TEST(AnswersTest, ALostWriteIsFound) {
  uint64_t planted = 0, found = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    bool done = false;
    const AnsweredRun run = RunWithAnswers(seed, ::testing::TempDir() + "/lost", {}, [&done](auto& told) {
      const bool fits = told.kind() == traces::proto::REQUEST_KIND_GET && told.facts_size() == 1 &&
                        told.facts(0).mod_revision() == told.revision();
      if (done || !fits) return;
      told.mutable_facts(0)->set_mod_revision(0);
      done = true;
    });
    planted += done ? 1 : 0;
    found += run.totals.contradictions > 0 ? 1 : 0;
  }
  EXPECT_GT(planted, 0u);
  EXPECT_GT(found, 0u) << "of " << planted;
}

}  // namespace
}  // namespace lockstep::sim
