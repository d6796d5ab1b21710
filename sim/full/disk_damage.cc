#include "sim/full/disk_damage.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "runtime/memory/memory_clock.h"
#include "runtime/storage/blobs/file_data_store.h"
#include "runtime/storage/wal/replay.h"

namespace lockstep::sim {
namespace {

// Replays the log on a disk. It takes a copy, because MemoryFiles needs a disk that it may change.
absl::StatusOr<runtime::Replayed> ReplayCopy(runtime::MemoryDisk copy, const runtime::LogIdentity& identity) {
  runtime::MemoryClock clock;
  runtime::DiskFaults none;
  runtime::MemoryFiles files(copy, clock, none);
  return runtime::ReplayLog(files, "log", identity);
}

}  // namespace

bool ShowsDamage(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity, const std::string& path,
                 uint64_t offset, uint64_t size) {
  if (path == "identity" || path.starts_with("snapshots/") || path.ends_with(".sst")) return true;
  const bool outside = path.starts_with("data/");
  if (!outside && !path.starts_with("log/log-")) return false;
  const auto replayed = ReplayCopy(disk.Durable(), identity);
  if (!replayed.ok()) return false;  // Damaged already, or not made yet.
  if (outside) {
    const std::vector<runtime::DataReference> references = replayed->index.ToStoredLog().outside;
    return std::any_of(references.begin(), references.end(), [&path](const runtime::DataReference& reference) {
      return path == "data/" + runtime::DataFileName(reference.position);
    });
  }
  const auto holds = [&path](uint32_t segment) { return path == "log/" + runtime::SegmentName(segment); };
  if (std::none_of(replayed->segments.begin(), replayed->segments.end(), holds)) return false;
  return !holds(replayed->end.segment) || offset + size <= replayed->rewrite.begin;
}

bool ShowsMisdirection(const runtime::MemoryDisk& disk, const std::string& from, const std::string& to) {
  // A table ends with the number of its format, and a magic number.
  constexpr std::string_view kEndOfFormat6("\6\0\0\0\xf7\xcf\xf4\x85\xb7\x41\xe2\x88", 12);
  return !from.ends_with(".sst") || !to.ends_with(".sst") || disk.Content(to).ends_with(kEndOfFormat6);
}

Extent LastBatch(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity) {
  const auto durable = ReplayCopy(disk.Durable(), identity);
  const auto written = ReplayCopy(disk, identity);
  // Only a mark may be unsynced.
  if (!durable.ok() || !written.ok() || written->end.number() > durable->end.number() + runtime::kRecordHeaderBytes) {
    return {};
  }
  const runtime::SegmentRange& batch = durable->rewrite;
  return {"log/" + runtime::SegmentName(batch.segment), batch.begin, batch.end - batch.begin};
}

std::vector<std::string> NeededSegments(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity) {
  const auto replayed = ReplayCopy(disk, identity);
  if (!replayed.ok()) return {};
  const runtime::LogIndex& index = replayed->index;
  std::vector<std::string> paths;
  for (Index at = index.base().index + 1; at <= index.last().index; ++at) {
    const uint32_t segment = index.At(at).payload_at.segment;
    const std::string path = "log/" + runtime::SegmentName(segment);
    if (segment != replayed->end.segment && (paths.empty() || paths.back() != path)) paths.push_back(path);
  }
  return paths;
}

Term StoredTerm(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity) {
  const auto replayed = ReplayCopy(disk, identity);
  return replayed.ok() ? replayed->index.term() : 0;
}

std::vector<Cut> CutsBesideVote(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity) {
  const auto replayed = ReplayCopy(disk.Durable(), identity);
  if (!replayed.ok()) return {};
  const std::string path = "log/" + runtime::SegmentName(replayed->end.segment);
  if (!disk.Exists(path)) return {};
  const runtime::SharedBytes written(disk.Content(path));
  std::vector<Cut> cuts;
  bool has_entries = false;
  std::optional<runtime::RecordType> previous;
  uint64_t offset = replayed->end.offset;
  while (const auto next = runtime::DecodeRecord(written, offset, replayed->salt, replayed->end.segment)) {
    const runtime::RecordType type = next->record.type;
    const bool is_vote = type == runtime::RecordType::kVote;
    has_entries = has_entries || type == runtime::RecordType::kEntry;
    if (previous.has_value() && is_vote != (*previous == runtime::RecordType::kVote)) cuts.push_back({path, offset});
    previous = type;
    offset += next->bytes;
  }
  return has_entries ? cuts : std::vector<Cut>();
}

}  // namespace lockstep::sim
