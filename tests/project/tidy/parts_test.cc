#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/project/tidy/rules.h"
#include "tests/project/tidy/source_tree.h"

namespace lockstep::tidy {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;

// Checks a small tree in which `path` includes `header`. `row` is the first line of its table of parts.
Violations CheckPlantedInclude(const std::string& path, const std::string& header, const std::string& row = "") {
  const std::string table = row + R"(
centre | simulator | sim/
product | store | server/sim/member/
optional | groups | extras/groups/sim/ include/lockstep/groups.h
)";
  Violations violations;
  CheckParts({MakeSourceFile("tests/project/tidy/parts.txt", table), MakeSourceFile("server/sim/member/a.h", ""),
              MakeSourceFile("extras/groups/sim/a.h", ""), MakeSourceFile("include/lockstep/groups.h", ""),
              MakeSourceFile(path, "#include \"" + header + "\"\n")},
             violations);
  return violations;
}

TEST(CheckPartsTest, KeepsOptionalPartsOut) {
  for (const std::string path : {"sim/b.cc", "server/sim/member/b.h"}) {
    for (const std::string header : {"extras/groups/sim/a.h", "lockstep/groups.h"}) {
      EXPECT_THAT(CheckPlantedInclude(path, header), ElementsAre(StartsWith(path + ":1: the "))) << header;
    }
  }
}

TEST(CheckPartsTest, TestsToolsAndOptionalPartsMayIncludeThem) {
  for (const std::string path : {"sim/b_test.cc", "sim/testing/b.h", "extras/groups/sim/b.cc"}) {
    EXPECT_THAT(CheckPlantedInclude(path, "extras/groups/sim/a.h"), IsEmpty()) << path;
  }
  EXPECT_THAT(CheckPlantedInclude("cli/b.cc", "extras/groups/sim/a.h", "tool | tools | cli/"), IsEmpty());
}

TEST(CheckPartsTest, AnExceptionMustBeNeeded) {
  const std::string row = "except | groups | server/sim/member/b.cc";
  EXPECT_THAT(CheckPlantedInclude("server/sim/member/b.cc", "extras/groups/sim/a.h", row), IsEmpty());
  EXPECT_THAT(CheckPlantedInclude("server/sim/member/b.cc", "server/sim/member/a.h", row),
              ElementsAre(StartsWith("tests/project/tidy/parts.txt:1: server/sim/member/b.cc needs no exception")));
}

TEST(CheckPartsTest, TheCentreGetsNoException) {
  EXPECT_THAT(CheckPlantedInclude("sim/b.cc", "extras/groups/sim/a.h", "except | groups | sim/b.cc"),
              ElementsAre(StartsWith("sim/b.cc:1: the simulator must not include extras/groups/sim/a.h")));
}

TEST(CheckPartsTest, EveryFileHasAPart) {
  EXPECT_THAT(CheckPlantedInclude("new/b.cc", "sim/a.h"), ElementsAre(StartsWith("new/b.cc:1: the file has no part")));
}

TEST(CheckPartsTest, RefusesAWrongOrMissingTable) {
  for (const std::string row : {"centre | sim/b", "center | b | sim/b", "tool | b | gone/", "tool | b | sim/"}) {
    EXPECT_THAT(CheckPlantedInclude("sim/b.cc", "sim/a.h", row), ElementsAre(StartsWith("tests/project/tidy/parts.txt:")))
        << row;
  }
  Violations violations;
  CheckParts({}, violations);
  EXPECT_THAT(violations, ElementsAre(StartsWith("tests/project/tidy/parts.txt:1: the file is missing")));
}

}  // namespace
}  // namespace lockstep::tidy
