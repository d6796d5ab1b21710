// This program runs one of the three to five servers of the file store. It hosts replicas of some Raft groups.
// While it leads the group that holds the file names, it also deletes the objects that no file uses.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <iostream>
#include <latch>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "examples/filestore/arguments.h"
#include "examples/filestore/file_store.h"
#include "examples/filestore/names_replica.h"
#include "lockstep/client.h"
#include "lockstep/groups.h"
#include "lockstep/objects.h"

namespace filestore {
namespace {

constexpr char kUsage[] = R"(usage: server [FLAG...] NUMBER DIRECTORY CLIENTS PEER1 PEER2 PEER3 [PEER4 [PEER5]]

Runs server NUMBER, which listens for clients at CLIENTS and for the other servers at its PEER. Addresses are HOST:PORT.

  --create              prepares DIRECTORY for a new store, and exits; do this once for each of its servers
  --bulk=DIRECTORY      keeps the files' data there, for example on another disk than the log
  --metrics=HOST:PORT   serves /metrics and /health
  --gc-seconds=N        the interval of garbage collection (default: 10)
  --upload-seconds=N    discards an upload that has been idle for this long (default: 600)
  --scrub-seconds=N     the pause between verifications of all data on the disk (default: 86400)
  --min-free-mib=N      refuses new data while the disk has less free space (default: 256)
  --max-objects=N       refuses new files in a data group that has this many (default: no such limit)
  --tls=DIRECTORY       uses lockstep-node-NUMBER.pem, lockstep-node-NUMBER.key and ca.pem in that directory
  --admin=NAME          lets the certificate with this common name use `lockstep groups`; needs --tls
  --backups=DIRECTORY   lets that administrator write and restore backups there
  --incarnation=N       must be raised whenever the server has lost a disk and starts empty (default: 0)
  --join                starts empty: for a server that is added later, or that is to restore backups
  --cluster=N           another cluster id, for a store that is restored from backups
)";
constexpr int64_t kSecond = 1'000'000;
constexpr uint64_t kSecondsMax = 1'000'000'000;

int Fail(const absl::Status& status) {
  std::cerr << "server: " << status.message() << "\n";
  return 1;
}

lockstep::MachineFactory MakeFactory(const lockstep::ObjectOptions& options) {
  return
      [options](const lockstep::ReplicaContext& context) -> absl::StatusOr<std::unique_ptr<lockstep::ReplicaMachine>> {
        if (context.kind == "names") return std::make_unique<NamesReplica>(context);
        if (context.kind == "objects") return lockstep::MakeObjectReplica(context, options);
        return absl::InvalidArgumentError("unknown kind of group: " + context.kind);
      };
}

// An empty directory may be a lost or unmounted disk. If its server created groups, they could replace lost ones, and
// clients would find the store empty.
absl::Status RefuseEmptyDirectory(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; at != end; at.increment(error)) {
    if (at->path().filename() != "lost+found") return absl::OkStatus();
  }
  // MultiNode::Start reports any other error.
  if (error && error != std::errc::no_such_file_or_directory) return absl::OkStatus();
  return absl::FailedPreconditionError(
      directory +
      " holds no file store. If its disk is lost, start with the next --incarnation, and then use `lockstep groups` to "
      "`replace` this server and to `restore` each missing group. To add a server, use --join. Only for a new store, "
      "run each server once with --create");
}

