#include "tests/raft/proof/directed_calls.h"

#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include "core/check.h"
#include "core/testing/test_node.h"
#include "tests/raft/proof/call_writer.h"

namespace lockstep::proof {
namespace {

using testing::Command;
using testing::Disk;
using testing::N;
using testing::Node;
using testing::Voters;

constexpr uint64_t kHuge = std::numeric_limits<uint64_t>::max() / 2;

// A Run writes the calls of node 1. Each start ends the node that was begun before it.
class Run {
 public:
  explicit Run(const char* name) : writer_(name) {}

  Node Begin(const DurableState& durable, const Options& options = {}) {
    WriteSteps();
    Node node(1, durable, options);
    writer_.OnStart({0, node.state.id, durable, node.state, node.effects});
    node.history = &steps_;
    return node;
  }

  void FailToStart(NodeId id, const Options& options, const DurableState& durable) {
    EffectSink effects;
    LOCKSTEP_CHECK(!Start(id, options, /*start=*/1, durable, effects).ok());
    writer_.OnFailedStart(id, options, durable, effects);
  }

  void End() {
    WriteSteps();
    writer_.End();
  }

 private:
  void WriteSteps() {
    for (const auto& [input, effects, state] : std::exchange(steps_, {})) {
      writer_.OnStep({0, 0, state.id, input, effects, effects.size(), state});
    }
  }

