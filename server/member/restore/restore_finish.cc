#include "server/member/restore/restore_finish.h"

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "runtime/remedy.h"
#include "server/etcd/restore/rendezvous.h"
#include "server/etcd/restore/staging.h"
#include "server/member/member_file.h"
#include "server/member/networks.h"
#include "server/member/restore/restored_member.h"

namespace lockstep::server {
namespace {

constexpr int64_t kReportMicros = 500'000;

std::map<NodeId, std::string> AddressesOf(const RestorePlan& plan) {
  std::map<NodeId, std::string> addresses;
  uint32_t number = 0;
  for (const RestoredMember& member : plan.members) {
    addresses[{++number, 0}] = ParseUrl(member.peer_urls.front()).value_or(Url{}).address;
  }
  return addresses;
}

absl::Status CleanUp(MemberEnvironment& env, runtime::Files& files, const std::string& directory) {
  absl::Status status = EndRestore(files);
  if (status.ok()) env.RemoveTree(absl::StrCat(directory, "/", kRestoreDirectory)).IgnoreError();
  return status;
}

// RestoreWait listens on the member's peer URLs until all restored members have agreed on a cluster id, and then
// writes the member's files.
class RestoreWait final : public PendingRestore {
 public:
  RestoreWait(MemberEnvironment& env, const Settings& settings, const LogLines& log,
              std::unique_ptr<DirectoryLock> lock, std::unique_ptr<runtime::Files> files, runtime::Completion done)
      : env_(env),
        settings_(settings),
        log_(log),
        lock_(std::move(lock)),
        files_(std::move(files)),
        done_(std::move(done)),
        seldom_(log, env.clock()),
        timer_(env.scheduler()) {}

  absl::Status Start(const RestorePlan& plan) {
    auto peers = env_.OpenPeerNetwork(settings_, seldom_);
    if (!peers.ok()) return peers.status();
    network_ = WithAllPeerAddresses(std::move(peers->network), settings_);
    Rendezvous::Options options;
    options.addresses = AddressesOf(plan);
    options.peers.listen_address = settings_.listen_peers.front().address;
    options.peers.announced_address = options.addresses.at(plan.self);
    options.peers.checks_names = false;
    // Advertise the highest cluster version that this member supports, because members that have already formed the
    // cluster refuse a peer whose version is older than the cluster's.
    options.peers.application_version = settings_.cluster_version_max;
    options.peers.checks_hosts = ChecksPeerHosts(settings_);
    options.save = [this](const RestorePlan& changed) { return SavePlan(*files_, changed); };
    options.done = [this](const absl::Status& status) { timer_.Set(0, [this, status] { Finish(status); }); };
    rendezvous_ = std::make_unique<Rendezvous>(env_.scheduler(), env_.entropy(), *network_, plan, std::move(options));
    timer_.Set(kReportMicros, [this] { Report(); });
    return rendezvous_->Start();
  }

 private:
  void Report() {
    timer_.Set(kReportMicros, [this] { Report(); });
    const absl::Status status = rendezvous_->status();
    const bool waits = absl::IsUnavailable(status);
    const char* what = waits ? "waiting for the other restored members" : "refused a restored member";
    const std::string why(status.message());
    if (status.ok() || !limiter_.Admit(what, why, env_.clock().ReadMonotonic().micros).has_value()) return;
    log_.Write(waits ? LogLevel::kInfo : LogLevel::kError, what, {{"why", why}});
  }

  void Finish(absl::Status status) {
    const RestorePlan plan = rendezvous_->plan();
    rendezvous_.reset();
    network_.reset();
    if (status.ok()) {
      log_.Info("the restored members have agreed on a cluster id",
                {{"cluster", absl::StrFormat("%x", RestoredClusterId(plan))}});
      RestoreProgress progress(env_.clock(), log_);
      status = InstallMember(env_, *files_, settings_.data_dir, plan, progress);
    }
    std::exchange(done_, nullptr)(status);
  }

