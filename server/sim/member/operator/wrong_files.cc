#include "server/sim/member/operator/wrong_files.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "sim/process/directories.h"

namespace lockstep::sim::member {
namespace {

class WrongFiles {
 public:
  WrongFiles(careless::Site& site, Context& context, std::function<std::string()> write, SaveBackup save)
      : site_(site), context_(context), write_(std::move(write)), save_(std::move(save)) {}

  void Run(std::deque<SiteHost>& servers, const std::string& backup) {
    const std::string key = write_();
    for (SiteHost& host : servers) {
      host.line().forces_new_cluster = false;
      const bool is_member = host.process() != nullptr && Applies(host, key);
      is_member ? members_.push_back(&host) : host.Halt();
    }
    if (members_.empty()) return;
    host_ = context_.Pick(members_);
    is_founder_ = host_->state() != nullptr &&
                  host_->history() ==
                      FoundedClusterId(SettingsOf(context_, host_->number(), context_.clusters.front(), host_->line()));
    // The older copy comes from a start without faults.
    StopAll();
    if (!Serve(members_) || !ForceBesideLeader()) return;
    older_ = StopAll();
    if (!Serve(members_)) return;
    SyncAll(live_ = host_->disk().Clone());
    if (!Serve(members_)) return;
    if (host_->state() != nullptr) configuration_ = host_->state()->configuration();
    for (SiteHost* const host : members_) {
      if (host->state() != nullptr && configuration_.IsVoter(host->state()->id)) voters_.push_back(host);
    }
    newest_ = StopAll();
    if (!backup.empty() && host_->Restore(backup).ok()) return Fail("a restore has replaced the member's files");
    MixCopies();
    const uint64_t trial = context_.world.choices.Below(12);
    if (trial >= 9 && IsWholeCluster()) return RollBackAll();
    if (trial == 8 && IsWholeCluster() && voters_.size() >= 3) return StartTwoHistories();
    if (trial == 7 && IsWholeCluster()) return BackUpAlone();
    if (trial == 6) return CountSyncsOfForcedStart();
    if (members_.size() >= 3) return context_.world.choices.Below(3) != 0 ? RollBackOne() : RollBackOthers();
    if (host_->line().uses_disk_engine) RollBackKeys();
  }

 private:
  using Disk = runtime::MemoryDisk;
  using Disks = std::map<uint32_t, Disk>;  // The key is the server's number.

  static constexpr int64_t kWaitTimeouts = 40;
  // The members report their positions to each other several times during this wait.
  static constexpr int64_t kReportMicros = 1'200'000;
  // A start that asks the other members first takes at most this long.
  static constexpr int64_t kInquiryMicros = 60'000'000;
  static constexpr uint64_t kLargeSegmentBytes = 32 << 20;
  static constexpr const char* kKeysPath = "data/keys";

  // Some backup tools skip empty files.
  static Disk WithoutStamps(Disk disk) {
    for (const std::string& path : disk.Paths()) {
      if (absl::StrContains(path, "/tie-")) Erase(disk, path);
    }
    return disk;
  }
  static Disk Overwritten(const Disk& disk, const Disk& from) {
    Disk result = disk.Clone();
    Copy(from, result, kDataDirectory);
    return result;
  }
  static Disk Exchanged(const Disk& disk, const std::vector<std::string>& paths, const Disk& from) {
    Disk result = disk.Clone();
    for (const std::string& path : paths) {
      Erase(result, path);
      Copy(from, result, path);
    }
    return result;
  }

  const Disk& older() const { return older_.at(host_->number()); }
  const Disk& newest() const { return newest_.at(host_->number()); }
  std::vector<SiteHost*> Others() const {
    std::vector<SiteHost*> others = members_;
    std::erase(others, host_);
    return others;
  }
  void Fail(const std::string& evidence) { context_.world.Fail("MistakeRefused", {host_->number(), 0}, evidence); }

  bool Applies(SiteHost& host, const std::string& key) {
    return site_.RunUntil([&] { return host.is_ready() && host.Has(key); }, kWaitTimeouts);
  }

