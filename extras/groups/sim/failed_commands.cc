#include "extras/groups/sim/failed_commands.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "runtime/remedy.h"

namespace lockstep::sim::multi {
namespace {

class CommandDrill : private DrillSite {
 public:
  explicit CommandDrill(const DrillSite& given) : DrillSite(given) {}

  void Run() {
    for (SiteHost& host : servers) host.Resume();
    Pause();
    const std::vector<uint32_t> founders = DrawFounders();
    Complete("create " + absl::StrJoin(founders, ","), Following(client::PlanCreate(kind, founders)));
    Persist("a write", [this](const runtime::Completion& done) { write(kGroup, done); });
    Complete("backup", [this](client::AdminCaller& admin, const runtime::Completion& done) {
      backup_ = absl::StrCat("drill-", commands.size());
      admin.Run(kGroup, client::PlanBackup(backup_, 0, /*is_stale=*/false), done);
    });
    ChangeMembers();
    if (choices_.Below(2) != 0) ForceRestart();
    if (choices_.Below(4) != 0) LoseGroup();
    if (choices_.Below(2) != 0)
      Try("create it again", Following(client::PlanCreate(kind, DrawFounders()))).IgnoreError();
    Restore();
    CallForAllGroups();
    const uint32_t server = DrawServer();
    Complete(absl::StrCat("add ", server), Following(client::PlanMove(0, server, 0)));
    Persist("a read of the restored key", [this](const runtime::Completion& done) { read(kGroup, done); });
    Complete("destroy", Following(client::PlanDestroy()));
    if (std::ranges::any_of(servers, HasReplica)) FailSuccess("destroy", "a replica is left");
  }

 private:
  using Call = AdminCommand::Call;

  static constexpr GroupId kGroup = 900;
  static constexpr int kAttemptsMax = kServersMax + 8;  // Each server may have a replica that is in the way.
  static constexpr int64_t kPauseTimeouts = 3;
  static constexpr int64_t kCommandTimeouts = 60;  // A command gives up after 20 without progress.

  // ---- Commands.

  static Call Following(const client::Plan& plan) {
    return [plan](client::AdminCaller& admin, const runtime::Completion& done) { admin.Run(kGroup, plan, done); };
  }

  absl::Status Give(const std::string& words, const Call& call, bool fails = false) {
    return site.Await([&](const runtime::Completion& done) {
      site.Say("groups " + words);
      AdminCommand& command = commands.emplace_back(context);
      if (fails) command.FailAtAnyStep();
      command.Run(call, done);
    });
  }

  absl::Status Try(const std::string& words, const Call& call) {
    absl::Status status = Give(words, call, /*fails=*/choices_.Below(4) != 0);
    Pause();
    return status;
  }

  // A command repeats a step that has failed once. So `host` dies as soon as it has a file of the group, and stays down
  // until the command has ended.
  absl::Status CrashWithin(const std::string& words, const Call& call, SiteHost& host) {
    const auto status = std::make_shared<std::optional<absl::Status>>();
    site.Say("groups " + words);
    commands.emplace_back(context).Run(call, [status](const absl::Status& result) { *status = result; });
    const auto is_of_group = [](const std::string& path) {
      return absl::StrContains(path, absl::StrCat("/", kGroup, "-"));
    };
    site.RunUntil([&] { return status->has_value() || std::ranges::any_of(host.disk().Paths(), is_of_group); },
                  kPauseTimeouts);
    host.Halt();
    site.RunUntil([&status] { return status->has_value(); }, kCommandTimeouts);
    host.Resume();
    Pause();
    return status->value_or(absl::DeadlineExceededError("the command has not ended"));
  }

  // Gives a command that may fail, and then follows its advice and repeats it until it succeeds.
  void Complete(const std::string& words, const Call& call) {
    absl::Status status = Try(words, call);
    for (int attempt = 0; attempt < kAttemptsMax && !status.ok(); ++attempt) {
      Follow(runtime::RemedyOf(status));
      status = Give(words, call);
    }
    if (!status.ok()) FailRemedy(words, status);
  }

