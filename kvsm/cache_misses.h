// CacheMisses lets an event loop read a state on disk without ever waiting for the disk.
//
//     CacheMisses misses;                                  // It belongs to one reader.
//     { CacheMisses::Scope scope(machine.work(), &misses); query.Step(slice); }
//     if (auto load = misses.TakeLoad()) ...               // Run it on another thread, and then repeat the step.
//
// A step makes its reads through Attempt. Where the engine would have to read a file, it abandons the attempt with an
// exception, and says how to load what it lacks. Any other read waits for the disk as usual.
//
// Each static method takes the Work of the state that is read, and must run on that state's thread.
#ifndef LOCKSTEP_KVSM_CACHE_MISSES_H_
#define LOCKSTEP_KVSM_CACHE_MISSES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kvsm/work.h"

namespace lockstep::kvsm {

class CacheMisses {
 public:
  // A Load reads what was missed, and about `units` of work (work.h) beyond it. It may run on any thread, or never.
  // It lives until the next step has ended, so it can pin what it has read. If that step misses an earlier place again,
  // it needs both at once, so the Load lives on.
  using Load = std::function<void(uint64_t units)>;
  // A Load gets these units exactly if an earlier one for its place was in vain.
  static constexpr uint64_t kRepeatedLoadUnits = 1;
  // An engine throws a Miss only while IsAttempting holds.
  struct Miss {
    std::string place;  // Two misses at one place are of the same data.
    Load load;          // This is null if the engine has no cache to load into.
  };

  // While a Scope exists, the attempts on the state of `work` report to `misses`. If that is null, they wait for the
  // disk.
  class Scope {
   public:
    Scope(Work& work, CacheMisses* misses);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Work& work_;
    CacheMisses* const outer_;
  };

  // Runs `read`, and returns false if it was abandoned, or if an earlier attempt still needs its load. `read` must be
  // able to go on after any read of the engine has thrown. It is repeated at once, and then waits for the disk, if
  // the cache does not keep what was loaded for it.
  static bool Attempt(Work& work, absl::FunctionRef<void()> read);
  // Attempts `step`, which returns true if it has more to do. Returns true if it does, or if it was abandoned.
  static bool Step(Work& work, absl::FunctionRef<bool()> step);
  // Asks for `load` to run before the step is repeated. Requires: `work` has misses().
  static void Request(const Work& work, Load load);

  static bool IsAttempting(const Work& work) { return work.misses() != nullptr && work.misses()->is_attempting_; }
  // Returns true if the step must end, because it needs a load.
  static bool HasMissed(const Work& work) { return work.misses() != nullptr && work.misses()->needs_load(); }

  bool needs_load() const { return !loads_.empty(); }
  // Returns the work that must precede the next step, or null. Each call reads further ahead than the last one,
  // unless that was in vain.
  std::function<void()> TakeLoad();
  // Call this when the steps have advanced. A later miss of an earlier place then says nothing about the cache.
  void OnAdvanced() { places_.clear(); }

 private:
  // Returns true if loading has failed several times to keep `place` in the cache.
  bool IsFutile(const std::string& place);

  std::vector<Load> loads_;
  std::vector<std::shared_ptr<const std::vector<Load>>> taken_;
  std::vector<size_t> places_;  // Holds the hashes of the latest places that were missed.
  uint64_t units_ = 0;          // The last load has read this far ahead.
  bool was_vain_ = false;       // The last miss was of a place that had been loaded.
  bool is_attempting_ = false;
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_CACHE_MISSES_H_
