// Kernel is the operating system that the libraries and the user's code see in a simulated process. It also injects
// the faults that strike at a call, where a fault at a random time would seldom fall.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_KERNEL_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_KERNEL_H_

#include <any>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "extras/programs/fiber_threads.h"
#include "extras/programs/program_disk.h"
#include "extras/programs/program_nodes.h"
#include "extras/programs/program_tables.h"
#include "server/sim/member/context.h"

namespace lockstep::sim::app {

class Kernel final : public FiberThreads {
 public:
  // The times of a scenario are drawn for this time scale.
  static constexpr int64_t kTimeScaleMicrosMin = 2'000'000;

  explicit Kernel(member::Context& context);

  Lanes& lanes() { return lanes_; }
  ProgramNodes& nodes() { return nodes_; }
  ProgramTables& tables() { return tables_; }
  int64_t true_micros() const { return world_.now; }
  int64_t time_scale_micros() const { return time_scale_micros_; }
  void SetTimeScale(int64_t micros) { time_scale_micros_ = micros; }
  // Returns the time at which the last of this object's faults ends.
  int64_t calm_micros() const { return calm_micros_; }

  // Returns false if the program has made calls, sent messages or started nodes, and that has never succeeded.
  bool has_worked() const { return calls_.has_worked() && messages_.has_worked() && nodes_.has_worked(); }

  // Calls `end` when the calling process has ended, unless CancelAtProcessEnd is called with `key` before.
  void AtProcessEnd(const void* key, std::function<void()> end);
  void CancelAtProcessEnd(const void* key);
  // Ends the threads, event loops and nodes of a dead process.
  void EndProcess(Actor& actor);

  // ---- For std::future (future_waits.cc).

  std::chrono::nanoseconds ReadSteadyClock();
  // Waits until Unpark is called with `state`, or until a `deadline` that comes from the last ReadSteadyClock.
  void AwaitFuture(const void* state, std::optional<std::chrono::nanoseconds> deadline);
  absl::StatusOr<ThreadId> Start(std::function<void()> work) override;
  void Park(const void* key, std::chrono::microseconds timeout) override;

  // ---- For disks, resources and scripts.

  // Works like BeginCall, for any kind of call.
  SpanId BeginSpan(std::string_view label, uint64_t owner);
  // Decides at random whether `fault` strikes the calling process, at its rate divided by `rarity`.
  bool Strikes(Fault fault, uint32_t rarity);
  // Counts an opportunity for a fault, and returns how much less likely a fault is to be there.
  uint32_t RarityOf(std::string_view label);
  // Makes a pause likely at each of the calling process's next few calls.
  void AimAtNextCalls() { aimed_calls_[&actor()] = 3; }
  int64_t DrawLongDelay();
  void JumpClock(Actor& actor, int64_t millis);
  // Declares that a fault lasts for `micros` more, and returns its end.
  int64_t ExtendFaults(int64_t micros);

  std::unique_ptr<kv::internal::Loop> MakeLoop() override;
  std::unique_ptr<runtime::ProgramLoop> MakeProgramLoop(const runtime::EventLoop& owner) override;
  std::unique_ptr<runtime::NodeWatch> PrepareNode(runtime::NodeOptions& options) override {
    return nodes_.Prepare(options);
  }
  absl::Status RefuseFeature(std::string_view feature, std::string_view remedy) override;
  uint64_t DrawEntropy() override;
  std::any& ThreadSlot(const void* key) override { return thread_slots_[{CurrentId(), key}]; }
  void AdaptSettings(const std::string& data_dir, server::Settings& settings) override;
  server::MemberEnvironment& PrepareMember() override;
  std::map<std::string, std::string>& backups() override { return backups_; }
  uint64_t ProcessId() const override {
    return run_number_ << 32 | (actor().process == nullptr ? 0 : actor().process->id());
  }
  std::chrono::microseconds Now() const override { return std::chrono::microseconds(clock().ReadMonotonic().micros); }
  std::chrono::milliseconds WallTime() override;
  kv::internal::LocalDisk& disk() override { return disk_; }
  std::string ChooseAddress(const std::string& address) override;
  uint64_t Random(uint64_t bound) override;
  void Log(std::string_view line) override { lanes_.Log(actor().lane, line); }
  SpanId BeginCall(std::string_view label, uint64_t owner) override;
  SpanId BeginMessage(std::string_view label, uint64_t owner) override;
  void OnMessageReceived(std::string_view bytes) override;
  int64_t DrawRequestDelay() override;
  int64_t DrawMessageDelay() override;
  void EndCall(SpanId call, kv::Outcome outcome, std::string_view result) override;
  SpanId BeginLock(std::string_view name, int64_t token) override;
  void EndLock(SpanId lock, std::string_view why) override { lanes_.End(lock, why); }

 private:
  struct Use {
    bool has_worked() const { return has_succeeded || !was_tried; }

    bool was_tried = false;
    bool has_succeeded = false;
  };
  struct Ending {
    const void* key;
    const Actor* actor;
    std::function<void()> end;
  };

  const runtime::Clock& clock() const { return actor().process == nullptr ? context_.tasks : actor().process->tasks(); }
  // Returns seconds to hours, with either sign.
  int64_t DrawJumpMillis();
  void MaybePauseOrCrash(std::string_view label);
  void ReportSteadyReading();
  bool IsInTrustedLibrary() const override { return tables_.IsInRocksDb(); }

  member::Context& context_;
  const uint64_t run_number_;  // A static variable can keep a client from one run to the next.
  Lanes lanes_;
  ProgramDisk disk_{world_, *this};
  ProgramNodes nodes_{world_, *this};
  ProgramTables tables_{*this};
  std::map<const Actor*, int> aimed_calls_;  // Holds how many are left.
  std::vector<Ending> endings_;
  std::map<std::pair<ThreadId, const void*>, std::any> thread_slots_;
  Use calls_;  // These are the calls to the store and to nodes.
  Use messages_;
  std::set<SpanId> open_calls_;
  int last_port_ = 40'000;
  std::map<std::string, std::string> backups_;
  int64_t time_scale_micros_ = kTimeScaleMicrosMin;
  int64_t calm_micros_ = 0;
  std::chrono::nanoseconds steady_reading_{};
  std::optional<CallStack> unexplained_reading_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_KERNEL_H_