  // Every other remedy asks for patience here, because no server stays down and no file stays damaged.
  void Follow(const runtime::Remedy& remedy) {
    if (remedy.action != runtime::Remedy::Action::kRemoveReplica) return Pause();
    const std::string words = remedy.process == 0 ? "destroy" : absl::StrCat("remove ", remedy.process);
    const Call call = Following(remedy.process == 0 ? client::PlanDestroy() : client::PlanRemove(remedy.process, 1));
    if (!Try(words + ", as advised", call).ok()) Pause();
    // The command must succeed when it is repeated, whether or not it has before.
    Persist(words, [&](const runtime::Completion& done) { commands.emplace_back(context).Run(call, done); });
    context.Reach(Goal::kObstacleRemoved);
  }

  void Persist(const std::string& what, const std::function<void(runtime::Completion)>& call) {
    absl::Status status = site.Await(call);
    for (int attempt = 0; attempt < kAttemptsMax && !status.ok(); ++attempt) {
      Pause();
      status = site.Await(call);
    }
    if (!status.ok()) FailRemedy(what, status);
  }

  void FailRemedy(const std::string& what, const absl::Status& status) {
    if (world_.checks.liveness && !world_.failed())
      world_.Fail("RemedyWorks", kNoNode, absl::StrCat("after all advice, ", what, " fails: ", status.ToString()));
    has_given_up_ = true;
  }

  void FailSuccess(const std::string& words, const std::string& truth) {
    if (!has_given_up_ && !world_.failed())
      world_.Fail("SuccessIsReal", kNoNode, absl::StrCat("`", words, "` succeeds, although ", truth));
  }

  // ---- The stages of the group's life.

  void ChangeMembers() {
    const std::vector<uint32_t> voters = FindVoters();
    if (voters.empty()) return;
    const uint32_t from = context.Pick(voters);
    const uint32_t to = DrawServer();
    if (voters.size() > 1 && from == to) {
      Complete(absl::StrCat("remove ", from), Following(client::PlanRemove(from, 1)));
    } else {
      Complete(absl::StrCat("move ", from, " ", to), Following(client::PlanMove(from, to, 1)));
      if (from == to) return;
    }
    if (std::ranges::contains(FindVoters(), from)) FailSuccess("move or remove", "the voter stays");
  }

  // The former members return, stop, and keep their data.
  void ForceRestart() {
    const std::vector<uint32_t> voters = FindVoters();
    if (voters.size() < 2) return;
    for (size_t i = 1; i < voters.size(); ++i) servers[voters[i] - 1].Halt();
    Complete("force-restart", Following(client::PlanForceRestart(voters.front())));
    for (SiteHost& host : servers) host.Resume();
    SiteHost& former = servers[voters.back() - 1];
    const auto has_stopped = [&former] { return HasReplica(former) && !former.FindStatus(kGroup)->stopped().ok(); };
    if (site.RunUntil(has_stopped, 2 * kPauseTimeouts) && Replace(former.number()).ok() && has_stopped())
      FailSuccess("replace", "the process keeps a stopped replica");
  }

  // A server that keeps its disk has had time to hear of the group. Without one, nothing can tell of the loss.
  void LoseGroup() {
    site.Sleep(4 * kPauseTimeouts * context.pace_micros());
    const std::vector<uint32_t> voters = FindVoters();
    if (voters.empty()) return;
    for (const uint32_t number : voters) servers[number - 1].Halt();
    for (const uint32_t number : voters) site.Reinstall(servers[number - 1]);
    for (const uint32_t number : voters) servers[number - 1].Resume();
    if (voters.size() == servers.size()) return;
    Pause();
    if (std::ranges::any_of(servers, HasReplica) || !std::ranges::all_of(servers, &SiteHost::process)) return;
    const Call list = [](client::AdminCaller& admin, const runtime::Completion& done) {
      admin.Look(0, [done](const absl::StatusOr<client::Survey>& listing) {
        const bool tells = !listing.ok() || !listing->DescribeSilence().empty() ||
                           std::ranges::contains(listing->FindMissingGroups(), kGroup);
        done(tells ? absl::NotFoundError("the listing shows a loss") : absl::OkStatus());
      });
    };
    if (Give("list", list).ok()) FailSuccess("list", "a group is gone");
    if (Give("replicate 1", [](auto& admin, auto done) { admin.Replicate(1, done); }).ok())
      FailSuccess("replicate", "a group is gone");
    if (Replace(DrawServer()).ok()) FailSuccess("replace", "a group is gone");
  }

