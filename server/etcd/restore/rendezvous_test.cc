#include "server/etcd/restore/rendezvous.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_network.h"

namespace lockstep::server {
namespace {

constexpr uint32_t kMembers = 3;

std::string AddressOf(uint32_t number) { return "m" + std::to_string(number) + ":2380"; }

// World simulates three restored members on a network with random delays. Once a member has agreed on the cluster id,
// it listens under that id, as a running server would.
class World final : private runtime::LinkFaults {
 public:
  explicit World(uint64_t seed) : entropy(seed) {}

  // Replaces the data directory of a stopped member with a newly restored one.
  void Restore(uint32_t number, const std::string& digest = "same", const std::string& token = "token") {
    RestorePlan plan{.token = token, .self = {number, 0}, .digest = digest};
    if (raises) plan.recovery_millis = restored_millis[number] = static_cast<int64_t>(entropy.Draw() % 1'000'000 + 1);
    Configuration founders;
    for (uint32_t n = 1; n <= kMembers; ++n) {
      plan.members.push_back({"m" + std::to_string(n), {"http://" + AddressOf(n)}});
      founders.voters.insert({n, 0});
    }
    plan.founding = runtime::FirstRecord(plan.self, entropy.Draw(), founders);
    Stop(number);
    stored_[number] = EncodePlan(plan);
  }

  void Start(uint32_t number) {
    Stop(number);
    Process& process = processes_[number];
    process.host = std::make_unique<runtime::MemoryHost>(network_, clock, "m" + std::to_string(number));
    const RestorePlan plan = DecodePlan(stored_[number]).value();
    if (plan.founding.formed) {
      const runtime::PeersOptions options{
          .cluster = RestoredClusterId(plan), .self = plan.self, .listen_address = AddressOf(number)};
      process.node = std::make_unique<runtime::Peers>(clock, entropy, *process.host, options, nullptr);
      ASSERT_TRUE(process.node->Listen().ok());
      return;
    }
    Rendezvous::Options options;
    options.peers.listen_address = AddressOf(number);
    for (uint32_t n = 1; n <= kMembers; ++n) options.addresses[{n, 0}] = AddressOf(n);
    options.save = [this, number](const RestorePlan& changed) {
      stored_[number] = EncodePlan(changed);
      return absl::OkStatus();
    };
    options.done = [this, number](const absl::Status& status) {
      EXPECT_TRUE(status.ok());
      clock.RunAfter(0, [this, number] { Start(number); });
    };
    process.rendezvous = std::make_unique<Rendezvous>(clock, entropy, *process.host, plan, options);
    ASSERT_TRUE(process.rendezvous->Start().ok());
  }

  void Stop(uint32_t number) {
    processes_[number].rendezvous.reset();
    processes_[number].node.reset();
    processes_[number].host.reset();
  }

  void RestoreAndStartAll() {
    for (uint32_t n = 1; n <= kMembers; ++n) Restore(n);
    for (uint32_t n = 1; n <= kMembers; ++n) Start(n);
  }

  // Returns the cluster id that member `number` has agreed on, or 0 if it has not agreed yet.
  uint64_t ClusterOf(uint32_t number) const {
    const RestorePlan plan = DecodePlan(stored_[number]).value();
    return plan.founding.formed ? RestoredClusterId(plan) : 0;
  }
  int64_t RecoveryMillisOf(uint32_t number) const { return DecodePlan(stored_[number])->recovery_millis; }
  std::string StatusOf(uint32_t number) const { return processes_[number].rendezvous->status().ToString(); }

  // Lets some seconds pass, and returns the cluster id that all members have agreed on, or 0 if there is none.
  uint64_t Settle() {
    clock.Advance(4'000'000);
    return ClusterOf(1) == ClusterOf(2) && ClusterOf(2) == ClusterOf(3) ? ClusterOf(1) : 0;
  }

  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy;
  bool raises = true;
  std::array<int64_t, kMembers + 1> restored_millis{};

