#include "traces/recording_reader.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rapidcheck/gtest.h"
#include "traces/frame.h"

namespace lockstep::traces {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

proto::Record Header(uint64_t file) {
  proto::Record record;
  record.mutable_header()->mutable_recording()->set_file(file);
  return record;
}

proto::Record Inputs(uint64_t first_step) {
  proto::Record record;
  record.mutable_inputs()->set_first_step(first_step);
  record.mutable_inputs()->add_inputs()->mutable_write_done()->set_write_id(first_step);
  return record;
}

// Returns the bytes of one of a recording's rotating files, with a header and two records.
std::string RingFile(uint64_t number) {
  std::string bytes = FirstLine();
  for (const proto::Record& record : {Header(number), Inputs(number * 10), Inputs(number * 10 + 1)}) {
    EXPECT_TRUE(AppendFrame(record, &bytes).ok());
  }
  return bytes;
}

std::string Save(const std::string& name, const std::string& bytes) {
  const std::string path = ::testing::TempDir() + "/" + name;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path());
  std::ofstream(path, std::ios::binary) << bytes;
  return path;
}

// Reads a recording, and returns a label for each record, such as "h1" for a header, "10" for a record of Raft inputs
// and "!" for an error.
std::vector<std::string> ReadAll(const std::string& path, std::vector<absl::Status>* errors = nullptr) {
  std::vector<std::string> seen;
  const auto files = RecordingFiles(path);
  if (!files.ok()) return {"none"};
  RecordingReader reader(*files);
  proto::Record record;
  while (true) {
    const auto more = reader.Next(&record);
    if (more.ok() && !*more) return seen;
    if (!more.ok()) {
      seen.push_back("!");
      if (errors != nullptr) errors->push_back(more.status());
    } else if (record.has_header()) {
      seen.push_back("h" + std::to_string(record.header().recording().file()));
    } else {
      seen.push_back(std::to_string(record.inputs().first_step()));
    }
    if (seen.size() > 1000) return {"no end"};
  }
}

TEST(RecordingReader, ReadsADirectoryAndASavedFileAlike) {
  const std::string directory = ::testing::TempDir() + "/data";
  Save("data/recording/000000000002.recording", RingFile(2));
  Save("data/recording/000000000001.recording", RingFile(1));
  const auto wanted = ElementsAre("h1", "10", "11", "h2", "20", "21");
  EXPECT_THAT(ReadAll(directory), wanted);
  EXPECT_THAT(ReadAll(directory + "/recording"), wanted);
  const std::string saved = Save("m1.recording", RingFile(1) + RingFile(2));
  EXPECT_THAT(ReadAll(saved), wanted);
  EXPECT_TRUE(IsRecording(directory));
  EXPECT_TRUE(IsRecording(saved));
  EXPECT_FALSE(IsRecording(Save("other", "something else")));
}

TEST(RecordingReader, TruncationAffectsOnlyOneFile) {
  const std::string first = RingFile(1);
  for (size_t bytes = 0; bytes < first.size(); ++bytes) {
    std::vector<absl::Status> errors;
    const auto seen = ReadAll(Save("cut.recording", first.substr(0, bytes) + RingFile(2)), &errors);
    ASSERT_GE(seen.size(), 3u) << bytes;
    EXPECT_EQ(std::vector<std::string>(seen.end() - 3, seen.end()), (std::vector<std::string>{"h2", "20", "21"}))
        << bytes;
    EXPECT_LE(errors.size(), 1u) << bytes;
    for (const absl::Status& error : errors)
      EXPECT_THAT(std::string(error.message()), HasSubstr("cut.recording: byte "));
  }
}

TEST(RecordingReader, ReportsEveryBitFlipAndResumesAtTheNextFile) {
  const std::string whole = RingFile(1);
  for (size_t at = 0; at < whole.size(); ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = whole;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      std::vector<absl::Status> errors;
      const auto seen = ReadAll(Save("damaged.recording", damaged + RingFile(2)), &errors);
      ASSERT_EQ(errors.size(), 1u) << "byte " << at << ", bit " << bit;
      EXPECT_THAT(std::string(errors[0].message()), HasSubstr("damaged.recording: byte "));
      ASSERT_GE(seen.size(), 4u) << "byte " << at << ", bit " << bit;
      EXPECT_EQ(std::vector<std::string>(seen.end() - 4, seen.end()),
                (std::vector<std::string>{"!", "h2", "20", "21"}));
    }
  }
}

RC_GTEST_PROP(RecordingReader, GarbageIsAnErrorAndReadingTerminates, (const std::string& bytes)) {
  for (const std::string& all : {bytes, FirstLine() + bytes, RingFile(1) + bytes}) {
    std::vector<absl::Status> errors;
    const auto seen = ReadAll(Save("garbage.recording", all), &errors);
    RC_ASSERT(bytes.empty() || !errors.empty());
    RC_ASSERT(seen != std::vector<std::string>{"no end"});
  }
}

TEST(RecordingReader, ReportsMissingFiles) {
  EXPECT_THAT(std::string(RecordingFiles("no/such").status().message()),
              HasSubstr("no such file or directory: no/such"));
  const std::string empty = ::testing::TempDir() + "/empty";
  std::filesystem::create_directories(empty);
  EXPECT_THAT(std::string(RecordingFiles(empty).status().message()), HasSubstr("holds no recording"));
}

}  // namespace
}  // namespace lockstep::traces
