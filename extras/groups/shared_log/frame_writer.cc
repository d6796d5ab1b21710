#include "extras/groups/shared_log/frame_writer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/check.h"
#include "runtime/storage/segments/seal.h"
#include "runtime/storage/wal/newest_segment.h"

namespace lockstep::runtime::shared_log {

uint64_t FrameWriter::SegmentBytesFor(uint64_t record_bytes) {
  // room() leaves space for the seal of a frame that fills the segment, so the size is raised until that fits too.
  const uint64_t used = kFileHeaderBytes + FrameBytes(record_bytes);
  uint64_t bytes = RoundUpToBlock(used);
  while (bytes < used + segments::SealRoom(bytes)) bytes = RoundUpToBlock(used + segments::SealRoom(bytes));
  return bytes;
}

absl::Status FrameWriter::Resume(const RecoveredFiles& recovered) {
  salt_ = recovered.salt;
  segments_ = recovered.segments;
  last_segment_ = recovered.last_frame.last_segment;
  synced_ = end_ = {recovered.end, recovered.last_frame.crc};
  needs_mark_ = recovered.last_frame.records > 0;
  tail_ = recovered.unproven.substr(recovered.unproven.size() - end_.address.offset % kBlockBytes);

  const std::string current = FilePath(options_.directory, kSegmentPrefix, current_segment());
  auto file = files_.Open(current, OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  // Write the last frame again, because a killed process or a failed sync may have left it only in the page cache.
  absl::Status status = pool_.sealer().Resume(*file_, current, {salt_, current_segment()}, recovered.unproven,
                                              end_.address.offset, end_.address.offset);
  if (status.ok()) status = files_.SyncDirectory(options_.directory);
  for (const std::string& path : recovered.garbage) {
    if (status.ok()) status = files_.Remove(path);
  }
  if (status.ok()) status = RecordNewestSegment();
  return status.ok() ? AdoptNextSegment(recovered) : status;
}

// The last process may not have synced the file `newest`. A full disk must not prevent a start, however.
absl::Status FrameWriter::RecordNewestSegment() {
  absl::Status saved = SaveNewestSegment(files_, options_.directory, salt_, current_segment());
  if (!saved.ok() && !absl::IsResourceExhausted(saved)) return saved;
  auto file = OpenNewestSegment(files_, options_.directory);
  if (!file.ok()) return absl::IsNotFound(file.status()) ? absl::OkStatus() : file.status();
  newest_ = *std::move(file);
  return absl::OkStatus();
}

// Tells the pool which segment comes next. If the highest-numbered segment file found at recovery was preallocated
// but never written, it is reused. Otherwise a new file is needed, because old frames could be mistaken for new
// ones.
absl::Status FrameWriter::AdoptNextSegment(const RecoveredFiles& recovered) {
  const auto [highest, size] = *recovered.segments.rbegin();
  if (!recovered.ends_with_unused_segment) {
    pool_.Start({highest + 1, 0, nullptr});
    return absl::OkStatus();
  }
  auto file = files_.Open(FilePath(options_.directory, kSegmentPrefix, highest), OpenMode::kReadWrite);
  if (!file.ok()) return file.status();
  segments_.erase(highest);
  pool_.Start({highest, size.file_bytes, *std::move(file)});
  return absl::OkStatus();
}

uint64_t FrameWriter::free_bytes() const {
  return is_abandoned_ ? 0 : segments_.at(current_segment()).file_bytes - end_.address.offset;
}

uint64_t FrameWriter::room() const {
  return free_bytes() - std::min(free_bytes(), kFrameHeaderBytes + segments::SealRoom(free_bytes() + kFileHeaderBytes));
}

bool FrameWriter::has_room_for_empty_frame() const { return free_bytes() >= kFrameHeaderBytes; }

void FrameWriter::BeginNextSegment() {
  SegmentPool::Segment next = pool_.TakeNext();
  segments_[next.number] = {next.bytes, 0};
  file_ = std::move(next.file);
  end_ = {{next.number, kFileHeaderBytes}, synced_.chain};
  tail_ = EncodeFileHeader({salt_, next.number, options_.cluster, options_.process, next.bytes});
  is_abandoned_ = false;
}

void FrameWriter::Write(std::span<const GroupRecord> records, uint32_t first_segment, Done done) {
  const LogAddress at = end_.address;
  FrameHeader header{.previous_crc = end_.chain,
                     .synced = synced_.address,
                     .first_segment = first_segment,
                     .last_segment = pool_.HasNext() ? pool_.next_number() : pool_.next_number() - 1};
  header.last_segment = std::max(header.last_segment, last_segment_);
  GatheredBytes bytes{{}, tail_};
  EncodeFrame(salt_, at, records, header, bytes);
  LOCKSTEP_CHECK(header.bytes <= free_bytes());
  const End end{{at.segment, at.offset + header.bytes}, header.crc};
  const uint64_t offset = at.offset - tail_.size();
  // `tail_` can be updated before the write, because after a failed write nothing more is appended to this segment.
  tail_ = segments::TailOf(bytes.parts, bytes.last, end.address.offset % kBlockBytes);
  const uint64_t synced = synced_.address.segment == at.segment ? synced_.address.offset : 0;
  pool_.sealer().Seal(offset, synced, bytes.parts, std::move(bytes.last));
  const auto written = [this, at, end, header, done = std::move(done)](const absl::Status& status) {
    if (!status.ok()) {
      pool_.DoubtCurrent();
      is_abandoned_ = true;
      return done(status);
    }
    synced_ = end_ = end;
    segments_.at(at.segment).used_bytes = end.address.offset;
    last_segment_ = header.last_segment;
    needs_mark_ = header.records > 0;
    for (auto old = segments_.begin(); old->first < header.first_segment; old = segments_.erase(old)) {
      pool_.Release(old->first, old->second.file_bytes);
    }
    done(at);
  };
  Completion completion = lifetime_.Guard(written);
  if (at.segment > last_segment_ && newest_ != nullptr) {
    // No earlier frame names this segment. The frame is acknowledged only once the segment's loss would be noticed.
    completion = lifetime_.Guard([this, at, then = std::move(completion)](const absl::Status& status) {
      if (!status.ok()) return then(status);
      UpdateNewestSegment(*newest_, salt_, at.segment, then);
    });
  }
  file_->WriteAndSync(offset, std::move(bytes.parts), std::move(completion));
}

void FrameWriter::Mark() {
  if (!needs_mark_ || !has_room_for_empty_frame()) return;
  FrameHeader header{.previous_crc = end_.chain,
                     .synced = synced_.address,
                     .first_segment = segments_.begin()->first,
                     .last_segment = last_segment_};
  GatheredBytes bytes;
  EncodeFrame(salt_, end_.address, {}, header, bytes);
  // A failed write is ignored: the end of the log does not advance, so the next frame overwrites this one.
  if (!file_->Write(end_.address.offset, bytes.last).ok()) return;
  end_ = {{current_segment(), end_.address.offset + header.bytes}, header.crc};
  tail_ += bytes.last;
  needs_mark_ = false;
}

}  // namespace lockstep::runtime::shared_log
