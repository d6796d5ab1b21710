// Fuzzes the recovery of the shared log. A log that opens must be readable and writable, and must open again.
//
// The input is one byte that says whether to correct the checksums, one byte with the first segment's number, and
// segments of 4 KiB.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/little_endian.h"
#include "core/check.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/shared_log.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_files.h"
#include "tests/fuzzers/fuzzer.h"

namespace lockstep::tests {
namespace {

namespace format = runtime::shared_log;
using runtime::SharedLog;

constexpr size_t kSegmentBytes = 4096;
constexpr uint32_t kSegmentsMax = 8;

struct Process {
  Process() {
    options.segment_bytes = kSegmentBytes;
    options.mark_micros = 1'000'000'000;
  }
  std::string PathOf(uint32_t segment) const {
    return format::FilePath(options.directory, format::kSegmentPrefix, segment);
  }
  void Commit(runtime::LogStore& store) {
    store.Commit([](const absl::Status& status) { LOCKSTEP_CHECK(status.ok()); });
    clock.Advance(1000);
    LOCKSTEP_CHECK(!store.committing());
  }

  runtime::SharedLogOptions options;
  runtime::MemoryDisk disk;
  runtime::MemoryClock clock;
  runtime::DiskFaults faults;
  runtime::MemoryFiles files{disk, clock, faults};
};

void AppendCommand(runtime::LogStore& store, Index index, const std::string& command) {
  store.Append({1, index, {{1, static_cast<uint32_t>(command.size()), EntryKind::kCommand}}, {}},
               {runtime::MakePayload(runtime::SharedBytes(command))});
}

// Recomputes each frame's checksums and the field that chains it to the previous frame, so that mutated input passes
// checksum verification. It stops at the first frame with an invalid size field.
void CorrectChecksums(std::string& segment, uint32_t number, uint32_t& chain) {
  const std::string_view bytes = segment;
  StoreLittle(&segment[60], Crc32c(bytes.substr(0, 60)));
  for (uint64_t at = format::kFileHeaderBytes; at + format::kFrameHeaderBytes <= kSegmentBytes;) {
    const auto frame_bytes = LoadLittle<uint32_t>(&segment[at + 12]);
    const uint64_t heads = at + format::kFrameHeaderBytes;
    const uint64_t heads_end = at + format::FirstPayloadOffset(LoadLittle<uint32_t>(&segment[at + 16]));
    if (frame_bytes < format::kFrameHeaderBytes || heads_end > kSegmentBytes) return;
    for (uint64_t head = heads, payload = heads_end; head < heads_end; head += format::kRecordHeadBytes) {
      const auto size = LoadLittle<uint32_t>(&segment[head + 8]);
      if (size != 0 && payload < kSegmentBytes) StoreLittle(&segment[head + 12], Crc32c(bytes.substr(payload, size)));
      payload += size;
    }
    StoreLittle(&segment[at + 4], chain);
    StoreLittle(&segment[at + 20], Crc32c(bytes.substr(heads, heads_end - heads)));
    std::string covered;
    AppendLittle(covered, uint64_t{number} << 32 | at);
    covered += bytes.substr(at + 4, format::kFrameHeaderBytes - 4);
    chain = ExtendCrc32c(LoadLittle<uint32_t>(&segment[12]), covered);
    StoreLittle(&segment[at], chain);
    at += frame_bytes;
  }
}

// Reads the log of each group's replica, and appends an entry to it. Returns each log's last index before the append.
std::vector<Index> UseReplicas(Process& process, SharedLog& log) {
  std::vector<Index> lasts;
  for (const uint64_t group : log.LiveGroups()) {
    const auto replica = log.OpenReplica(group);
    LOCKSTEP_CHECK(replica.ok());
    const Log& entries = replica->stored.log;
    for (Index index = entries.first_index(); index <= entries.last_index(); ++index) {
      const auto is_this = [index](const auto& outside) { return outside.position.index == index; };
      LOCKSTEP_CHECK(std::ranges::any_of(replica->stored.outside, is_this) || replica->log->Read(index, index).ok());
    }
    if (entries.last_index() > UINT64_MAX / 4) continue;  // A real log never reaches such an index.
    lasts.push_back(entries.last_index());
    AppendCommand(*replica->log, entries.last_index() + 1, "new");
    process.Commit(*replica->log);
  }
  return lasts;
}

std::string SeedOf(const Process& process) {
  std::string segments;
  uint32_t first = 1;
  while (!process.disk.Exists(process.PathOf(first))) ++first;
  for (uint32_t number = first; process.disk.Exists(process.PathOf(number)); ++number) {
    const std::string& content = process.disk.Content(process.PathOf(number));
    const auto header = format::DecodeFileHeader(content);
    // The seed inputs must contain no recycled segment, because recomputing the checksums would make its stale frames
    // valid.
    LOCKSTEP_CHECK(!header.ok() || header->segment == number);
    segments += content;
  }
  return std::string{1, static_cast<char>(first)} + segments;
}

}  // namespace

std::vector<std::string> FuzzSeeds() {
  Process process;
  process.options.spare_bytes_max = 0;
  runtime::MemoryEntropy entropy(1);
  LOCKSTEP_CHECK(SharedLog::Create(process.files, entropy, process.options).ok());
  const auto log = SharedLog::Open(process.files, process.clock, process.options).value();
  const auto ignore = [](const absl::Status&) {};
  for (const uint64_t group : {1, 2})
    LOCKSTEP_CHECK(log->CreateReplica(group, {1, 0}, {}, {}, {{"k", "v"}}, ignore).ok());
  LOCKSTEP_CHECK(log->DestroyGroup(3, ignore).ok());
  process.clock.Advance(1000);
  const auto idle = log->OpenReplica(1).value().log;
  const auto busy = log->OpenReplica(2).value().log;
  idle->SaveVote(1, {2, 0});
  idle->Append({1, 1, {{1, 0, EntryKind::kConfiguration}, {1, 9, EntryKind::kCommand}}, {{1, {}}}}, {{{}, 7}});
  for (const Index index : {3, 4, 5}) AppendCommand(*idle, index, "command");
  idle->Truncate(4);
  process.Commit(*idle);
  std::vector<std::string> seeds = {SeedOf(process)};
  for (Index index = 1; index <= 40; ++index) {
    AppendCommand(*busy, index, std::string(400, '\0'));
    busy->Compact({index, 1}, {});
    process.Commit(*busy);
    if (index % 10 == 0) seeds.push_back(SeedOf(process));
  }
  LOCKSTEP_CHECK(log->stats().rewritten_bytes > 0);
  return seeds;
}

bool FuzzOne(std::string_view input) {
  if (input.size() < 2) return false;
  Process process;
  LOCKSTEP_CHECK(process.files.MakeDirectory(process.options.directory).ok());
  const uint32_t first = static_cast<uint8_t>(input[1]);
  uint32_t chain = 0;
  for (uint32_t i = 0; i < kSegmentsMax && 2 + i * kSegmentBytes < input.size(); ++i) {
    std::string segment(input.substr(2 + i * kSegmentBytes, kSegmentBytes));
    segment.resize(kSegmentBytes);
    if (input[0] % 2 != 0) CorrectChecksums(segment, first + i, chain);
    process.disk.SetContent(process.PathOf(first + i), std::move(segment));
  }
  auto log = SharedLog::Open(process.files, process.clock, process.options);
  if (!log.ok()) return false;
  std::vector<Index> lasts = UseReplicas(process, **log);
  process.clock.Advance(1000);
  log->reset();
  log = SharedLog::Open(process.files, process.clock, process.options);
  for (Index& last : lasts) ++last;
  LOCKSTEP_CHECK(log.ok() && UseReplicas(process, **log) == lasts);
  return true;
}

}  // namespace lockstep::tests
