#include "runtime/storage/wal/newest_segment.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "runtime/crc32c.h"
#include "runtime/little_endian.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kName = "newest";
constexpr std::string_view kMagic = "LKSTPNEW";
constexpr uint32_t kVersion = 1;
constexpr size_t kSegmentOffset = kMagic.size() + sizeof(kVersion);
// The file is one whole block, as direct writes require.
constexpr size_t kFileBytes = 4096;

std::string Encode(uint32_t segment) {
  std::string content(kMagic);
  AppendLittle(content, kVersion);
  AppendLittle(content, segment);
  AppendLittle(content, Crc32c(content));
  content.resize(kFileBytes, '\0');
  return content;
}

}  // namespace

absl::StatusOr<uint32_t> ReadNewestSegment(Files& files, const std::string& directory) {
  const auto content = ReadWholeFile(files, absl::StrCat(directory, "/", kName), kFileBytes);
  if (absl::IsNotFound(content.status())) return 0;
  if (!content.ok()) return content.status();
  if (content->size() != kFileBytes) return 0;
  const auto segment = LoadLittle<uint32_t>(content->data() + kSegmentOffset);
  return *content == Encode(segment) ? segment : 0;
}

absl::Status SaveNewestSegment(Files& files, const std::string& directory, uint32_t segment) {
  return ReplaceFile(files, directory, kName, Encode(segment));
}

void UpdateNewestSegment(Files& files, const std::string& directory, uint32_t segment, const Completion& done) {
  const auto file = files.Open(absl::StrCat(directory, "/", kName), OpenMode::kReadWrite);
  if (!file.ok()) return done(absl::IsNotFound(file.status()) ? absl::OkStatus() : file.status());
  (*file)->WriteAndSync(0, {SharedBytes(Encode(segment))}, done);
}

}  // namespace lockstep::runtime
