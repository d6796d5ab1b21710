#include "server/sim/member/operator/zookeeper_import.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/etcd/restore/restored_image.h"
#include "server/member/restore/zookeeper_import.h"

namespace lockstep::sim::member {
namespace {

namespace zk_files = zookeeper::files;

// Collects each line without its time, and without the advice that follows a finding.
server::LogLines CollectFindings(std::string& findings) {
  return server::LogLines(server::LogLevel::kInfo, [&findings](std::string_view line) {
    line.remove_prefix(line.find("\"msg\""));
    findings.append(line.substr(0, std::min(line.find(". "), line.find('\n')))).append("; ");
  });
}

// Runs a dry run. If `is_racing`, the first read of the newest log finds it gone, or sees a part that is still blank.
absl::StatusOr<std::string> Rehearse(Choices& choices, const zk_files::ServerFiles& files,
                                     const server::Settings& settings, bool is_racing) {
  std::string unfinished = files.contents.at(files.last_log);
  zk_files::FileSystem file_system = zk_files::MemoryFileSystem(files.contents);
  file_system.open = [&](const std::string& path) -> absl::StatusOr<zk_files::FileInput> {
    if (path != files.last_log || !std::exchange(is_racing, false))
      return zk_files::FileInput::Of(files.contents.at(path));
    if (choices.Below(3) == 2) return absl::NotFoundError(path);
    return zk_files::FileInput::Of(unfinished.replace(choices.Below(unfinished.size()), 20, 20, '\0'));
  };
  zk_files::RecoveryOptions options = files.options;
  options.is_live = true;
  std::string findings;
  const absl::Status status = server::ReportZooKeeperImport(
      [&] { return zk_files::RecoverDirectory(file_system, options); }, settings, CollectFindings(findings));
  if (!status.ok()) return status;
  return findings;
}

}  // namespace

ZooKeeperImport DrawZooKeeperImport(Choices& choices, size_t servers) {
  const zk_files::DrawBelow below = [&choices](uint64_t bound) { return choices.Below(bound); };
  zk_files::Ensemble ensemble = zk_files::DrawEnsemble(servers, below);
  if (below(3) == 2) zk_files::AppendIncompleteLog(ensemble, below);
  std::map<std::string, znodes::model::Node> nodes;
  for (const auto& [path, served] : ensemble.nodes) {
    znodes::model::Node& node = nodes[path] = {.data = served.data,
                                               .stat = served.stat,
                                               .next_sequence = served.children_created,
                                               .is_container = served.is_container,
                                               .ttl_millis = served.ttl_millis};
    for (const znodes::Acl& entry : served.acl) {
      node.acl.push_back({entry.permissions, std::string(entry.id.scheme), std::string(entry.id.id)});
    }
  }
  std::set<znodes::SessionId> sessions;
  for (const auto& [id, timeout] : ensemble.session_timeouts) sessions.insert(id);
  return {std::move(ensemble.servers),
          std::make_shared<const znodes::model::Model>(std::move(nodes), std::move(sessions), ensemble.zxid)};
}

void DamageZooKeeperFiles(Choices& choices, zookeeper::files::ServerFiles& server) {
  if (choices.Below(4) == 3) {
    std::erase_if(server.contents, [](const auto& file) { return file.first.contains("/log."); });
  } else {
    // These offsets lie in the checksum or the header of the first transaction. Damage to its framing would only end
    // the file, as in ZooKeeper.
    const int64_t offset = choices.Below(4) == 3 ? choices.Between(16, 23) : choices.Between(28, 59);
    char& byte = server.contents.at(server.last_log)[static_cast<size_t>(offset)];
    byte = static_cast<char>(byte ^ (1 << choices.Below(8)));
  }
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> OpenZooKeeperFiles(Context& context, uint32_t server,
                                                                            const zk_files::ServerFiles& files,
                                                                            bool skip_hash_check,
                                                                            const server::RestoreContext& restore) {
  World& world = context.world;
  std::string findings;
  auto image = server::ReadZooKeeperDirectory(
      zk_files::MemoryFileSystem(files.contents), files.options.data_dir, skip_hash_check,
      {restore.files, restore.progress, CollectFindings(findings), restore.zookeeper_data_log_dir, restore.settings});
  if (!image.ok()) return image;
  context.Log(server, findings);
  const auto fail = [&](const std::string& why) {
    world.Fail("ImportReported", {server, 0}, why + ", but the import reports " + findings);
  };
  if (dynamic_cast<const server::ForeignImage&>(**image).is_complete() == files.lacks_writes ||
      findings.contains("needs --skip-hash-check") != files.lacks_writes) {
    fail(files.lacks_writes ? "the log lacks transactions" : "the log is complete");
  }
  const bool is_racing = world.choices.Below(2) == 1;
  const auto rehearsed = Rehearse(world.choices, files, *restore.settings, is_racing);
  if (!rehearsed.ok() || (!is_racing && *rehearsed != findings)) {
    fail("the dry run reports " + rehearsed.value_or(rehearsed.status().ToString()));
  }
  const auto reach = [&](zk::Goal goal) { ++world.counters.service[kOwnGoalNames.size() + static_cast<size_t>(goal)]; };
  if (is_racing) reach(zk::Goal::kImportRehearsed);
  if (files.lacks_writes) reach(zk::Goal::kIncompleteImport);
  return image;
}

}  // namespace lockstep::sim::member
