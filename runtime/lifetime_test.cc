#include "runtime/lifetime.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "gtest/gtest.h"

namespace lockstep::runtime {
namespace {

TEST(LifetimeTest, GuardedCallbackRunsOnlyWhileTheObjectLives) {
  std::optional<Lifetime> lifetime(std::in_place);
  std::string heard;
  const std::function<void(const std::string&)> hear =
      lifetime->Guard([&heard](const std::string& text) { heard += text; });
  hear("a");
  lifetime.reset();
  hear("b");
  EXPECT_EQ(heard, "a");
}

TEST(LifetimeTest, AnArgumentIsPassedOnAsItComes) {
  const Lifetime lifetime;
  std::unique_ptr<int> kept;
  const auto keep = lifetime.Guard([&kept](std::unique_ptr<int> number) { kept = std::move(number); });
  keep(std::make_unique<int>(7));
  EXPECT_EQ(*kept, 7);
}

TEST(LifetimeTest, AFunctionSeesThatItsObjectHasEnded) {
  std::optional<Lifetime> lifetime(std::in_place);
  const auto alive = lifetime->alive();
  EXPECT_TRUE(*alive);
  lifetime.reset();
  EXPECT_FALSE(*alive);
}

TEST(LifetimeTest, RenewDisablesOnlyEarlierCallbacks) {
  Lifetime lifetime;
  std::string called;
  const auto before = lifetime.Guard([&called] { called += "before"; });
  lifetime.Renew();
  const auto after = lifetime.Guard([&called] { called += "after"; });
  before();
  after();
  EXPECT_EQ(called, "after");
  lifetime.End();
  EXPECT_TRUE(lifetime.has_ended());
  after();
  EXPECT_EQ(called, "after");
}

}  // namespace
}  // namespace lockstep::runtime