 private:
  struct Process {
    std::unique_ptr<runtime::MemoryHost> host;
    std::unique_ptr<Rendezvous> rendezvous;
    std::unique_ptr<runtime::Peers> node;
  };

  std::optional<int64_t> DelayMicros(const std::string&, const std::string&) override {
    return static_cast<int64_t>(entropy.Draw() % 30'000);
  }

  runtime::MemoryNetwork network_{*this};
  std::array<std::string, kMembers + 1> stored_;
  std::array<Process, kMembers + 1> processes_;
};

TEST(RendezvousTest, MembersAgreeWhateverRestartsHappen) {
  std::set<uint64_t> clusters;
  for (uint64_t seed = 0; seed < 100; ++seed) {
    World world(seed);
    world.RestoreAndStartAll();
    for (int i = 0; i < 12; ++i) {
      world.clock.Advance(static_cast<int64_t>(world.entropy.Draw() % 80'000));
      world.Start(static_cast<uint32_t>(world.entropy.Draw() % kMembers + 1));
    }
    const uint64_t cluster = world.Settle();
    ASSERT_NE(cluster, 0u) << "seed " << seed;
    ASSERT_TRUE(clusters.insert(cluster).second) << "seed " << seed;
    for (uint32_t number = 1; number <= kMembers; ++number) {
      ASSERT_EQ(world.RecoveryMillisOf(number), std::ranges::max(world.restored_millis)) << "seed " << seed;
    }
  }
}

TEST(RendezvousTest, AMemberThatKeepsItsRevisionIsRefusedByThoseThatRaiseIt) {
  World world(1);
  world.RestoreAndStartAll();
  world.raises = false;
  world.Restore(3);
  world.Start(3);
  EXPECT_EQ(world.Settle(), 0u);
  EXPECT_NE(world.StatusOf(1).find("which is kept"), std::string::npos) << world.StatusOf(1);
}

TEST(RendezvousTest, AMemberThatMissedTheEndLearnsItFromARunningMember) {
  int missed = 0;
  for (uint64_t seed = 0; seed < 10; ++seed) {
    World world(seed);
    world.RestoreAndStartAll();
    ASSERT_TRUE(world.clock.RunUntil([&] { return world.ClusterOf(1) != 0; }));
    missed += world.ClusterOf(3) == 0 ? 1 : 0;
    world.Stop(3);
    world.clock.Advance(3'000'000);
    world.Start(3);
    EXPECT_NE(world.Settle(), 0u);
  }
  EXPECT_GT(missed, 0);
}

TEST(RendezvousTest, ASecondRestoreNeverJoinsTheFirst) {
  World world(1);
  world.RestoreAndStartAll();
  const uint64_t first = world.Settle();
  ASSERT_NE(first, 0u);
  for (uint32_t number = 1; number <= kMembers; ++number) {
    world.Restore(number);
    world.Start(number);
    world.Settle();
    EXPECT_EQ(world.ClusterOf(number) != 0, number == kMembers);
  }
  EXPECT_NE(world.Settle(), 0u);
  EXPECT_NE(world.Settle(), first);
}

TEST(RendezvousTest, DifferentDataOrFlagsAreRefusedUntilTheyAreCorrected) {
  for (const bool data_differ : {true, false}) {
    World world(2);
    world.RestoreAndStartAll();
    world.Restore(3, data_differ ? "other" : "same", data_differ ? "token" : "other");
    world.Start(3);
    world.Settle();
    for (uint32_t number = 1; number <= kMembers; ++number) {
      ASSERT_EQ(world.ClusterOf(number), 0u);
      EXPECT_NE(world.StatusOf(number).find(data_differ ? "restored data differ" : "restore flags differ"),
                std::string::npos);
    }
    world.Restore(3);
    world.Start(3);
    EXPECT_NE(world.Settle(), 0u);
  }
}

}  // namespace
}  // namespace lockstep::server