  // Starts `hosts`, and returns true once each has applied a new write, and knows that of the others.
  bool Serve(const std::vector<SiteHost*>& hosts) {
    for (SiteHost* const host : hosts) host->Resume();
    last_key_ = write_();
    if (!std::ranges::all_of(hosts, [this](SiteHost* host) { return Applies(*host, last_key_); })) return false;
    site_.Sleep(kReportMicros + 2 * context_.pace_micros());
    return !context_.world.failed();
  }

  Disks StopAll() { return Stop(members_); }

  // Shuts `hosts` down, and returns copies of their disks.
  Disks Stop(const std::vector<SiteHost*>& hosts) {
    for (SiteHost* const host : hosts) {
      host->SetHeldDown(true);
      if (host->process() != nullptr) host->Shutdown();
    }
    Disks copies;
    for (SiteHost* const host : hosts) {
      site_.RunUntil([host] { return host->process() == nullptr; }, kWaitTimeouts);
      host->Halt();
      host->SetHeldDown(false);
      SyncAll(copies[host->number()] = host->disk().Clone());
    }
    return copies;
  }

  bool Starts(const std::string& files, Disk disk) {
    context_.Log(host_->number(), "operator: starts the server on " + files);
    host_->Halt();
    host_->disk() = std::move(disk);
    host_->Resume();
    const int before = host_->starts();
    site_.RunUntil([&] { return host_->starts() != before || !host_->refusal().ok(); }, kWaitTimeouts);
    return host_->starts() != before;
  }

  void ExpectRefusal(const std::string& files, Disk disk) {
    if (Starts(files, std::move(disk))) return Fail("the member has started on " + files);
    // A member that may be joining rightly tries again until another one answers.
    const bool can_ask = std::ranges::any_of(Others(), [](SiteHost* other) { return other->is_ready(); });
    if (can_ask && !site_.RunUntil([this] { return !host_->refusal().ok(); },
                                   kWaitTimeouts + kInquiryMicros / context_.pace_micros()))
      context_.world.Fail("RemedyWorks", {host_->number(), 0}, "the member keeps trying to start on " + files);
    host_->Halt();
  }

  bool Stops(const SiteHost& host) {
    return site_.RunUntil([&host] { return !host.refusal().ok(); }, kWaitTimeouts);
  }

  void MixCopies() {
    host_->disk() = Overwritten({}, WithoutStamps(newest().Clone()));
    if (const absl::Status refusal = host_->Inspect().refusal; !refusal.ok())
      context_.world.Fail("RemedyWorks", {host_->number(), 0},
                          "inspect rejects a copy that lacks only empty files and directories: " + refusal.ToString());
    ExpectRefusal("a directory without member.json", Exchanged(newest(), {"data/member.json"}, {}));
    ExpectRefusal("an older member/", Exchanged(newest(), {"data/member"}, older()));
    ExpectRefusal("an older copy on top of the newest", Overwritten(newest(), older()));
    ExpectRefusal("an interrupted copy onto an older one",
                  Exchanged(Overwritten(older(), newest()), {kLogPath, kRosterPath, "data/member/snapshots", kKeysPath},
                            older()));
    context_.Reach(Goal::kMixedCopiesRefused);
    if (!host_->line().uses_disk_engine) return;
    ExpectRefusal("keys/ alone", WithoutStamps(Exchanged({}, {kKeysPath}, newest())));
    ExpectRefusal("an older member/ beside the newest keys/", WithoutStamps(Exchanged(older(), {kKeysPath}, newest())));
    ExpectRefusal("a volume's snapshot beside the newest keys/", Exchanged(live_, {kKeysPath}, newest()));
  }

  // The start may succeed if the log reaches back far enough.
  void RollBackKeys() {
    const std::string key = last_key_;
    if (Starts("an older keys/", WithoutStamps(Exchanged(newest(), {kKeysPath}, older()))) && Serve(members_) &&
        !Applies(*host_, key))
      Fail("the member has started on an older keys/, and lacks " + key);
  }

