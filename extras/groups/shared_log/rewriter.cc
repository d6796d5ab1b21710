#include "extras/groups/shared_log/rewriter.h"

#include <utility>

#include "extras/groups/shared_log/payload_reader.h"

namespace lockstep::runtime::shared_log {

Rewriter::Rewriter(Files& files, const std::string& directory, const LiveIndex& index, Completion step_read)
    : files_(files), directory_(directory), index_(index), step_read_(std::move(step_read)) {}

void Rewriter::ReadStep(uint32_t segment, uint64_t bytes) {
  // List the live records when starting on a segment, and again when the list is exhausted. The new list includes
  // any records that were left behind because a read or a write failed.
  if (segment != segment_ || planned_ == plan_.size()) {
    segment_ = segment;
    plan_ = index_.SlotsIn(segment);
    planned_ = 0;
  }
  std::vector<Location> locations;
  for (uint64_t taken = 0; taken < bytes && planned_ < plan_.size(); ++planned_) {
    const auto copy = index_.CopyFrom(segment_, plan_[planned_]);
    if (!copy.has_value()) continue;
    if (copy->needs_read()) locations.push_back(copy->at);
    staged_.push_back({std::move(plan_[planned_]), copy->needs_read(), {}});
    taken += copy->at.record_bytes();
  }
  if (planned_ == plan_.size()) {
    plan_ = std::vector<SlotName>();
    planned_ = 0;
  }
  is_reading_ = true;
  const auto read = [this](absl::StatusOr<std::vector<Payload>> commands) {
    is_reading_ = false;
    if (!commands.ok()) staged_.clear();
    size_t next = 0;
    for (Staged& staged : staged_) {
      if (staged.needs_read) staged.command = std::move((*commands)[next++]);
    }
    step_read_(commands.status());
  };
  ReadPayloadsInBackground(files_, directory_, std::move(locations), lifetime_.Guard(read));
}

uint64_t Rewriter::NextCopyBytes() {
  for (; !is_reading_ && !staged_.empty(); staged_.pop_front()) {
    const auto copy = index_.CopyFrom(segment_, staged_.front().slot);
    if (copy.has_value()) return copy->at.record_bytes();
  }
  return 0;
}

uint64_t Rewriter::TakeCopies(uint64_t room, std::vector<GroupRecord>& records) {
  uint64_t taken = 0;
  for (; !is_reading_ && !staged_.empty(); staged_.pop_front()) {
    Staged& staged = staged_.front();
    auto copy = index_.CopyFrom(segment_, staged.slot);
    if (!copy.has_value()) continue;
    if (taken + copy->at.record_bytes() > room) break;
    if (staged.needs_read) copy->record.payload = std::move(staged.command);
    taken += copy->at.record_bytes();
    records.push_back(std::move(copy->record));
  }
  return taken;
}

}  // namespace lockstep::runtime::shared_log
