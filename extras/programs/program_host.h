// ProgramHost is a computer that runs a main function, and starts it again after each crash or failure.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_HOST_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_HOST_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "extras/programs/kernel.h"
#include "server/embed/server.h"
#include "sim/process/supervisor.h"

namespace lockstep::sim::app {

class ProgramHost final : public Supervisor {
 public:
  using MainFunction = std::function<int(ProgramHost&)>;

  // The first process starts after `delay_micros`. `context` and `kernel` outlive this object.
  ProgramHost(member::Context& context, Kernel& kernel, Lane lane, MainFunction main, int64_t delay_micros);
  ~ProgramHost() override;

  const Lane& lane() const { return actor_.lane; }
  Actor& actor() { return actor_; }
  bool has_finished() const { return actor_.has_finished || (process_ == nullptr && down_until_micros_ == INT64_MAX); }
  // Returns true if the process has been asked to stop, and has not exited yet.
  bool is_stopping() const { return process_ != nullptr && actor_.life.is_stop_requested; }
  // Starts no process before `micros`.
  void KeepDownUntil(int64_t micros) { down_until_micros_ = std::max(down_until_micros_, micros); }
  // Returns true if a process has ended after `micros`, and was to be restarted.
  bool HasFailedSince(int64_t micros) const { return !has_finished() && end_micros_ > micros; }
  void Hide() { actor_.is_hidden = true; }
  // Drops what was not synced, whether or not a process runs.
  void CutPower();
  // Kills the process, deletes the member's files, and starts no process until Reinstall.
  void Dismantle();
  void Reinstall();
  // Runs one of the simulator's own servers, as a main function. Returns an error that no injected fault explains.
  absl::StatusOr<int> RunServer(const kv::ServerOptions& options);
  // Shows in the lane whether the process is paused.
  void ShowPause();
  // Shows in the lane what the process is cut off from. `text` is empty if there is nothing.
  void ShowCut(const std::string& text);

  bool can_be_stopped() const override { return process_ != nullptr && !actor_.is_hidden; }
  // The production clock keeps counting during a suspend.
  bool needs_steady_clock() const override { return true; }
  bool Leads() override { return actor_.process != nullptr && actor_.process->is_leading(); }
  // Acts as SIGTERM does.
  void Shutdown() override;
  void RunNextTask() override;

 private:
  void Start() override;
  void StopProgram() override;
  bool OnEnded(bool has_crashed) override;
  void OnPowerLoss() override { SpoilUnsyncedEnds(world_, kernel_, actor_, *disk_); }
  void LosePowerWhileDown();

  member::Context& context_;
  Kernel& kernel_;
  Actor actor_;
  const MainFunction main_;
  std::weak_ptr<kv::Server> server_;
  int64_t end_micros_ = INT64_MIN;
  int64_t down_until_micros_ = 0;
  bool is_power_cut_ = false;  // The power has failed between the exit of the process and its teardown.
  SpanId pause_ = 0;
  SpanId cut_ = 0;
  std::string cut_text_;
  SpanId downtime_ = 0;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_PROGRAM_HOST_H_
