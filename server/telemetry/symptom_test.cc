// These tests cover when a Symptom writes its lines.
#include "server/telemetry/symptom.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace lockstep::server {
namespace {

class SymptomTest : public testing::Test {
 protected:
  // Lets `seconds` pass, with an operation of 100 ms at every `every`-th tenth of a second.
  void Pass(int seconds, int every) {
    for (int tenth = 1; tenth <= 10 * seconds; ++tenth) {
      now += 100'000;
      if (tenth % every == 0)
        symptom.Observe(now - 100'000, now, [] { return Symptom::Fields{{"check", "the disk"}}; });
      symptom.Poll(now);
    }
  }

  int64_t now = 0;
  std::vector<std::string> lines;
  LogLines log{LogLevel::kInfo, [this](std::string_view line) { lines.emplace_back(line); }};
  Symptom symptom{log, 1'000'000, "slow sync"};
};

TEST_F(SymptomTest, RareOutliersAreNotLogged) {
  Pass(600, 50);
  EXPECT_TRUE(lines.empty());
}

TEST_F(SymptomTest, LastingTroubleIsLoggedAtOnceThenRarelyAndAtItsEnd) {
  Pass(1, 1);
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_NE(lines[0].find(R"("msg":"slow sync","check":"the disk")"), std::string::npos) << lines[0];
  Pass(599, 1);
  EXPECT_EQ(lines.size(), 14u);
  Pass(60, 1000);
  ASSERT_EQ(lines.size(), 15u);
  EXPECT_NE(lines.back().find(R"("msg":"recovered","from":"slow sync","lasted":"600.000s")"), std::string::npos);
}

}  // namespace
}  // namespace lockstep::server
