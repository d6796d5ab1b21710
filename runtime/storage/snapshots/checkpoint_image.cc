#include "runtime/storage/snapshots/checkpoint_image.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/codec/codec.pb.h"

namespace lockstep::runtime {
namespace {

constexpr uint32_t kListBytesMax = 256 << 20;
constexpr size_t kReadBytes = 1 << 20;

// The receiver creates files with these names, so they must not be paths.
bool IsFileName(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name.find_first_of(std::string_view("/\0", 2)) == name.npos;
}

}  // namespace

CheckpointHead MakeCheckpointHead(const ImageHeader& header, const Checkpoint& checkpoint) {
  CheckpointHead head{header, checkpoint.form(), checkpoint.parts(), {}};
  proto::Checkpoint list;
  list.set_form(head.form);
  for (const Checkpoint::Part& part : head.parts) {
    proto::Checkpoint::Part& listed = *list.add_parts();
    listed.set_name(part.name);
    listed.set_bytes(part.bytes);
    listed.set_crc32c(part.crc32c);
  }
  const std::string text = list.SerializeAsString();
  AppendImageHeader(head.bytes, kCheckpointVersion, header);
  AppendLittle(head.bytes, static_cast<uint32_t>(text.size()));
  AppendLittle(head.bytes, Crc32c(text));
  head.bytes += text;
  return head;
}

absl::StatusOr<std::optional<CheckpointHead>> DecodeCheckpointHead(std::string_view image, const std::string& path) {
  const auto damaged = [&path](const char* what) { return absl::DataLossError(absl::StrCat(path, ": ", what)); };
  if (image.size() < kImageFixedHeaderBytes) return std::nullopt;
  const size_t header_bytes = ImageHeaderBytes(image);
  if (header_bytes == 0) return damaged("the snapshot header is missing or invalid");
  if (image.size() < header_bytes + 8) return std::nullopt;
  const auto list_bytes = LoadLittle<uint32_t>(&image[header_bytes]);
  if (list_bytes > kListBytesMax) return damaged("the list of its files is too long");
  const size_t all = header_bytes + 8 + list_bytes;
  if (image.size() < all) return std::nullopt;
  auto header = DecodeImageHeader(image.substr(0, header_bytes), path);
  if (!header.ok()) return header.status();
  const std::string_view text = image.substr(header_bytes + 8, list_bytes);
  proto::Checkpoint list;
  if (Crc32c(text) != LoadLittle<uint32_t>(&image[header_bytes + 4]) ||
      !list.ParseFromArray(text.data(), static_cast<int>(text.size()))) {
    return damaged("the list of its files does not match its checksum");
  }
  CheckpointHead head{*std::move(header), list.form(), {}, std::string(image.substr(0, all))};
  for (const proto::Checkpoint::Part& part : list.parts()) {
    if (!IsFileName(part.name())) return damaged("it lists a file with an invalid name");
    head.parts.push_back({part.name(), part.bytes(), part.crc32c()});
  }
  return head;
}

bool IsCheckpointOfOtherForm(std::string_view front, const std::string& form) {
  if (front.size() < kImageFixedHeaderBytes || ImageVersion(front) != kCheckpointVersion) return false;
  const auto head = DecodeCheckpointHead(front, "");
  return form.empty() || (head.ok() && head->has_value() && (*head)->form != form);
}

absl::Status Verify(const Checkpoint& checkpoint) {
  std::string piece(kReadBytes, '\0');
  for (size_t i = 0; i < checkpoint.parts().size(); ++i) {
    const Checkpoint::Part& part = checkpoint.parts()[i];
    uint64_t offset = 0;
    uint32_t crc = 0;
    while (offset < part.bytes) {
      const size_t wanted = std::min<uint64_t>(piece.size(), part.bytes - offset);
      const auto read = checkpoint.Read(i, offset, std::span(piece).first(wanted));
      if (!read.ok()) return read.status();
      if (*read == 0) break;
      crc = ExtendCrc32c(crc, std::string_view(piece).substr(0, *read));
      offset += *read;
    }
    if (offset == part.bytes && crc == part.crc32c) continue;
    return absl::DataLossError(absl::StrCat("the file ", part.name, " of a checkpoint differs from what was sent"));
  }
  return absl::OkStatus();
}

CheckpointImage::CheckpointImage(const ImageHeader& header, std::shared_ptr<const Checkpoint> checkpoint)
    : checkpoint_(std::move(checkpoint)), head_(MakeCheckpointHead(header, *checkpoint_).bytes), ends_{head_.size()} {
  for (const Checkpoint::Part& part : checkpoint_->parts()) ends_.push_back(ends_.back() + part.bytes);
}

absl::StatusOr<size_t> CheckpointImage::Read(uint64_t offset, std::span<char> out) const {
  size_t done = 0;
  // Find the first part of the image (the file list or one of the files) that ends after `offset`.
  auto end = std::upper_bound(ends_.begin(), ends_.end(), offset);
  for (; done < out.size() && end != ends_.end(); ++end) {
    const size_t count = std::min<uint64_t>(out.size() - done, *end - offset);
    if (end == ends_.begin()) {
      head_.copy(out.data(), count, offset);
    } else {
      const auto part = static_cast<size_t>(end - ends_.begin()) - 1;
      const auto read = checkpoint_->Read(part, offset - *(end - 1), out.subspan(done, count));
      if (!read.ok()) return read.status();
      if (*read != count) return done + *read;
    }
    done += count;
    offset += count;
  }
  return done;
}

}  // namespace lockstep::runtime
