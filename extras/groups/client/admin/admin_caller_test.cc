#include "extras/groups/client/admin/admin_caller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "extras/groups/host/admin/admin_service.h"
#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {
namespace {

using absl::StatusCode;
using client::PlanCreate;
using client::PlanForceRestart;
using client::PlanMove;
using client::PlanRemove;
using Numbers = std::vector<uint32_t>;

class AdminCallerTest : public GroupSetFixture {
 protected:
  struct Services {
    std::optional<Placement> placement;
    std::optional<AdminService> admin;
  };

  void Serve(uint32_t number, uint32_t incarnation = 0) {
    Kill(number);
    ASSERT_EQ(TryStart(number, incarnation), absl::OkStatus());
    ASSERT_EQ(At(number).ServeClients(ProcessAt(number).host, ClientAddress(number)), absl::OkStatus());
    Placement& placement = services_[number].placement.emplace(clock_, entropy_, At(number), placement_);
    const auto open_backup = [this](const std::string& /*path*/, bool /*writes*/) {
      return AdminService::BackupPlace{&backup_, [](const Answer&) {}};
    };
    services_[number].admin.emplace(
        AdminService::Host{clock_, At(number), [&placement]() -> Placement& { return placement; }, open_backup,
                           [this](const std::string& line) { lines_ += line + "\n"; }},
        admin_);
  }
  void Kill(uint32_t number) {
    services_.erase(number);
    LosePower(number);
  }
  // Starts five processes, and creates group 7 on the first three.
  void Begin() {
    for (uint32_t number = 1; number <= 5; ++number) Serve(number);
    ASSERT_EQ(Follow(PlanCreate("map", {1, 2, 3})), absl::OkStatus());
    ASSERT_EQ(Propose(7, "key=old").status, absl::OkStatus());
    clock_.Advance(kSecond);
  }

