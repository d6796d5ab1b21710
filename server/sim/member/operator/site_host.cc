#include "server/sim/member/operator/site_host.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/member/daemon.h"
#include "server/member/restore/restore.h"
#include "sim/process/directories.h"
#include "sim/server_disk.h"

namespace lockstep::sim::member {

SiteHost::SiteHost(careless::Site& site, Context& context, uint32_t number)
    : careless::SiteHost(site, number),
      context_(context),
      log_(world_.observer != nullptr ? server::LogLevel::kInfo : server::LogLevel::kError,
           [&context, number](std::string_view line) { context.Log(number, MessageOf(line)); }) {}

const State* SiteHost::state() {
  return server_.has_value() && server_->daemon() != nullptr ? &server_->daemon()->group().state() : nullptr;
}

uint64_t SiteHost::history() { return server_->daemon()->record().cluster_id; }

bool SiteHost::Has(const std::string& key) {
  kvsm::VersionView found;
  try {
    return server_->daemon()->machine().state()->Find(key, kvsm::kNewest, found);
  } catch (const ProcessExit&) {
    return false;
  }
}

void SiteHost::Start() {
  auto process = std::make_unique<Process>(context_, number_, disk_);
  process->DrawStartupFaults(/*rewrites_directory=*/false);
  server::MemberServer::Callbacks callbacks;
  callbacks.started = callbacks.stopped = [this](const absl::Status& status) {
    starts_ += status.ok() ? 1 : 0;
    if (status.ok()) static_cast<Process&>(*process_).CheckStartupSyncs();
    if (!process_->is_dead()) status.ok() ? process_->EndStartup() : Exit(status);
  };
  callbacks.ready = [this] { is_ready_ = true; };
  server_.emplace(*process, settings(), log_, std::move(callbacks));
  process_ = std::move(process);
  process_->tasks().RunAfter(0, [this] { server_->Start(); });
}

void SiteHost::Shutdown() {
  if (!std::exchange(is_ready_, false)) return Crash();
  process_->tasks().RunAfter(0, [this] { server_->Shutdown([this] { is_exiting_ = true; }); });
}

void SiteHost::StopProgram() {
  server_.reset();
  is_ready_ = false;
}

void SiteHost::RunCommand(const std::function<void(Process&)>& command) {
  Process process(context_, number_, disk_);
  process.DrawStartupFaults(/*rewrites_directory=*/false);
  try {
    command(process);
  } catch (const ProcessExit&) {
    context_.Log(number_, "the command exits");
  }
  process.BeginTeardown();
  disk_ = process.EndTeardown();
}

absl::Status SiteHost::Restore(const std::string& backup) {
  const auto open = [&backup](const std::string& path, bool skip_hash_check, const server::RestoreContext& context) {
    return server::ReadBackup(path, server::FileInput::Of(backup), skip_hash_check, context);
  };
  absl::Status status = absl::AbortedError("the command has crashed");
  RunCommand([&](Process& process) {
    const absl::Status result = server::RestoreBackup(process, "backup", open, settings(), log_);
    if (!process.is_dead()) status = result;
  });
  return status;
}

server::Inspection SiteHost::Inspect() {
  const bool has_database = std::ranges::any_of(FilesAt(*disk_, "data/keys"), [](const std::string& path) {
    return server::ShowsDatabase(path.substr(sizeof("data/keys")));
  });
  server::Inspection result{.refusal = absl::AbortedError("the command has crashed")};
  RunCommand([&](Process& process) { result = InspectDirectory(process, kDataDirectory, has_database, log_); });
  return result;
}

}  // namespace lockstep::sim::member