  CallWriter writer_;
  std::vector<testing::RecordedStep> steps_;
};

// Returns a follower in term 1 with one entry.
Node Follower(Run& run, const Options& options = {}) { return run.Begin(Disk(Voters({1, 2, 3}), 1, {1}), options); }

void Acknowledge(Node& leader, uint32_t peer) {
  leader.CompleteWrites();
  leader.Receive(peer, leader.state.current_term, AppendEntriesReply{true, leader.state.log.last_index(), 0, {}});
}

// Returns the leader of term 2, which has committed its two entries with node 2.
Node Leader(Run& run, const Options& options = {}) {
  Node node = Follower(run, options);
  node.Lead({2});
  Acknowledge(node, 2);
  return node;
}

// Returns a disk in term 2 whose log is compacted up to the position 5:2.
DurableState CompactedDisk() {
  DurableState durable = Disk(Voters({1, 2, 3}), 2, {1, 1, 1, 2, 2});
  durable.log.CompactTo(5);
  durable.snapshot.last_included = {5, 2};
  durable.snapshot.bytes = 10;
  return durable;
}

// Returns the first chunk of a snapshot of 10 bytes.
InstallSnapshot Chunk(uint32_t bytes = 10) { return {{2, 1}, {0, Voters({1, 2, 3})}, 0, bytes, 10}; }

// Gives the node a chunk from node 2, and returns the report that it is stored.
input::SnapshotChunkStored Offer(Node& node, const InstallSnapshot& chunk) {
  node.Receive(2, 1, chunk);
  return {node.All<effect::StoreSnapshotChunk>().at(0).write_id, true};
}

input::ProposeConfiguration Removal(NodeId node, Transition transition) {
  return {7, {{{ChangeKind::kRemove, node}}, transition, {}}};
}

void Starts(Run& run) {
  const DurableState empty;
  run.FailToStart(kNoNode, {}, empty);
  for (const Options& options : std::vector<Options>{{.append_entries_max = 0},
                                                     {.inflight_messages_max = 0},
                                                     {.apply_entries_max = 0},
                                                     {.snapshot_chunk_bytes = 0},
                                                     {.rules_revision = kRulesRevision + 1},
                                                     {.lease_micros = -1},
                                                     {.check_quorum = false, .lease_micros = 1}}) {
    run.FailToStart(N(1), options, empty);
  }
  run.FailToStart(N(1), {}, Disk(Voters({1}), 2, {2, 1}));
  run.FailToStart(N(1), {}, Disk(Voters({1}), 1, {2}));
  DurableState durable = CompactedDisk();
  durable.snapshot.last_included.index = 4;
  run.FailToStart(N(1), {}, durable);
  durable.snapshot.last_included.index = 6;
  run.Begin(durable);
}

std::vector<Configuration> InvalidConfigurations() {
  std::vector<Configuration> invalid(5, Voters({1, 2}));
  invalid[0].voters.clear();
  invalid[1].auto_leave = true;
  invalid[2].voters.insert(kNoNode);
  invalid[3].learners = {N(2)};
  invalid[4].outgoing_voters = {N(1)};
  invalid[4].learners_next = {N(3)};
  return invalid;
}

void MalformedMessages(Run& run) {
  const EntryMeta change{1, 0, EntryKind::kConfiguration};
  const ConfigurationEntry members{0, Voters({1, 2, 3})};
  const std::vector<MessageBody> bodies = {
      RequestVote{1, {kHuge, 1}},
      RequestVote{1, {1, 2}},
      RequestVote{1, {1, 0}},
      RequestVote{2, {}},
      RequestVote{2, {}, true, true},
      RequestVoteReply{kHuge},
      RequestVoteReply{2, false, true},
      AppendEntries{{1, 0}, 0, {}, {}},
      AppendEntries{{}, kHuge, {}, {}},
      AppendEntries{{}, 0, {Command(0)}, {}},
      AppendEntries{{}, 0, {Command(2)}, {}},
      AppendEntries{{}, 0, {change}, {}},
      AppendEntries{{}, 0, {}, {members}},
      AppendEntriesReply{true, kHuge, 0, {}},
      AppendEntriesReply{false, 1, 0, {}},
      AppendEntriesReply{true, 1, 1, {}},
      Heartbeat{kHuge},
      HeartbeatReply{0, -1},
      InstallSnapshot{{}, members},
      InstallSnapshot{{1, 2}, members},
      InstallSnapshot{{1, 1}, {2, members.configuration}},
      InstallSnapshot{{1, 1}, members, 0, 1, kHuge},
      InstallSnapshot{{1, 1}, members, 0, 0, 1},
      InstallSnapshotReply{},
      ReadReply{1, 1, true, kHuge},
  };
  Node node = Follower(run);
  for (const MessageBody& body : bodies) node.Receive(2, 1, body);
  for (const Configuration& invalid : InvalidConfigurations()) {
    node.Receive(2, 1, AppendEntries{{}, 0, {change}, {{1, invalid}}});
  }
  node.Receive(0, 1, Heartbeat{});
  node.Receive(2, kHuge, Heartbeat{});
  node.Receive(2, 0, RequestVote{});
}

// The leader contradicts what the node has committed.
void Conflicts(Run& run) {
  for (const AppendEntries& request : {AppendEntries{{1, 2}, 0, {}, {}}, AppendEntries{{}, 0, {Command(2)}, {}}}) {
    Node node = Follower(run);
    node.Receive(2, 2, Heartbeat{1, 1});
    node.Receive(2, 2, request);
  }
  // The first request agrees with the base of the log, and the second does not.
  Node node = run.Begin(CompactedDisk());
  for (const Term term : {2, 1}) node.Receive(2, 2, AppendEntries{{4, 1}, 0, {Command(term)}, {}});
}

// A second leader halts the node, which then gets every kind of input.
void Halts(Run& run) {
  const std::vector<Event> events = {input::ElectionTimeout{},
                                     input::HeartbeatTimeout{},
                                     input::QuorumCheckTimeout{},
                                     input::Receive{},
                                     input::WriteDone{},
                                     input::WriteFailed{},
                                     input::Propose{{{1, 1}}},
                                     input::ProposeConfiguration{},
                                     input::Read{},
                                     input::Cancel{},
                                     input::TransferLeadership{},
                                     input::Applied{},
                                     input::SnapshotTaken{},
                                     input::SnapshotChunkStored{},
                                     input::SnapshotInstalled{},
                                     input::EntriesLoaded{},
                                     input::PeerUnreachable{}};
  for (const MessageBody& body : std::vector<MessageBody>{AppendEntries{}, Heartbeat{}, Chunk()}) {
    Node node = Leader(run);
    node.Take(input::TransferLeadership{1, N(3)});
    node.Receive(3, 2, body);
    for (const Event& event : events) node.Take(event);
  }
}

// Nothing has asked for these reports and replies.
void Strays(Run& run) {
  Node follower = Follower(run);
  for (const Event& event :
       std::vector<Event>{input::WriteDone{}, input::WriteFailed{}, input::Applied{}, input::SnapshotChunkStored{},
                          input::SnapshotInstalled{}, input::EntriesLoaded{}}) {
    follower.Take(event);
  }
  follower.Receive(2, 1, InstallSnapshotReply{{1, 1}});

  Node leader = Leader(run);
  leader.Take(input::EntriesLoaded{N(4)});
  leader.Take(input::WriteFailed{1});
  leader.Receive(2, 2, AppendEntriesReply{true, 9, 0, {}});
  leader.Receive(2, 2, InstallSnapshotReply{{9, 2}, 0, true});
  leader.Receive(2, 2, InstallSnapshotReply{{1, 1}});
  leader.Receive(4, 2, InstallSnapshotReply{{1, 1}});
  leader.Receive(2, 2, AppendEntriesReply{false, 0, 9, {}});
  leader.Receive(2, 2, TimeoutNow{});
  leader.Receive(2, 1, Chunk());

  Node sender = run.Begin(CompactedDisk());
  sender.Take(input::SnapshotTaken{5, 10, true});
  sender.Lead({2});
  sender.Receive(2, 3, AppendEntriesReply{false, 0, 5, {}});
  for (const uint64_t offset : {0, 11}) sender.Receive(2, 3, InstallSnapshotReply{{5, 2}, offset});
}

void Elections(Run& run) {
  Node voter = Follower(run);
  voter.Take(input::ElectionTimeout{});
  voter.Receive(2, 1, RequestVote{1, {1, 1}});

  // This node wins although the write of its own vote has failed.
  Node winner = Follower(run, {.pre_vote = false});
  winner.Take(input::ElectionTimeout{});
  winner.Take(input::WriteFailed{winner.state.storage.pending_vote_write});
  for (const uint32_t peer : {2, 3}) winner.Receive(peer, 2, RequestVoteReply{2, false, true});
  winner.Take(input::HeartbeatTimeout{});
}

// The followers answer, but they promise no lease and store nothing. Of two voters, the leader cannot be replaced.
void IdleFollowers(Run& run) {
  for (const Configuration& voters : {Voters({1, 2, 3}), Voters({1, 2})}) {
    Node node = run.Begin(Disk(voters, 1, {1}), {.lease_micros = 100, .stalled_checks_max = 1});
    node.Lead({2});
    Acknowledge(node, 2);
    node.Take(input::Propose{{{1, 1}}});
    for (uint64_t round = 1; round <= 3; ++round) {
      node.CompleteWrites();
      node.Take(input::HeartbeatTimeout{});
      for (const uint32_t peer : {2, 3}) node.Receive(peer, 2, HeartbeatReply{round, 0});
      node.Take(input::QuorumCheckTimeout{});
    }
  }
}

// Node 3 never catches up, so no transfer to it succeeds.
void Transfers(Run& run) {
  const std::vector<std::vector<Event>> endings = {
      {input::QuorumCheckTimeout{}, input::QuorumCheckTimeout{}},
      {input::Receive{{N(2), N(1), 3, Heartbeat{}}}},
      {input::Receive{{N(2), N(1), 3, HeartbeatReply{}}}, input::ElectionTimeout{}},
  };
  for (const std::vector<Event>& ending : endings) {
    Node node = Leader(run);
    node.Take(input::TransferLeadership{8, N(3)});
    node.Take(Removal(N(2), Transition::kAuto));
    for (const Event& event : ending) node.Take(event);
  }

  // The only voter's disk fails, and it has nobody to hand over to.
  Node node = run.Begin(Disk(Voters({1}), 1, {1}));
  node.Lead({});
  node.Take(input::Propose{{{1, 1}}});
  node.Take(input::WriteFailed{node.state.storage.pending_log_writes.at(0).write_id});
}

void Changes(Run& run) {
  Node node = Leader(run);
  node.Take(input::ProposeConfiguration{});
  const std::vector<MemberChange> everyone = {
      {ChangeKind::kRemove, N(1)}, {ChangeKind::kRemove, N(2)}, {ChangeKind::kRemove, N(3)}};
  node.Take(input::ProposeConfiguration{7, {everyone, Transition::kAuto, {}}});
  input::ProposeConfiguration joint = Removal(kNoNode, Transition::kJointExplicit);
  joint.change.addresses = {{N(2), "old"}, {N(2), "new"}};
  node.Take(joint);
  node.Take(input::Cancel{7});
  Acknowledge(node, 2);
  node.Take(joint);
  node.Take(Removal(N(3), Transition::kAuto));
  node.Take(input::TransferLeadership{8, N(3)});
  node.Take(input::Cancel{8});
  node.Take(input::Read{9});
  node.Take(input::Cancel{9});

  // The target of a transfer leaves with the joint configuration.
  Node leader = Leader(run);
  leader.Take(Removal(N(3), Transition::kJointImplicit));
  leader.Take(input::TransferLeadership{8, N(3)});
  Acknowledge(leader, 2);
}

// A new node knows no members yet. It takes no snapshot, and loses its leader while it stores a chunk.
void Newcomer(Run& run) {
  Node node = run.Begin({}, {.snapshot_interval_entries = 1});
  node.Receive(2, 1, AppendEntries{{}, 1, {Command(1)}, {}});
  node.CompleteWrites();
  node.Take(input::Applied{1});
  node.Take(input::SnapshotTaken{1, 10, true});
  const input::SnapshotChunkStored stored = Offer(node, Chunk(5));
  node.Take(input::ElectionTimeout{});
  node.Take(input::SnapshotChunkStored{stored.write_id + 1, true});
  node.Take(stored);
}

void Installations(Run& run) {
  // A chunk comes too early. Then the log reaches the end of the snapshot while its last chunk is being stored.
  Node overtaken = Follower(run);
  InstallSnapshot second_half = Chunk(5);
  second_half.offset = 5;
  overtaken.Receive(2, 1, second_half);
  const input::SnapshotChunkStored late = Offer(overtaken, Chunk());
  overtaken.Receive(2, 1, AppendEntries{{1, 1}, 0, {Command(1)}, {}});
  overtaken.Take(late);

  // The leader hands over during the installation, and a later term begins.
  Node orphan = Follower(run);
  orphan.Take(Offer(orphan, Chunk()));
  orphan.Receive(2, 1, TimeoutNow{});
  orphan.Receive(3, 2, Heartbeat{});
  orphan.Take(input::SnapshotInstalled{Chunk().last_included, true});

  // A snapshot replaces entries whose write has failed.
  Node node = run.Begin(Disk(Voters({1, 2, 3}), 1, {}));
  node.Receive(2, 1, AppendEntries{{}, 0, {Command(1)}, {}});
  const input::SnapshotChunkStored stored = Offer(node, Chunk());
  node.Take(input::WriteFailed{node.state.storage.pending_log_writes.at(0).write_id});
  node.Take(stored);
  node.Receive(2, 1, Heartbeat{});
  node.Take(input::SnapshotInstalled{{1, 1}, true});
  node.Take(input::SnapshotInstalled{Chunk().last_included, true});
  node.Receive(2, 1, Heartbeat{});
}

// These are the rules with which old recordings are replayed.
void RevisionZero(Run& run) {
  const Options options{.inflight_messages_max = 1, .lease_micros = 100, .rules_revision = 0};
  Node follower = Follower(run, options);
  follower.Receive(2, 1, Heartbeat{});
  follower.Take(Offer(follower, Chunk()));
  follower.Take(input::SnapshotInstalled{Chunk().last_included, false});
  follower.Take(input::ElectionTimeout{});
  follower.Receive(2, 1, RequestVote{2, {}, true});

  Node leader = Leader(run, options);
  leader.Take(input::Propose{{{1, 1}}});
  leader.Take(input::HeartbeatTimeout{});
  leader.Receive(2, 2, HeartbeatReply{1, 0});
}

}  // namespace

void WriteDirectedCalls() {
  const std::vector<std::pair<const char*, void (*)(Run&)>> runs = {
      {"Starts", Starts},
      {"MalformedMessages", MalformedMessages},
      {"Conflicts", Conflicts},
      {"Halts", Halts},
      {"Strays", Strays},
      {"Elections", Elections},
      {"IdleFollowers", IdleFollowers},
      {"Transfers", Transfers},
      {"Changes", Changes},
      {"Newcomer", Newcomer},
      {"Installations", Installations},
      {"RevisionZero", RevisionZero},
  };
  for (const auto& [name, make_calls] : runs) {
    Run run(name);
    make_calls(run);
    run.End();
  }
}

}  // namespace lockstep::proof