  // Also backs the group up, with a state that spans several blocks.
  void BeginWithBackup() {
    admin_.backup_directory = "backups";
    Begin();
    ASSERT_EQ(Propose(7, "large=" + std::string(200'000, 'x')).status, absl::OkStatus());
    ASSERT_EQ(Follow(client::PlanBackup("monday", 0, /*is_stale=*/false)), absl::OkStatus());
    clock_.Advance(5 * kSecond);
  }
  // Gives the processes empty disks and their next incarnation.
  void Wipe(const Numbers& numbers) {
    for (const uint32_t number : numbers) {
      Kill(number);
      disks_[number] = {};
    }
    for (const uint32_t number : numbers) Serve(number, /*incarnation=*/1);
  }

  static std::string ClientAddress(uint32_t number) { return absl::StrCat(number, ":99"); }
  std::unique_ptr<client::MultiCaller> Connect() {
    std::vector<std::string> addresses;
    for (uint32_t number = 1; number <= 5; ++number) addresses.push_back(ClientAddress(number));
    return std::make_unique<client::MultiCaller>(client::MultiCaller::Host{clock_, clock_, entropy_, host_}, addresses,
                                                 client::MultiCallerOptions());
  }
  template <typename Result = absl::Status>
  Result Call(const auto& call) {
    const auto caller = Connect();
    client::AdminCaller admin(*caller, {.timeout_micros = 20 * kSecond,
                                        .progress = [this](const std::string& line) { lines_ += line + "\n"; }});
    return Await<Result>([&](const auto& done) { call(admin, done); });
  }
  absl::Status Follow(const client::Plan& plan, GroupId group = 7) {
    return Call([&](client::AdminCaller& admin, const auto& done) { admin.Run(group, plan, done); });
  }
  absl::Status Replace(uint32_t from, uint32_t to = 0) {
    return Call([&](client::AdminCaller& admin, const auto& done) { admin.Replace(from, to, 0, done); });
  }
  absl::Status Replicate(uint32_t voters) {
    return Call([&](client::AdminCaller& admin, const auto& done) { admin.Replicate(voters, done); });
  }
  absl::Status Restore(uint32_t process) { return Follow(client::PlanRestore("map", "monday", 7, process)); }
  client::Survey List() {
    return Call<absl::StatusOr<client::Survey>>([](auto& admin, const auto& done) { admin.Look(0, done); }).value();
  }
  Numbers Voters(GroupId group = 7) {
    Numbers numbers;
    for (const NodeId voter : At(AwaitLeader(group)).Find(group)->state().configuration().voters)
      numbers.push_back(voter.number);
    return numbers;
  }
  void DamageSnapshot(uint32_t number) {
    At(number).Find(7)->TakeSnapshot();
    clock_.Advance(kSecond);
    Kill(number);
    MemoryDisk& disk = disks_[number].log;
    for (const std::string& path : disk.Paths()) {
      if (absl::StrContains(path, "/snapshot-")) disk.Damage(path, disk.Content(path).size() - 1, 1);
    }
  }
  void StartOnOlderCopy(uint32_t number) {
    clock_.Advance(kSecond);
    const ProcessDisks older{disks_[number].log.Durable(), disks_[number].data.Durable()};
    ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
    clock_.Advance(10 * kSecond);
    Kill(number);
    disks_[number] = older;
    Serve(number);
    clock_.Advance(10 * kSecond);
  }
  // Follows the advice for a group without a majority, which must end with a restart from `survivor`.
  void ExpectRemediesLeadTo(uint32_t survivor) {
    Remedy remedy = RemedyOf(Follow(PlanMove(0, 4, 0)));
    for (const uint32_t process : {0U, survivor}) {
      ASSERT_EQ(remedy.action, Remedy::Action::kForceRestart);
      ASSERT_EQ(remedy.process, process);
      remedy = RemedyOf(Follow(PlanForceRestart(process)));
    }
    EXPECT_EQ(Read(7, "key").reply, "old");
  }

  AdminOptions admin_{{""}};
  PlacementOptions placement_{.balances_leaders = false};
  MemoryHost host_{network_, clock_, "client"};
  MemoryDisk backup_disk_;
  DiskFaults no_faults_;
  MemoryFiles backup_{backup_disk_, clock_, no_faults_};
  std::string lines_;  // This collects the lines of the processes and of the caller.
  std::map<uint32_t, Services> services_;
};

TEST_F(AdminCallerTest, OnlyAdministratorsAreServed) {
  for (const AdminOptions& options : {AdminOptions(), AdminOptions{{"somebody else"}}}) {
    admin_ = options;
    Serve(1);
    EXPECT_EQ(Follow(PlanCreate("map", {1})).code(), StatusCode::kPermissionDenied);
    EXPECT_TRUE(At(1).groups().empty());
  }
}

TEST_F(AdminCallerTest, TheProgramAuthorizesClientsForEachGroup) {
  options_.authorize = [](const std::string&, GroupId group, bool writes) {
    return group == 8 || (group == 7 && !writes);
  };
  Begin();
  CreateGroups(8, 9);
  const auto caller = Connect();
  const auto call = [&](GroupId group, ClientCallKind kind, const std::string& bytes) {
    return Await<absl::Status>([&](const auto& done) {
             caller->Call(group, kind, bytes, [done](const auto& answer) { done(answer.why); });
           })
        .code();
  };
  EXPECT_EQ(call(7, ClientCallKind::kPropose, "key=new"), StatusCode::kPermissionDenied);
  EXPECT_EQ(call(7, ClientCallKind::kReadLinearizable, "key"), StatusCode::kOk);
  EXPECT_EQ(call(8, ClientCallKind::kPropose, "key=new"), StatusCode::kOk);
  EXPECT_EQ(call(9, ClientCallKind::kReadStale, "key"), StatusCode::kPermissionDenied);
  EXPECT_EQ(Read(7, "key").reply, "old");
}

TEST_F(AdminCallerTest, EveryCallCanBeRepeated) {
  Begin();
  const std::pair<client::Plan, Numbers> calls[] = {{PlanCreate("map", {3, 2, 1}), {1, 2, 3}},
                                                    {PlanMove(1, 4, 0), {2, 3, 4}},
                                                    {PlanMove(0, 1, 0), {1, 2, 3, 4}},
                                                    {PlanRemove(2, 3), {1, 3, 4}}};
  for (const auto& [plan, voters] : calls) {
    for (int i = 0; i < 2; ++i) EXPECT_EQ(Follow(plan), absl::OkStatus());
    EXPECT_EQ(Voters(), voters);
    for (uint32_t at = 1; at <= 5; ++at) EXPECT_EQ(std::ssize(At(at).groups()), std::ranges::count(voters, at));
  }
  Kill(4);
  EXPECT_EQ(Follow(client::PlanDestroy()).code(), StatusCode::kUnavailable);
  Serve(4);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Follow(client::PlanDestroy()), absl::OkStatus());
  EXPECT_TRUE(At(4).groups().empty());
  EXPECT_EQ(Follow(PlanCreate("map", {5})).code(), StatusCode::kFailedPrecondition);
}

TEST_F(AdminCallerTest, MistakesChangeNothing) {
  Begin();
  for (const client::Plan& plan :
       {PlanMove(1, 2, 0), PlanMove(1, 4, 4), PlanMove(5, 4, 0), PlanRemove(1, 0), PlanForceRestart(1)}) {
    EXPECT_EQ(Follow(plan).code(), StatusCode::kFailedPrecondition);
  }
  EXPECT_EQ(Replace(1, 2).code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Follow(PlanCreate("map", {4, 5})).code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(Follow(PlanCreate("map", {4, 4, 5}), 8).code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(Follow(PlanCreate("unknown", {4}), 8).code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(Follow(PlanCreate("map", {4, 6}), 8).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Follow(client::PlanDestroy(), 8).code(), StatusCode::kNotFound);
  // The processes refuse as well, whatever a client has seen.
  const auto moved = Await<Answer>([&](const auto& done) {
    services_[AwaitLeader(7)].placement->MoveReplica({7, Id(1), Id(2), AddressOf(2), 3}, done);
  });
  EXPECT_EQ(moved.status.code(), StatusCode::kFailedPrecondition);
  for (uint32_t at = 1; at <= 3; ++at)
    EXPECT_FALSE(Await<absl::StatusOr<NodeId>>([&](const auto& done) { At(at).ForceRestart(7, done); }).ok());
  EXPECT_EQ(Voters(), (Numbers{1, 2, 3}));
  EXPECT_TRUE(At(4).groups().empty());
}

TEST_F(AdminCallerTest, FoundersFindEachOtherAfterARestartWithoutConfiguredAddresses) {
  Begin();
  ASSERT_EQ(Follow(PlanCreate("map", {4, 5}), 8), absl::OkStatus());
  Kill(5);
  Serve(4);
  Serve(5);
  EXPECT_EQ(Propose(8, "key=value").status, absl::OkStatus());
}

TEST_F(AdminCallerTest, AListingHasManyPages) {
  Serve(1);
  for (GroupId group = 1; group <= 2 * kReplicasPerPage; ++group) At(1).AddReplica(group, "map", [](const auto&) {});
  const auto listing = Call<absl::StatusOr<client::Survey>>([](auto& admin, const auto& done) { admin.Look(0, done); });
  EXPECT_EQ(listing.value().ListReplicas().size(), 2 * kReplicasPerPage);
}

TEST_F(AdminCallerTest, AProcessIsReplacedInAllGroups) {
  Begin();
  CreateGroups(8, 8);
  clock_.Advance(kSecond);
  for (const uint32_t incarnation : {0, 1}) {
    Kill(1);
    disks_.erase(1);
    Serve(1, incarnation);
    EXPECT_EQ(Replace(1), absl::OkStatus());
    EXPECT_EQ(Voters(), (Numbers{1, 2, 3}));
    clock_.Advance(kSecond);
    EXPECT_EQ(At(1).status(8)->health(), absl::OkStatus());
  }
  Kill(2);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Replace(2), absl::OkStatus());
  EXPECT_EQ(Voters(7), (Numbers{1, 3, 4}));
  EXPECT_EQ(Voters(8), (Numbers{1, 3, 5}));
}

TEST_F(AdminCallerTest, AReplacementIsNotCompleteWhileTheProcessesOfAGroupAreSilent) {
  Begin();
  for (const uint32_t number : {1, 2, 3}) Kill(number);
  disks_.erase(1);
  Serve(1, /*incarnation=*/1);
  EXPECT_EQ(Replace(1).code(), StatusCode::kUnavailable);
  for (const uint32_t number : {2, 3}) Serve(number);
  EXPECT_EQ(Replace(1), absl::OkStatus());
  clock_.Advance(kSecond);
  EXPECT_EQ(At(1).status(7)->health(), absl::OkStatus());
}

TEST_F(AdminCallerTest, AReplacementIsNotCompleteWhileNoReplicaOfAGroupStarts) {
  Begin();
  CreateGroups(8, 8);
  for (const uint32_t number : {2, 3}) {
    DamageSnapshot(number);
    Serve(number);
  }
  // A process that responds can tell by itself that it has nothing of the group.
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Drain(4, 0, done); }), absl::OkStatus());
  Kill(1);
  clock_.Advance(10 * kSecond);
  const absl::Status status = Replace(1);
  EXPECT_TRUE(absl::StrContains(status.message(), "group 7 may have a member on process 1")) << status;
  EXPECT_EQ(Voters(8), (Numbers{2, 3, 4}));
  const absl::Status drained = Call([](auto& admin, const auto& done) { admin.Drain(1, 0, done); });
  EXPECT_EQ(drained.code(), StatusCode::kUnavailable);
  EXPECT_TRUE(absl::StrContains(drained.message(), "process 1 does not respond")) << drained;
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Forget(1, done); }), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(lines_, status.message())) << lines_;
  EXPECT_TRUE(absl::StrContains(Follow(client::PlanDestroy()).message(), "destroyed on the processes that respond"));
  EXPECT_EQ(Replace(1), absl::OkStatus());
}

