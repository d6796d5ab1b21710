// Checks the Raft specification's properties on executions that are too large for the exhaustive model checker: fixed
// sequences of steps, and random walks.
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "spec/model/space.h"

namespace lockstep::model {
namespace {

Bounds WideBounds(uint32_t servers) {
  Bounds bounds;
  bounds.servers = bounds.founders = bounds.starters = servers;
  bounds.options = {false, false, false};
  bounds.max_term = bounds.max_log = bounds.max_writes = 8;
  bounds.settle = false;
  bounds.applying = bounds.snapshots = bounds.commands = true;
  return bounds;
}

// A Schedule takes steps of the specification, and after each step checks all properties that are meant to hold.
class Schedule {
 public:
  explicit Schedule(const Bounds& bounds) : space_(bounds, properties_), state_(space_.Initial()) {}

  // Takes the first step of `node` whose text, without the node's number, starts with `text`.
  void Take(uint32_t node, const std::string& text) {
    ASSERT_TRUE(TryToTake(node, text)) << "node " << node << " cannot take " << text << " in\n" << space_.Text(state_);
  }

  void Deliver(uint32_t source, uint32_t dest, const std::string& text) {
    Take(dest, "Receive " + std::to_string(source) + "->" + std::to_string(dest) + " " + text);
  }

  void CompleteWrites(uint32_t node) {
    while (TryToTake(node, "WriteDone")) {
    }
  }

  void Elect(uint32_t node, std::initializer_list<uint32_t> voters) {
    Take(node, "ElectionTimeout");
    CompleteWrites(node);
    const std::string term = " term " + std::to_string(local(node).node.current_term);
    for (const uint32_t voter : voters) {
      Deliver(node, voter, "RequestVote" + term);
      CompleteWrites(voter);
      Deliver(voter, node, "RequestVoteReply" + term);
    }
    CompleteWrites(node);
    ASSERT_EQ(local(node).node.role, Role::kLeader);
  }

  // Replicates the leader's log to `follower`, including the acknowledgement.
  void Replicate(uint32_t leader, uint32_t follower) {
    const Node& from = local(leader).node;
    const std::string term = " term " + std::to_string(from.current_term);
    const std::string append = "Receive " + std::to_string(leader) + "->" + std::to_string(follower) + " AppendEntries";
    const std::string reply = "Receive " + std::to_string(follower) + "->" + std::to_string(leader) + " AppendEntries";
    while (TryToTake(follower, append + term) || TryToTake(follower, "WriteDone") ||
           TryToTake(leader, reply + "Reply" + term)) {
    }
  }

  // Takes a random step. Returns false if there is none.
  bool TakeAny(std::mt19937_64& random) {
    std::vector<Successor> weighted;
    for (const Successor& successor : Successors()) {
      const std::string_view action = ActionNames()[successor.step->action];
      const bool disturbs = action == "ElectionTimeout" || action == "Crash" || action == "WriteFailed";
      weighted.insert(weighted.end(), disturbs ? 1 : 16, successor);
    }
    if (weighted.empty()) return false;
    Move(weighted[random() % weighted.size()]);
    return true;
  }

  const Local& local(uint32_t node) const { return space_.local(state_.locals[node - 1]); }
  StateView view() const { return space_.View(state_); }

 private:
  struct Successor {
    uint32_t slot = 0;
    const StepInfo* step = nullptr;
    StateKey state;
  };

  std::vector<Successor> Successors() {
    std::vector<Successor> successors;
    space_.ForEachSuccessor(state_, [&](uint32_t slot, const StepInfo& step, const StateKey& state) {
      if (state != state_) successors.push_back({slot, &step, state});
      return true;
    });
    return successors;
  }

  bool TryToTake(uint32_t node, const std::string& text) {
    for (const Successor& successor : Successors()) {
      if (!space_.Text(*successor.step, successor.slot).starts_with(std::to_string(node) + " " + text)) continue;
      Move(successor);
      return true;
    }
    return false;
  }