  // If the first attempt fails, the operator may turn to another server.
  void Restore() {
    const auto on = [this](uint32_t server) { return Following(client::PlanRestore(kind, backup_, kGroup, server)); };
    if (has_given_up_ || world_.failed()) return;
    const uint32_t first = DrawServer();
    const std::string words = absl::StrCat("restore --on=", first);
    if (!(choices_.Below(2) == 0 ? Try(words, on(first)) : CrashWithin(words, on(first), servers[first - 1])).ok()) {
      const uint32_t second = DrawServer();
      Complete(absl::StrCat("restore --on=", second), on(second));
    }
    context.Reach(Goal::kRestoredUnderOwnId);
  }

  // These calls also concern the site's other groups, which may be beyond repair. So they need not succeed.
  void CallForAllGroups() {
    const uint32_t server = DrawServer();
    const Call replicate = [](auto& admin, auto done) { admin.Replicate(2, done); };
    const Call drain = [server](auto& admin, auto done) { admin.Drain(server, 0, done); };
    const bool drains = choices_.Below(2) != 0;
    Try(drains ? absl::StrCat("drain ", server) : "replicate 2", drains ? drain : replicate).IgnoreError();
    constexpr uint32_t kUnknown = kServersMax + 1;
    if (Replace(kUnknown).ok()) FailSuccess("replace", "there is no such process");
    if (Give("forget an unknown process", [](auto& admin, auto done) { admin.Forget(kUnknown, done); }).ok())
      FailSuccess("forget", "there is no such process");
  }

  absl::Status Replace(uint32_t server) {
    return Give(absl::StrCat("replace ", server), [=](auto& admin, auto done) { admin.Replace(server, 0, 0, done); });
  }

  // ---- What is true.

  static bool HasReplica(SiteHost& host) { return host.FindStatus(kGroup).has_value(); }

  // Returns the servers of the voters, with the leader's first. The list is empty if no leader appears.
  std::vector<uint32_t> FindVoters() {
    std::vector<uint32_t> voters;
    const auto has_leader = [this, &voters] {
      for (SiteHost& host : servers) {
        const std::optional<runtime::ReplicaStatus> status = host.FindStatus(kGroup);
        if (!status.has_value() || !status->health().ok() || status->node.role != Role::kLeader) continue;
        voters = {host.number()};
        for (const NodeId voter : status->node.configuration.configuration.voters) {
          if (voter != status->id) voters.push_back(voter.number);
        }
      }
      return !voters.empty();
    };
    site.RunUntil(has_leader, 2 * kPauseTimeouts);
    return voters;
  }

  uint32_t DrawServer() { return context.Pick(site.hosts())->number(); }

  std::vector<uint32_t> DrawFounders() {
    std::vector<uint32_t> numbers;
    const size_t count = std::min<size_t>(servers.size(), 1 + choices_.Below(3));
    for (uint32_t number = DrawServer(); numbers.size() < count; number = number % servers.size() + 1)
      numbers.push_back(number);
    return numbers;
  }

  void Pause() { site.Sleep(kPauseTimeouts * context.pace_micros()); }

  World& world_ = context.world;
  Choices& choices_ = world_.choices;
  std::string backup_;
  bool has_given_up_ = false;  // A command has not succeeded, in a run that does not check liveness.
};

}  // namespace

void DrillFailedCommands(const DrillSite& site) { CommandDrill(site).Run(); }

}  // namespace lockstep::sim::multi
