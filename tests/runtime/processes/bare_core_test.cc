// Tests examples/bare_core.cc: all nodes end with the same state, including the restarted one.
#include <gtest/gtest.h>

#include "tests/runtime/processes/process.h"

namespace lockstep::tests {
namespace {

TEST(BareCoreTest, ThreeNodesAgree) {
  Process program({BuiltProgram("examples/bare_core")});
  for (int node = 1; node <= 3; ++node) {
    EXPECT_EQ(program.ReadLine(30).value_or("nothing"), "one word after the other ") << node;
  }
  EXPECT_EQ(program.Wait(), 0);
}

}  // namespace
}  // namespace lockstep::tests
