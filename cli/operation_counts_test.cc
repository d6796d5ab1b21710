#include "cli/operation_counts.h"

#include <gtest/gtest.h>

namespace lockstep::cli {
namespace {

TEST(OperationCountsTest, RowOmitsNumbersAndPaths) {
  EXPECT_EQ(OperationRow("create /a/b"), "create");
  EXPECT_EQ(OperationRow("create /a/b: /a/b is there"), "create: is there");
  EXPECT_EQ(OperationRow("count: 17"), "count");
  EXPECT_EQ(OperationRow("list /x: NOT_FOUND: /x is not there"), "list: is not there");
  EXPECT_EQ(OperationRow(""), "");
}

}  // namespace
}  // namespace lockstep::cli
