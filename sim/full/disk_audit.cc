#include "sim/full/disk_audit.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "runtime/machine/file_machine.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/storage/blobs/file_data_store.h"
#include "runtime/storage/snapshots/checkpoint_image.h"
#include "runtime/storage/snapshots/file_snapshot_store.h"
#include "runtime/storage/snapshots/image.h"
#include "runtime/storage/wal/replay.h"

namespace lockstep::sim {
namespace {

std::string Path(uint32_t segment) { return "log/" + runtime::SegmentName(segment); }

}  // namespace

std::string LogAudit::Begin() {
  std::string problem = ReadAnew();
  votes_ = {{index_.term(), index_.voted_for()}};
  return problem;
}

std::string LogAudit::ReadAnew() {
  runtime::MemoryDisk durable = disk_.Durable();
  runtime::MemoryClock clock;
  runtime::DiskFaults none;
  runtime::MemoryFiles files(durable, clock, none);
  auto replayed = runtime::ReplayLog(files, "log", identity_);
  if (!replayed.ok()) return std::string(replayed.status().message());
  index_ = std::move(replayed->index);
  salt_ = replayed->salt;
  segment_ = replayed->end.segment;
  places_ = {{replayed->end.offset, replayed->chain}};
  compared_ = 0;
  return "";
}

void LogAudit::Take(const runtime::Record& record) {
  switch (record.type) {
    case runtime::RecordType::kEntry:
    case runtime::RecordType::kReference:
      compared_ = std::min(compared_, record.index - 1);
      return;
    case runtime::RecordType::kTruncate:
      compared_ = std::min(compared_, record.last.index);
      return;
    case runtime::RecordType::kReset:
      compared_ = record.base.index;
      return;
    default:
      return;
  }
}

bool LogAudit::GoToNextSegment(std::string* problem) {
  for (uint32_t next = segment_ + 1;; ++next) {
    const std::optional<runtime::SharedBytes> content = disk_.DurableBytes(Path(next));
    if (!content.has_value()) return false;
    if (GoTo(next, *content, problem)) return true;
    if (!problem->empty()) return false;
  }
}

bool LogAudit::GoTo(uint32_t segment, const runtime::SharedBytes& content, std::string* problem) {
  const auto header = runtime::DecodeSegmentHeader(content.view());
  if (!header.ok() || header->segment != segment || header->salt != salt_) return false;
  const auto begin = runtime::DecodeRecord(content, runtime::kSegmentHeaderBytes, salt_, segment);
  if (!begin.has_value() || begin->record.type != runtime::RecordType::kBegin) return false;
  const runtime::LogAddress end = begin->record.previous_end;
  if (end.segment < segment_) {
    // The first commit of the current segment was durable but has failed, so the log continues from an earlier one.
    *problem = ReadAnew();
    return problem->empty();
  }
  const bool follows = std::any_of(places_.begin(), places_.end(), [&](const Place& place) {
    return end == runtime::LogAddress{segment_, place.offset} && begin->previous_crc == place.chain;
  });
  if (!follows || !index_.Matches(begin->record)) {
    *problem = absl::StrCat(Path(segment), " does not begin with what ", Path(segment_), " ends with");
    return false;
  }
  segment_ = segment;
  places_ = {{static_cast<uint32_t>(runtime::kSegmentHeaderBytes + begin->bytes), begin->crc}};
  return true;
}

std::string LogAudit::ReadOn() {
  std::string problem;
  while (true) {
    const std::optional<runtime::SharedBytes> content = disk_.DurableBytes(Path(segment_));
    // It has been freed, after what nobody was told of: the log begins behind it, and is read anew.
    if (!content.has_value()) return ReadAnew();
    while (true) {
      const Place at = places_.back();
      const auto decoded = runtime::DecodeRecord(*content, at.offset, salt_, segment_);
      if (!decoded.has_value() || decoded->previous_crc != at.chain) break;
      if (!index_.Apply(decoded->record, {segment_, at.offset}).ok()) {
        return absl::StrCat(Path(segment_), ", offset ", at.offset, ": a record that cannot follow");
      }
      Take(decoded->record);
      places_.push_back({static_cast<uint32_t>(at.offset + decoded->bytes), decoded->crc});
    }
    if (!GoToNextSegment(&problem)) return problem;
  }
}

// A reference is worth what it refers to.
std::string LogAudit::CompareData(Index index) const {
  const runtime::IndexedEntry& entry = index_.At(index);
  if (!entry.outside) return "";
  const std::string path = "data/" + runtime::DataFileName({index, entry.meta.term});
  const std::optional<std::string> content = disk_.DurableContent(path);
  if (content.has_value() && content->size() == entry.meta.bytes && Crc32c(*content) == entry.payload_crc) {
    return "";
  }
  return absl::StrCat("entry ", index, " is taken for durable; its data in ", path, " is not there or is other");
}

std::string LogAudit::CompareLog(const State& state) {
  const Index durable = state.storage.durable_index;
  const Log& log = state.log;
  if (index_.last().index < durable) {
    return absl::StrCat("takes the log for durable up to ", durable, "; on the disk it ends at ",
                        ToString(index_.last()));
  }
  const Index first = std::max({compared_, index_.floor().index, log.base_index()}) + 1;
  for (Index index = first; index <= durable; ++index) {
    const EntryMeta& there = index_.At(index).meta;
    if (there == log.At(index)) {
      const bool has_configuration = there.kind == EntryKind::kConfiguration && index > index_.base().index &&
                                     index_.floor().index <= index_.base().index;
      if (has_configuration && index_.ToStoredLog().log.ConfigurationAt(index) != log.ConfigurationAt(index)) {
        return absl::StrCat("at entry ", index, " the disk has another configuration");
      }
      if (std::string problem = CompareData(index); !problem.empty()) return problem;
      continue;
    }
    return absl::StrCat("entry ", index, " has term ", log.At(index).term, " and ", log.At(index).bytes,
                        " bytes; on the disk it has term ", there.term, " and ", there.bytes, " bytes");
  }
  compared_ = std::max(compared_, durable);
  const bool writing = !state.storage.pending_log_writes.empty() || state.storage.failing;
  if (!writing && durable == log.last_index() && index_.last() != state.last_log()) {
    return absl::StrCat("the log ends at ", ToString(state.last_log()),
                        " and no write is under way; on the disk it ends at ", ToString(index_.last()));
  }
  return "";
}

// A later vote may be there, untold, as long as the core has one to write: also one that it has given up since, for yet
// another term that a failing disk has not been asked to keep. An earlier one may not.
std::string LogAudit::CompareVote(const Storage& storage) {
  const Vote durable{storage.durable_term, storage.durable_vote};
  const Vote there{index_.term(), index_.voted_for()};
  votes_.erase(votes_.begin(), std::find(votes_.begin(), votes_.end(), durable));
  const bool writing = storage.pending_vote_write != 0 || storage.failing;
  const bool asked = std::find(votes_.begin(), votes_.end(), there) != votes_.end();
  if (there == durable || (writing && asked)) return "";
  return absl::StrCat("takes term ", durable.term, " vote ", ToString(durable.voted_for),
                      " for durable; on the disk are term ", there.term, " vote ", ToString(there.voted_for));
}

std::string LogAudit::Check(const State& state) {
  if (std::string problem = ReadOn(); !problem.empty()) return problem;
  if (std::string problem = CompareVote(state.storage); !problem.empty()) return problem;
  // While a snapshot is being installed the disk's log is emptied before the core's.
  if (state.incoming.has_value() && state.incoming->installing) return "";
  return CompareLog(state);
}

std::string CheckDurableSnapshot(const runtime::MemoryDisk& disk, const runtime::LogIdentity& identity,
                                 LogPosition last_included) {
  runtime::MemoryDisk durable = disk.Durable();
  runtime::MemoryClock clock;
  runtime::DiskFaults none;
  runtime::MemoryFiles files(durable, clock, none);
  const auto store = runtime::FileSnapshotStore::Open(files, {.cluster = identity.cluster, .group = identity.group});
  if (!store.ok()) return std::string(store.status().message());
  const auto& current = (*store)->current();
  if (!current.has_value() || current->last_included.index < last_included.index) {
    return absl::StrCat("the snapshot at ", ToString(last_included), " was told to be durable; on the disk is ",
                        current.has_value() ? ToString(current->last_included) : "none");
  }
  auto source = (*store)->OpenCurrent();
  if (!source.ok()) return std::string(source.status().message());
  if (const runtime::Checkpoint* const checkpoint = (*source)->checkpoint(); checkpoint != nullptr) {
    return std::string(runtime::Verify(*checkpoint).message());
  }
  while (true) {
    const auto piece = (*source)->Read(1 << 20);
    if (!piece.ok()) return std::string(piece.status().message());
    if (piece->empty()) return "";
  }
}

std::string CheckDurableState(const runtime::MemoryDisk& disk, const std::string& folder, LogPosition last) {
  runtime::MemoryDisk durable = disk.Durable();
  runtime::MemoryClock clock;
  runtime::DiskFaults none;
  runtime::MemoryFiles files(durable, clock, none);
  const auto found = runtime::FileMachine::Find(files, folder);
  if (!found.ok()) return std::string(found.status().message());
  if (found->index >= last.index) return "";
  return absl::StrCat("the state after ", ToString(last), " was told to be durable; on the disk is the one after ",
                      ToString(*found));
}

}  // namespace lockstep::sim
