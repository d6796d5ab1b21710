#include "cli/campaign/file.h"

#include <filesystem>
#include <iterator>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/crc32c.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace lockstep::cli {
namespace {

using ::testing::HasSubstr;

// This is the body of a file of format version 1. Later releases must still read it.
constexpr char kVersion1Body[] =
    R"({"plan":{"build":"000000000000002a","version":"0.2.0","command":"lockstep","ownProgram":false,"stack":"core",)"
    R"("startSeed":10,"seeds":9,"minutes":0.0,"nodes":3,"faults":"all","diskEngine":false,"shards":2},"shard":1,)"
    R"("keepGoing":true,"tally":{"seeds":3,"steps":18446744073709551615,"simulatedMicros":7,"faults":8,)"
    R"("operations":{"invoked":6,"ok":3,"failed":2,"unknown":1},"seconds":1.5,"pace":[{"seconds":1.0,"steps":4}],)"
    R"("coverage":[{"title":"faults","rows":[{"name":"crash","times":8,"seeds":2,"expectedNever":false}]}],)"
    R"("failures":[{"count":1,"seeds":[16],"smallest":{"seed":16,"property":"Liveness","step":5,"timeMicros":9,)"
    R"("node":2,"incarnation":1,"evidence":"why","output":"","lastEvents":["last"],"trace":"seed-16.trace",)"
    R"("traceError":"","repeatable":true}}]}})"
    "\n";

std::string FileWithBody(const std::string& body) {
  return absl::StrCat("lockstep-result 1 ", absl::Hex(Crc32c(body), absl::kZeroPad8), "\n", body);
}

std::string DecodingError(const std::string& bytes) { return std::string(DecodeResult(bytes).status().message()); }

TEST(CampaignFileTest, Version1IsReadAndWrittenUnchanged) {
  const absl::StatusOr<ShardResult> result = DecodeResult(FileWithBody(kVersion1Body));
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->tally.failures.at(0).property(), "Liveness");
  EXPECT_EQ(EncodeResult(*result), FileWithBody(kVersion1Body));
}

TEST(CampaignFileTest, EveryTruncationAndEveryFlippedBitIsRefused) {
  const std::string file = FileWithBody(kVersion1Body);
  for (size_t at = 0; at < file.size(); ++at) {
    EXPECT_FALSE(DecodeResult(file.substr(0, at)).ok()) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string damaged = file;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      EXPECT_FALSE(DecodeResult(damaged).ok()) << at << " " << bit;
    }
  }
  EXPECT_THAT(DecodingError(file + file), HasSubstr("checksum"));
}

TEST(CampaignFileTest, ForeignAndNewerFilesAreNamedAsSuch) {
  EXPECT_THAT(DecodingError(kVersion1Body), HasSubstr("not a result file"));
  EXPECT_THAT(DecodingError("lockstep-result 3 anything\n"), HasSubstr("format version 3"));
  EXPECT_THAT(std::string(LoadResult("/dev/zero").status().message()), HasSubstr("/dev/zero: this is not a result"));
}

TEST(CampaignFileTest, AValidChecksumDoesNotExcuseWrongContent) {
  const struct {
    const char* from;
    const char* to;
    const char* error;
  } cases[] = {
      {"\"shard\":1", "\"shard\":2", "shard is out of range"},
      {"\"shards\":2", "\"shards\":0", "shard is out of range"},
      {"\"shards\":2", "\"shards\":4000000000", "shard is out of range"},
      {"\"shards\":2", "\"shards\":4294967298", "'shards' has the wrong type"},
      {"\"shard\":1", "\"shard\":-1", "'shard' has the wrong type"},
      {"\"shard\":1", "\"shard\":1,\"new\":1", "unknown field"},
      {"\"shard\":1,", "", "'shard' is missing"},
      {"\"shard\":1", "\"shard\":", "not valid JSON"},
      {"\"minutes\":0.0", "\"minutes\":1.0", "either seeds or minutes"},
      {"\"seeds\":3", "\"seeds\":5", "more seeds than the shard has"},
      {"\"count\":1", "\"count\":2", "count of failures"},
      {"\"seed\":16", "\"seed\":14", "not among those that were run"},
  };
  for (const auto& [from, to, error] : cases) {
    EXPECT_THAT(DecodingError(FileWithBody(absl::StrReplaceAll(kVersion1Body, {{from, to}}))), HasSubstr(error));
  }
  EXPECT_THAT(DecodingError(FileWithBody(std::string(1'000'000, '['))), HasSubstr("nested too deeply"));
}

TEST(CampaignFileTest, AFailedSaveLeavesNoTemporaryFile) {
  const std::filesystem::path directory = testing::TempDir() + "/failed_save";
  std::filesystem::create_directories(directory / "taken");
  const absl::Status status = SaveResult(directory / "taken", DecodeResult(FileWithBody(kVersion1Body)).value());
  EXPECT_THAT(std::string(status.message()), HasSubstr("cannot write"));
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(directory), {}), 1);
}

}  // namespace
}  // namespace lockstep::cli
