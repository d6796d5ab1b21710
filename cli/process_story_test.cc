#include "cli/process_story.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace lockstep::cli {
namespace {

using testing::HasSubstr;

TEST(ProcessStoryTest, AnEarlyFaultAndErrorOutlastRepeatedLines) {
  ProcessStory story;
  traces::proto::Record record;
  record.mutable_fault()->set_name("crash");
  story.Take(record);
  story.Take(record);
  record.mutable_log()->set_text("a put fails");
  story.Take(record);
  for (int i = 0; i < 1000; ++i) {
    record.mutable_log()->set_text("retry " + std::to_string(i));
    story.Take(record);
  }
  EXPECT_THAT(story.Tell(), testing::ElementsAre("Faults: crash x2", HasSubstr("FAULT crash"), HasSubstr("a put fails"),
                                                 HasSubstr("retry 999")));
}

}  // namespace
}  // namespace lockstep::cli
