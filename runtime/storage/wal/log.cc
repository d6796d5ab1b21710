#include "runtime/storage/wal/log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/codec/configuration_codec.h"
#include "runtime/storage/segments/blocks.h"
#include "runtime/storage/segments/seal.h"
#include "runtime/storage/segments/segment_pool.h"
#include "runtime/storage/wal/newest_segment.h"

namespace lockstep::runtime {
namespace {

using segments::kBlockBytes;
using segments::RoundUpToBlock;

// Payloads at least this large are written from where they lie; smaller ones are gathered.
constexpr size_t kOwnPartBytes = 4096;
constexpr uint64_t kReservedPart = 4;  // The last quarter of a segment is the reserve that space() protects.

Record RecordOf(RecordType type) {
  Record record;
  record.type = type;
  return record;
}

}  // namespace

// ---- Collecting ----------------------------------------------------------------------------------------

void WriteAheadLog::Collect(Record record) {
  collected_bytes_ += EncodedBytes(record);
  collected_.push_back(std::move(record));
}

void WriteAheadLog::SaveVote(Term term, NodeId voted_for) {
  Record record = RecordOf(RecordType::kVote);
  record.term = term;
  record.voted_for = voted_for;
  Collect(std::move(record));
}

void WriteAheadLog::Append(const effect::AppendLog& write, std::vector<Payload> payloads) {
  auto payload = payloads.begin();
  auto configuration = write.configurations.begin();
  if (collected_.empty()) collected_.reserve(write.entries.size());
  for (size_t i = 0; i < write.entries.size(); ++i) {
    Record record = RecordOf(RecordType::kEntry);
    record.index = write.first + i;
    record.entry = write.entries[i];
    if (record.entry.kind == EntryKind::kCommand) {
      LOCKSTEP_CHECK(payload != payloads.end());
      record.payload = std::move(*payload++);
      const size_t bytes = record.payload.bytes.size();
      if (bytes == 0 && record.entry.bytes > 0) record.type = RecordType::kReference;
      LOCKSTEP_CHECK(record.type == RecordType::kReference || bytes == record.entry.bytes);
    } else if (record.entry.kind == EntryKind::kConfiguration) {
      LOCKSTEP_CHECK(configuration != write.configurations.end() && configuration->index == record.index);
      record.payload = MakePayload(SharedBytes(EncodeConfiguration(*configuration++)));
    }
    Collect(std::move(record));
  }
}

void WriteAheadLog::Truncate(Index last) {
  Record record = RecordOf(RecordType::kTruncate);
  record.last.index = last;
  Collect(std::move(record));
}

void WriteAheadLog::Reset(LogPosition base, const ConfigurationEntry& configuration) {
  Record record = RecordOf(RecordType::kReset);
  record.base = base;
  record.payload = MakePayload(SharedBytes(EncodeConfiguration(configuration)));
  Collect(std::move(record));
}

void WriteAheadLog::Compact(LogPosition base, const ConfigurationEntry& configuration) {
  Record record = RecordOf(RecordType::kCompact);
  record.base = base;
  record.payload = MakePayload(SharedBytes(EncodeConfiguration(configuration)));
  Collect(std::move(record));
}

// ---- Committing ----------------------------------------------------------------------------------------

void WriteAheadLog::Commit(Completion done) {
  LOCKSTEP_CHECK(!committing());
  writing_ = std::make_unique<Writing>();
  writing_->records = std::move(collected_);
  writing_->done = std::move(done);
  collected_.clear();
  collected_bytes_ = 0;
  if (Fits()) {
    Write();
  } else {
    BeginNextSegment();
  }
}

bool WriteAheadLog::Fits() const {
  if (tainted_) return false;
  uint64_t bytes = 0;
  for (const Record& record : writing_->records) bytes += EncodedBytes(record);
  return end_.address.offset + bytes + segments::SealRoom(bytes) <= segments_.rbegin()->second.bytes;
}

// Puts a record that begins the next segment before the batch, and writes it there once that segment is ready.
void WriteAheadLog::BeginNextSegment() {
  uint64_t bytes = kSegmentHeaderBytes;
  Record begin = index_.InBrief();
  for (const Record& record : writing_->records) bytes += EncodedBytes(record);
  bytes += EncodedBytes(begin);
  bytes += segments::SealRoom(bytes);
  if (bytes > UINT32_MAX) {
    absl::Status status =
        absl::ResourceExhaustedError(absl::StrCat("a batch of ", bytes, " bytes is more than a segment may hold"));
    files_.RunInBackground([status = std::move(status)] { return status; },
                           lifetime_.Guard([this](const absl::Status& told) { Fail(told); }));
    return;
  }
  if (!pool_->HasNext(bytes)) {
    writing_->waiting = true;
    PrepareNext(bytes);
    pool_->Hurry();
    return;  // Prepared() comes back here.
  }
  writing_->waiting = false;
  begin.previous_end = synced_.address;
  writing_->records.insert(writing_->records.begin(), std::move(begin));
  auto [number, file_bytes, file] = pool_->TakeNext();
  segments_[number] = {std::move(file), file_bytes};
  end_ = {{number, kSegmentHeaderBytes}, synced_.chain};
  tail_ = EncodeSegmentHeader({salt_, number, options_.identity}, file_bytes);
  tainted_ = false;
  Write();
  // While an oversized batch waits for its segment, the next batch grows as large. Its segment is therefore allocated
  // now, or else every later batch would wait too.
  const uint64_t usual = RoundUpToBlock(options_.segment_bytes);
  pool_->Allocate(usual, bytes <= usual || bytes > UINT32_MAX / 4 ? usual : RoundUpToBlock(2 * bytes));
}

void WriteAheadLog::Write() {
  Batch batch = Encode();
  File& file = *segments_.rbegin()->second.file;
  Completion done = lifetime_.Guard([this](const absl::Status& status) { Written(status); });
  if (end_.address.offset == kSegmentHeaderBytes) {
    // The first batch of a segment is acknowledged only once the loss of that segment would be noticed.
    done = lifetime_.Guard([this, written = std::move(done)](const absl::Status& status) {
      if (!status.ok() || newest_ == nullptr) return written(status);
      UpdateNewestSegment(*newest_, salt_, end_.address.segment, written);
    });
  }
  file.WriteAndSync(batch.offset, std::move(batch.parts), std::move(done));
}

// A batch is written in whole blocks: it begins with what its first block holds already, and ends with its seal.
WriteAheadLog::Batch WriteAheadLog::Encode() {
  Batch batch;
  batch.offset = end_.address.offset - tail_.size();
  LOCKSTEP_CHECK(batch.offset % kBlockBytes == 0);
  End end = end_;
  std::string gathered;
  uint64_t gathered_bytes = tail_.size() + 2 * kBlockBytes;
  for (const Record& record : writing_->records) {
    const uint64_t bytes = EncodedBytes(record);
    if (bytes < kOwnPartBytes) gathered_bytes += bytes;
  }
  gathered.reserve(gathered_bytes);
  gathered = tail_;
  writing_->addresses.reserve(writing_->records.size());
  for (Record& record : writing_->records) {
    record.synced = synced_.address;
    writing_->addresses.push_back(end.address);
    const SharedBytes& payload = record.payload.bytes;
    const uint64_t bytes = EncodedBytes(record);
    end.chain = EncodeRecordHead(record, {salt_, end.address, end.chain}, gathered);
    if (payload.size() < kOwnPartBytes) {
      gathered += payload.view();
    } else {
      batch.parts.emplace_back(std::exchange(gathered, {}));
      batch.parts.push_back(payload);
    }
    end.address.offset += static_cast<uint32_t>(bytes);
    gathered.append(RoundUp8(payload.size()) - payload.size(), '\0');
  }
  writing_->end = end;
  writing_->tail = segments::TailOf(batch.parts, gathered, end.address.offset % kBlockBytes);
  const uint64_t synced = synced_.address.segment == end.address.segment ? synced_.address.offset : 0;
  pool_->sealer().Seal(batch.offset, synced, batch.parts, std::move(gathered));
  return batch;
}

void WriteAheadLog::Written(const absl::Status& status) {
  if (!status.ok()) {
    pool_->DoubtCurrent();
    tainted_ = true;
    Fail(status);
    return;
  }
  const std::unique_ptr<Writing> holder = std::move(writing_);
  Writing& written = *holder;
  bool compacted = false;
  for (size_t i = 0; i < written.records.size(); ++i) {
    const Record& record = written.records[i];
    if (record.type == RecordType::kBegin) continue;
    // What the core asked for follows from what was there: anything else is a defect of this program.
    LOCKSTEP_CHECK(index_.Apply(record, written.addresses[i]).ok());
    compacted |= record.type == RecordType::kCompact || record.type == RecordType::kReset;
  }
  synced_ = end_ = written.end;
  tail_ = std::move(written.tail);
  marked_ = false;
  if (compacted) FreeSegments();
  if (end_.address.offset + options_.segment_bytes / kReservedPart > segments_.rbegin()->second.bytes) pool_->Hurry();
  written.done(absl::OkStatus());
}

void WriteAheadLog::Fail(const absl::Status& status) {
  Completion done = std::move(writing_->done);
  writing_.reset();
  collected_.clear();
  collected_bytes_ = 0;
  done(status);
}

// Says, not durably, that the last batch is: the next one would, but there may be none for long.
void WriteAheadLog::WriteMark(bool blocks) {
  if (marked_ || tainted_ || committing() || has_collected()) return;
  Record mark = RecordOf(RecordType::kMark);
  mark.synced = synced_.address;
  const Segment& current = segments_.rbegin()->second;
  if (end_.address.offset + EncodedBytes(mark) > current.bytes) return;
  std::string bytes;
  const uint32_t chain = EncodeRecordHead(mark, {salt_, end_.address, end_.chain}, bytes);
  if (blocks && !current.file->Write(end_.address.offset, bytes).ok()) return;
  // If this write fails, no gap is left, because the next batch in this segment repeats `tail_`.
  if (!blocks) current.file->WriteInBackground(end_.address.offset, SharedBytes(bytes));
  end_.address.offset += static_cast<uint32_t>(bytes.size());
  end_.chain = chain;
  tail_ += bytes;
  marked_ = true;
}

// ---- Segments ------------------------------------------------------------------------------------------

absl::Status WriteAheadLog::space(uint64_t pending_bytes) const {
  if (!absl::IsResourceExhausted(pool_->allocation())) return absl::OkStatus();
  const uint64_t needed =
      end_.address.offset + pending_bytes + segments::SealRoom(pending_bytes) + options_.segment_bytes / kReservedPart;
  return tainted_ || needed > segments_.rbegin()->second.bytes ? pool_->allocation() : absl::OkStatus();
}

void WriteAheadLog::RetryAllocation() {
  if (!pool_->allocation().ok()) PrepareNext(options_.segment_bytes);
}

void WriteAheadLog::RemoveSpares() {
  removes_freed_ = true;
  pool_->RemoveSpares();
}

void WriteAheadLog::FreeSegments() {
  const bool keeps_spares = !std::exchange(removes_freed_, false);
  uint32_t needed = segments_.rbegin()->first;
  if (!index_.empty()) needed = index_.At(index_.floor().index + 1).payload_at.segment;
  if (const uint32_t freed = needed - std::min(needed, segments_.begin()->first); freed > 0) {
    // A log that has twice grown to some length will do so again, and new segments would have to be zeroed.
    const uint32_t usual = std::min(freed, std::exchange(last_freed_, freed));
    const uint32_t spares = options_.spare_segments_max == 0 ? 0 : std::max(options_.spare_segments_max, usual);
    pool_->SetSpareBytesMax(spares * RoundUpToBlock(options_.segment_bytes));
  }
  while (segments_.begin()->first < needed) {
    auto [number, segment] = std::move(*segments_.begin());
    segments_.erase(segments_.begin());
    // A file that is being read, or of another size, is no good for reuse.
    const bool reusable = segment.file.use_count() == 1 && segment.bytes == RoundUpToBlock(options_.segment_bytes);
    segment.file.reset();  // Closing the file after its removal would free its blocks on this thread.
    pool_->Release(number, segment.bytes, keeps_spares && reusable);
  }
}

// Allocates a segment of at least `bytes`. On a full disk it may be as small as the reserve, but no smaller, because
// every segment stays open.
void WriteAheadLog::PrepareNext(uint64_t bytes) {
  pool_->Allocate(RoundUpToBlock(std::max(bytes, options_.segment_bytes / kReservedPart)),
                  RoundUpToBlock(std::max(bytes, options_.segment_bytes)));
}

void WriteAheadLog::Prepared(const absl::Status& status) {
  if (writing_ == nullptr || !writing_->waiting) return;
  if (status.ok()) {
    BeginNextSegment();
  } else {
    Fail(status);
  }
}

}  // namespace lockstep::runtime
