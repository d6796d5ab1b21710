#include "core/fingerprint.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>
#include <utility>
#include <variant>

#include "core/testing/test_node.h"

namespace lockstep {
namespace {

using testing::Disk;
using testing::N;
using testing::Node;
using testing::Voters;

State Sample() {
  Node node(1, Disk(Voters({1, 2, 3}), 1, {1}));
  node.Lead({2});
  State state = node.state;
  state.leading.reads.push_back({});
  state.leading.proposals.push_back({});
  state.incoming.emplace();
  state.transfer.emplace();
  state.confirmed_reads.push_back({});
  state.following.reads.push_back({});
  state.candidacy.votes.push_back({});
  state.leading.change.emplace();
  state.leading.peers[0].progress.inflight.push_back({});
  return state;
}

// Changes one field each.
const std::function<void(State&)> kChanges[] = {
    [](State& s) { s.id.incarnation++; },
    [](State& s) { s.options.lease_micros++; },
    [](State& s) { s.options.resident_entries++; },
    [](State& s) { s.options.stalled_checks_max++; },
    [](State& s) { s.start++; },
    [](State& s) { s.current_term++; },
    [](State& s) { s.voted_for = N(3); },
    [](State& s) {
      s.log.Append({9, 0, EntryKind::kNoOp});
    },
    [](State& s) { s.log.CompactTo(1); },
    [](State& s) { s.snapshot.bytes++; },
    [](State& s) { s.snapshot.last_included.term++; },
    [](State& s) { s.storage.next_write_id++; },
    [](State& s) { s.storage.pending_vote_write++; },
    [](State& s) { s.storage.durable_term++; },
    [](State& s) { s.storage.durable_vote = N(9); },
    [](State& s) { s.storage.durable_index++; },
    [](State& s) { s.storage.issued_index++; },
    [](State& s) { s.storage.pending_log_writes.push_back({}); },
    [](State& s) { s.storage.failing = true; },
    [](State& s) { s.storage.waiting ^= true; },
    [](State& s) { s.role = Role::kCandidate; },
    [](State& s) { s.leader = N(2); },
    [](State& s) { s.commit_index++; },
    [](State& s) { s.apply_index++; },
    [](State& s) { s.applied_index++; },
    [](State& s) { s.snapshot_wanted = true; },
    [](State& s) { s.vote_withheld = true; },
    [](State& s) { s.halted = true; },
    [](State& s) { s.leading.term_start_index++; },
    [](State& s) { s.leading.uncommitted_bytes++; },
    [](State& s) { s.leading.round++; },
    [](State& s) { s.leading.round_began_micros++; },
    [](State& s) { s.leading.confirmed_round++; },
    [](State& s) { s.leading.lease_until_micros++; },
    [](State& s) { s.leading.lease_revoked = true; },
    [](State& s) { s.leading.change->index++; },
    [](State& s) { s.leading.proposals[0].request_id++; },
    [](State& s) { s.leading.reads[0].request_id++; },
    [](State& s) { s.leading.reads[0].origin = N(2); },
    [](State& s) { s.leading.reads[0].forwarded.position++; },
    [](State& s) { s.leading.reads[0].round++; },
    [](State& s) { s.leading.reads[0].read_index++; },
    [](State& s) { s.leading.peers[0].id = N(8); },
    [](State& s) { s.leading.peers[0].progress.mode = ProgressMode::kSnapshot; },
    [](State& s) { s.leading.peers[0].progress.match_index++; },
    [](State& s) { s.leading.peers[0].progress.next_index++; },
    [](State& s) { s.leading.peers[0].progress.sent_commit_index++; },
    [](State& s) { s.leading.peers[0].progress.probe_sent ^= true; },
    [](State& s) { s.leading.peers[0].progress.recently_active ^= true; },
    [](State& s) { s.leading.peers[0].progress.acked_round++; },
    [](State& s) { s.leading.peers[0].progress.inflight[0].bytes++; },
    [](State& s) { s.leading.peers[0].progress.inflight_bytes++; },
    [](State& s) { s.leading.peers[0].progress.snapshot.offset++; },
    [](State& s) { s.leading.peers[0].progress.snapshot.waiting = true; },
    [](State& s) { s.leading.peers[0].progress.snapshot.stalled = true; },
    [](State& s) { s.leading.peers[0].progress.loading_first++; },
    [](State& s) { s.leading.peers[0].progress.loading_last++; },
    [](State& s) { s.leading.peers[0].progress.stalled_checks++; },
    [](State& s) { s.leading.peers[0].progress.snapshot_offset_max++; },
    [](State& s) { s.candidacy.votes[0].granted = true; },
    [](State& s) { s.candidacy.leader_transfer = true; },
    [](State& s) { s.following.verified_index++; },
    [](State& s) { s.following.acked_index++; },
    [](State& s) { s.following.reads[0].position++; },
    [](State& s) { s.following.reads[0].aged = true; },
    [](State& s) { s.incoming.reset(); },
    [](State& s) { s.incoming->source = N(2); },
    [](State& s) { s.incoming->next_offset++; },
    [](State& s) { s.incoming->store_write_id++; },
    [](State& s) { s.incoming->storing_end++; },
    [](State& s) { s.incoming->installing = true; },
    [](State& s) { s.incoming->total_bytes++; },
    [](State& s) { s.transfer->target = N(2); },
    [](State& s) { s.transfer->timeout_now_sent = true; },
    [](State& s) { s.transfer->aged = true; },
    [](State& s) { s.confirmed_reads[0].lease_until_micros++; },
    [](State& s) { s.next_read_position++; },
    [](State& s) { s.deferred_term++; },
    [](State& s) { s.candidacy.defers = true; },
    [](State& s) { s.leading.peers[0].progress.promise_micros++; },
    [](State& s) { s.options.defers_to_rivals = true; },
    [](State& s) { s.options.rules_revision--; },
};

TEST(FingerprintTest, EqualStatesHaveEqualFingerprintsAndEveryFieldCounts) {
  const State sample = Sample();
  EXPECT_EQ(FingerprintOf(sample), FingerprintOf(Sample()));
  std::set<Fingerprint> seen = {FingerprintOf(sample)};
  for (size_t i = 0; i < std::size(kChanges); ++i) {
    State changed = sample;
    kChanges[i](changed);
    EXPECT_NE(changed, sample) << i;
    EXPECT_TRUE(seen.insert(FingerprintOf(changed)).second) << "change " << i << " does not count";
  }
}

// The value is part of recorded traces: it is the same on every machine.
TEST(FingerprintTest, TheValueIsFixed) {
  Fingerprinter fingerprinter;
  fingerprinter.Add(1);
  fingerprinter.Add(2);
  const Fingerprint first = fingerprinter.Finish();
  fingerprinter.Add(0);
  EXPECT_NE(first, fingerprinter.Finish());
  EXPECT_EQ(first.high, 6487198960041225882u);
}

// Collects the fingerprints of values of `Variant`, and expects them all to differ.
template <typename Variant>
class DistinctValues {
 public:
  // Adds the default value of `Kind`, and for each of `fields` the value in which only that field is changed.
  template <typename Kind, typename... Fields>
  void Add(Fields Kind::*... fields) {
    // The value is built in place, because g++ 12 warns when an empty InlinedVector is moved.
    const Variant unchanged(std::in_place_type<Kind>);
    Insert(unchanged);
    (InsertChanged(fields), ...);
    kinds_.insert(unchanged.index());
  }
  bool has_every_kind() const { return kinds_.size() == std::variant_size_v<Variant>; }

