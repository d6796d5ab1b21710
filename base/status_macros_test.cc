#include "base/status_macros.h"

#include <gtest/gtest.h>

#include <memory>

#include "absl/status/statusor.h"

namespace lockstep {
namespace {

TEST(StatusMacrosTest, ReturnIfErrorStopsAtTheFirstError) {
  int calls = 0;
  const auto fails_second = [&] { return ++calls == 2 ? absl::DataLossError("second") : absl::OkStatus(); };
  const auto three_calls = [&]() -> absl::StatusOr<int> {
    for (int i = 0; i < 3; ++i) LOCKSTEP_RETURN_IF_ERROR(fails_second());
    return calls;
  };
  EXPECT_EQ(three_calls().status(), absl::DataLossError("second"));
  EXPECT_EQ(calls, 2);
  EXPECT_EQ(three_calls().value_or(0), 5);
}

TEST(StatusMacrosTest, AssignOrReturnMovesTheValueOrReturnsTheError) {
  int calls = 0;
  const auto box = [&](int number) -> absl::StatusOr<std::unique_ptr<int>> {
    ++calls;
    if (number < 0) return absl::OutOfRangeError("negative");
    return std::make_unique<int>(number);
  };
  std::unique_ptr<int> kept;
  const auto add = [&](int first, int second) -> absl::Status {
    LOCKSTEP_ASSIGN_OR_RETURN(const std::unique_ptr<int> declared, box(first));
    LOCKSTEP_ASSIGN_OR_RETURN(kept, box(*declared + second));
    return absl::OkStatus();
  };
  ASSERT_EQ(add(1, 2), absl::OkStatus());
  EXPECT_EQ(calls, 2);
  EXPECT_EQ(add(-1, 2), absl::OutOfRangeError("negative"));
  EXPECT_EQ(calls, 3);
  EXPECT_EQ(add(1, -2), absl::OutOfRangeError("negative"));
  ASSERT_NE(kept, nullptr);
  EXPECT_EQ(*kept, 3);
}

}  // namespace
}  // namespace lockstep
