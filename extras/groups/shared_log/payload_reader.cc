#include "extras/groups/shared_log/payload_reader.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime::shared_log {
namespace {

// Payloads that are at most this far apart share a read, as long as the read stays below kReadBytes.
constexpr uint64_t kReadGapBytes = 4 << 10;
constexpr uint64_t kReadBytes = 1 << 20;

uint64_t EndOf(const Location& at) { return uint64_t{at.payload.offset} + at.payload_bytes; }

// Returns how many of the leading `locations` are close enough together to be fetched with a single read.
size_t RunLength(std::span<const Location> locations) {
  size_t count = 1;
  for (; count < locations.size(); ++count) {
    const LogAddress first = locations.front().payload;
    const LogAddress next = locations[count].payload;
    const uint64_t end = EndOf(locations[count - 1]);
    if (next.segment != first.segment || next.offset < end || next.offset > end + kReadGapBytes) break;
    if (EndOf(locations[count]) - first.offset > kReadBytes) break;
  }
  return count;
}

absl::Status ReadRun(const File& file, const std::string& path, std::span<const Location> run,
                     std::vector<Payload>& payloads) {
  const uint64_t begin = run.front().payload.offset;
  const uint64_t bytes = EndOf(run.back()) - begin;
  std::shared_ptr<char[]> block = std::make_unique_for_overwrite<char[]>(bytes);
  const auto read = file.Read(begin, {block.get(), bytes});
  if (!read.ok()) return read.status();
  uint64_t wanted = 0;
  for (const Location& at : run) wanted += at.record_bytes();
  for (const Location& at : run) {
    Payload payload{SharedBytes(block, block.get() + (at.payload.offset - begin), at.payload_bytes), at.payload_crc};
    if (EndOf(at) - begin > *read || !payload.intact()) {
      return absl::DataLossError(
          absl::StrCat(path, ", offset ", at.payload.offset, ": a command does not match its checksum"));
    }
    // Copy the payload if most of the read buffer is other data. The caller may keep the payload for a long time,
    // which would otherwise keep the whole buffer in memory.
    if (wanted * 2 < bytes) payload.bytes = SharedBytes(std::string(payload.bytes.view()));
    payloads.push_back(std::move(payload));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<Payload>> ReadPayloads(Files& files, const std::string& directory,
                                                  std::span<const Location> locations) {
  std::vector<Payload> payloads;
  payloads.reserve(locations.size());
  while (!locations.empty()) {
    const uint32_t segment = locations.front().payload.segment;
    const std::string path = FilePath(directory, kSegmentPrefix, segment);
    const auto file = files.Open(path, OpenMode::kRead);
    if (!file.ok()) return file.status();
    while (!locations.empty() && locations.front().payload.segment == segment) {
      const size_t count = RunLength(locations);
      if (absl::Status status = ReadRun(**file, path, locations.first(count), payloads); !status.ok()) return status;
      locations = locations.subspan(count);
    }
  }
  return payloads;
}

void ReadPayloadsInBackground(Files& files, const std::string& directory, std::vector<Location> locations,
                              LogStore::ReadDone done) {
  const auto payloads = std::make_shared<absl::StatusOr<std::vector<Payload>>>();
  files.RunInBackground(
      [&files, directory, locations = std::move(locations), payloads] {
        *payloads = ReadPayloads(files, directory, locations);
        return absl::OkStatus();
      },
      [payloads, done = std::move(done)](const absl::Status&) { done(std::move(*payloads)); });
}

}  // namespace lockstep::runtime::shared_log