 private:
  static void Change(bool& flag) { flag = !flag; }
  static void Change(NodeId& node) { ++node.number; }
  static void Change(LogPosition& position) { ++position.term; }
  static void Change(Message& message) { ++message.term; }
  static void Change(ConfigurationEntry& entry) { ++entry.index; }
  static void Change(ConfigurationChange& change) { change.members.emplace_back(); }
  template <typename T>
  static void Change(T& value) {
    if constexpr (requires { value.emplace_back(); }) {
      value.emplace_back();
    } else {
      value = static_cast<T>(static_cast<uint64_t>(value) + 1);
    }
  }

  template <typename Kind, typename Field>
  void InsertChanged(Field Kind::*field) {
    Variant value(std::in_place_type<Kind>);
    Change(std::get<Kind>(value).*field);
    Insert(value);
  }
  void Insert(const Variant& value) {
    Fingerprinter fingerprinter;
    AddTo(fingerprinter, value);
    EXPECT_TRUE(seen_.insert(fingerprinter.Finish()).second) << "a field of kind " << value.index() << " is ignored";
  }

  std::set<Fingerprint> seen_;
  std::set<size_t> kinds_;
};

TEST(FingerprintTest, EveryFieldOfAnInputCounts) {
  DistinctValues<Event> values;
  values.Add<input::ElectionTimeout>(&input::ElectionTimeout::lags);
  values.Add<input::HeartbeatTimeout>();
  values.Add<input::QuorumCheckTimeout>();
  values.Add<input::Receive>(&input::Receive::message);
  values.Add<input::WriteDone>(&input::WriteDone::write_id);
  values.Add<input::WriteFailed>(&input::WriteFailed::write_id);
  values.Add<input::Propose>(&input::Propose::proposals);
  values.Add<input::ProposeConfiguration>(&input::ProposeConfiguration::request_id,
                                          &input::ProposeConfiguration::change);
  values.Add<input::Read>(&input::Read::request_id, &input::Read::mode);
  values.Add<input::TransferLeadership>(&input::TransferLeadership::request_id, &input::TransferLeadership::target);
  values.Add<input::Cancel>(&input::Cancel::request_id);
  values.Add<input::Applied>(&input::Applied::index);
  values.Add<input::SnapshotTaken>(&input::SnapshotTaken::index, &input::SnapshotTaken::bytes,
                                   &input::SnapshotTaken::ok);
  values.Add<input::SnapshotChunkStored>(&input::SnapshotChunkStored::write_id, &input::SnapshotChunkStored::ok);
  values.Add<input::SnapshotInstalled>(&input::SnapshotInstalled::last_included, &input::SnapshotInstalled::ok);
  values.Add<input::EntriesLoaded>(&input::EntriesLoaded::peer, &input::EntriesLoaded::first,
                                   &input::EntriesLoaded::last, &input::EntriesLoaded::ok);
  values.Add<input::PeerUnreachable>(&input::PeerUnreachable::peer);
  EXPECT_TRUE(values.has_every_kind());
}

TEST(FingerprintTest, EveryFieldOfAnEffectCounts) {
  DistinctValues<Effect> values;
  values.Add<effect::SaveVote>(&effect::SaveVote::write_id, &effect::SaveVote::term, &effect::SaveVote::voted_for);
  values.Add<effect::AppendLog>(&effect::AppendLog::write_id, &effect::AppendLog::first, &effect::AppendLog::entries,
                                &effect::AppendLog::configurations);
  values.Add<effect::TruncateLog>(&effect::TruncateLog::write_id, &effect::TruncateLog::last);
  values.Add<effect::Send>(&effect::Send::message, &effect::Send::after);
  values.Add<effect::LoadEntries>(&effect::LoadEntries::peer, &effect::LoadEntries::first, &effect::LoadEntries::last);
  values.Add<effect::Apply>(&effect::Apply::first, &effect::Apply::last);
  values.Add<effect::SetTimer>(&effect::SetTimer::timer);
  values.Add<effect::TakeSnapshot>(&effect::TakeSnapshot::last_included, &effect::TakeSnapshot::configuration);
  values.Add<effect::CompactLog>(&effect::CompactLog::last);
  values.Add<effect::StoreSnapshotChunk>(&effect::StoreSnapshotChunk::write_id, &effect::StoreSnapshotChunk::source,
                                         &effect::StoreSnapshotChunk::last_included,
                                         &effect::StoreSnapshotChunk::offset, &effect::StoreSnapshotChunk::bytes,
                                         &effect::StoreSnapshotChunk::total_bytes);
  values.Add<effect::InstallSnapshot>(&effect::InstallSnapshot::last_included, &effect::InstallSnapshot::configuration);
  values.Add<effect::Outcome>(&effect::Outcome::request_id, &effect::Outcome::kind, &effect::Outcome::reason,
                              &effect::Outcome::leader, &effect::Outcome::index, &effect::Outcome::term,
                              &effect::Outcome::lease_until_micros);
  values.Add<effect::ConfigurationChanged>(&effect::ConfigurationChanged::configuration);
  values.Add<effect::RoleChanged>(&effect::RoleChanged::role, &effect::RoleChanged::term, &effect::RoleChanged::leader);
  values.Add<effect::Halt>(&effect::Halt::reason, &effect::Halt::peer, &effect::Halt::here, &effect::Halt::there);
  EXPECT_TRUE(values.has_every_kind());
}

}  // namespace
}  // namespace lockstep