// Creates this server's first replicas. Group N begins on server N and the next two, wrapping around.
absl::Status CreateGroups(lockstep::MultiNode& node, lockstep::NodeId self, size_t servers) {
  for (uint64_t group = kNamesGroup; group <= kLastDataGroup; ++group) {
    std::vector<lockstep::NodeId> founders;
    founders.reserve(3);
    for (uint64_t i = 0; i < 3; ++i) founders.push_back({static_cast<uint32_t>((group - 1 + i) % servers + 1), 0});
    // An earlier attempt may have been interrupted.
    if (std::ranges::count(founders, self) == 0 || node.HasHosted(group)) continue;
    absl::Status status =
        node.CreateGroup(group, group == kNamesGroup ? "names" : "objects", founders, std::chrono::minutes(1));
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// Collects garbage periodically until one of `signals` arrives. The caller must have blocked these signals.
void CollectGarbageUntil(const sigset_t& signals, lockstep::MultiNode& node, FileStore& store,
                         time_t interval_seconds) {
  bool stopping = false;
  const auto wait = [&](time_t seconds) {
    const timespec timeout{seconds, 0};
    return stopping = stopping || sigtimedwait(&signals, nullptr, &timeout) > 0;
  };
  for (time_t seconds = 1; !wait(1); ++seconds) {
    // A lost object keeps its group unhealthy, so it goes as soon as its file is deleted or replaced. The regular
    // collection reports any errors.
    for (const lockstep::ReplicaStatus& replica : node.replicas()) {
      if (replica.machine.lost_keys.empty() || replica.node.role != lockstep::Role::kLeader || wait(0)) continue;
      store.CollectObjects(replica.group, replica.machine.lost_keys, [&] { return wait(0); }).IgnoreError();
    }
    if (seconds % interval_seconds != 0) continue;
    const absl::StatusOr<lockstep::ReplicaStatus> names = node.status(kNamesGroup);
    if (!names.ok() || names->node.role != lockstep::Role::kLeader) continue;
    for (uint64_t group = kFirstDataGroup; group <= kLastDataGroup && !wait(0); ++group) {
      const absl::Status status = store.CollectGarbage(group, [&] { return wait(0); });
      if (!status.ok() && !wait(0)) std::cerr << "garbage collection in group " << group << ": " << status << "\n";
    }
  }
}

int Main(Arguments arguments) {
  if (arguments.Text("--help").has_value()) {
    std::cout << kUsage;
    return 0;
  }
  const auto micros = [&](const std::string& flag, uint64_t seconds) {
    return static_cast<int64_t>(arguments.Number(flag, seconds, 1, kSecondsMax)) * kSecond;
  };
  const int64_t gc_micros = micros("--gc-seconds", 10);
  lockstep::ObjectOptions objects;
  objects.upload_timeout_micros = micros("--upload-seconds", 600);
  objects.scrub_interval_micros = micros("--scrub-seconds", 86'400);
  objects.free_bytes_min = arguments.Number("--min-free-mib", 256, 0, UINT32_MAX) << 20;
  objects.objects_max = arguments.Number("--max-objects", 0);
  lockstep::MultiNodeOptions options;
  options.data_directory = arguments.Text("--bulk").value_or("");
  options.metrics_address = arguments.Text("--metrics").value_or("");
  options.cluster = arguments.Number("--cluster", kCluster, 1);
  options.id.incarnation = static_cast<uint32_t>(arguments.Number("--incarnation", 0, 0, UINT16_MAX));
  options.placement.rebuilds_replicas = true;
  if (const auto name = arguments.Text("--admin")) options.admin.administrators = {*name};
  for (uint64_t group = kNamesGroup; group <= kLastDataGroup; ++group) options.admin.needed_groups.insert(group);
  options.admin.backup_directory = arguments.Text("--backups").value_or("");
  const bool creates = arguments.Text("--create").has_value();
  const bool joins = arguments.Text("--join").has_value();

  const std::vector<std::string>& words = arguments.positional();
  options.tls = arguments.Tls("lockstep-node-" + (words.empty() ? "" : words[0]));
  const absl::Status flags = arguments.Check();
  uint32_t number = 0;
  if (!flags.ok() || words.size() < 6 || words.size() > 8 || !absl::SimpleAtoi(words[0], &number) || number == 0 ||
      number > words.size() - 3) {
    if (!flags.ok()) Fail(flags);
    std::cerr << kUsage;
    return 2;
  }
  options.id.number = number;
  options.directory = words[1];
  for (uint32_t i = 1; i + 2 < words.size(); ++i) options.addresses[{i, 0}] = words[i + 2];
  options.listen_address = options.addresses.extract({number, 0}).mapped();
  if (!creates && !joins && options.id.incarnation == 0) {
    if (const absl::Status status = RefuseEmptyDirectory(options.directory); !status.ok()) return Fail(status);
  }

  // The signals are blocked before any other thread starts, so that only this thread receives them.
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  // The node's calls for backups come only after ServeClients, and may last until the node is destroyed.
  std::optional<lockstep::Client> client;
  std::latch has_client(1);
  options.admin.before_backup = [&](uint64_t group, const std::string& name) {
    has_client.wait();
    return FileStore(*client).BeginBackup(group, name);
  };
  options.admin.after_backup = [&](uint64_t group, const std::string& name) {
    return FileStore(*client).EndBackup(group, name);
  };

  const auto node = lockstep::MultiNode::Start(options, MakeFactory(objects));
  if (!node.ok()) return Fail(node.status());
  // This exits, so that the flag cannot stay in a service's command line until a disk is lost.
  if (creates) {
    const absl::Status status = joins ? absl::OkStatus() : CreateGroups(**node, options.id, words.size() - 3);
    return status.ok() ? 0 : Fail(status);
  }
  if (const absl::Status status = (*node)->ServeClients(words[2]); !status.ok()) return Fail(status);
  std::cout << "listening for clients at " << (*node)->client_address() << std::endl;
  FileStore store(
      client.emplace(std::vector{(*node)->client_address()},
                     lockstep::ClientOptions{
                         .cluster = options.cluster, .tls = options.tls, .default_timeout = std::chrono::seconds(5)}));
  has_client.count_down();
  CollectGarbageUntil(signals, **node, store, gc_micros / kSecond);
  // The leadership transfer fails if the other servers are stopping too, which is harmless.
  (*node)->HandOver(std::chrono::seconds(1)).IgnoreError();
  return 0;
}

}  // namespace
}  // namespace filestore

int main(int argc, char** argv) { return filestore::Main({argc, argv}); }
