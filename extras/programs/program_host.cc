#include "extras/programs/program_host.h"

#include <utility>

#include "sim/process/directories.h"
#include "sim/server_disk.h"

namespace lockstep::sim::app {

ProgramHost::ProgramHost(member::Context& context, Kernel& kernel, Lane lane, MainFunction main, int64_t delay_micros)
    : Supervisor(context, lane.server),
      context_(context),
      kernel_(kernel),
      actor_{std::move(lane)},
      main_(std::move(main)) {
  StartSoon(delay_micros);
}

ProgramHost::~ProgramHost() {
  if (process_ != nullptr) Crash();
}

void ProgramHost::Start() {
  if (down_until_micros_ == INT64_MAX) return;
  if (world_.now < down_until_micros_) return StartSoon(down_until_micros_ - world_.now);
  kernel_.lanes().End(downtime_, "restarted");
  auto process = std::make_unique<member::Process>(context_, number_, disk_);
  process->EndStartup();
  process->network().SetName(lane().name);
  actor_.process = process.get();
  actor_.life = {.disk = disk_.get()};
  process_ = std::move(process);
  const auto run_main = [this] {
    // The copy keeps what a process changes in its function's captures from surviving a crash.
    const int status = MainFunction(main_)(*this);
    kernel_.Exit(status);
  };
  kernel_.RunAs(actor_, [&] { kernel_.Start(run_main).IgnoreError(); });
}

void ProgramHost::CutPower() {
  if (process_ == nullptr) return LosePowerWhileDown();
  is_power_cut_ = process_->has_exited();
  process_->CutPower();
}

void ProgramHost::LosePowerWhileDown() {
  if (world_.over) return;
  kernel_.lanes().ShowFault(lane(), "the power fails");
  OnPowerLoss();
  LoseUnsynced(world_, {number_, 0}, *disk_, world_.Strikes(Fault::kTornWrite));
}

void ProgramHost::Dismantle() {
  if (process_ != nullptr) Crash();
  CancelStart();
  runtime::DiskFaults no_faults;
  const auto directories = runtime::MemoryFiles(*disk_, context_.tasks, no_faults).ListDirectories("");
  for (const std::string& directory : directories.value()) {
    if (directory != kProgramDirectory) Erase(*disk_, directory);
  }
  actor_.has_finished = false;
}

void ProgramHost::Reinstall() { StartSoon(world_.NetworkDelay()); }

absl::StatusOr<int> ProgramHost::RunServer(const kv::ServerOptions& options) {
  auto started = kv::Server::Start(options);
  absl::Status status = started.status();
  if (status.ok()) {
    const std::shared_ptr<kv::Server> server = std::move(*started);
    server_ = server;
    status = server->Wait();
  }
  if (absl::IsCancelled(status)) return 0;  // The member has been removed.
  const bool is_full = process_->has_had_full_disk() && absl::IsResourceExhausted(status);
  const bool is_early = options.join_existing && (absl::IsUnavailable(status) || absl::IsFailedPrecondition(status));
  const bool may_not_start = !started.ok() && (is_early || actor_.process->has_failed_stat());
  if (status.ok() || is_full || may_not_start || process_->IsInjectedIoError(status)) return 1;
  return status;
}

void ProgramHost::Shutdown() {
  if (actor_.life.handles_stop) {
    if (std::exchange(actor_.life.must_restart, true)) return;
    kernel_.lanes().Log(lane(), "is asked to stop");
    return kernel_.RunAs(actor_, [this] { kernel_.RequestStop(); });
  }
  if (server_.expired()) return process_->ExitAtOnce();
  actor_.life.is_stop_requested = true;
  const auto stop = [this] {
    if (const auto server = server_.lock()) server->Stop();
  };
  kernel_.RunAs(actor_, [&] { kernel_.Start(stop).IgnoreError(); });
}

void ProgramHost::RunNextTask() {
  if (process_->is_dead()) return;
  ShowPause();
  try {
    kernel_.RunAs(actor_, [this] { process_->tasks().RunNext(); });
  } catch (const ProcessExit&) {
    return;  // Process::Exit has already recorded that the process exited.
  }
}

void ProgramHost::StopProgram() {
  kernel_.lanes().EndAll(lane(), "the process ended");
  cut_text_.clear();
  kernel_.EndProcess(actor_);
  server_.reset();
}

bool ProgramHost::OnEnded(bool has_crashed) {
  actor_.process = nullptr;
  end_micros_ = world_.now;
  if (std::exchange(is_power_cut_, false)) LosePowerWhileDown();
  if (!actor_.has_finished) downtime_ = kernel_.lanes().Begin(lane(), Kind::kFault, has_crashed ? "crashed" : "down");
  return !actor_.has_finished;
}

void ProgramHost::ShowPause() {
  const bool is_paused = process_ != nullptr && process_->tasks().is_paused();
  if (is_paused == (pause_ != 0)) return;
  if (is_paused) {
    const bool stands_still = next_due() >= process_->tasks().paused_until();
    pause_ = kernel_.lanes().Begin(lane(), Kind::kFault, stands_still ? "paused" : "short of CPU");
  } else {
    kernel_.lanes().End(std::exchange(pause_, 0), "over");
  }
}

void ProgramHost::ShowCut(const std::string& text) {
  if (std::exchange(cut_text_, text) == text) return;
  kernel_.lanes().End(cut_, "over");
  if (!text.empty() && !actor_.has_finished) cut_ = kernel_.lanes().Begin(lane(), Kind::kFault, text);
}

}  // namespace lockstep::sim::app
