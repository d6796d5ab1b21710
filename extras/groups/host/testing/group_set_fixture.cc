#include "extras/groups/host/testing/group_set_fixture.h"

namespace lockstep::runtime {

GroupSetFixture::GroupSetFixture() {
  options_.cluster = 42;
  options_.segment_bytes = 16 << 10;
  options_.spare_bytes_max = 32 << 10;
  factory_ = [](const ReplicaContext& context) -> absl::StatusOr<std::unique_ptr<ReplicaMachine>> {
    if (context.kind == "unknown") return absl::InvalidArgumentError("there is no such kind");
    return std::make_unique<TestReplica>(context);
  };
}

absl::Status GroupSetFixture::TryStart(uint32_t number, uint32_t incarnation) {
  GroupSetOptions options = options_;
  options.id = {number, incarnation};
  options.listen_address = AddressOf(number);
  for (uint32_t peer = 1; peer <= 3; ++peer) {
    if (peer != number) options.addresses[Id(peer)] = AddressOf(peer);
  }
  processes_.erase(number);
  auto process = std::make_unique<GroupSetProcess>(clock_, network_, disks_[number], number);
  auto set = GroupSet::Open(
      {clock_, clock_, entropy_, process->host, process->files, process->disks, factory_, nullptr, hooks_}, options);
  if (!set.ok()) return set.status();
  process->set = *std::move(set);
  processes_[number] = std::move(process);
  return absl::OkStatus();
}

void GroupSetFixture::StartAll(uint32_t count) {
  for (uint32_t number = 1; number <= count; ++number) Start(number);
}

void GroupSetFixture::LosePower(uint32_t number) {
  processes_.erase(number);
  disks_[number].log.Crash([] { return false; });
  disks_[number].data.Crash([] { return false; });
}

void GroupSetFixture::CreateGroups(GroupId first, GroupId last, const std::string& kind) {
  for (uint32_t number = 1; number <= 3; ++number) {
    for (GroupId group = first; group <= last; ++group) {
      At(number).CreateGroup(group, kind, founders_,
                             [](const absl::StatusOr<NodeId>& id) { EXPECT_EQ(id.status(), absl::OkStatus()); });
    }
  }
  for (GroupId group = first; group <= last; ++group) AwaitLeader(group);
}

uint32_t GroupSetFixture::LeaderOf(GroupId group) {
  uint32_t leader = 0;
  Term term = 0;
  for (const auto& [number, process] : processes_) {
    const Group* const replica = process->set->Find(group);
    if (replica == nullptr || replica->state().role != Role::kLeader || replica->state().current_term < term) continue;
    if (!replica->status().stopped.ok()) continue;
    leader = number;
    term = replica->state().current_term;
  }
  return leader;
}

uint32_t GroupSetFixture::AwaitLeader(GroupId group) {
  const auto serves = [&] {
    const uint32_t leader = LeaderOf(group);
    if (leader == 0) return false;
    const State& state = At(leader).Find(group)->state();
    return state.commit_index >= state.leading.term_start_index;
  };
  EXPECT_TRUE(clock_.RunUntil(serves)) << "Group " << group << " has no leader.";
  return LeaderOf(group);
}

void GroupSetFixture::MakeLeader(GroupId group, uint32_t number) {
  if (AwaitLeader(group) == number) return;
  const NodeId target = At(number).status(group)->id;
  AskLeader(group, [target](Group& leader, const AnswerDone& done) {
    return leader.TransferLeadership(target, done).status();
  });
  clock_.Advance(kSecond / 2);
  ASSERT_EQ(AwaitLeader(group), number);
}

absl::StatusOr<NodeId> GroupSetFixture::Create(uint32_t at, GroupId group, const std::string& kind,
                                               const Configuration& founders) {
  return Await<absl::StatusOr<NodeId>>([&](const auto& done) { At(at).CreateGroup(group, kind, founders, done); });
}

absl::StatusOr<NodeId> GroupSetFixture::AddReplica(uint32_t at, GroupId group, const std::string& kind) {
  return Await<absl::StatusOr<NodeId>>([&](const auto& done) { At(at).AddReplica(group, kind, done); });
}

absl::Status GroupSetFixture::RemoveReplica(uint32_t at, GroupId group, Removal removal) {
  return Await<absl::Status>([&](const auto& done) { At(at).RemoveReplica(group, removal, done); });
}

absl::Status GroupSetFixture::Destroy(uint32_t at, GroupId group) {
  return Await<absl::Status>([&](const auto& done) { At(at).DestroyGroup(group, done); });
}

Answer GroupSetFixture::AskLeader(GroupId group, const std::function<absl::Status(Group&, const AnswerDone&)>& ask) {
  const uint32_t leader = AwaitLeader(group);
  if (leader == 0) return {absl::UnavailableError("no leader")};
  return Await<Answer>([&](const AnswerDone& done) {
    const absl::Status status = ask(*At(leader).Find(group), done);
    if (!status.ok()) clock_.RunAfter(0, [done, status] { done({status}); });
  });
}

Answer GroupSetFixture::Propose(GroupId group, const std::string& command) {
  return AskLeader(group, [&](Group& leader, const AnswerDone& done) {
    return leader.Propose(SharedBytes(command), done).status();
  });
}

Answer GroupSetFixture::Read(GroupId group, const std::string& query) {
  return AskLeader(group, [&](Group& leader, const AnswerDone& done) {
    return leader.Read(query, ReadLevel::kLinearizable, done).status();
  });
}

absl::Status GroupSetFixture::RemoveMember(GroupId group, NodeId replica) {
  const auto remove = [replica](Group& leader, const AnswerDone& done) {
    leader.Remove(replica, done);
    return absl::OkStatus();
  };
  return AskLeader(group, remove).status;
}

NodeId GroupSetFixture::Join(uint32_t at, GroupId group, const std::string& kind) {
  const absl::StatusOr<NodeId> id = AddReplica(at, group, kind);
  EXPECT_EQ(id.status(), absl::OkStatus());
  if (!id.ok()) return kNoNode;
  const auto add = [&](Group& leader, const AnswerDone& done) {
    leader.AddMember(*id, AddressOf(at), done);
    return absl::OkStatus();
  };
  EXPECT_EQ(AskLeader(group, add).status, absl::OkStatus());
  clock_.Advance(2 * kSecond);
  const auto promote = [&](Group& leader, const AnswerDone& done) {
    leader.Promote(*id, done);
    return absl::OkStatus();
  };
  EXPECT_EQ(AskLeader(group, promote).status, absl::OkStatus());
  return *id;
}

}  // namespace lockstep::runtime
