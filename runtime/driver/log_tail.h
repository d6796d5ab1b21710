// The tail of a log is its durable entries after an exported state. A backup that needs no quorum includes the tail,
// because a node that has lost its leader cannot know which of those entries were committed.
#ifndef LOCKSTEP_RUNTIME_DRIVER_LOG_TAIL_H_
#define LOCKSTEP_RUNTIME_DRIVER_LOG_TAIL_H_

#include <span>

#include "absl/status/status.h"
#include "core/log.h"
#include "runtime/payload.h"

namespace lockstep::runtime {

// A StateSink that also derives from this class receives the tail between Begin and the first Append.
class LogTailSink {
 public:
  virtual ~LogTailSink() = default;
  // `payloads` has one element for each command in `entries`.
  virtual absl::Status AppendEntries(std::span<const EntryMeta> entries, std::span<const Payload> payloads) = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_LOG_TAIL_H_