TEST_F(AdminCallerTest, AReplacementIsNotCompleteWhileOnlyAnOutdatedReplicaOfAGroupStarts) {
  Begin();
  Kill(3);
  ASSERT_EQ(Follow(PlanMove(0, 4, 0)), absl::OkStatus());
  for (const uint32_t number : {1, 2}) DamageSnapshot(number);
  Kill(4);
  for (const uint32_t number : {1, 2, 3}) Serve(number);
  EXPECT_EQ(Replace(4).code(), StatusCode::kUnavailable);
}

TEST_F(AdminCallerTest, ADamagedMinorityDoesNotHinderTheReplacementOfAnotherProcess) {
  Begin();
  DamageSnapshot(1);
  Serve(1);
  Kill(4);
  EXPECT_EQ(Replace(4), absl::OkStatus());
}

TEST_F(AdminCallerTest, ADamagedReplicaIsRebuiltOnlyWhileAMajorityWorks) {
  placement_.rebuilds_replicas = true;
  Begin();
  MakeLeader(7, 1);
  DamageSnapshot(3);
  Kill(2);
  clock_.Advance(kSecond / 10);
  Serve(3);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(Replace(3).code(), StatusCode::kUnavailable);
  EXPECT_EQ(At(3).status(7)->health().code(), StatusCode::kDataLoss);
  Serve(2);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(At(3).status(7)->health(), absl::OkStatus());
  EXPECT_EQ(Voters(), (Numbers{1, 2, 3}));
}

TEST_F(AdminCallerTest, ByDefaultADamagedReplicaWaitsForTheOperator) {
  Begin();
  DamageSnapshot(3);
  Serve(3);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(At(3).status(7)->health().code(), StatusCode::kDataLoss);
  EXPECT_EQ(Replace(3), absl::OkStatus());
  EXPECT_EQ(At(3).status(7)->health(), absl::OkStatus());
}

