#include <filesystem>
#include <string>

#include "gtest/gtest.h"
#include "tests/project/tidy/rules.h"
#include "tests/project/tidy/source_tree.h"

namespace lockstep::tidy {
namespace {

// Bazel lays out data as links to the real files. Tests start in the runfiles' root.
std::filesystem::path ProjectRoot() { return std::filesystem::canonical("README.md").parent_path(); }

TEST(TidyTest, TheSourceTreeKeepsItsRules) {
  const auto tree = ReadSourceTree(ProjectRoot());
  ASSERT_TRUE(tree.ok()) << tree.status();
  std::string report;
  for (const std::string& violation : CheckAll(*tree)) report += violation + "\n";
  EXPECT_EQ(report, "");
}

// No other rule forbids this include.
TEST(TidyTest, AnOptionalPartInTheCentreIsAViolation) {
  auto tree = ReadSourceTree(ProjectRoot());
  ASSERT_TRUE(tree.ok()) << tree.status();
  tree->push_back(MakeSourceFile("sim/planted.cc", "#include \"extras/groups/sim/simulation.h\"\n"));
  Violations violations;
  CheckParts(*tree, violations);
  std::string report;
  for (const std::string& violation : violations) report += violation + "\n";
  EXPECT_NE(report.find("sim/planted.cc:1: the simulator must not include"), std::string::npos) << report;
}

// A reader that finds nothing would find no violation either.
TEST(TidyTest, TheTreeReadIsTheWholeTree) {
  const auto tree = ReadSourceTree(ProjectRoot());
  ASSERT_TRUE(tree.ok()) << tree.status();
  for (const std::string_view path : {"WORKSPACE", "run", "cli/main.cc", "tests/project/tidy/tidy_test.cc"}) {
    EXPECT_EQ(1,
              std::count_if(tree->begin(), tree->end(), [path](const SourceFile& file) { return file.path == path; }))
        << path;
  }
}

}  // namespace
}  // namespace lockstep::tidy
