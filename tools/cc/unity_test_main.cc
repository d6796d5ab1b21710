// This is the main function of a program that contains the tests of several sources (unity.bzl). Each --source=PATH
// selects the test cases of one source. Without that flag, the program runs all of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>
#include <set>
#include <string>
#include <string_view>

namespace {

// Adds the test cases of all other sources to GoogleTest's negative filter. Test cases that a header defines always
// run. Returns the number of test cases that remain.
int ExcludeOtherSources(const std::set<std::string_view>& sources) {
  std::string filter = GTEST_FLAG_GET(filter);
  int remaining = 0;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      const std::string_view file = test.file();
      if (sources.contains(file) || !file.ends_with("_test.cc")) {
        ++remaining;
        continue;
      }
      filter += !filter.contains('-') ? '-' : ':';
      filter.append(suite.name()).append(".").append(test.name());
    }
  }
  GTEST_FLAG_SET(filter, filter);
  return remaining;
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  constexpr std::string_view kFlag = "--source=";
  std::set<std::string_view> sources;
  for (int i = 1; i < argc; ++i) {
    if (const std::string_view argument = argv[i]; argument.starts_with(kFlag)) {
      sources.insert(argument.substr(kFlag.size()));
    }
  }
  if (!sources.empty() && ExcludeOtherSources(sources) == 0) {
    std::cerr << *sources.begin() << " defines no test case in this program\n";
    return 1;
  }
  return RUN_ALL_TESTS();
}
