// The verb `groups` administers the groups of running processes.
#include <chrono>
#include <filesystem>
#include <iostream>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "cli/arguments.h"
#include "cli/group_reports.h"
#include "cli/verbs.h"
#include "core/check.h"
#include "extras/groups/client/group_admin.h"
#include "extras/groups/objects/object_backup.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::cli {
namespace {

struct GroupArguments {
  std::vector<std::string> servers;
  TlsFiles tls;
  uint64_t cluster = 0;
  bool checks_hosts = false;
  uint32_t timeout_seconds = 60;
  uint64_t group = 0;
  uint64_t source = 0;
  std::string kind;
  std::string name;
  std::vector<std::string> directories;
  std::vector<uint32_t> processes;
  uint32_t process = 0;
  uint32_t to = 0;
  uint32_t voters = 0;
  bool is_stale = false;
};

void AddConnectionOptions(CLI::App& app, GroupArguments& given) {
  app.add_option("--servers", given.servers, "The client addresses of some processes: HOST:PORT,...")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->envname("LOCKSTEP_SERVERS")
      ->required();
  app.add_option("--cert", given.tls.certificate, "The administrator's certificate")
      ->envname("LOCKSTEP_CERT")
      ->required();
  app.add_option("--key", given.tls.key, "Its private key")->envname("LOCKSTEP_KEY")->required();
  app.add_option("--cacert", given.tls.authority, "The certificate of the cluster's CA")
      ->envname("LOCKSTEP_CACERT")
      ->required();
  app.add_flag("--check-hosts", given.checks_hosts,
               "Expect certificates for the processes' hosts, not for lockstep-node-N");
  app.add_option("--cluster", given.cluster, "Ignore processes with another cluster id");
  app.add_option("--timeout", given.timeout_seconds, "Give up after this many seconds without progress")
      ->check(CLI::Range(1U, UINT32_MAX))
      ->capture_default_str();
}

void AddGroupCommands(CLI::App& app, GroupArguments& given) {
  const CLI::Validator positive = CLI::Range(1U, UINT32_MAX).description("");
  const auto on_group = [&](const char* name, const char* help) {
    CLI::App* const command = app.add_subcommand(name, help);
    command->add_option("group", given.group, "The group's id")->required();
    return command;
  };
  const auto add_process = [&](CLI::App* command, const char* name, const char* help) {
    return command->add_option(name, given.process, help)->check(positive);
  };
  CLI::App* const list = app.add_subcommand("list", "Print the processes, and a line for each group");
  CLI::App* const status = on_group("status", "Print each replica of a group, with its figures and lost objects");
  CLI::App* const create = on_group("create", "Create a group");
  CLI::App* const add = on_group("add", "Add voters");
  CLI::App* const move = on_group("move", "Move a member to another process, or rebuild a failed one on the same");
  CLI::App* const remove = on_group("remove", "Remove a member, and delete its replica");
  CLI::App* const replace = app.add_subcommand("replace", "Replace a dead or emptied process in all of its groups");
  CLI::App* const drain = app.add_subcommand("drain", "Move all members away from a process");
  CLI::App* const forget = app.add_subcommand("forget", "Stop waiting for a process that is gone for good");
  CLI::App* const replicate = app.add_subcommand("replicate", "Add voters to all groups that have too few");
  CLI::App* const destroy = on_group("destroy", "Delete a group with its data; only a restore can use its id again");
  CLI::App* const force =
      on_group("force-restart", "Continue from one survivor after the permanent loss of a majority");
  CLI::App* const backup = on_group("backup", "Write a backup into a process's directory for backups");
  CLI::App* const restore = on_group("restore", "Create a group with one voter from a backup");
  for (CLI::App* const command : {create, restore})
    command->add_option("kind", given.kind, "The kind of state machine")->required();
  for (CLI::App* const command : {create, add}) {
    command->add_option("processes", given.processes, "The numbers of the voters' processes")
        ->delimiter(',')
        ->check(positive)
        ->required();
  }
  for (CLI::App* const command : {move, remove, replace, drain}) {
    add_process(command, "process", "The number of the process that the member leaves")->required();
    command->add_option("--voters", given.voters, "Refuse to leave fewer voters (default: as many as there are)")
        ->check(positive);
  }
  add_process(forget, "process", "The number of the process")->required();
  replicate->add_option("voters", given.voters, "The wanted number of voters")->check(positive)->required();
  for (CLI::App* const command : {list, status}) {
    command
        ->add_option("--voters", given.voters,
                     "A healthy group has this many voters (default: 3, or one on each process)")
        ->check(positive);
  }
  move->add_option("to", given.to, "The number of the process that takes it")->check(positive)->required();
  replace
      ->add_option("--with", given.to,
                   "The process that takes the members (default: the same if it responds, or else those with the "
                   "fewest replicas)")
      ->check(positive);
  destroy->add_flag("--yes")
      ->description("Confirm that the data is to be deleted")
      ->disable_flag_override()
      ->required();
  force->add_flag("--yes")
      ->description("Confirm that acknowledged writes may be lost")
      ->disable_flag_override()
      ->required();
  add_process(force, "--on", "The survivor's process (default: the one with the most recent log)");
  for (CLI::App* const command : {backup, restore})
    command->add_option("name", given.name, "The backup's name")->required();
  add_process(backup, "--on", "The process that writes it (default: the leader's)");
  backup->add_flag("--stale", given.is_stale, "Save what one replica has, without asking a majority");
  add_process(restore, "--on", "The process that has the backup, and gets the voter")->required();
  restore->add_option("--from-group", given.source, "The group of which the backup was taken (default: the same id)");
}

void AddVerifyCommand(CLI::App& app, GroupArguments& given) {
  CLI::App* const verify =
      app.add_subcommand("verify", "Read backups from this machine's disk, and check that they are intact");
  verify->add_option("directories", given.directories, "The directories NAME/GROUP of the backups")->required();
  verify->preparse_callback([&app](size_t) {
    for (const char* name : {"--servers", "--cert", "--key", "--cacert"}) app.get_option(name)->required(false);
  });
}

absl::StatusOr<runtime::ImageHeader> VerifyBackupAt(const std::string& directory) {
  if (std::error_code error; !std::filesystem::is_regular_file(directory + "/backup", error)) {
    return absl::NotFoundError("it has no file 'backup': name the directory of one group's backup, NAME/GROUP");
  }
  runtime::EventLoop loop;
  const auto files = runtime::PosixFiles::Make(loop, directory, runtime::SyncMethod::kThread);
  return files.ok() ? runtime::objects::VerifyGroupBackup(**files) : files.status();
}

// Returns true if all backups are intact.
bool VerifyBackups(const std::vector<std::string>& directories) {
  bool are_intact = true;
  for (const std::string& directory : directories) {
    const auto header = VerifyBackupAt(directory);
    if (header.ok()) {
      std::cout << directory << ": intact, group " << header->group << " at entry " << header->last_included.index
                << "\n";
    } else {
      std::cout << directory << ": " << header.status().message() << "\n";
      are_intact = false;
    }
  }
  return are_intact;
}

absl::Status ChangeGroup(const GroupAdmin& admin, const std::string& command, const GroupArguments& given) {
  const uint64_t group = given.group;
  if (command == "create") return admin.Create(group, given.kind, given.processes);
  if (command == "move") return admin.Move(group, given.process, given.to, given.voters);
  if (command == "remove") return admin.Remove(group, given.process, given.voters);
  if (command == "replace") return admin.Replace(given.process, given.to, given.voters);
  if (command == "drain") return admin.Drain(given.process, given.voters);
  if (command == "forget") return admin.Forget(given.process);
  if (command == "replicate") return admin.Replicate(given.voters);
  if (command == "destroy") return admin.Destroy(group);
  if (command == "force-restart") return admin.ForceRestart(group, given.process);
  if (command == "backup")
    return admin.Backup(group, given.name, given.process,
                        given.is_stale ? ReadLevel::kStale : ReadLevel::kLinearizable);
  if (command == "restore")
    return admin.Restore(group, given.kind, given.name, given.source != 0 ? given.source : group, given.process);
  LOCKSTEP_CHECK(command == "add");
  for (const uint32_t process : given.processes) {
    if (absl::Status status = admin.Add(group, process); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace

int RunGroups(int argc, char** argv) {
  GroupArguments given;
  CLI::App app(
      "Administers the groups of running processes. A command that was interrupted can be repeated.\n"
      "Exit status: 0 success; 1 a failure, or a group that is not healthy; 2 invalid arguments.",
      "lockstep groups");
  app.require_subcommand(1)->fallthrough();
  AddConnectionOptions(app, given);
  AddGroupCommands(app, given);
  AddVerifyCommand(app, given);
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  const std::string command = app.get_subcommands().front()->get_name();
  if (command == "verify") return VerifyBackups(given.directories) ? 0 : 1;
  Client client(given.servers,
                {.cluster = given.cluster, .tls = given.tls, .checks_certificate_names = !given.checks_hosts});
  const GroupAdmin admin(client, {std::chrono::seconds(given.timeout_seconds),
                                  [](const std::string& line) { std::cerr << line << "\n"; }});
  absl::Status status;
  if (command == "list" || command == "status") {
    const auto reports = command == "list" ? admin.List() : admin.Status(given.group);
    if (reports.ok())
      return PrintGroupReports(*reports, /*with_replicas=*/command == "status", given.voters, std::cout) ? 0 : 1;
    status = reports.status();
  } else {
    status = ChangeGroup(admin, command, given);
  }
  if (status.ok()) return 0;
  std::cerr << "groups: " << status.message() << "\n";
  return absl::IsInvalidArgument(status) || !client.status().ok() ? 2 : 1;
}

}  // namespace lockstep::cli