  void RollBackOne() {
    if (!Serve(Others())) return;
    if (is_founder_) ExpectRefusal("an empty directory", {});
    for (const SiteHost* const other : Others()) host_->line().initial_cluster.push_back(other->number());
    host_->line().joins = true;
    ExpectRefusal("an empty directory, with the flags of a new member", {});
    if (Starts("an older copy", older().Clone()) && !Stops(*host_)) return Fail("the member runs on an older copy");
    ExpectRefusal("files that a peer has found to be older, while no peer runs",
                  std::move(StopAll().at(host_->number())));
  }

  // The others write and restart on their older copies, so that their terms and logs no longer show the loss.
  void RollBackOthers() {
    const std::vector<SiteHost*> others = Others();
    site_.ledger().Diverge({}, "a majority is rolled back");
    for (SiteHost* const other : others) other->disk() = older_.at(other->number()).Clone();
    if (!Serve(others) || !Serve(others)) return;
    StopAll();
    if (!Serve(others) || !Starts("its newest files", newest().Clone())) return;
    if (std::ranges::none_of(others, [this](const SiteHost* other) { return Stops(*other); }))
      Fail("the other members go on with older copies, although this one has seen their newer files");
  }

  bool IsWholeCluster() const {
    return voters_.size() > 1 && !configuration_.joint() && configuration_.Members().size() == members_.size();
  }

  // The others have written on their older copies, in no later term than this one's.
  void StartTwoHistories() {
    const std::vector<SiteHost*> others = Others();
    site_.ledger().Diverge({}, "a majority is rolled back");
    for (SiteHost* const other : others) other->disk() = older_.at(other->number()).Clone();
    if (!Serve(others)) return;
    StopAll();
    if (!Starts("its newest files", newest().Clone())) return;
    for (SiteHost* const other : others) other->Resume();
    if (std::ranges::none_of(others, [this](const SiteHost* other) { return Stops(*other); }))
      return Fail("the other members go on, although their copies hold another history with " + last_key_);
    context_.Reach(Goal::kTwoHistoriesRefused);
  }

  // Copies the members one after another, with a voter as the last, and later starts them all on those copies. Each
  // copy shows that the earlier ones are older, so only a forced start may bring the cluster back.
  void RollBackAll() {
    Choices& choices = context_.world.choices;
    host_ = context_.Pick(voters_);
    std::vector<SiteHost*> order = Others();
    order.push_back(host_);
    for (SiteHost* const host : members_) {
      host->Halt();
      host->disk() = newest_.at(host->number()).Clone();
    }
    Disks copies;
    for (SiteHost* const host : order) {
      if (!Serve(members_)) return;
      copies.merge(Stop({host}));
    }
    const std::string key = last_key_;
    if (choices.Below(2) != 0 && !Serve(members_)) return;
    StopAll();
    site_.ledger().Diverge({}, "all members are rolled back");
    for (SiteHost* const host : members_) host->disk() = std::move(copies.at(host->number()));
    for (; !order.empty(); site_.Sleep(choices.Between(0, 4 * context_.pace_micros() >> choices.Below(6)))) {
      SiteHost* const next = context_.Pick(order);
      std::erase(order, next);
      context_.Log(next->number(), "operator: starts the server on its copy");
      next->Resume();
    }
    if (!std::ranges::all_of(Others(), [this](const SiteHost* other) { return Stops(*other); }))
      return Fail("another member goes on with its copy, although this one's is newer");
    StopAll();
    site_.ledger().ExpectNewHistory();
    host_->line().forces_new_cluster = true;
    host_->Resume();
    if (!Applies(*host_, key))
      return context_.world.Fail(
          host_->is_ready() ? "WritesKept" : "RemedyWorks", {host_->number(), 0},
          absl::StrCat("a forced start on the newest copy does not serve ", key, ". ", host_->refusal().message()));
    context_.Reach(Goal::kCopiesOfDifferentAgesRefused);
  }

