// Kernel is the operating system that server/embed and the user's code see in a simulated process. It also injects the
// faults that strike at a call, where a fault at a random time would seldom fall.
#ifndef LOCKSTEP_SIM_APPLICATION_KERNEL_H_
#define LOCKSTEP_SIM_APPLICATION_KERNEL_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "sim/application/fiber_threads.h"
#include "sim/application/program_disk.h"
#include "sim/member/context.h"

namespace lockstep::sim::app {

class Kernel final : public FiberThreads {
 public:
  // The times of a scenario are drawn for this time scale.
  static constexpr int64_t kTimeScaleMicrosMin = 2'000'000;

  explicit Kernel(member::Context& context);

  Lanes& lanes() { return lanes_; }
  int64_t time_scale_micros() const { return time_scale_micros_; }
  void SetTimeScale(int64_t micros) { time_scale_micros_ = micros; }
  // Returns the time at which the last of this object's faults ends.
  int64_t calm_micros() const { return calm_micros_; }

  // Returns false if the program has called the store, or sent messages, and that has never succeeded.
  bool has_worked() const { return store_.has_worked() && messages_.has_worked(); }

  // ---- For disks, resources and scripts.

  // Works like BeginCall, for any kind of call.
  SpanId BeginSpan(std::string_view label, uint64_t owner);
  // Decides at random whether `fault` strikes the calling process, at its rate divided by `rarity`.
  bool Strikes(Fault fault, uint32_t rarity);
  // Counts an opportunity for a fault, and returns how much less likely a fault is to be there.
  uint32_t RarityOf(std::string_view label);
  int64_t DrawLongDelay();
  void JumpClock(Actor& actor, int64_t millis);
  // Declares that a fault lasts for `micros` more, and returns its end.
  int64_t ExtendFaults(int64_t micros);

  std::unique_ptr<kv::internal::Loop> MakeLoop() override;
  void AdaptSettings(const std::string& data_dir, runtime::Settings& settings) override;
  runtime::MemberEnvironment& PrepareMember() override;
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

  const runtime::Clock& clock() const { return actor().process == nullptr ? context_.tasks : actor().process->tasks(); }
  // Returns seconds to hours, with either sign.
  int64_t DrawJumpMillis();
  void MaybePauseOrCrash(std::string_view label);

  member::Context& context_;
  const uint64_t run_number_;  // A static variable can keep a client from one run to the next.
  Lanes lanes_;
  ProgramDisk disk_{world_, *this};
  Use store_;
  Use messages_;
  std::set<SpanId> store_calls_;  // Holds the open ones.
  int last_port_ = 40'000;
  std::map<std::string, std::string> backups_;
  int64_t time_scale_micros_ = kTimeScaleMicrosMin;
  int64_t calm_micros_ = 0;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_SIM_APPLICATION_KERNEL_H_
