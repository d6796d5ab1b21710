#include "runtime/storage/wal/newest_segment.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kName = "newest";
constexpr std::string_view kNewestMagic = "LKSTPNEW";
constexpr uint32_t kVersion = 2;
constexpr size_t kSegmentOffset = kNewestMagic.size() + sizeof(kVersion);
// The file is one whole block, as direct writes require.
constexpr size_t kFileBytes = 4096;

std::string Encode(uint32_t salt, uint32_t segment, uint32_t version = kVersion) {
  std::string content(kNewestMagic);
  AppendLittle(content, version);
  AppendLittle(content, segment);
  if (version > 1) AppendLittle(content, salt);
  AppendLittle(content, Crc32c(content));
  content.resize(kFileBytes, '\0');
  return content;
}

}  // namespace

absl::StatusOr<uint32_t> ReadNewestSegment(Files& files, const std::string& directory, uint32_t salt) {
  const auto content = ReadWholeFile(files, absl::StrCat(directory, "/", kName), kFileBytes);
  if (absl::IsNotFound(content.status())) return 0;
  if (!content.ok()) return content.status();
  if (content->size() != kFileBytes) return 0;
  const auto segment = LoadLittle<uint32_t>(content->data() + kSegmentOffset);
  if (*content == Encode(salt, segment) || *content == Encode(salt, segment, /*version=*/1)) return segment;
  if (*content != Encode(LoadLittle<uint32_t>(content->data() + kSegmentOffset + sizeof(segment)), segment)) return 0;
  return absl::FailedPreconditionError(absl::StrCat("the segments in ", directory, " and the file ", directory, "/",
                                                    kName,
                                                    " belong to different logs. No file has been changed. Put this "
                                                    "node's own files back, or replace it as if it had lost its disk"));
}

absl::Status ForgetNewestSegment(Files& files, const std::string& directory) {
  return RemoveIfPresent(files, absl::StrCat(directory, "/", kName));
}

absl::Status SaveNewestSegment(Files& files, const std::string& directory, uint32_t salt, uint32_t segment) {
  return ReplaceFile(files, directory, kName, Encode(salt, segment));
}

absl::StatusOr<std::unique_ptr<File>> OpenNewestSegment(Files& files, const std::string& directory) {
  return files.Open(absl::StrCat(directory, "/", kName), OpenMode::kReadWrite);
}

void UpdateNewestSegment(File& file, uint32_t salt, uint32_t segment, const Completion& done) {
  file.WriteAndSync(0, {SharedBytes(Encode(salt, segment))}, done);
}

}  // namespace lockstep::runtime
