#include "kvsm/disk/garbage.h"

#include <cstddef>
#include <utility>

#include "core/check.h"

namespace lockstep::kvsm {

void Garbage::BeginAt(int64_t revision) {
  if (empty()) first_ = revision / kRevisions;
  if (std::exchange(newest_, revision) != revision) of_newest_ = {};
}

void Garbage::Add(int64_t revision, int64_t bytes) {
  const int64_t bucket = revision / kRevisions;
  LOCKSTEP_CHECK(bucket >= first_);
  const auto at = static_cast<size_t>(bucket - first_);
  if (at >= bytes_.size()) bytes_.resize(at + 1);
  bytes_[at] += bytes;
  changed_.insert(bucket);
}

void Garbage::AddOf(int64_t revision, Freed freed) {
  if (freed.at_once != 0) Add(revision, freed.at_once);
  if (freed.later != 0) Add(revision + 1, freed.later);
  const auto add_to = [&freed](Freed& sum) { sum = {sum.at_once + freed.at_once, sum.later + freed.later}; };
  if (const auto summary = summaries_.find(revision); summary != summaries_.end()) {
    add_to(summary->second);
    changed_summaries_.insert(revision);
  } else if (revision == newest_) {
    add_to(of_newest_);
  }
}

void Garbage::Summarize() {
  if (summaries_.try_emplace(newest_, of_newest_).second) changed_summaries_.insert(newest_);
}

void Garbage::DropSummariesBefore(int64_t revision) {
  while (!summaries_.empty() && summaries_.begin()->first < revision) {
    changed_summaries_.insert(summaries_.extract(summaries_.begin()).key());
  }
}

void Garbage::TakeChangedSummaries(absl::FunctionRef<void(int64_t, const Freed*)> visitor) {
  for (const int64_t revision : std::exchange(changed_summaries_, {})) {
    const auto at = summaries_.find(revision);
    visitor(revision, at == summaries_.end() ? nullptr : &at->second);
  }
}

int64_t Garbage::TakeFirst() {
  const int64_t bytes = bytes_.front();
  bytes_.pop_front();
  changed_.insert(first_++);
  return bytes;
}

void Garbage::TakeChanged(absl::FunctionRef<void(int64_t, std::optional<int64_t>)> visitor) {
  for (const int64_t bucket : std::exchange(changed_, {})) {
    visitor(bucket, bucket < first_ ? std::nullopt : std::optional(bytes_[static_cast<size_t>(bucket - first_)]));
  }
}

void Garbage::Load(int64_t bucket, int64_t bytes) {
  if (empty()) first_ = bucket;
  bytes_.resize(static_cast<size_t>(bucket - first_ + 1));
  bytes_.back() = bytes;
}

}  // namespace lockstep::kvsm
