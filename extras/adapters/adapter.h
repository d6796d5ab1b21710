// An Adapter is a command that speaks the adapter protocol, together with its idle processes. It is thread-safe.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_H_

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "extras/adapters/child.h"
#include "extras/adapters/protocol.h"

namespace lockstep::sim::adapter {

struct AdapterOptions {
  std::string command;
  std::set<std::string> waived;  // These properties are not checked.
  bool new_processes = false;    // If this is true, no process boots twice, even with the feature `reuse`.
  double patience_seconds = 10;
};

class Adapter {
 public:
  // Starts one process to read its greeting. An error says what is wrong, and ends with the process's standard error.
  static absl::StatusOr<std::shared_ptr<Adapter>> Open(AdapterOptions options);
  // Gives the processes two seconds to exit at the end of their input, so that a profiler can write its results.
  ~Adapter();

  const AdapterOptions& options() const { return options_; }
  const Greeting& greeting() const { return greeting_; }

  bool reuses_processes() const { return !options_.new_processes && greeting_.Has(Feature::kReuse); }
  // Returns true if starts would remain a small share of the processes' time with new ones for a run of `nodes`.
  bool CanAffordNewProcesses(uint32_t nodes);

  // Returns a process that waits for `boot`. With `is_new`, it has never booted. A process is started only if none is
  // idle, or in the place of an idle one, so there are never more than the runs have needed at one time.
  absl::StatusOr<std::unique_ptr<Child>> Take(bool is_new);
  // Keeps `child`, which waits for input, for a later Take, or ends it.
  void Release(std::unique_ptr<Child> child);

 private:
  explicit Adapter(AdapterOptions options) : options_(std::move(options)) {}
  absl::StatusOr<std::unique_ptr<Child>> Launch(Greeting& greeting);
  std::unique_ptr<Child> TakeIdle();

  const AdapterOptions options_;
  Greeting greeting_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Child>> idle_;
  uint64_t starts_ = 0;
  double start_seconds_ = 0;  // The processes have taken this time until their greetings.
  double work_seconds_ = 0;   // The released processes have taken this time for their responses.
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_ADAPTER_H_
