#include "server/member/survivor.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "kvsm/command.h"
#include "kvsm/command.pb.h"
#include "kvsm/members.h"
#include "runtime/group/new_cluster.h"
#include "runtime/group/offline_files.h"
#include "server/member/forced_revision.h"
#include "server/member/former_sessions.h"

namespace lockstep::server {
namespace {

std::string Hexadecimal(uint64_t number) { return absl::StrFormat("%x", number); }

// NodeDirectory locks and opens the Raft node's directory, for use while the node is not running.
class NodeDirectory {
 public:
  NodeDirectory(MemberEnvironment& env, const Settings& settings, const LogLines& log)
      : env_(env), log_(log), path_(settings.data_dir + "/member"), segment_bytes_(settings.segment_bytes) {}

  absl::Status Open() {
    auto files = env_.OpenDirectory(path_);
    if (!files.ok()) return files.status();
    auto lock = env_.LockDirectory(path_);
    if (!lock.ok()) return lock.status();
    lock_ = *std::move(lock);
    files_ = *std::move(files);
    return absl::OkStatus();
  }
  void Close() { lock_ = nullptr; }
  absl::StatusOr<runtime::ClusterId> cluster() { return runtime::FindCluster(*files_); }

  // Converts the Raft node's files for the new single-member cluster, and returns the position of the last log entry
  // that is kept.
  absl::StatusOr<LogPosition> TakeOver(const MemberRecord& record, std::vector<std::string> commands) {
    const auto endings = EndSessions(record);
    if (!endings.ok()) {
      return absl::Status(endings.status().code(), absl::StrCat(path_, ": ", std::string(endings.status().message())));
    }
    commands.insert(commands.end(), endings->begin(), endings->end());
    runtime::DataDirectoryOptions options;
    options.segment_bytes = segment_bytes_;
    options.identity = {record.next_cluster_id, 0, record.self};
    options.former = {record.cluster_id, std::move(commands)};
    const auto data = runtime::OpenDataDirectory(*files_, env_.entropy(), options);
    if (!data.ok()) {
      return absl::Status(data.status().code(), absl::StrCat(path_, ": ", std::string(data.status().message())));
    }
    return LogPosition{data->stored.log.last_index(), data->stored.log.last_term()};
  }
  uint64_t Draw() { return std::max<uint64_t>(1, env_.entropy().Draw()); }

 private:
  // Returns the commands that end the ZooKeeper sessions of the former cluster.
  absl::StatusOr<std::vector<std::string>> EndSessions(const MemberRecord& record) {
    // Opening a directory without a node would create one. The conversion reports such a directory.
    if (absl::IsNotFound(cluster().status())) return std::vector<std::string>();
    runtime::DataDirectoryOptions options;
    options.segment_bytes = segment_bytes_;
    options.identity = {record.cluster_id, 0, record.self};
    options.may_be_refused = true;
    options.on_torn_write = [this](const std::string& message) { log_.Warn(message); };
    runtime::OfflineFiles offline(*files_, "");
    auto data = runtime::OpenDataDirectory(offline, env_.entropy(), options);
    if (!data.ok()) return data.status();
    return SessionEndingCommands(*data);
  }

