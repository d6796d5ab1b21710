// RestoreCommand runs `lockstepd restore` on one host, repeatedly if a crash or a fault interrupts it.
//
// It checks that a mistaken command is refused, and that the command fails only for a reason that the simulator has
// caused.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_RESTORE_COMMAND_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_RESTORE_COMMAND_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "runtime/memory/memory_files.h"
#include "server/member/settings.h"
#include "server/sim/member/context.h"
#include "server/telemetry/log_lines.h"
#include "server/zookeeper/files/testing/ensemble.h"

namespace lockstep::sim::member {

class Process;

struct Backup {
  std::string bytes;
  server::RestoreOptions options;
  // If there are WAL files, the restore imports the data directory of an etcd member with `bytes` as its database.
  std::map<std::string, std::string> etcd_wal;
  // If this is set, the restore imports these files of a ZooKeeper server, and not `bytes` or `etcd_wal`.
  std::optional<zookeeper::files::ServerFiles> zookeeper;
};

class RestoreCommand {
 public:
  // `context` outlives this object.
  RestoreCommand(Context& context, uint32_t server) : context_(context), server_(server) {}

  // Schedules a restore from `backup`. It runs the next time that a process starts on this server.
  void Begin(Backup backup) {
    backup_ = std::move(backup);
    stage_ = Stage::kDue;
  }
  // Makes the next process run the restore again, after a server has refused the directory of an interrupted restore.
  void Repeat() { stage_ = Stage::kDue; }
  void End() {
    stage_ = Stage::kDone;
    has_succeeded_ = false;
  }
  // Returns true, once, if the command has just succeeded in an empty directory.
  bool TakeSuccess() { return std::exchange(has_succeeded_, false); }
  // Decides at random whether the operator repeats an interrupted restore, or starts the server on the partly restored
  // `disk`.
  void DrawRepetition(const runtime::MemoryDisk& disk);
  // Runs the command in `process`, whose disk is `disk`. Requires: is_due().
  void Run(Process& process, const runtime::MemoryDisk& disk, const server::Settings& settings,
           const server::LogLines& log);

  // Returns true if the next process must run the command instead of the server.
  bool is_due() const { return stage_ == Stage::kDue; }
  bool is_interrupted() const { return stage_ == Stage::kInterrupted || has_failed(); }
  // Returns true if the command has failed before it had any data, so that no member may start.
  bool has_failed() const { return stage_ == Stage::kFailed; }
  bool is_done() const { return stage_ == Stage::kDone; }

 private:
  enum class Stage : uint8_t { kDone, kDue, kInterrupted, kFailed };

  Context& context_;
  const uint32_t server_;
  Backup backup_;
  Stage stage_ = Stage::kDone;
  bool has_succeeded_ = false;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_OPERATOR_RESTORE_COMMAND_H_
