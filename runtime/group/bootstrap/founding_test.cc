#include "runtime/group/bootstrap/founding.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::runtime {
namespace {

constexpr uint32_t kNodes = 3;

Configuration Founders(uint32_t count) {
  Configuration founders;
  for (uint32_t n = 1; n <= count; ++n) founders.voters.insert({n, 0});
  return founders;
}

Founding Begin(uint32_t number, DiskId disk, uint32_t count = kNodes) {
  return {{number, 0}, FirstRecord({number, 0}, disk, Founders(count)), {}, {}};
}

TEST(FoundingTest, SoleFounderAndJoinerParticipateImmediately) {
  EXPECT_TRUE(FirstRecord({1, 0}, 5, Founders(1)).formed);
  EXPECT_EQ(FirstRecord({1, 0}, 5, Founders(1)).disks, (std::map<NodeId, DiskId>{{{1, 0}, 5}}));
  EXPECT_TRUE(FirstRecord({4, 0}, 5, {}).formed);
  EXPECT_FALSE(FirstRecord({1, 0}, 5, Founders(3)).formed);
}

TEST(FoundingTest, TwoTakePartOnceBothHaveRecordedBothDisks) {
  Founding one = Begin(1, 11, 2), two = Begin(2, 21, 2);
  EXPECT_EQ(Awaited(one), (std::vector<NodeId>{{2, 0}}));
  ASSERT_TRUE(Hear(one, {2, 0}, two.record).ok());
  EXPECT_EQ(one.record.disks.size(), 2u);
  EXPECT_FALSE(one.record.formed) << "nobody has said that it remembers this node";
  ASSERT_TRUE(Hear(two, {1, 0}, one.record).ok());
  EXPECT_TRUE(two.record.formed);
  ASSERT_TRUE(Hear(one, {2, 0}, two.record).ok());
  EXPECT_TRUE(one.record.formed);
  EXPECT_TRUE(Awaited(one).empty());
}

TEST(FoundingTest, TwoThatNeverHearEachOtherMeetThroughTheThird) {
  Founding one = Begin(1, 11), two = Begin(2, 21), three = Begin(3, 31);
  for (int round = 0; round < 4; ++round) {
    ASSERT_TRUE(Hear(two, {1, 0}, one.record).ok());
    ASSERT_TRUE(Hear(two, {3, 0}, three.record).ok());
    ASSERT_TRUE(Hear(one, {2, 0}, two.record).ok());
    ASSERT_TRUE(Hear(three, {2, 0}, two.record).ok());
  }
  EXPECT_TRUE(one.record.formed && two.record.formed && three.record.formed);
}

TEST(FoundingTest, EachRefusalSaysWhatIsWrong) {
  const auto refusal = [](Founding node, NodeId source, const FoundingRecord& received) {
    return std::string(Hear(node, source, received).message());
  };
  const FoundingRecord old{.formed = true};  // This stands for a directory from a release without bootstrap records.
  EXPECT_NE(refusal(Begin(1, 11), {2, 0}, old).find("cannot tell whether this node ever was"), std::string::npos);
  EXPECT_NE(refusal({{2, 0}, old, {}, {}}, {1, 0}, Begin(1, 11).record).find("node 1 has an empty disk"),
            std::string::npos);
  EXPECT_NE(refusal(Begin(2, 21), {1, 0}, Begin(1, 11, 1).record).find("was founded as one of (1), this node as one"),
            std::string::npos);
  const std::map<NodeId, DiskId> disks = {{{1, 0}, 11}, {{2, 0}, 21}, {{3, 0}, 31}};
  const FoundingRecord two{21, Founders(3), disks, true};
  EXPECT_NE(refusal(Begin(1, 12), {2, 0}, two).find("knows this node with a different disk"), std::string::npos);
  EXPECT_NE(refusal({{2, 0}, two, {}, {}}, {1, 0}, Begin(1, 12).record).find("node 1 has lost its disk"),
            std::string::npos);
  FoundingRecord other{31, Founders(3), disks, false};
  other.disks[{1, 0}] = 12;
  EXPECT_NE(
      refusal({{2, 0}, {21, Founders(3), disks, false}, {}, {}}, {3, 0}, other).find("empty the directories of all"),
      std::string::npos);
}

TEST(FoundingTest, ARecordIsReadAsItWasWritten) {
  FoundingRecord record{0xfedcba9876543210, Founders(3), {{{1, 0}, 1}, {{2, 7}, UINT64_MAX}}, true};
  record.founders.learners.insert({4, 2});
  for (const FoundingRecord& each : {record, FoundingRecord{}, FirstRecord({1, 0}, 9, Founders(3))}) {
    const auto read = ParseFoundingRecord(ToText(each));
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(*read, each);
  }
  EXPECT_TRUE(ParseFoundingRecord("of-a-later-version 1 2\n").ok());
  for (const char* bad :
       {"disk", "disk x", "voters 1", "voters 0.0", "voters 1.0 1.0", "disks 1.0", "disks 1.0=1 1.0=1", "formed yes"}) {
    EXPECT_FALSE(ParseFoundingRecord(bad).ok()) << bad;
  }
}

// ---- Exhaustive search ---------------------------------------------------------------------------------
//
// There are three founders. Any message may be delayed, duplicated or lost, and a process may restart at any time. One
// disk may be wiped at any time, after which its node restarts with the same command line.

struct Cluster {
  Founding nodes[kNodes];
  std::set<std::pair<uint32_t, std::string>> sent;  // Holds the sender and the encoded record of each message.
  // Holds the number of the node whose disk was wiped, or 0 if there is none.
  uint32_t emptied = 0;
  DiskId first_disk[kNodes] = {0, 0, 0};  // Holds each node's disk id when it first participated in Raft.
  bool broken = false;                    // If true, a node participated again after losing its disk.

