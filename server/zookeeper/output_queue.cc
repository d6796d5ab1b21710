#include "server/zookeeper/output_queue.h"

#include <algorithm>
#include <utility>

namespace lockstep::zookeeper {
namespace {

// A queued span takes this much memory in addition to its bytes.
constexpr size_t kSpanBytes = 96;

// Returns one holder's part of the memory of the block of `span`.
size_t PartOf(const SharedSpan& span) { return span.block->capacity() / static_cast<size_t>(span.block.use_count()); }

}  // namespace

void OutputQueue::Share(const SharedSpan& span, size_t holders) {
  if (holders == 1) {
    tail_.append(span.view());
    return;
  }
  SealTail();
  if (spans_.empty() || spans_.back().span.block != span.block || spans_.back().span.end != span.begin) {
    Push({span.block, span.begin, span.begin});
  }
  Queued& last = spans_.back();
  last.span.end = span.end;
  span_bytes_ += span.size();
  SetCharge(last, std::max(last.charged_bytes, kSpanBytes) + (span.size() + holders - 1) / holders);
}

void OutputQueue::Append(std::string block) {
  SealTail();
  PushOwn(std::move(block));
}

void OutputQueue::SealTail() {
  const std::string own = std::exchange(tail_, {});
  for (size_t at = 0; at < own.size(); at += kOwnBlockBytes) PushOwn(own.substr(at, kOwnBlockBytes));
}

void OutputQueue::PushOwn(std::string bytes) {
  const auto block = std::make_shared<const std::string>(std::move(bytes));
  Push({block, 0, block->size()});
  SetCharge(spans_.back(), kSpanBytes + block->size());
}

void OutputQueue::Push(SharedSpan span) {
  span_bytes_ += span.size();
  spans_.push_back({std::move(span)});
}

void OutputQueue::SetCharge(Queued& queued, size_t bytes) {
  charged_bytes_ += bytes - std::exchange(queued.charged_bytes, bytes);
}

void OutputQueue::Reapportion() {
  for (Queued& queued : spans_) {
    SharedSpan& span = queued.span;
    // A few events must not keep a block alive that is mostly for others.
    if (PartOf(span) > 4 * span.size()) span = {std::make_shared<const std::string>(span.view()), 0, span.size()};
    SetCharge(queued, kSpanBytes + PartOf(span));
  }
}

std::string OutputQueue::TakeFromSpans(size_t bytes_max) {
  std::string bytes;
  bytes.reserve(std::min(bytes_max, span_bytes_));
  while (!spans_.empty() && bytes.size() < bytes_max) {
    SharedSpan& span = spans_.front().span;
    const std::string_view part = span.view().substr(0, bytes_max - bytes.size());
    bytes.append(part);
    span.begin += part.size();
    if (span.size() > 0) break;
    SetCharge(spans_.front(), 0);
    spans_.pop_front();
  }
  span_bytes_ -= bytes.size();
  return bytes;
}

void OutputQueue::Clear() {
  spans_.clear();
  span_bytes_ = charged_bytes_ = 0;
  std::string().swap(tail_);
}

}  // namespace lockstep::zookeeper
