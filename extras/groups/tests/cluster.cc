#include "extras/groups/tests/cluster.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <stdexcept>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "runtime/machine/map_machine.h"
#include "tests/support/scratch.h"

namespace lockstep::tests {
namespace {

// HookedMachine is a MapMachine that calls a function before it applies commands.
class HookedMachine final : public StateMachine {
 public:
  explicit HookedMachine(std::function<void()> before_apply) : before_apply_(std::move(before_apply)) {}

  void Apply(std::span<const Command> commands, std::vector<std::string>& replies) override {
    before_apply_();
    map_.Apply(commands, replies);
  }
  absl::StatusOr<std::string> Lookup(std::string_view query) override { return map_.Lookup(query); }
  std::unique_ptr<SnapshotSource> Freeze() override { return map_.Freeze(); }
  absl::Status Restore(SnapshotSource& source) override { return map_.Restore(source); }

 private:
  const std::function<void()> before_apply_;
  runtime::MapMachine map_;
};

}  // namespace

bool Eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return true;
}

double SampleOf(const std::string& metrics, const std::string& name) {
  const size_t at = metrics.find("\n" + name + " ");
  return at == std::string::npos ? -1 : std::stod(metrics.substr(at + name.size() + 2, 40));
}

GroupCluster::GroupCluster() : directory_(absl::StrCat(testing::TempDir(), "/groups-", getpid())) {
  const std::vector<std::string> addresses = NewAddresses(kProcessesMax);
  for (uint32_t process = 1; process <= kProcessesMax; ++process) {
    MultiNodeOptions& options = options_[process];
    options.cluster = 35;
    options.id = {process, 0};
    options.directory = absl::StrCat(directory_, "/", process);
    for (uint32_t other = 1; other <= kProcessesMax; ++other) {
      options.addresses[{other, 0}] = addresses[other - 1];
    }
    options.listen_address = options.addresses[options.id];
    options.replica.driver.election_timeout_micros = 400'000;
    options.replica.driver.heartbeat_micros = 40'000;
    options.replica.member_poll_micros = 200'000;
    options.placement.balances_leaders = false;
    options.segment_bytes = 256 << 10;
    options.reconnect_max_micros = 100'000;
    options.log = nullptr;
  }
}

GroupCluster::~GroupCluster() {
  is_hanging_ = false;
  nodes_.clear();
  std::filesystem::remove_all(directory_);
}

absl::StatusOr<std::unique_ptr<ReplicaMachine>> GroupCluster::MakeMachine(const ReplicaContext& context) {
  if (context.kind == "unopenable" && is_unopenable_) throw std::runtime_error("this kind is not supported");
  if (context.kind == "bulk") {
    if (absl::Status status = runtime::ReplaceFile(context.data_files, "", "chunk", "bytes"); !status.ok())
      return status;
  }
  return std::make_unique<ReplicaWithSessions<HookedMachine>>([this, kind = context.kind] {
    if (kind == "throws") throw std::runtime_error("the machine is broken");
    if (kind != "hangs" || !is_hanging_) return;
    ++hung_calls_;
    while (is_hanging_) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  });
}

absl::Status GroupCluster::TryStart(uint32_t process) {
  auto node =
      MultiNode::Start(options(process), [this](const ReplicaContext& context) { return MakeMachine(context); });
  if (!node.ok()) return node.status();
  nodes_[process] = *std::move(node);
  return absl::OkStatus();
}

void GroupCluster::Start(const std::vector<uint32_t>& processes) {
  for (const uint32_t process : processes) ASSERT_EQ(TryStart(process), absl::OkStatus());
}

void GroupCluster::Create(GroupId first, GroupId last, const std::vector<uint32_t>& processes,
                          const std::string& kind) {
  std::vector<NodeId> founders;
  founders.reserve(processes.size());
  for (const uint32_t process : processes) founders.push_back(options(process).id);
  for (GroupId group = first; group <= last; ++group) {
    for (const uint32_t process : processes) {
      ASSERT_EQ(node(process).CreateGroup(group, kind, founders, kTimeout), absl::OkStatus());
    }
  }
}

runtime::Answer GroupCluster::OnLeader(GroupId group, const std::function<runtime::Answer(MultiNode&)>& request) {
  runtime::Answer answer{.status = absl::UnavailableError("the group has no leader")};
  Eventually([&] {
    return std::ranges::any_of(nodes_, [&](const auto& each) {
      const absl::StatusOr<ReplicaStatus> status = each.second->status(group);
      if (!status.ok() || status->node.role != Role::kLeader) return false;
      answer = request(*each.second);
      return answer.status.ok();
    });
  });
  return answer;
}

void GroupCluster::Put(GroupId group, const std::string& key, const std::string& value) {
  ASSERT_EQ(OnLeader(group, [&](MultiNode& leader) { return leader.Propose(group, key + "=" + value); }).status,
            absl::OkStatus());
}

std::string GroupCluster::Get(GroupId group, const std::string& key) {
  const runtime::Answer answer = OnLeader(group, [&](MultiNode& leader) {
    runtime::Answer read = leader.Read(group, key);
    return absl::IsNotFound(read.status) ? runtime::Answer() : read;
  });
  EXPECT_EQ(answer.status, absl::OkStatus());
  return answer.reply;
}

bool GroupCluster::Receives(uint32_t process, GroupId group, const std::string& key, const std::string& value) {
  return Eventually([&] { return node(process).Read(group, key, ReadLevel::kStale).reply == value; });
}

size_t GroupCluster::CountLeaderships(uint32_t process) {
  return static_cast<size_t>(std::ranges::count_if(
      node(process).replicas(), [](const ReplicaStatus& replica) { return replica.node.role == Role::kLeader; }));
}

}  // namespace lockstep::tests
