#include "runtime/storage/snapshots/read_ahead.h"

#include <algorithm>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr size_t kChunksMax = 8;

}  // namespace

void ReadAhead::Read(LogPosition last_included, uint64_t offset, uint32_t bytes, Done done) {
  const Place place{last_included.index, last_included.term, offset};
  const auto at = chunks_.find(place);
  if (at != chunks_.end() && at->second.bytes == bytes && !at->second.done) {
    at->second.done = std::move(done);
    return MaybeDeliver(place);
  }
  source_.read(last_included, offset, bytes, std::move(done));
  Begin(last_included, offset + bytes, bytes);
}

void ReadAhead::Begin(LogPosition last_included, uint64_t offset, uint32_t bytes_max) {
  const Place place{last_included.index, last_included.term, offset};
  const uint64_t image_bytes = source_.image_bytes(last_included);
  if (offset >= image_bytes || chunks_.contains(place)) return;
  if (chunks_.size() >= kChunksMax) {
    std::erase_if(chunks_, [](const auto& entry) { return !entry.second.done; });
  }
  const auto bytes = static_cast<uint32_t>(std::min<uint64_t>(bytes_max, image_bytes - offset));
  chunks_[place].bytes = bytes;
  source_.read(last_included, offset, bytes, [this, place](absl::StatusOr<Payload> content) {
    const auto at = chunks_.find(place);
    if (at == chunks_.end()) return;
    at->second.content = std::move(content);
    MaybeDeliver(place);
  });
}

void ReadAhead::MaybeDeliver(const Place& place) {
  const auto at = chunks_.find(place);
  if (!at->second.done || !at->second.content.has_value()) return;
  Chunk chunk = std::move(at->second);
  const auto [index, term, offset] = place;
  chunks_.erase(at);
  Begin({index, term}, offset + chunk.bytes, chunk.bytes);
  chunk.done(*std::move(chunk.content));
}

void ReadAhead::Retain(const std::vector<LogPosition>& in_use) {
  std::erase_if(chunks_, [&in_use](const auto& entry) {
    const LogPosition last{std::get<0>(entry.first), std::get<1>(entry.first)};
    return !entry.second.done && !std::ranges::contains(in_use, last);
  });
}

}  // namespace lockstep::runtime