TEST_F(AdminCallerTest, ARestartCanBeForcedIfOneHalfOfAJointConfigurationHasNoMajority) {
  Begin();
  ASSERT_EQ(Follow(PlanRemove(1, 2)), absl::OkStatus());
  MakeLeader(7, 2);
  {
    const auto caller = Connect();
    client::AdminCaller admin(*caller, {});
    admin.Run(7, PlanMove(3, 4, 0), [](const absl::Status&) {});
    const State& leader = At(2).Find(7)->state();
    for (int i = 0; i < 500'000 && !leader.configuration().joint(); ++i) clock_.Advance(10);
    ASSERT_TRUE(leader.configuration().joint());
    Kill(3);
  }
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(RemedyOf(Follow(PlanMove(0, 5, 0))).action, Remedy::Action::kForceRestart);
  ASSERT_EQ(Follow(PlanForceRestart(0)), absl::OkStatus());
  EXPECT_EQ(Read(7, "key").reply, "old");
}

TEST_F(AdminCallerTest, TheOperatorChoosesBetweenTwoForcedRestarts) {
  Begin();
  for (const uint32_t number : {1, 2, 3}) Kill(number);
  for (const uint32_t number : {1, 2}) {
    Serve(number);
    ASSERT_EQ(Follow(PlanForceRestart(number)), absl::OkStatus());
    ASSERT_EQ(Propose(7, absl::StrCat("key=", number)).status, absl::OkStatus());
    Kill(number);
  }
  for (const uint32_t number : {1, 2}) Serve(number);
  clock_.Advance(10 * kSecond);
  At(1).transport().peers().SetAddress({2, 0}, AddressOf(2));
  clock_.Advance(10 * kSecond);
  for (const uint32_t at : {1, 2}) EXPECT_TRUE(absl::StrContains(At(at).status(7)->health().message(), "split brain"));
  for (const client::Plan& plan : {PlanMove(0, 2, 0), PlanRemove(2, 0), PlanForceRestart(0)}) {
    EXPECT_TRUE(absl::StrContains(Follow(plan).message(), "split brain"));
  }
  ASSERT_EQ(Follow(PlanRemove(1, 1)), absl::OkStatus());
  ASSERT_EQ(Follow(PlanMove(0, 1, 0)), absl::OkStatus());
  EXPECT_EQ(Read(7, "key").reply, "2");
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(At(2).status(7)->health(), absl::OkStatus());
}

TEST_F(AdminCallerTest, AReplicaDoesNotAppearAfterItsRemovalSaidNotFound) {
  Start(1);
  ProcessAt(1).faults.syncs = absl::InternalError("Input/output error");
  ASSERT_FALSE(AddReplica(1, 7).ok());
  EXPECT_EQ(RemoveReplica(1, 7).code(), StatusCode::kUnavailable);
  ProcessAt(1).faults.syncs = absl::OkStatus();
  for (int attempt = 0; attempt < 5 && absl::IsUnavailable(RemoveReplica(1, 7)); ++attempt) clock_.Advance(kSecond);
  EXPECT_EQ(RemoveReplica(1, 7).code(), StatusCode::kNotFound);
  Start(1);
  EXPECT_TRUE(At(1).groups().empty());
}

TEST_F(AdminCallerTest, TheRemediesLeadToAnOlderCopyOnceTheOthersAreLost) {
  Begin();
  StartOnOlderCopy(1);
  for (const uint32_t number : {2, 3}) Kill(number);
  ExpectRemediesLeadTo(1);
}

TEST_F(AdminCallerTest, EmptyFoundersDoNotHideAnOlderCopy) {
  Begin();
  StartOnOlderCopy(1);
  for (const uint32_t number : {2, 3}) {
    Kill(number);
    disks_[number] = {};
  }
  for (const uint32_t number : {2, 3}) Serve(number);
  EXPECT_EQ(RemedyOf(Follow(PlanCreate("map", {1, 2, 3}))).action, Remedy::Action::kForceRestart);
  EXPECT_TRUE(At(2).groups().empty());
  for (const uint32_t number : {2, 3}) ASSERT_TRUE(Create(number, 7, "map", founders_).ok());
  EXPECT_TRUE(absl::StrContains(Follow(PlanForceRestart(0)).message(), "process 1 reports: "));
  ExpectRemediesLeadTo(1);
}

TEST_F(AdminCallerTest, NeitherCreateNorReplicateHidesALostMajority) {
  for (uint32_t number = 1; number <= 5; ++number) Serve(number);
  CreateGroups(7, 7);
  ASSERT_EQ(Propose(7, "key=old").status, absl::OkStatus());
  clock_.Advance(kSecond);
  for (const uint32_t number : {2, 3}) {
    Kill(number);
    disks_[number] = {};
    Serve(number, /*incarnation=*/1);
  }
  EXPECT_EQ(RemedyOf(Follow(PlanCreate("map", {1, 2, 3}))).action, Remedy::Action::kForceRestart);
  EXPECT_TRUE(At(2).groups().empty());
  const absl::Status status = Call([](auto& admin, const auto& done) { admin.Replicate(3, done); });
  EXPECT_TRUE(absl::StrContains(status.message(), "voters of group 7 do not work")) << status;
}

TEST_F(AdminCallerTest, OnlyTheEmptyReplicaOfAFailedCreationIsRemovedWithoutAMajority) {
  Begin();
  ASSERT_EQ(Follow(PlanMove(2, 4, 0)), absl::OkStatus());
  for (const uint32_t number : {3, 4}) Kill(number);
  EXPECT_EQ(Follow(PlanRemove(1, 1)).code(), StatusCode::kUnavailable);
  EXPECT_EQ(At(1).groups().size(), 1U);
  for (const uint32_t number : {1, 3, 4}) {
    Kill(number);
    disks_[number] = {};
    Serve(number, /*incarnation=*/1);
  }
  ASSERT_EQ(Follow(PlanCreate("map", {1, 2, 3})).code(), StatusCode::kFailedPrecondition);
  const absl::Status status = Follow(client::PlanRestore("map", "monday", 9, 3));
  EXPECT_TRUE(absl::StrContains(status.message(), "`remove 7 1 --voters=1`")) << status;
  EXPECT_EQ(Follow(PlanRemove(1, 0)).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Follow(PlanRemove(1, 1)), absl::OkStatus());
  EXPECT_TRUE(At(1).groups().empty());
  EXPECT_EQ(Follow(PlanCreate("map", {3, 4, 5})), absl::OkStatus());
}

TEST_F(AdminCallerTest, AMajorityOfFoundersThatWaitsForTheRestCanBeRemoved) {
  for (uint32_t number = 1; number <= 5; ++number) Serve(number);
  for (const uint32_t number : {1, 2}) ASSERT_TRUE(Create(number, 7, "map", founders_).ok());
  EXPECT_TRUE(absl::StrContains(Follow(PlanRemove(1, 0)).message(), "--voters=1"));
  Kill(3);
  for (const uint32_t number : {1, 1, 2, 2}) EXPECT_EQ(Follow(PlanRemove(number, 1)), absl::OkStatus());
  EXPECT_EQ(Follow(PlanRemove(4, 1)).code(), StatusCode::kNotFound);
  Serve(3);
  EXPECT_EQ(Follow(PlanCreate("map", {3, 4, 5})), absl::OkStatus());
}

TEST_F(AdminCallerTest, NoRemovalSucceedsWhileOnlySilentProcessesKnowTheMembers) {
  Begin();
  clock_.Advance(5 * kSecond);
  ASSERT_EQ(RemoveReplica(1, 7, Removal::kForced), absl::OkStatus());
  for (const uint32_t number : {2, 3}) Kill(number);
  for (const uint32_t voters : {1, 2}) EXPECT_FALSE(Follow(PlanRemove(1, voters)).ok());
}

TEST_F(AdminCallerTest, TheAdviceAfterAFailedRestoreLeadsToOneOnAnyProcess) {
  BeginWithBackup();
  Wipe({1, 2, 3});
  for (const uint32_t next : {2, 1}) {
    backup_disk_.Damage("backup", 190'000, 1);
    ASSERT_EQ(Restore(1).code(), StatusCode::kDataLoss);
    backup_disk_.Damage("backup", 190'000, 1);
    for (const client::Plan& plan : {PlanMove(0, 2, 0), PlanForceRestart(0), PlanCreate("map", {1, 2, 3})})
      EXPECT_TRUE(absl::StrContains(Follow(plan).message(), "`remove 7 1`"));
    EXPECT_TRUE(absl::StrContains(Restore(2).message(), "`remove 7 1 --voters=1`"));
    for (int i = 0; i < 2; ++i) ASSERT_EQ(Follow(PlanRemove(1, 0)), absl::OkStatus());
    ASSERT_EQ(Restore(next), absl::OkStatus());
    EXPECT_EQ(Read(7, "key").reply, "old");
    ASSERT_EQ(Follow(client::PlanDestroy()), absl::OkStatus());
  }
}

TEST_F(AdminCallerTest, ALateRemovalSparesAReplicaThatIsNoLongerEmpty) {
  BeginWithBackup();
  Wipe({1, 2, 3});
  backup_disk_.Damage("backup", 190'000, 1);
  ASSERT_FALSE(Restore(1).ok());
  backup_disk_.Damage("backup", 190'000, 1);
  const client::Survey before = List();
  ASSERT_EQ(Restore(1), absl::OkStatus());
  EXPECT_FALSE(Follow([&before](const client::Survey&) { return PlanRemove(1, 0)(before); }).ok());
  EXPECT_EQ(Read(7, "key").reply, "old");
}

TEST_F(AdminCallerTest, AGroupThatWasCreatedAgainIsRestoredUnderItsId) {
  placement_.rebuilds_replicas = true;
  BeginWithBackup();
  Wipe({1, 2, 3});
  ASSERT_EQ(Follow(PlanCreate("map", {1, 2, 3})), absl::OkStatus());
  ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(Restore(1).message(), "`destroy 7 --yes`"));
  EXPECT_EQ(Read(7, "key").reply, "new");
  Kill(3);
  EXPECT_EQ(Follow(client::PlanDestroy()).code(), StatusCode::kUnavailable);
  EXPECT_EQ(Restore(1).code(), StatusCode::kUnavailable);
  Serve(3, /*incarnation=*/1);
  EXPECT_EQ(Restore(1).code(), StatusCode::kAlreadyExists);
  // The refused restores have released the id nowhere.
  for (const uint32_t number : {1, 2, 4, 5}) EXPECT_FALSE(AddReplica(number, 7).ok());
  ASSERT_EQ(Follow(client::PlanDestroy()), absl::OkStatus());
  ASSERT_EQ(Restore(1), absl::OkStatus());
  ASSERT_EQ(Replicate(5), absl::OkStatus());
  Kill(1);
  EXPECT_EQ(Read(7, "key").reply, "old");
}

class OldReplicaTest : public AdminCallerTest {
 protected:
  // Restores the group on two emptied processes with this incarnation, and then lets the third one's old disk return.
  void RestoreAndReturn(uint32_t incarnation) {
    placement_.rebuilds_replicas = true;
    BeginWithBackup();
    ASSERT_EQ(Propose(7, "key=lost").status, absl::OkStatus());
    clock_.Advance(kSecond);
    const ProcessDisks old{disks_[3].log.Durable(), disks_[3].data.Durable()};
    for (const uint32_t number : {1, 2, 3}) {
      Kill(number);
      disks_[number] = {};
    }
    for (const uint32_t number : {1, 2, 3}) Serve(number, number == 3 ? 0 : incarnation);
    ASSERT_EQ(Restore(1), absl::OkStatus());
    ASSERT_EQ(Follow(PlanMove(0, 2, 0)), absl::OkStatus());
    Kill(3);
    disks_[3] = old;
    Serve(3);
    clock_.Advance(20 * kSecond);
  }
};

TEST_F(OldReplicaTest, ItCannotJoinTheRestoredGroup) {
  RestoreAndReturn(/*incarnation=*/1);
  EXPECT_EQ(Read(7, "key").reply, "old");
  EXPECT_FALSE(At(3).status(7)->health().ok());
  EXPECT_EQ(Voters(), (Numbers{1, 2}));
}

TEST_F(OldReplicaTest, ItStopsRestoredReplicasThatReuseIdsAndTheyKeepTheirData) {
  RestoreAndReturn(/*incarnation=*/0);
  for (const uint32_t number : {1, 2, 3}) EXPECT_FALSE(At(number).status(7)->health().ok());
  Kill(3);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  EXPECT_EQ(Read(7, "key").reply, "old");
}

TEST_F(AdminCallerTest, AMissingGroupIsReportedUntilItIsDestroyed) {
  Begin();
  ASSERT_EQ(Follow(PlanCreate("map", {4}), 8), absl::OkStatus());
  ASSERT_TRUE(AddReplica(4, 9).ok());
  clock_.Advance(5 * kSecond);
  Wipe({4});
  for (const uint32_t number : {1, 2, 3, 5}) Kill(number);
  for (const uint32_t number : {1, 2, 3, 5}) Serve(number);
  EXPECT_EQ(List().FindMissingGroups(), std::vector<uint64_t>{8});
  for (const absl::Status& status : {Replicate(3), Replace(4)})
    EXPECT_TRUE(absl::StrContains(status.message(), "has a replica of group 8")) << status;
  ASSERT_EQ(Follow(client::PlanDestroy(), 8), absl::OkStatus());
  EXPECT_EQ(Replicate(3), absl::OkStatus());
}

TEST_F(AdminCallerTest, AGroupThatItsMembersHaveDestroyedIsNotMissing) {
  Begin();
  clock_.Advance(5 * kSecond);
  for (const uint32_t number : {1, 2, 3}) ASSERT_EQ(Destroy(number, 7), absl::OkStatus());
  EXPECT_TRUE(List().FindMissingGroups().empty());
  clock_.Advance(5 * kSecond);
  Wipe({1, 2, 3});
  EXPECT_TRUE(List().FindMissingGroups().empty());
}

TEST_F(AdminCallerTest, AGroupThatWasDestroyedAndRestoredCanBeMissingAgain) {
  BeginWithBackup();
  for (const uint32_t number : {1, 2}) {
    ASSERT_EQ(Follow(client::PlanDestroy()), absl::OkStatus());
    clock_.Advance(5 * kSecond);
    EXPECT_TRUE(List().FindMissingGroups().empty());
    ASSERT_EQ(Restore(number), absl::OkStatus());
    clock_.Advance(5 * kSecond);
    Wipe({number});
    EXPECT_EQ(List().FindMissingGroups(), std::vector<uint64_t>{7});
  }
}

TEST_F(AdminCallerTest, MissingGroupsAreFoundOnEveryPage) {
  constexpr GroupId kLast = 3 * kReplicasPerPage;
  for (GroupId group = 1; group <= kLast; ++group) admin_.needed_groups.insert(group);
  Serve(1);
  for (GroupId group = 2; group <= kLast; group += 2) At(1).AddReplica(group, "map", [](const auto&) {});
  const client::Survey listing = List();
  EXPECT_EQ(listing.ListReplicas().size(), kLast / 2);
  EXPECT_EQ(listing.FindMissingGroups().size(), kLast / 2);
}

TEST_F(AdminCallerTest, AnInventoryOfSeveralPagesSpreadsAndSurvivesARestart) {
  constexpr GroupId kLast = 600;
  for (const uint32_t number : {1, 2}) Serve(number);
  for (GroupId group = 1; group <= kLast; ++group)
    At(1).CreateGroup(group, "map", FoundersOn({Id(1)}), [](const auto&) {});
  clock_.Advance(10 * kSecond);
  Kill(1);
  Serve(2);
  EXPECT_EQ(List().FindMissingGroups().size(), kLast);
}

TEST_F(AdminCallerTest, AnUnknownProcessIsNeitherReplacedNorForgotten) {
  Begin();
  Kill(5);
  for (const absl::Status& status : {Replace(9), Call([](auto&admin, const auto&done) { admin.Forget(9, done); })})
    EXPECT_TRUE(absl::StrContains(status.message(), "ever heard of process 9")) << status;
  EXPECT_EQ(Replace(5), absl::OkStatus());
}

TEST_F(AdminCallerTest, AReplacementFailsWhileItPassesOverADamagedFormerMember) {
  Begin();
  DamageSnapshot(3);
  ASSERT_EQ(Follow(PlanMove(3, 4, 0)), absl::OkStatus());
  Serve(3);
  const absl::Status status = Replace(3);
  EXPECT_TRUE(absl::StrContains(status.message(), "`remove 7 3`")) << status;
  ASSERT_EQ(Follow(PlanRemove(3, 0)), absl::OkStatus());
  EXPECT_EQ(Replace(3), absl::OkStatus());
}

TEST_F(AdminCallerTest, AReplacementFailsWhileItPassesOverAReplicaThatCannotWrite) {
  Begin();
  ASSERT_EQ(Replace(3), absl::OkStatus());
  MakeLeader(7, 1);
  ProcessAt(3).faults.syncs = absl::UnknownError("Input/output error");
  ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
  clock_.Advance(kSecond);
  const absl::Status status = Replace(3);
  EXPECT_TRUE(absl::StrContains(status.message(), "has not been rebuilt")) << status;
}

TEST_F(AdminCallerTest, AReplacementWithoutADestinationRemovesADeadLearnerButNoVoter) {
  Begin();
  const NodeId learner = AddReplica(4, 7).value();
  Group& leader = *At(AwaitLeader(7)).Find(7);
  const auto add = [&](const AnswerDone& done) { leader.AddMember(learner, AddressOf(4), done); };
  ASSERT_EQ(Await<Answer>(add).status, absl::OkStatus());
  for (const uint32_t number : {4, 5}) Kill(number);
  EXPECT_FALSE(absl::StrContains(Replace(4).message(), "changes have failed"));
  EXPECT_TRUE(leader.state().configuration().learners.empty());
  Kill(3);
  EXPECT_TRUE(absl::StrContains(Replace(3).message(), "`remove GROUP 3 --voters=2`"));
  EXPECT_EQ(Voters(), (Numbers{1, 2, 3}));
}

TEST_F(AdminCallerTest, EachReasonForFailedChangesIsGivenOnce) {
  Begin();
  CreateGroups(8, 8);
  clock_.Advance(kSecond);
  Wipe({2, 3});
  lines_.clear();
  const std::string text = absl::StrCat(Replicate(5).message(), lines_);
  EXPECT_TRUE(absl::StrContains(text, "groups 7,8: a majority")) << text;
  EXPECT_EQ(text.find("a majority"), text.rfind("a majority")) << text;
}

TEST_F(AdminCallerTest, AForcedRestartPassesOverAFailedVoterOnlyIfTheSurvivorIsNamed) {
  Begin();
  Kill(3);
  ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
  DamageSnapshot(1);
  Kill(2);
  for (const uint32_t number : {1, 3}) Serve(number);
  clock_.Advance(10 * kSecond);
  const absl::Status refusal = Follow(PlanForceRestart(0));
  EXPECT_TRUE(absl::StrContains(refusal.message(), "process 1 may be the newest")) << refusal;
  EXPECT_EQ(RemedyOf(refusal).action, Remedy::Action::kForceRestart);
  ASSERT_EQ(Follow(PlanForceRestart(RemedyOf(refusal).process)), absl::OkStatus());
  EXPECT_EQ(Voters(), Numbers{3});
}

TEST_F(AdminCallerTest, ADrainKeepsTheReplicaOfAFormerMember) {
  Begin();
  for (const uint32_t number : {2, 3, 4, 5}) Kill(number);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  Serve(2);
  clock_.Advance(10 * kSecond);
  EXPECT_FALSE(Call<absl::Status>([](auto& admin, const auto& done) { admin.Drain(1, 0, done); }).ok());
  EXPECT_TRUE(absl::StrContains(At(2).status(7)->health().message(), "by force"));
}

TEST_F(AdminCallerTest, ADrainOfASilentProcessMovesWhatItCanAndFails) {
  Begin();
  ASSERT_EQ(Follow(PlanCreate("map", {1}), 8), absl::OkStatus());
  const auto drain = [](auto& admin, const auto& done) { admin.Drain(1, 0, done); };
  Kill(1);
  EXPECT_TRUE(absl::StrContains(Call(drain).message(), "may have the only copy"));
  EXPECT_EQ(Voters(), (Numbers{2, 3, 4}));
  Serve(1);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(Call(drain), absl::OkStatus());
  EXPECT_EQ(Voters(8), Numbers{5});
}

TEST_F(AdminCallerTest, ADrainWithoutADestinationReportsALostMajorityFirst) {
  Begin();
  for (const uint32_t number : {2, 3, 4, 5}) Kill(number);
  const absl::Status status = Call([](auto& admin, const auto& done) { admin.Drain(1, 0, done); });
  EXPECT_EQ(RemedyOf(status).action, Remedy::Action::kForceRestart) << status;
}

TEST_F(AdminCallerTest, ADrainFailsWhileItLeavesAReplicaBehind) {
  Begin();
  for (const uint32_t number : {2, 3}) Kill(number);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  for (const uint32_t number : {2, 3}) Serve(number);
  clock_.Advance(10 * kSecond);
  const absl::Status status = Call([](auto& admin, const auto& done) { admin.Drain(2, 0, done); });
  EXPECT_TRUE(absl::StrContains(status.message(), "keeps a replica of group 7")) << status;
}

TEST_F(AdminCallerTest, AFormerMemberCanBeRestartedOnceTheSurvivorIsLost) {
  Begin();
  for (const uint32_t number : {2, 3}) Kill(number);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  Serve(2);
  clock_.Advance(10 * kSecond);
  ASSERT_TRUE(absl::StrContains(At(2).status(7)->health().message(), "by force"));
  Kill(1);
  EXPECT_EQ(Follow(PlanForceRestart(0)).code(), StatusCode::kFailedPrecondition);
  ASSERT_EQ(Follow(PlanForceRestart(2)), absl::OkStatus());
  Serve(2);
  EXPECT_EQ(Read(7, "key").reply, "old");
}

// Leaves process 1 with the new identity of a forced restart that has not changed the members yet.
class InterruptedRestartTest : public AdminCallerTest {
 protected:
  void SetUp() override {
    Begin();
    for (const uint32_t number : {2, 3}) Kill(number);
    clock_.Advance(10 * kSecond);
    At(1).ForceRestart(7, [](const auto&) {});
    ASSERT_TRUE(clock_.RunUntil([this] { return At(1).log().GetMetadata(7, "forced").has_value(); }));
  }

  void ExpectSoleVoter() {
    EXPECT_EQ(Read(7, "key").reply, "old");
    EXPECT_EQ(At(1).Find(7)->state().configuration().voters, NodeSet{Id(1)});
  }
};

TEST_F(InterruptedRestartTest, TheNextStartCompletesItOnce) {
  Serve(1);
  EXPECT_EQ(At(1).Find(7), nullptr);
  ExpectSoleVoter();
  ASSERT_EQ(Follow(PlanMove(0, 4, 0)), absl::OkStatus());
  Serve(1);
  EXPECT_EQ(At(1).Find(7)->state().configuration().voters.size(), 2);
}

TEST_F(InterruptedRestartTest, ItCanBeRepeatedAfterAFullDisk) {
  ProcessAt(1).faults.writes = absl::ResourceExhaustedError("the disk is full");
  clock_.Advance(kSecond);
  ASSERT_EQ(At(1).status(7)->phase, ReplicaPhase::kFailed);
  ProcessAt(1).faults.writes = absl::OkStatus();
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  ExpectSoleVoter();
}

TEST_F(AdminCallerTest, ARestartFromAnotherSurvivorIsRefusedAndItsBackupToo) {
  Begin();
  Kill(2);
  ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
  for (const uint32_t number : {1, 3}) Kill(number);
  Serve(2);
  ASSERT_EQ(Follow(PlanForceRestart(2)), absl::OkStatus());
  Serve(1);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(Follow(PlanForceRestart(2)), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(Follow(PlanForceRestart(1)).message(), "has been restarted from process 2"));
  EXPECT_TRUE(absl::StrContains(Follow(client::PlanBackup("name", 1, true)).message(), "a replica that runs"));
  EXPECT_TRUE(absl::StrContains(Follow(PlanForceRestart(3)).message(), "process 3 does not respond"));
  EXPECT_TRUE(absl::StrContains(Follow(PlanForceRestart(4)).message(), "no replica on process 4"));
  Kill(2);
  EXPECT_TRUE(absl::StrContains(Follow(PlanForceRestart(2)).message(), "process 2 does not respond"));
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  EXPECT_EQ(Read(7, "key").reply, "new");
}

TEST_F(AdminCallerTest, ARestartFromAnOlderLogNamesTheNewerOne) {
  Begin();
  for (const uint32_t number : {4, 5}) ASSERT_EQ(Follow(PlanMove(0, number, 0)), absl::OkStatus());
  Kill(2);
  ASSERT_EQ(Propose(7, "key=new").status, absl::OkStatus());
  clock_.Advance(kSecond);
  for (const uint32_t number : {3, 4, 5}) Kill(number);
  for (const uint32_t number : {1, 2}) Serve(number);
  const client::Plan look = [](const client::Survey& survey) {
    return client::Decision{absl::UnknownError(PlanForceRestart(2)(survey).activity)};
  };
  EXPECT_TRUE(absl::StrContains(Follow(look).message(), "although process 1 has a newer one"));
}

TEST_F(AdminCallerTest, TheLoserOfARaceLearnsWhatItHasLeft) {
  Begin();
  ASSERT_TRUE(AddReplica(5, 7).ok());
  ASSERT_EQ(Follow(PlanMove(1, 4, 0)), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(Follow(PlanMove(1, 5, 0)).message(), "`remove 7 5`"));

  ASSERT_TRUE(Create(1, 8, "map", founders_).ok());
  ASSERT_TRUE(Create(3, 8, "map", FoundersOn({Id(3), Id(4), Id(5)})).ok());
  EXPECT_TRUE(absl::StrContains(Follow(PlanCreate("map", {1, 2, 3}), 8).message(), "each replica of one call"));

  const client::Plan restore = [](const client::Survey& survey) {
    const client::Plan plan = client::PlanRestore("map", "monday", 6, 5);
    client::Survey before = survey;
    for (ProcessReport& process : before.processes) process.replicas.clear();
    EXPECT_TRUE(plan(before).step.has_value());
    return plan(survey);
  };
  EXPECT_TRUE(absl::StrContains(Follow(restore).message(), "two copies"));
}

TEST_F(AdminCallerTest, AProcessWithoutGroupsLeadsAClientToTheOthers) {
  Begin();
  for (uint32_t number = 1; number <= 5; ++number) Kill(number);
  disks_.erase(1);
  Serve(1, /*incarnation=*/1);
  clock_.Advance(5 * kSecond);
  for (const uint32_t number : {2, 3}) Serve(number);
  clock_.Advance(5 * kSecond);
  client::MultiCaller caller({clock_, clock_, entropy_, host_}, {ClientAddress(1)}, {});
  EXPECT_EQ(Await<Answer>([&](const auto& done) {
              caller.Call(7, ClientCallKind::kReadLinearizable, "key",
                          [done](const auto& answer) { done(Answer{.reply = answer.reply}); });
            }).reply,
            "old");
}

TEST_F(AdminCallerTest, NothingIsRestoredWhileAProcessMayHaveTheGroup) {
  Begin();
  Kill(5);
  EXPECT_TRUE(absl::StrContains(Follow(client::PlanRestore("map", "monday", 7, 1), 8).message(), "may exist already"));
}

TEST_F(AdminCallerTest, NothingIsCreatedWhileAProcessMayHaveTheGroup) {
  Begin();
  for (const uint32_t number : {1, 2, 3}) Kill(number);
  EXPECT_TRUE(absl::StrContains(Follow(PlanCreate("map", {4, 5})).message(), "may exist already"));
  EXPECT_FALSE(At(4).status(7).has_value());
}

TEST_F(AdminCallerTest, ReplacingAProcessThatWorksSaysHowToMoveItsMembers) {
  Begin();
  EXPECT_EQ(Replace(1), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(lines_, "group 7: unchanged")) << lines_;
  EXPECT_EQ(Replace(1, /*to=*/4), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(lines_, "group 7: done")) << lines_;
  EXPECT_EQ(Voters(), (Numbers{2, 3, 4}));
}

TEST_F(AdminCallerTest, AProcessIsDrainedAndForgotten) {
  Begin();
  const auto forget = [this] { return Call([](auto& admin, const auto& done) { admin.Forget(1, done); }); };
  const auto known = [this] {
    client::MultiCaller caller({clock_, clock_, entropy_, host_}, {ClientAddress(2)}, {});
    clock_.Advance(5 * kSecond);
    return caller.processes().size();
  };
  Kill(1);
  EXPECT_TRUE(absl::StrContains(forget().message(), "group 7 has a member"));
  Serve(1);
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Drain(1, 0, done); }), absl::OkStatus());
  EXPECT_EQ(Voters(), (Numbers{2, 3, 4}));
  EXPECT_TRUE(absl::StrContains(forget().message(), "is running"));
  Kill(1);
  EXPECT_EQ(known(), 5);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(forget(), absl::OkStatus());
  EXPECT_EQ(known(), 4);
}

TEST_F(AdminCallerTest, AProcessThatWasForgottenWhileItRanIsAnsweredAgain) {
  Begin();
  clock_.Advance(5 * kSecond);
  At(4).transport().Forget({5, 0});
  ASSERT_EQ(Follow(PlanCreate("map", {5}), 8), absl::OkStatus());
  EXPECT_EQ(Follow(PlanMove(0, 4, 0), 8), absl::OkStatus());
}

TEST_F(AdminCallerTest, OneRemovalDeletesAWholeCopyOfASplitBrain) {
  Begin();
  for (const uint32_t number : {2, 3}) Kill(number);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  for (const uint32_t number : {4, 5}) ASSERT_EQ(Follow(PlanMove(0, number, 0)), absl::OkStatus());
  for (const uint32_t number : {1, 4, 5}) Kill(number);
  Serve(2);
  ASSERT_EQ(Follow(PlanForceRestart(2)), absl::OkStatus());
  for (const uint32_t number : {1, 4, 5}) Serve(number);
  clock_.Advance(10 * kSecond);
  EXPECT_EQ(Follow(PlanRemove(4, 1)), absl::OkStatus());
  for (const uint32_t number : {1, 4, 5}) EXPECT_EQ(At(number).Find(7), nullptr);
  EXPECT_EQ(Voters(), Numbers{2});
}

TEST_F(AdminCallerTest, GroupsGetTheWantedNumberOfVoters) {
  Begin();
  ASSERT_EQ(Follow(PlanCreate("map", {1}), 8), absl::OkStatus());
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Replicate(3, done); }), absl::OkStatus());
  EXPECT_EQ(Voters(7), (Numbers{1, 2, 3}));
  EXPECT_EQ(Voters(8), (Numbers{1, 4, 5}));
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Replicate(UINT32_MAX, done); }).code(),
            StatusCode::kFailedPrecondition);
}