  MemberEnvironment& env_;
  const Settings& settings_;
  const LogLines& log_;
  const std::unique_ptr<DirectoryLock> lock_;
  const std::unique_ptr<runtime::Files> files_;
  runtime::Completion done_;
  SeldomLines seldom_;
  EventLimiter limiter_;
  std::unique_ptr<runtime::Network> network_;
  std::unique_ptr<Rendezvous> rendezvous_;
  runtime::Timer timer_;
};

// Returns an error if the directory holds the snapshot of an unfinished restore, but not the restore's state file.
// The directory would otherwise be mistaken for that of a new member.
absl::Status CheckNothingStaged(MemberEnvironment& env, const std::string& directory) {
  const auto is_staged = env.HasContent(absl::StrCat(directory, "/", kRestoreDirectory));
  if (!is_staged.ok() || !*is_staged) return is_staged.status();
  const auto record = ReadMemberFile(env, directory);
  if (!record.ok() || record->has_value()) return record.status();
  return absl::FailedPreconditionError(absl::StrCat(directory, " holds a restore whose file ", kRestoreStateFile,
                                                    " is missing: put it back, or restore into an empty directory"));
}

// Returns `status` if it is an error. Otherwise returns null, which is how FinishRestore reports success with
// nothing left to wait for.
absl::StatusOr<std::unique_ptr<PendingRestore>> Finished(const absl::Status& status) {
  if (!status.ok()) return status;
  return nullptr;
}

}  // namespace

absl::Status UnfinishedRestoreError(MemberEnvironment& env, const std::string& directory, const std::string& why) {
  // A restore refuses a member's files, and they may be the only copy.
  const std::string advice =
      env.Exists(directory + "/member.json").value_or(false) ||
              env.HasContent(directory + "/member/log").value_or(false)
          ? absl::StrCat("The directory also holds a member's files: to start from those, delete the file ",
                         kRestoreStateFile, ". Otherwise restore into an empty directory")
          : "Run 'lockstepd restore' again before you start this member, or empty the directory to start without the "
            "backup";
  return runtime::WithRemedy(absl::FailedPreconditionError(absl::StrCat(why, ". ", advice)),
                             {runtime::Remedy::Action::kRestore});
}

absl::Status InstallMember(MemberEnvironment& env, runtime::Files& files, const std::string& directory,
                           const RestorePlan& plan, RestoreProgress& progress) {
  if (absl::Status status = CheckNoMemberHasRun(files, directory); !status.ok()) return status;
  absl::Status status = InstallRestore(
      files, env.entropy(), plan, [&progress](uint64_t bytes) { progress.Report("installing the snapshot", bytes); });
  if (!status.ok()) return absl::Status(status.code(), absl::StrCat(directory, ": ", std::string(status.message())));
  MemberRecord record;
  record.cluster_id = RestoredClusterId(plan);
  record.self = plan.self;
  record.name = plan.members[plan.self.number - 1].name;
  record.addresses = AddressesOf(plan);
  record.has_log = true;
  status = WriteMemberFile(env, directory, record);
  return status.ok() ? CleanUp(env, files, directory) : status;
}

absl::StatusOr<std::unique_ptr<PendingRestore>> FinishRestore(MemberEnvironment& env, const Settings& settings,
                                                              const LogLines& log, runtime::Completion done) {
  const std::string& directory = settings.data_dir;
  if (absl::Status status = UnpackRestoredMember(env, directory, log); !status.ok()) return status;
  const auto is_restoring = env.HasContent(absl::StrCat(directory, "/", kRestoreStateFile));
  if (!is_restoring.ok()) return is_restoring.status();
  if (!*is_restoring) return Finished(CheckNothingStaged(env, directory));
  auto lock = env.LockDirectory(directory);
  if (!lock.ok()) return lock.status();
  auto opened = env.OpenDirectory(directory);
  if (!opened.ok()) return opened.status();
  runtime::Files& files = **opened;
  auto plan = ReadPlan(files);
  // Another process may have finished the restore just before this one took the lock.
  if (absl::IsNotFound(plan.status())) return nullptr;
  if (absl::IsAborted(plan.status()) || absl::IsDataLoss(plan.status())) {
    return UnfinishedRestoreError(env, directory, absl::StrCat(directory, ": ", plan.status().message()));
  }
  if (!plan.ok()) return plan.status();

  // A restore writes member.json last. If that file exists, the node's files must not be replaced.
  const auto record = ReadMemberFile(env, directory);
  if (!record.ok()) return record.status();
  if (record->has_value()) {
    if (plan->founding.formed && (*record)->cluster_id == RestoredClusterId(*plan)) {
      return Finished(CleanUp(env, files, directory));
    }
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " holds both a restore and the files of another member, which an older lockstepd may ",
                     "have created. Restore into an empty directory"));
  }

  if (!plan->founding.formed && settings.forces_new_cluster) {
    // With --force-new-cluster, this member does not wait for the other restored members, and completes the restore
    // alone. The cluster id that the restore assigns is temporary, because --force-new-cluster replaces it
    // afterwards.
    plan->founding.disks = {{plan->self, plan->founding.disk}};
    plan->founding.formed = true;
    if (absl::Status status = SavePlan(files, *plan); !status.ok()) return status;
  } else if (!plan->founding.formed) {
    auto wait =
        std::make_unique<RestoreWait>(env, settings, log, *std::move(lock), *std::move(opened), std::move(done));
    if (absl::Status status = wait->Start(*plan); !status.ok()) return status;
    return std::unique_ptr<PendingRestore>(std::move(wait));
  }
  RestoreProgress progress(env.clock(), log);
  return Finished(InstallMember(env, files, directory, *plan, progress));
}

}  // namespace lockstep::server