  void Move(const Successor& to) {
    const StateView after = space_.View(to.state);
    for (const char* violated :
         {to.step->violates, CheckState(properties_, after), CheckWholeStep(properties_, view(), after, to.slot)}) {
      if (violated == nullptr) continue;
      ADD_FAILURE() << violated << " after " << space_.Text(*to.step, to.slot) << " in\n" << space_.Text(to.state);
    }
    state_ = to.state;
  }

  const PropertySet properties_ = PropertySet::AllTrue();
  Space space_;
  StateKey state_;
};

bool HoldsWith(const char* property, StateView view, const Local& replacement) {
  view.locals[replacement.node.id.number - 1] = &replacement;
  return FindProperty(property)->state(view);
}

// Node 1 starts to install the leader's snapshot and then votes for node 3. Once the vote is on disk, the snapshot is
// on disk too, because its write was queued first. Node 1 has not yet been notified that the installation is complete.
void InstallWithoutNotification(Schedule& schedule, uint32_t leader) {
  schedule.Take(leader, "Applied");
  schedule.Take(leader, "SnapshotTaken");
  schedule.Take(leader, "EntriesLoaded");
  schedule.Deliver(leader, 1, "InstallSnapshot");
  schedule.CompleteWrites(1);
  schedule.Take(1, "SnapshotChunkStored");
  schedule.Take(3, "ElectionTimeout");
  schedule.CompleteWrites(3);
  schedule.Deliver(3, 1, "RequestVote term " + std::to_string(schedule.local(3).node.current_term));
  schedule.CompleteWrites(1);
}

TEST(ScheduleTest, AnInstallationReplacesADurableLogBeforeTheNodeIsNotified) {
  Schedule schedule(WideBounds(3));
  schedule.Elect(1, {2});
  schedule.Elect(2, {3});
  schedule.Replicate(2, 3);
  InstallWithoutNotification(schedule, 2);
  Local local = schedule.local(1);
  EXPECT_EQ(local.node.durable_index, 1u);
  EXPECT_EQ(local.node.log.last_term(), 1u);
  EXPECT_EQ(local.disk.log.last_term(), 2u);

  local.node.verified_index = 1;
  EXPECT_FALSE(HoldsWith("DurableIndexSoundInv", schedule.view(), local)) << "It could acknowledge a replaced entry.";
  local = schedule.local(1);
  local.writes.clear();
  EXPECT_FALSE(HoldsWith("DurableIndexSoundInv", schedule.view(), local)) << "No installation explains the loss.";
}

TEST(ScheduleTest, AnOwnSnapshotDoesNotOverwriteANewerInstalledOne) {
  Schedule schedule(WideBounds(3));
  schedule.Elect(1, {2});
  schedule.Replicate(1, 2);
  schedule.Take(1, "Applied 1");
  schedule.Elect(2, {3});
  schedule.Replicate(2, 3);
  InstallWithoutNotification(schedule, 2);
  schedule.Take(1, "SnapshotTaken 1");
  EXPECT_EQ(schedule.local(1).disk.snapshot.position.index, 2u);
  schedule.Take(1, "SnapshotInstalled");
}

TEST(ScheduleTest, AnAcknowledgementLeavesAfterALaterTermTruncatedItsEntry) {
  Schedule schedule(WideBounds(5));
  schedule.Elect(1, {2, 3});
  schedule.Deliver(1, 2, "AppendEntries term 1 previous 0:0 entries (1)");
  schedule.CompleteWrites(2);
  schedule.Elect(2, {3, 4});
  schedule.Elect(3, {4, 5});
  // Node 1 delays its AppendEntries response until its write of term 2 is on disk. Its later writes (term 3, a log
  // truncation and a new entry) are queued behind that write.
  schedule.Deliver(2, 1, "AppendEntries term 2 previous 1:1 entries ()");
  const Local holding = schedule.local(1);
  ASSERT_EQ(holding.writes.at(0).held.size(), 1u);
  EXPECT_EQ(holding.writes[0].held[0].match_index, 1u);
  schedule.Deliver(3, 1, "AppendEntries term 3 previous 0:0 entries (3)");
  schedule.Take(1, "WriteDone 3");
  schedule.Take(1, "WriteDone 1");
  EXPECT_EQ(schedule.local(1).disk.log.last_index(), 0u);

  // An entry that a node has acknowledged must be on that node's disk, unless the disk holds a term later than the
  // acknowledgement's. This applies whether the acknowledgement is still held back or has been sent.
  const auto holds = FindProperty("EntryDurableBeforeAckProp")->step;
  Local broken = holding;
  broken.disk.log.TruncateAfter(0);
  EXPECT_FALSE(holds({holding, broken, {}, nullptr}));
  broken.writes.clear();
  broken.disk.term = 2;
  EXPECT_FALSE(holds({holding, broken, holding.writes[0].held, nullptr}));
}

TEST(ScheduleTest, ALearnerThatBlocksAnElectionWinsItAndHandsOver) {
  Bounds bounds = WideBounds(4);
  bounds.founders = 3;
  bounds.changes = {{{{ChangeKind::kAddLearner, {4, 0}}}, Transition::kAuto},
                    {{{ChangeKind::kAddVoter, {4, 0}}}, Transition::kAuto}};
  Schedule schedule(bounds);
  schedule.Elect(1, {2});
  schedule.Replicate(1, 2);
  schedule.Take(1, "ProposeConfiguration " + ToString(bounds.changes[0]));
  schedule.CompleteWrites(1);
  for (const uint32_t follower : {2, 3, 4}) schedule.Replicate(1, follower);
  schedule.Take(1, "ProposeConfiguration " + ToString(bounds.changes[1]));
  schedule.Elect(2, {3});
  schedule.Replicate(2, 4);
  schedule.Deliver(2, 1, "RequestVote term 2");

  schedule.Take(1, "ElectionTimeout");
  schedule.CompleteWrites(1);
  schedule.Deliver(1, 4, "RequestVote term 3");
  schedule.CompleteWrites(4);
  for (const uint32_t voter : {1, 3}) {
    schedule.Deliver(4, voter, "RequestVote term 4");
    schedule.CompleteWrites(voter);
    schedule.Deliver(voter, 4, "RequestVoteReply term 4");
  }
  EXPECT_EQ(schedule.local(4).node.role, Role::kLeader);
  for (const uint32_t voter : {1, 3}) schedule.Replicate(4, voter);
  EXPECT_EQ(schedule.local(4).node.commit_index, 4u);
  EXPECT_EQ(schedule.local(4).node.role, Role::kFollower);
}

// Set the environment variable LOCKSTEP_WALKS to run more random walks.
TEST(ScheduleTest, RandomWalksWithEveryFaultKeepAllProperties) {
  const char* wanted = std::getenv("LOCKSTEP_WALKS");
  const uint64_t walks = wanted == nullptr ? 24 : std::stoull(wanted);
  Index committed = 0;
  for (uint64_t seed = 1; seed <= walks && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Bounds bounds = WideBounds(3 + seed % 2);
    bounds.founders = 3;
    bounds.options.pre_vote = seed % 3 == 0;
    bounds.all_pages = false;
    bounds.page_max = bounds.max_crashes = bounds.max_failures = bounds.max_reads = bounds.max_round = 2;
    const NodeId last{bounds.servers, 0};
    bounds.changes = {{{{ChangeKind::kAddLearner, last}}, Transition::kAuto},
                      {{{ChangeKind::kAddVoter, last}}, Transition::kJointImplicit}};
    Schedule schedule(bounds);
    std::mt19937_64 random(seed);
    for (int step = 0; step < 300 && !HasFailure() && schedule.TakeAny(random); ++step) {
    }
    committed += schedule.view().history->committed_index();
  }
  EXPECT_GT(committed, walks) << "The walks hardly get beyond elections.";
}

}  // namespace
}  // namespace lockstep::model