  // Returns true if all members serve again. The ledger notices a forced start that takes effect.
  bool ForceBesideLeader() {
    const auto runs = [this](NodeId voter) -> uint64_t {
      const auto is_voter = [voter](SiteHost* other) {
        return other->state() != nullptr && other->state()->id == voter;
      };
      return std::ranges::any_of(Others(), is_voter) ? 1 : 0;
    };
    // A forced start waits only a few election timeouts for an answer (docs/limits.md).
    const Scenario& scenario = context_.world.scenario;
    const bool is_near = 8 * scenario.steady_link_micros <= scenario.election_timeout_micros;
    if (!is_near || host_->state() == nullptr || host_->state()->configuration().QuorumValue(runs) == 0) return true;
    Disks stopped = Stop({host_});
    if (!Serve(Others())) return false;
    host_->line().forces_new_cluster = true;
    ExpectRefusal("--force-new-cluster, while the others have a leader", std::move(stopped.at(host_->number())));
    host_->line().forces_new_cluster = false;
    return !context_.world.failed() && Serve(members_);
  }

  // A member that has restarted alone cannot know what it lacks. Its refusal names the way to save what it has.
  void BackUpAlone() {
    const std::string key = last_key_;
    if (voters_.size() >= 3 && !Serve(Others())) return;
    StopAll();
    if (!Starts("its newest files, alone", newest().Clone())) return;
    absl::StatusOr<std::string> backup = save_(*host_);
    if (backup.ok())
      return context_.world.Fail("BackupComplete", {host_->number(), 0},
                                 "a member that reaches no majority saves a backup, which may lack " + last_key_);
    if (absl::StrContains(backup.status().message(), "--force-new-cluster")) {
      site_.ledger().ExpectNewHistory();
      site_.ledger().Diverge({}, "the other members are given up");
      host_->line().forces_new_cluster = true;
      if (!Starts("its newest files, with --force-new-cluster", newest().Clone()) || !Applies(*host_, key))
        return context_.world.Fail("RemedyWorks", {host_->number(), 0}, "the forced member does not serve " + key);
      backup = save_(*host_);
    }
    if (!backup.ok())
      return context_.world.Fail("RemedyWorks", {host_->number(), 0},
                                 "no backup without a majority: " + backup.status().ToString());
    site_.ledger().ExpectNewHistory();
    host_->Halt();
    host_->disk() = {};
    host_->line() = {.initial_cluster = {host_->number()}};
    const absl::Status restored = host_->Restore(*backup);
    host_->Resume();
    if (!restored.ok() || !Applies(*host_, key))
      return context_.world.Fail("WritesKept", {host_->number(), 0},
                                 absl::StrCat("a backup without a majority lacks ", key, ". ", restored.message()));
    context_.Reach(Goal::kBackedUpAlone);
  }

  // Work that grows with the size of a log segment is invisible at the simulator's usual sizes.
  void CountSyncsOfForcedStart() {
    context_.change_settings = [](server::Settings& settings) { settings.segment_bytes = kLargeSegmentBytes; };
    site_.ledger().ExpectNewHistory();
    host_->line().forces_new_cluster = true;
    if (Starts("its newest files, with --force-new-cluster", newest().Clone()))
      context_.Reach(Goal::kRecoverySyncsCounted);
    host_->Halt();
  }

  careless::Site& site_;
  Context& context_;
  const std::function<std::string()> write_;
  const SaveBackup save_;
  std::vector<SiteHost*> members_;
  std::vector<SiteHost*> voters_;
  Configuration configuration_;
  SiteHost* host_ = nullptr;
  bool is_founder_ = false;  // The flags of `host_` are those with which its cluster was founded.
  std::string last_key_;
  Disks older_;
  Disk live_;  // This is a snapshot of the volume of `host_`, from the same start as the newest files.
  Disks newest_;
};

}  // namespace

void StartOnWrongFiles(careless::Site& site, Context& context, std::deque<SiteHost>& servers,
                       const std::function<std::string()>& write, const SaveBackup& save, const std::string& backup) {
  WrongFiles(site, context, write, save).Run(servers, backup);
}

}  // namespace lockstep::sim::member
