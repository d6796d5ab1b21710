#include "runtime/driver/limits.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

// A log batch must fit in one segment, whose offsets have 32 bits. This payload limit leaves room for the metadata.
constexpr uint64_t kBatchBytesMax = uint64_t{3} << 30;
// An entry's term, size, kind and checksum take at most this many bytes in a message header.
constexpr uint64_t kEntryHeadBytesMax = 24;

uint64_t Carried(const Carriers& carriers) {
  return std::min<uint64_t>(carriers.frames.payload_bytes_max, carriers.send_bytes_max);
}

absl::Status Refuse(const char* option, uint64_t value, uint64_t most, const char* what) {
  return absl::InvalidArgumentError(
      absl::StrCat("`", option, "` is ", value, ", but ", what, " at most ", most, ": lower the option"));
}

}  // namespace

uint64_t CommandBytesMax(const DriverOptions& options, const Carriers& carriers) {
  const uint64_t asked = options.requests.command_bytes_max;
  return asked == 0 ? Carried(carriers) : asked;
}

absl::Status ValidateLimits(const DriverOptions& options, const Carriers& carriers) {
  const Options& core = options.core;
  const uint64_t frame = carriers.frames.payload_bytes_max;
  const uint64_t entries = carriers.frames.header_bytes_max / kEntryHeadBytesMax;
  if (CommandBytesMax(options, carriers) > Carried(carriers)) {
    return Refuse("requests.command_bytes_max", options.requests.command_bytes_max, Carried(carriers),
                  "a peer message and the send queue hold");
  }
  if (options.apply_timeout_micros < 0) return absl::InvalidArgumentError("`apply_timeout_micros` is negative");
  if (options.backlog_entries_max == 0 || options.backlog_bytes_max == 0) {
    return absl::InvalidArgumentError("`backlog_entries_max` and `backlog_bytes_max` must be positive");
  }
  if (core.append_bytes_max > frame) {
    return Refuse("core.append_bytes_max", core.append_bytes_max, frame, "a message to another node holds");
  }
  if (core.append_entries_max > entries) {
    return Refuse("core.append_entries_max", core.append_entries_max, entries,
                  "the number of entries in a peer message is");
  }
  if (core.snapshot_chunk_bytes > frame) {
    return Refuse("core.snapshot_chunk_bytes", core.snapshot_chunk_bytes, frame, "a message to another node holds");
  }
  if (core.uncommitted_bytes_max > kBatchBytesMax) {
    return Refuse("core.uncommitted_bytes_max", core.uncommitted_bytes_max, kBatchBytesMax, "a single log write holds");
  }
  if (core.inflight_bytes_max > kBatchBytesMax) {
    return Refuse("core.inflight_bytes_max", core.inflight_bytes_max, kBatchBytesMax,
                  "a follower's single log write holds");
  }
  return absl::OkStatus();
}

}  // namespace lockstep::runtime
