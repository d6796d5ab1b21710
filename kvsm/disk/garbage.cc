#include "kvsm/disk/garbage.h"

#include <cstddef>
#include <utility>

#include "core/check.h"

namespace lockstep::kvsm {

void Garbage::BeginAt(int64_t revision) {
  if (empty()) first_ = revision / kRevisions;
}

void Garbage::Add(int64_t revision, int64_t bytes) {
  const int64_t stretch = revision / kRevisions;
  LOCKSTEP_CHECK(stretch >= first_);
  const auto at = static_cast<size_t>(stretch - first_);
  if (at >= bytes_.size()) bytes_.resize(at + 1);
  bytes_[at] += bytes;
  changed_.insert(stretch);
}

int64_t Garbage::TakeFirst() {
  const int64_t bytes = bytes_.front();
  bytes_.pop_front();
  changed_.insert(first_++);
  return bytes;
}

void Garbage::TakeChanged(absl::FunctionRef<void(int64_t, std::optional<int64_t>)> visitor) {
  for (const int64_t stretch : std::exchange(changed_, {})) {
    visitor(stretch, stretch < first_ ? std::nullopt : std::optional(bytes_[static_cast<size_t>(stretch - first_)]));
  }
}

void Garbage::Load(int64_t stretch, int64_t bytes) {
  if (empty()) first_ = stretch;
  bytes_.resize(static_cast<size_t>(stretch - first_ + 1));
  bytes_.back() = bytes;
}

}  // namespace lockstep::kvsm