TEST_F(AdminCallerTest, NoMemberGoesToAProcessWithoutTheSpaceForIt) {
  struct LargeReplica final : ReplicaWithSessions<MapMachine> {
    MachineReport Report() const override { return {.needed_bytes = uint64_t{2} << 30}; }
  };
  factory_ = [](const ReplicaContext&) { return std::make_unique<LargeReplica>(); };
  Begin();
  ProcessAt(4).faults.capacity = uint64_t{1} << 30;
  clock_.Advance(5 * kSecond);
  EXPECT_EQ(Follow(PlanMove(1, 4, 0)).code(), StatusCode::kResourceExhausted);
  EXPECT_TRUE(At(4).groups().empty());
  EXPECT_EQ(Call([](auto& admin, const auto& done) { admin.Drain(1, 0, done); }), absl::OkStatus());
  EXPECT_EQ(Voters(), (Numbers{2, 3, 5}));
}

TEST_F(AdminCallerTest, ClientsFromBeforeAForcedRestartShareNoSessionWithLaterOnes) {
  Begin();
  std::vector<std::unique_ptr<client::MultiCaller>> clients;
  const auto write = [this](client::MultiCaller& caller, const std::string& value) {
    EXPECT_EQ(Await<absl::Status>([&](const auto& done) {
                caller.Call(7, ClientCallKind::kPropose, "key=" + value,
                            [done](const auto& answer) { done(answer.why); });
              }),
              absl::OkStatus());
    EXPECT_EQ(Read(7, "key").reply, value);
  };
  Kill(1);
  for (int i = 0; i < 4; ++i) write(*clients.emplace_back(Connect()), "lost");
  for (const uint32_t number : {2, 3}) Kill(number);
  Serve(1);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  for (int i = 0; i < 4; ++i) {
    clients.push_back(Connect());
    for (const char* value : {"first", "second"}) write(*clients.back(), value);
  }
  for (int i = 0; i < 4; ++i) write(*clients[i], absl::StrCat(i));
}

