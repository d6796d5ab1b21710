#include "cli/safe_output.h"
#include "cli/terminal.h"

#include <cstdlib>
#include <iostream>
#include <string>

#include "gtest/gtest.h"

namespace lockstep::cli {
namespace {

TEST(Terminal, AFileHasNoColourAndADefaultWidth) {
  std::FILE* file = std::tmpfile();
  ASSERT_NE(file, nullptr);
  EXPECT_FALSE(IsTerminal(file));
  EXPECT_FALSE(UseColor(file, false));
  EXPECT_EQ(TerminalWidth(file), 120);
  std::fclose(file);
}

TEST(Terminal, WithoutColourThePaletteIsEmpty) {
  EXPECT_STREQ(PaletteFor(false).red, "");
  EXPECT_STREQ(PaletteFor(false).reset, "");
  EXPECT_STRNE(PaletteFor(true).red, "");
}

TEST(Terminal, NumbersForPeople) {
  EXPECT_EQ(WithThousands(0), "0");
  EXPECT_EQ(WithThousands(999), "999");
  EXPECT_EQ(WithThousands(1000), "1,000");
  EXPECT_EQ(WithThousands(12345678), "12,345,678");
  EXPECT_EQ(Short(0), "0");
  EXPECT_EQ(Short(987), "987");
  EXPECT_EQ(Short(999.6), "1.00 k");
  EXPECT_EQ(Short(12'345), "12.3 k");
  EXPECT_EQ(Short(4'560'000), "4.56 M");
  EXPECT_EQ(Short(999'900'000), "1.00 G");
}

TEST(Terminal, ClockTimes) {
  EXPECT_EQ(ClockTime(-1), "0:00");
  EXPECT_EQ(ClockTime(7.9), "0:07");
  EXPECT_EQ(ClockTime(754), "12:34");
  EXPECT_EQ(ClockTime(3723), "1:02:03");
}

TEST(Terminal, OnlyTheProgramsOwnControlSequencesArePrinted) {
  const std::string expected = "\033[31m\\u001b[31m\\u000d\\u009b\uFFFD \u00e9\u20ac\U0001F600\t\n\r\033[K";
  for (size_t piece = 1; piece < 40; ++piece) {
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    {
      const SafeOutput output;
      EXPECT_EQ(fileno(stdout), 1);
      const std::string text =
          PaletteFor(true).red + std::string("\033[31m\r\xC2\x9B\x9B \u00e9\u20ac\U0001F600\t\n") + EraseLine();
      for (size_t at = 0; at < text.size(); at += piece) std::fputs(text.substr(at, piece).c_str(), stderr);
      std::printf("%s", text.c_str());
      std::cout << text << '\xC2';
      std::cerr << text;
    }
    EXPECT_EQ(testing::internal::GetCapturedStdout(), expected + expected + "\uFFFD");
    EXPECT_EQ(testing::internal::GetCapturedStderr(), expected + expected);
  }
}

}  // namespace
}  // namespace lockstep::cli
