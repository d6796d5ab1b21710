#include "extras/groups/shared_log/committer.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/shared_log/recovery.h"

namespace lockstep::runtime::shared_log {
namespace {

// A new segment is sized to hold kRequestsPerSegment requests as large as the largest recent one. This rule
// enlarges it to at most kGrowthMax times `segment_bytes`.
constexpr uint64_t kRequestsPerSegment = 4;
constexpr uint64_t kGrowthMax = 16;
// Garbage collection starts when the log's garbage exceeds its live bytes by more than this many segments.
constexpr uint64_t kSlackSegments = 2;
// A garbage collection step copies at least this many bytes of live records. With smaller steps, the frame headers
// written with the copies would themselves be enough garbage to trigger another pass.
constexpr uint64_t kStepBytesMin = 256;
// The rest of the largest segment is more than its headers and the seal need.
constexpr uint64_t kRequestBytesMax = kFileBytesMax - kFileBytesMax / 64;

}  // namespace

Committer::Committer(Files& files, Scheduler& scheduler, SharedLogOptions options)
    : files_(files),
      options_(std::move(options)),
      pool_(files, PathsIn(options_.directory), options_.spare_bytes_max,
            [this](const absl::Status& status) { OnAllocated(status); }),
      writer_(files, options_, pool_),
      rewriter_(files, options_.directory, index_,
                [this](const absl::Status& status) {
                  stats_.rewrite_status = status;
                  if (!status.ok()) BackOff();
                  ScheduleFrame();
                }),
      frame_timer_(scheduler),
      mark_timer_(scheduler),
      retry_timer_(scheduler),
      allocation_timer_(scheduler) {}

absl::Status Committer::Open() {
  const auto recovered = Recover(files_, options_, index_);
  if (!recovered.ok()) return recovered.status();
  if (absl::Status status = writer_.Resume(*recovered); !status.ok()) return status;
  stats_.replayed_bytes = recovered->replayed_bytes;
  stats_.torn_bytes = recovered->torn_bytes;
  writer_.Mark();
  ScheduleFrame();
  return absl::OkStatus();
}

// ---- Requests ------------------------------------------------------------------------------------------

void Committer::Submit(uint64_t store, std::vector<GroupRecord> records, Completion done) {
  uint64_t bytes = 0;
  for (const GroupRecord& record : records) bytes += record.encoded_bytes();
  queue_.push_back({store, std::move(records), bytes, std::move(done)});
  ScheduleFrame();
}

bool Committer::IsCommitting(uint64_t store) const {
  const auto is_of_store = [store](const Request& request) { return request.store == store; };
  return std::ranges::any_of(queue_, is_of_store) || std::ranges::any_of(writing_, is_of_store);
}

void Committer::Answer(std::vector<Request> requests, const absl::Status& status) {
  const auto alive = lifetime_.alive();
  for (const Request& request : requests) {
    request.done(status);
    if (!*alive) return;
  }
  // Reschedule the next group commit behind any tasks that the callbacks have scheduled, so that it also includes
  // the requests that those tasks submit.
  frame_timer_.Stop();
  ScheduleFrame();
}

// ---- Writing frames (one batch of records per disk write) ----------------------------------------------

void Committer::ScheduleFrame() {
  if (!is_writing_ && !frame_timer_.is_set()) frame_timer_.Set(0, [this] { StartFrame(); });
}

void Committer::StartFrame() {
  if (!queue_.empty() && (queue_.front().records.empty() || queue_.front().bytes > kRequestBytesMax)) {
    std::vector<Request> first;
    first.push_back(std::move(queue_.front()));
    queue_.pop_front();
    const uint64_t bytes = first.front().bytes;
    const absl::Status too_large =
        absl::ResourceExhaustedError(absl::StrCat("a commit of ", bytes, " bytes exceeds the maximum segment size"));
    return Answer(std::move(first), bytes == 0 ? absl::OkStatus() : too_large);
  }
  const bool may_maintain = !retry_timer_.is_set();
  if (!pool_.HasNext() && !allocation_timer_.is_set()) Allocate(0);
  if (writer_.room() < options_.segment_bytes / 4) pool_.Hurry();
  if (may_maintain) ContinueRewriting();

  const uint64_t request_bytes = queue_.empty() ? 0 : queue_.front().bytes;
  const uint64_t ready_bytes = may_maintain ? rewriter_.NextCopyBytes() : 0;
  // While segment allocation is failing, the live records that garbage collection is relocating join this write only
  // if they fit into the current segment along with the first queued request. Otherwise they would block the queue.
  const uint64_t limit = pool_.allocation().ok() ? kRequestBytesMax : writer_.room();
  const uint64_t copy_bytes = request_bytes + ready_bytes <= limit ? ready_bytes : 0;
  if (request_bytes + copy_bytes > 0 && MakeRoom(request_bytes + copy_bytes)) {
    return WriteFrame(copy_bytes == 0 ? 0 : writer_.room() - request_bytes, true);
  }
  // Either the queue is empty, or the next write must wait for a new segment. The live records that garbage
  // collection is relocating may still fit into the current segment. Write them alone, because that may free an old
  // segment.
  if (ready_bytes > 0 && ready_bytes <= writer_.room()) return WriteFrame(writer_.room(), false);

  // An empty frame is written to release old segments, or to record that the next segment exists.
  const bool releases = may_maintain && FirstNeededSegment() > writer_.segments().begin()->first;
  const bool announces = pool_.HasNext() && !writer_.has_announced_next();
  if ((releases || announces) && writer_.has_room_for_empty_frame()) return WriteFrame(0, false);
  if (releases && queue_.empty() && pool_.HasNext() && MakeRoom(1)) WriteFrame(0, false);
}

bool Committer::MakeRoom(uint64_t bytes) {
  if (bytes <= writer_.room()) return true;
  if (!pool_.HasNext(FrameWriter::SegmentBytesFor(bytes))) {
    Allocate(bytes);
    pool_.Hurry();
    return false;
  }
  if (!writer_.has_announced_next() && writer_.has_room_for_empty_frame()) return false;
  writer_.BeginNextSegment();
  Allocate(0);
  largest_request_ = 0;
  return true;
}

void Committer::WriteFrame(uint64_t copy_room, bool takes_requests) {
  const uint64_t copied_bytes = copy_room == 0 ? 0 : rewriter_.TakeCopies(copy_room, records_);
  uint64_t bytes = copied_bytes;
  const uint64_t room = writer_.room();
  while (takes_requests && !queue_.empty() && bytes + queue_.front().bytes <= room) {
    Request& request = writing_.emplace_back(std::move(queue_.front()));
    queue_.pop_front();
    std::ranges::move(request.records, std::back_inserter(records_));
    request.records = std::vector<GroupRecord>();
    bytes += request.bytes;
    bytes_since_step_ += request.bytes;
    largest_request_ = std::max(largest_request_, request.bytes);
  }
  is_writing_ = true;
  frame_timer_.Stop();
  mark_timer_.Stop();
  writer_.Write(records_, FirstNeededSegment(),
                [this, copied_bytes](const absl::StatusOr<LogAddress>& frame) { OnWritten(frame, copied_bytes); });
}

void Committer::OnWritten(const absl::StatusOr<LogAddress>& frame, uint64_t copied_bytes) {
  is_writing_ = false;
  if (frame.ok()) {
    // Apply cannot fail, because the records were validated against the index before they were written.
    LOCKSTEP_CHECK(index_.Apply(records_, *frame).ok());
    ++stats_.syncs;
    stats_.commits += writing_.size();
    stats_.rewritten_bytes += copied_bytes;
    stats_.written_bytes += writer_.segments().at(frame->segment).used_bytes - frame->offset;
    mark_timer_.Set(options_.mark_micros, [this] { Flush(); });
    // If a segment has been released, retry a failed allocation immediately, because there may be space now.
    if (std::exchange(stats_.released_segments, pool_.released_segments()) != pool_.released_segments()) {
      allocation_timer_.Stop();
    }
  } else {
    BackOff();
  }
  records_.clear();
  Answer(std::exchange(writing_, {}), frame.status());
}

void Committer::Flush() {
  if (!is_writing_) writer_.Mark();
}

void Committer::BackOff() {
  if (!retry_timer_.is_set()) retry_timer_.Set(options_.retry_micros, [this] { ScheduleFrame(); });
}

// ---- Space ---------------------------------------------------------------------------------------------

void Committer::Allocate(uint64_t record_bytes) {
  const uint64_t usual = RoundUpToBlock(options_.segment_bytes);
  const uint64_t needed = std::max(usual, FrameWriter::SegmentBytesFor(record_bytes));
  const uint64_t roomy = std::max(largest_request_, record_bytes) * kRequestsPerSegment;
  const uint64_t growth = std::min(std::bit_ceil((roomy + usual - 1) / usual), kGrowthMax);
  pool_.Allocate(needed, std::max(needed, usual * growth));
}

// Handles the result of allocating the next segment file. On an error, it fails the write requests at the front of
// the queue until it reaches one that fits into the current segment. Such a small request, for example a vote or a
// compaction, may still succeed.
void Committer::OnAllocated(const absl::Status& status) {
  if (status.ok()) return ScheduleFrame();
  allocation_timer_.Set(options_.retry_micros, [this] { ScheduleFrame(); });
  std::vector<Request> failed;
  // No request is failed while a frame is being written, because the free space is unknown and callbacks would run
  // out of order. The allocation is retried later.
  while (!is_writing_ && !queue_.empty() && queue_.front().bytes > writer_.room()) {
    failed.push_back(std::move(queue_.front()));
    queue_.pop_front();
  }
  Answer(std::move(failed), status);
}

absl::Status Committer::space(uint64_t pending_bytes) const {
  if (!absl::IsResourceExhausted(pool_.allocation())) return absl::OkStatus();
  return pending_bytes + options_.segment_bytes / 4 > writer_.room() ? pool_.allocation() : absl::OkStatus();
}

SharedLogStats Committer::stats() const {
  SharedLogStats stats = stats_;
  stats.segments = writer_.segments().size();
  stats.file_bytes = pool_.file_bytes();
  for (const auto& [number, size] : writer_.segments()) stats.file_bytes += size.file_bytes;
  stats.live_bytes = index_.live_bytes();
  return stats;
}

// ---- Garbage collection of old segments ----------------------------------------------------------------

uint32_t Committer::FirstNeededSegment() const {
  return index_.first_live_segment().value_or(writer_.synced_segment());
}

// Returns true if the segment `oldest` should be garbage-collected by copying its live records. Normally that
// begins only when garbage exceeds the live bytes. A pass over all segments then frees more than it copies, so
// write amplification is at most 2.
bool Committer::WantsRewriting(uint32_t oldest) const {
  if (oldest >= writer_.current_segment()) return false;
  uint64_t garbage = 0;
  // After a restart, segments whose writes have all failed may follow the current one. They are garbage too.
  for (auto at = writer_.segments().find(oldest); at != writer_.segments().end(); ++at) {
    if (at->first == writer_.current_segment()) continue;
    // Count a segment as filled up to its used size, but as at least half full; whatever of that is not live is
    // garbage. The rest is a gap left when a large request did not fit. It is not counted, because rewriting the
    // records could leave such gaps again.
    garbage += std::max(at->second.used_bytes, at->second.file_bytes / 2) - index_.LiveBytesIn(at->first);
  }
  if (absl::IsResourceExhausted(pool_.allocation())) {
    // On a full disk, collect the oldest segment only if its live records fit into the current segment. Its file
    // can then be reused as the next segment.
    return garbage >= options_.segment_bytes / 2 && index_.LiveBytesIn(oldest) <= writer_.room();
  }
  return rewriter_.has_begun(oldest) || garbage > index_.live_bytes() + kSlackSegments * options_.segment_bytes;
}

void Committer::ContinueRewriting() {
  const uint32_t oldest = FirstNeededSegment();
  if (rewriter_.NextCopyBytes() > 0 || !rewriter_.is_idle()) return;
  const uint64_t step = std::max({kStepBytesMin, options_.rewrite_step_bytes, 2 * std::exchange(bytes_since_step_, 0)});
  if (index_.LiveBytesIn(oldest) > 0 && WantsRewriting(oldest)) rewriter_.ReadStep(oldest, step);
}

}  // namespace lockstep::runtime::shared_log