TEST_F(AdminCallerTest, EveryMemberStopsTheFormerMajorityBeforeItElectsALeader) {
  Begin();
  for (const uint32_t number : {2, 3}) Kill(number);
  ASSERT_EQ(Follow(PlanForceRestart(1)), absl::OkStatus());
  for (const uint32_t number : {4, 5}) ASSERT_EQ(Follow(PlanMove(0, number, 0)), absl::OkStatus());
  for (const uint32_t number : {1, 5}) Kill(number);
  Serve(4);
  clock_.Advance(10 * kSecond);
  for (const uint32_t number : {2, 3}) {
    Serve(number);
    At(number).transport().peers().SetAddress({4, 0}, AddressOf(4));
  }
  clock_.Advance(options_.replica.driver.election_timeout_micros / 2);
  for (const uint32_t at : {2, 3}) EXPECT_TRUE(absl::StrContains(At(at).status(7)->health().message(), "by force"));
  Serve(1);
  EXPECT_FALSE(Call([](auto& admin, const auto& done) { admin.Replicate(4, done); }).ok());
  EXPECT_EQ(Voters(), (Numbers{1, 4, 5})) << "The former members keep their data.";
}

TEST_F(AdminCallerTest, ARefusalIsLogged) {
  Begin();
  EXPECT_FALSE(Follow(client::PlanBackup("monday", 1, /*is_stale=*/false)).ok());
  EXPECT_TRUE(absl::StrContains(lines_, "has failed: this process has no directory for backups")) << lines_;
}

TEST_F(AdminCallerTest, AForcedRestartStopsEvenMembersThatTheSurvivorNeverKnew) {
  placement_.rebuilds_replicas = true;
  Begin();
  At(1).Find(7)->TakeSnapshot();
  clock_.Advance(kSecond);
  Kill(1);
  ASSERT_EQ(Follow(PlanMove(2, 4, 0)), absl::OkStatus());
  ASSERT_EQ(Propose(7, "key=lost").status, absl::OkStatus());
  Kill(3);
  Kill(4);
  Serve(1);
  for (int i = 0; i < 2; ++i) ASSERT_EQ(Follow(PlanForceRestart(0)), absl::OkStatus());
  for (const uint32_t number : {1, 3, 4}) Serve(number);
  clock_.Advance(10 * kSecond);
  Serve(4);
  for (const uint32_t number : {3, 4}) {
    EXPECT_TRUE(absl::StrContains(At(number).status(7)->health().message(), "by force"));
    EXPECT_EQ(Follow(PlanMove(0, number, 0)), absl::OkStatus());
  }
  Kill(1);
  Serve(3);
  EXPECT_EQ(Read(7, "key").reply, "old");
}

}  // namespace
}  // namespace lockstep::runtime
