#include "tests/raft/proof/spec_values.h"

#include <vector>

namespace lockstep::proof {
namespace {

LogPosition ToCore(model::Position position) { return {position.index, position.term}; }

// The entry stores the command's value in its size field, because the checker compares commands by size.
EntryMeta ToCore(const model::Entry& entry) { return {entry.term, entry.value, entry.kind}; }

Configuration ToCore(const model::Configuration& from) {
  Configuration to;
  for (const NodeId id : from.voters) to.voters.insert(id);
  for (const NodeId id : from.outgoing) to.outgoing_voters.insert(id);
  return to;
}

// Copies `entries`, the first of which has index `first`, into an AppendEntries message or an AppendLog effect.
template <typename Page>
Page WithEntries(Page page, Index first, const std::vector<model::Entry>& entries) {
  for (const model::Entry& entry : entries) {
    if (entry.kind == EntryKind::kConfiguration) {
      page.configurations.push_back({first + page.entries.size(), ToCore(*entry.configuration)});
    }
    page.entries.push_back(ToCore(entry));
  }
  return page;
}

MessageBody BodyOf(const model::Message& m) {
  using Kind = model::MessageKind;
  switch (m.kind) {
    case Kind::kRequestVote:
      return RequestVote{m.election_term, ToCore(m.position), m.pre_vote};
    case Kind::kRequestVoteReply:
      return RequestVoteReply{m.election_term, m.pre_vote, m.granted};
    case Kind::kAppendEntries:
      return WithEntries(AppendEntries{ToCore(m.position), m.commit_index}, m.position.index + 1, m.entries);
    case Kind::kAppendEntriesReply:
      return AppendEntriesReply{m.accepted, m.match_index};
    case Kind::kHeartbeat:
      return Heartbeat{m.commit_index, m.round};
    case Kind::kHeartbeatReply:
      return HeartbeatReply{m.round};
    case Kind::kInstallSnapshot:
      return InstallSnapshot{ToCore(m.position)};
    case Kind::kInstallSnapshotReply:
      return InstallSnapshotReply{ToCore(m.position), 0, m.accepted};
    case Kind::kReadRequest:
      return ReadRequest{m.read.start, m.read.position};
    case Kind::kReadReply:
      return ReadReply{m.read.start, m.read.position, m.accepted, m.read_index};
    case Kind::kTimeoutNow:
      break;
  }
  return TimeoutNow{};
}

}  // namespace

State ToCore(const model::Node& node) {
  State state;
  state.id = node.id;
  state.current_term = node.current_term;
  state.voted_for = node.voted_for;
  state.role = node.role;
  state.commit_index = node.commit_index;
  state.applied_index = node.applied_index;
  state.storage.durable_index = node.durable_index;
  state.leading.round = node.round;
  state.halted = node.halted;
  const model::Snapshot& base = node.log.base();
  state.log = Log(ToCore(base.position), {base.position.index, ToCore(*base.configuration)});
  for (const model::Entry& entry : node.log.entries()) {
    if (entry.kind == EntryKind::kConfiguration) {
      state.log.Append(ToCore(entry), ToCore(*entry.configuration));
    } else {
      state.log.Append(ToCore(entry));
    }
  }
  return state;
}

Message ToCore(const model::Message& message) { return {message.source, message.dest, message.term, BodyOf(message)}; }

Effect ToCore(const model::Pending& write, WriteId id) {
  switch (write.kind) {
    case model::WriteKind::kVote:
      return effect::SaveVote{id, write.term, write.vote};
    case model::WriteKind::kAppend:
      return WithEntries(effect::AppendLog{id, write.first}, write.first, write.entries);
    case model::WriteKind::kInstall:
      return effect::InstallSnapshot{ToCore(write.snapshot.position)};
    case model::WriteKind::kTruncate:
      break;
  }
  return effect::TruncateLog{id, write.first - 1};
}

}  // namespace lockstep::proof
