// Tests that the log reads segments that earlier releases wrote, and that those releases can still read a new header.
//
// Each segment in testdata/ is the first one of a lockstepd that was killed after 40 puts, without the blocks of zeros
// that filled it to 64 MiB.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_files.h"
#include "runtime/storage/wal/log.h"
#include "runtime/storage/wal/newest_segment.h"
#include "runtime/storage/wal/record.h"

namespace lockstep::runtime {
namespace {

constexpr int kPuts = 40;
constexpr size_t kSegmentBytes = 16 << 10;
constexpr size_t kFileBytesOffset = 48;
constexpr size_t kMinorVersionOffset = 56;
constexpr size_t kChecksumOffset = 60;

uint32_t MinorVersionOf(const std::string& segment) { return LoadLittle<uint32_t>(&segment[kMinorVersionOffset]); }

std::string WithMinorVersion(std::string header, uint32_t minor_version) {
  StoreLittle(&header[kMinorVersionOffset], minor_version);
  StoreLittle(&header[kChecksumOffset], Crc32c(header.substr(0, kChecksumOffset)));
  return header;
}

class ReleasedLogTest : public testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    std::ifstream file(absl::StrFormat("runtime/storage/wal/testdata/%s.segment", GetParam()), std::ios::binary);
    released_.assign(std::istreambuf_iterator<char>(file), {});
    ASSERT_LT(released_.size(), kSegmentBytes);
    released_.resize(kSegmentBytes);
    const auto header = DecodeSegmentHeader(released_);
    ASSERT_TRUE(header.ok()) << header.status();
    header_ = *header;
    ASSERT_TRUE(files_.MakeDirectory("log").ok());
    disk_.SetContent(PathOf(1), released_);
  }

  static std::string PathOf(uint32_t segment) { return "log/" + SegmentName(segment); }

  // Opens the log anew, and returns all its commands.
  std::vector<std::string> Open() {
    log_.reset();
    auto opened = WriteAheadLog::Open(files_, {.identity = header_.identity, .segment_bytes = kSegmentBytes});
    EXPECT_TRUE(opened.ok()) << opened.status();
    if (!opened.ok()) return {};
    EXPECT_EQ(opened->report.torn_bytes, 0u);
    log_ = std::move(opened->log);
    clock_.Advance(1000);
    last_index_ = opened->stored.log.last_index();
    std::vector<std::string> entries;
    const std::vector<Payload> payloads = log_->Read(1, last_index_).value();
    entries.reserve(payloads.size());
    for (const Payload& payload : payloads) entries.emplace_back(payload.bytes.view());
    return entries;
  }

  void Append(const std::string& command) {
    const EntryMeta entry{1, static_cast<uint32_t>(command.size()), EntryKind::kCommand};
    log_->Append({1, ++last_index_, {entry}, {}}, {MakePayload(SharedBytes(command))});
    std::optional<absl::Status> result;
    log_->Commit([&result](const absl::Status& status) { result = status; });
    clock_.RunUntil([&result] { return result.has_value(); });
    EXPECT_EQ(result, absl::OkStatus());
  }

  std::string released_;
  SegmentHeader header_;
  Index last_index_ = 0;
  MemoryClock clock_;
  MemoryDisk disk_;
  DiskFaults faults_;
  MemoryFiles files_{disk_, clock_, faults_};
  std::unique_ptr<WriteAheadLog> log_;
};

TEST_P(ReleasedLogTest, OpensWithEveryWrite) {
  EXPECT_EQ(MinorVersionOf(released_), 0u);
  int found = 0;
  for (const std::string& entry : Open()) {
    if (entry.ends_with(absl::StrFormat("value %02d %0100d", found + 1, 0))) ++found;
  }
  EXPECT_EQ(found, kPuts);
}

TEST_P(ReleasedLogTest, ContinuesInASegmentOfTheNewVersion) {
  std::vector<std::string> expected = Open();
  ASSERT_NE(log_, nullptr);
  for (char letter = 'a'; letter < 'm'; ++letter) {
    expected.emplace_back(1000, letter);
    Append(expected.back());
  }
  EXPECT_EQ(Open(), expected);
  EXPECT_EQ(disk_.Content(PathOf(1)).substr(0, kSegmentHeaderBytes), released_.substr(0, kSegmentHeaderBytes));
  EXPECT_EQ(MinorVersionOf(disk_.Content(PathOf(2))), 1u);
  EXPECT_EQ(RecordedFileBytes(disk_.Content(PathOf(2))), kSegmentBytes);
}

// Version 1 of the file has no salt, and so belongs to any log.
TEST_P(ReleasedLogTest, ReadsTheNewestSegmentThat77c0248Recorded) {
  std::ifstream file("runtime/storage/wal/testdata/77c0248.newest", std::ios::binary);
  disk_.SetContent("log/newest", std::string(std::istreambuf_iterator<char>(file), {}));
  EXPECT_EQ(ReadNewestSegment(files_, "log", header_.salt).value_or(0), 1u);
  EXPECT_GE(Open().size(), size_t{kPuts});
}

// Earlier releases read bytes 0..47 and the checksum of a segment header, so these must stay compatible to allow
// a downgrade.
TEST_P(ReleasedLogTest, ANewHeaderDiffersOnlyInBytesThatTheReleaseIgnores) {
  const std::string header = EncodeSegmentHeader(header_, kSegmentBytes);
  ASSERT_EQ(header.size(), kSegmentHeaderBytes);
  EXPECT_EQ(header.substr(0, kFileBytesOffset), released_.substr(0, kFileBytesOffset));
  EXPECT_EQ(LoadLittle<uint32_t>(&header[kChecksumOffset]), Crc32c(header.substr(0, kChecksumOffset)));
}

TEST_P(ReleasedLogTest, TheMinorVersionSaysWhetherTheSizeIsRecorded) {
  const std::string header = EncodeSegmentHeader(header_, kSegmentBytes);
  for (const uint32_t minor_version : {0, 1, 2}) {
    const std::string changed = WithMinorVersion(header, minor_version);
    EXPECT_TRUE(DecodeSegmentHeader(changed).ok()) << minor_version;
    EXPECT_EQ(RecordedFileBytes(changed), minor_version == 0 ? 0 : kSegmentBytes) << minor_version;
  }
}

INSTANTIATE_TEST_SUITE_P(Releases, ReleasedLogTest, testing::Values("88e9bd0", "3eb15a3"));

}  // namespace
}  // namespace lockstep::runtime