  std::string Key() const {
    std::string key = std::to_string(emptied) + (broken ? "!" : "");
    for (const Founding& node : nodes) {
      key += "\n" + ToText(node.record);
      for (const auto& [id, disk] : node.heard) key += std::to_string(id.number) + "=" + std::to_string(disk) + " ";
      for (NodeId id : node.agreed) key += "+" + std::to_string(id.number);
    }
    for (const auto& [who, text] : sent) key += std::to_string(who) + text;
    for (DiskId disk : first_disk) key += " " + std::to_string(disk);
    return key;
  }
};

const FoundingRecord& RecordOf(const std::string& text) {
  static std::map<std::string, FoundingRecord>& known = *new std::map<std::string, FoundingRecord>();
  const auto at = known.find(text);
  return at != known.end() ? at->second : known[text] = *ParseFoundingRecord(text);
}

using Rule = std::function<bool(const Founding&)>;  // Decides whether a node may start to participate in Raft.

// Sends each node's bootstrap record, and lets each node participate in Raft if `rule` allows it.
void Settle(const Rule& rule, Cluster& cluster) {
  for (uint32_t n = 0; n < kNodes; ++n) {
    const Founding& node = cluster.nodes[n];
    cluster.sent.emplace(n + 1, ToText(node.record));
    if (!rule(node)) continue;
    DiskId& first = cluster.first_disk[n];
    cluster.broken = cluster.broken || (first != 0 && first != node.record.disk);
    if (first == 0) first = node.record.disk;
  }
}

// Returns all states that `cluster` can reach in one step of the exhaustive search.
std::vector<Cluster> After(const Cluster& cluster, const Rule& rule) {
  std::vector<Cluster> all;
  const auto add = [&](Cluster next) {
    Settle(rule, next);
    all.push_back(std::move(next));
  };
  for (uint32_t n = 0; n < kNodes; ++n) {
    for (const auto& [who, text] : cluster.sent) {
      if (who == n + 1) continue;
      Cluster next = cluster;
      (void)Hear(next.nodes[n], {who, 0}, RecordOf(text));
      add(std::move(next));
    }
    Cluster restarted = cluster;
    restarted.nodes[n].heard.clear();
    restarted.nodes[n].agreed.clear();
    add(std::move(restarted));
    if (cluster.emptied != 0) continue;
    Cluster emptied = cluster;
    emptied.emptied = n + 1;
    emptied.nodes[n] = Begin(n + 1, 10 * (n + 1) + 2);
    add(std::move(emptied));
  }
  return all;
}

// Returns true if all nodes with intact disks eventually participate in Raft, provided that no more messages are lost.
bool Forms(Cluster cluster) {
  for (int round = 0; round < 4; ++round) {
    for (uint32_t to = 1; to <= kNodes; ++to) {
      for (uint32_t from = 1; from <= kNodes; ++from) {
        if (from == to || from == cluster.emptied || to == cluster.emptied) continue;
        (void)Hear(cluster.nodes[to - 1], {from, 0}, cluster.nodes[from - 1].record);
      }
    }
  }
  for (uint32_t n = 1; n <= kNodes; ++n) {
    if (n != cluster.emptied && !cluster.nodes[n - 1].record.formed) return false;
  }
  return true;
}

struct Explored {
  size_t states = 0;
  size_t formed = 0;  // Counts the explored states in which all three nodes participate in Raft.
  bool broken = false;
  bool stuck = false;  // If true, one node participates in Raft but others with intact disks never can.
};

Explored Explore(const Rule& rule) {
  Explored result;
  Cluster first{{Begin(1, 11), Begin(2, 21), Begin(3, 31)}, {}, 0, {0, 0, 0}, false};
  Settle(rule, first);
  std::set<std::string> seen = {first.Key()};
  std::deque<Cluster> open = {first};
  while (!open.empty() && !result.broken) {
    const Cluster cluster = std::move(open.front());
    open.pop_front();
    ++result.states;
    size_t taking_part = 0;
    // This becomes true if at least one node has completed the bootstrap and has not had its disk erased.
    bool is_intact = false;
    for (uint32_t n = 0; n < kNodes; ++n) {
      taking_part += cluster.nodes[n].record.formed ? 1 : 0;
      is_intact = is_intact || (cluster.nodes[n].record.formed && cluster.emptied != n + 1);
    }
    result.formed += taking_part == kNodes ? 1 : 0;
    result.stuck = result.stuck || (is_intact && !Forms(cluster));
    for (Cluster& next : After(cluster, rule)) {
      result.broken = result.broken || next.broken;
      if (seen.insert(next.Key()).second) open.push_back(std::move(next));
    }
  }
  return result;
}

TEST(FoundingTest, NoNodeParticipatesAgainAfterLosingItsDisk) {
  const Explored all = Explore([](const Founding& node) { return node.record.formed; });
  EXPECT_FALSE(all.broken);
  EXPECT_FALSE(all.stuck);
  EXPECT_GT(all.formed, 0u);
  EXPECT_GT(all.states, 1000u);
  RecordProperty("states", static_cast<int>(all.states));
}

// Waiting only for a majority of the founders (this node and one other of three), as an election does, is unsafe.
TEST(FoundingTest, AMajorityOfAnswersIsNotEnough) {
  const Explored majority = Explore([](const Founding& node) { return node.record.formed || !node.agreed.empty(); });
  EXPECT_TRUE(majority.broken);
}

}  // namespace
}  // namespace lockstep::runtime
