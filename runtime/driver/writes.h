// Writes: the core's durable effects on their way to the log, a batch at a time, and what waits for them.
//
//     core asks   5 6 7 | 8 9 ...        one commit is under way (5 6 7); what is asked for meanwhile
//     commits    [ 5 6 7 ] [ 8 9 ... ]   goes together with the next
//
// A completion is told to the core as an input; only then do the messages leave that waited for it. After a failure
// everything under way and everything collected since has failed, and what waited is never sent. Until the core has
// heard of the last of these, whatever it asks for follows a hole without knowing it: that is dropped, as the core
// takes it for void when it hears (core/storage.h).
#ifndef LOCKSTEP_RUNTIME_DRIVER_WRITES_H_
#define LOCKSTEP_RUNTIME_DRIVER_WRITES_H_

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "core/effect.h"
#include "core/input.h"
#include "runtime/lifetime.h"
#include "runtime/log_store.h"
#include "runtime/payload.h"

namespace lockstep::runtime {

class Writes {
 public:
  // What completions cause is handed to `input`; `committed` hears of each commit's end after that.
  Writes(LogStore& log, std::function<void(Event)> input, std::function<void(const absl::Status&)> committed)
      : log_(log), input_(std::move(input)), committed_(std::move(committed)) {}

  void Collect(const effect::SaveVote& write);
  void Collect(const effect::AppendLog& write, std::vector<Payload> payloads);
  void Collect(const effect::TruncateLog& write);
  // To be called before anything else, if the store holds a log that a snapshot replaces: it is to be emptied and go on
  // after `base`. That goes before the first write, and after a failure before the next one again, until it is done:
  // what the core asks for follows it.
  void BeginAfter(LogPosition base, const ConfigurationEntry& configuration);
  // Not the core's: no completion is told. One that fails is repeated after the next commit that succeeds.
  void Compact(LogPosition base, const ConfigurationEntry& configuration);
  // Repeats the last compaction now, if it has failed.
  void RetryCompaction();
  // Empties the log for a snapshot; `done` hears when that is durable.
  void Reset(LogPosition base, const ConfigurationEntry& configuration, Completion done);

  // Begins a commit of what is collected, if none is under way.
  void MaybeCommit();

  // Keeps `envelope` until the core has been told that write `after` is done.
  void Hold(WriteId after, Envelope envelope);
  // The core has been told how write `id` ended. Returns the messages that may leave now; those of a failed one are
  // dropped.
  std::vector<Envelope> Release(WriteId id, bool done);

 private:
  struct Beginning {
    LogPosition base;
    ConfigurationEntry configuration;
  };
  struct Batch {
    bool begins = false;  // With what beginning_ says.
    std::vector<WriteId> ids;
    std::vector<Completion> resets;
    std::optional<Beginning> compaction;  // Holds the last one, unless a reset has followed it.
  };
  // Puts what is owed since the start before what is about to be collected.
  void Begin();
  void Committed(const absl::Status& status);

  LogStore& log_;
  const std::function<void(Event)> input_;
  const std::function<void(const absl::Status&)> committed_;
  std::optional<Beginning> beginning_;  // Until it is on disk.
  std::optional<Beginning> failed_compaction_;
  Batch collected_;
  Batch committing_;
  WriteId failing_ = 0;  // The last write of whose failure the core has yet to hear; 0: none.
  std::multimap<WriteId, Envelope> held_;
  Lifetime lifetime_;  // The log outlives a driver that is stopped because its files are an older copy.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_DRIVER_WRITES_H_
