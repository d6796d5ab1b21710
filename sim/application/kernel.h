// Kernel is the operating system that server/embed and the user's code see in a simulated process. It also injects the
// faults that strike at a call, where a fault at a random time would seldom fall.
#ifndef LOCKSTEP_SIM_APPLICATION_KERNEL_H_
#define LOCKSTEP_SIM_APPLICATION_KERNEL_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sim/application/fiber_threads.h"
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

  // Implements Resource::Call.
  void CallResource(const std::string& name, std::string_view label, const std::function<void()>& operation);

  std::unique_ptr<kv::internal::Loop> MakeLoop() override;
  void AdaptSettings(const std::string& data_dir, runtime::Settings& settings) override;
  runtime::MemberEnvironment& PrepareMember() override;
  std::map<std::string, std::string>& backups() override { return backups_; }
  uint64_t ProcessId() const override {
    return run_number_ << 32 | (actor().process == nullptr ? 0 : actor().process->id());
  }
  std::chrono::microseconds Now() const override { return std::chrono::microseconds(clock().ReadMonotonic().micros); }
  std::chrono::milliseconds WallTime() const override { return std::chrono::milliseconds(clock().ReadWallMillis()); }
  uint64_t Random(uint64_t bound) override;
  void Log(std::string_view line) override { lanes_.Log(actor().lane, line); }
  SpanId BeginCall(std::string_view label, uint64_t owner) override;
  int64_t DrawRequestDelay() override;
  void EndCall(SpanId call, kv::Outcome outcome, std::string_view result) override;
  SpanId BeginLock(std::string_view name, int64_t token) override;
  void EndLock(SpanId lock, std::string_view why) override { lanes_.End(lock, why); }

 private:
  const runtime::Clock& clock() const { return actor().process == nullptr ? context_.tasks : actor().process->tasks(); }
  // Decides at random whether `fault` strikes the calling process, at its rate divided by `rarity`.
  bool Strikes(Fault fault, uint32_t rarity);
  // Counts an opportunity for a fault, and returns how much less likely a fault is to be there.
  uint32_t RarityOf(std::string_view label);
  int64_t DrawLongDelay();

  member::Context& context_;
  const uint64_t run_number_;  // A static variable can keep a client from one run to the next.
  Lanes lanes_;
  std::map<std::string, std::string> backups_;
  int64_t time_scale_micros_ = kTimeScaleMicrosMin;
  int64_t calm_micros_ = 0;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_SIM_APPLICATION_KERNEL_H_