  MemberEnvironment& env_;
  const LogLines& log_;
  const std::string path_;
  const uint64_t segment_bytes_;
  std::unique_ptr<DirectoryLock> lock_;
  std::unique_ptr<runtime::Files> files_;
};

// Raises the revision and updates the member file, after the node's files have been converted to the new cluster. Until
// the member file is written, every start comes here again, with or without the flag.
absl::Status Adopt(MemberEnvironment& env, const Settings& settings, const LogLines& log, MemberRecord& record) {
  const runtime::LogIdentity node{record.next_cluster_id, 0, record.self};
  if (absl::Status status = RaiseStoredRevision(env, settings, node, log); !status.ok()) return status;
  record.cluster_id = record.next_cluster_id;
  record.next_cluster_id = 0;
  record.was_forced = settings.forces_new_cluster;
  record.is_founder = false;
  std::erase_if(record.addresses, [&record](const auto& entry) { return entry.first != record.self; });
  return WriteMemberFile(env, settings.data_dir, record);
}

// Lets the next use of the flag take effect. A member must start on a full disk too, so a later write does it then.
absl::Status Rearm(MemberEnvironment& env, const Settings& settings, const LogLines& log, MemberRecord& record) {
  record.was_forced = false;
  absl::Status status = WriteMemberFile(env, settings.data_dir, record);
  if (!absl::IsResourceExhausted(status)) return status;
  log.Warn("cannot record that --force-new-cluster has been removed; the next start may ignore that flag",
           {{"why", std::string(status.message())}});
  return absl::OkStatus();
}

std::string NamesOfOthers(const MemberRecord& record) {
  std::vector<std::string> others;
  for (const auto& [id, address] : record.addresses) {
    if (id != record.self)
      others.push_back(absl::StrCat(Hexadecimal(kvsm::MemberId(id.number, id.incarnation)), " at ", address));
  }
  return absl::StrJoin(others, ", ");
}

}  // namespace

std::string OnlyMemberCommand(const Settings& settings, NodeId self) {
  kvsm::proto::ChangeMember change;
  change.set_action(kvsm::proto::ChangeMember::REFOUND);
  auto& member = *change.add_members();
  member.set_id(kvsm::MemberId(self.number, self.incarnation));
  member.set_name(settings.name);
  for (const std::string& url : settings.peer_urls) member.add_peerurls(url);
  return kvsm::EncodeCommand(kvsm::CommandKind::kChangeMember, 0, change.SerializeAsString());
}

absl::Status ForceNewCluster(MemberEnvironment& env, const Settings& settings, const LogLines& log, bool has_started,
                             MemberRecord& record) {
  const bool is_asked = settings.forces_new_cluster;
  if (is_asked && !has_started) {
    return absl::FailedPreconditionError(
        absl::StrCat("--force-new-cluster: ", settings.data_dir,
                     " holds no member's files: start the member that still has its data, with its --data-dir"));
  }
  if (!is_asked && record.next_cluster_id == 0) {
    return record.was_forced ? Rearm(env, settings, log, record) : absl::OkStatus();
  }
  if (record.was_forced) {
    record.has_sessions_to_end = true;
    absl::Status marked = MarkFlag(env, settings.data_dir, &MemberRecord::has_sessions_to_end);
    if (!marked.ok() && (record.has_znodes || !absl::IsResourceExhausted(marked))) return marked;
    log.Warn(
        "--force-new-cluster was already applied by an earlier start, and keeps the cluster: remove it from the "
        "command line. If a majority is lost again, start once without it, and then with it");
    return absl::OkStatus();
  }
  NodeDirectory directory(env, settings, log);
  if (absl::Status status = directory.Open(); !status.ok()) return status;
  if (record.next_cluster_id != 0) {
    const auto found = directory.cluster();
    if (!found.ok()) return found.status();
    if (*found == record.next_cluster_id) {
      directory.Close();
      return Adopt(env, settings, log, record);
    }
    if (!is_asked) {
      record.next_cluster_id = 0;
      return WriteMemberFile(env, settings.data_dir, record);
    }
  }
  record.next_cluster_id = directory.Draw();
  if (absl::Status status = WriteMemberFile(env, settings.data_dir, record); !status.ok()) return status;
  const std::string others = NamesOfOthers(record);
  const auto last = directory.TakeOver(record, {OnlyMemberCommand(settings, record.self)});
  if (!last.ok()) return last.status();
  log.Warn(
      "--force-new-cluster: this member continues alone as a new cluster, with all entries of its log. Writes that "
      "the others had acknowledged and this one had not received are lost. Never start them with their old data "
      "again: empty their data directories, and let them join as new members",
      {{"former-cluster", Hexadecimal(record.cluster_id)},
       {"cluster", Hexadecimal(record.next_cluster_id)},
       {"former-members", others},
       {"last-index", absl::StrCat(last->index)},
       {"last-term", absl::StrCat(last->term)}});
  directory.Close();
  return Adopt(env, settings, log, record);
}

}  // namespace lockstep::server
