#include "server/lockstepd/export_command.h"

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "server/member/posix/backup_path.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/restore/zookeeper_export.h"

namespace lockstep::server {
namespace {

constexpr char kExportUsage[] =
    "usage: lockstepd export BACKUP DIR\n\n"
    "Writes the znodes and sessions of BACKUP, a file from 'etcdctl snapshot save', to DIR/version-2. ZooKeeper "
    "starts\n"
    "with DIR as its dataDir. Give every server a copy, and an empty dataLogDir if it has one.\n"
    "Stop the members first. Sessions that ZooKeeper cannot resume are left out. If they have ephemeral nodes, the\n"
    "command waits for their timeout. An existing DIR keeps its mode.\n";

}  // namespace

int RunExport(const std::vector<std::string>& arguments) {
  const auto is_path = [](const std::string& each) { return !each.empty() && !each.starts_with('-'); };
  if (arguments.size() != 2 || !std::ranges::all_of(arguments, is_path)) {
    const bool asks = arguments.size() == 1 && (arguments.front() == "--help" || arguments.front() == "-h");
    (asks ? std::cout : std::cerr) << kExportUsage;
    return asks ? 0 : 2;
  }
  const LogLines log(LogLevel::kInfo, [](std::string_view line) { std::cerr << line; });
  runtime::EventLoop loop;
  PosixEnvironment env(loop, log);
  std::error_code error;
  const absl::Status status =
      std::filesystem::is_directory(arguments[0], error)
          ? absl::InvalidArgumentError(arguments[0] + " is a directory: export a file from 'etcdctl snapshot save'")
          : ExportToZooKeeper(env, arguments[0], OpenBackup, arguments[1], log);
  if (!status.ok()) std::cerr << "lockstepd: " << status.message() << "\n";
  return status.ok() ? 0 : 2;
}

}  // namespace lockstep::server
