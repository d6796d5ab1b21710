#include "tests/raft/proof/step_writer.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <iterator>
#include <variant>

namespace lockstep::proof {
namespace {

constexpr size_t kFlushBytes = 1 << 15;

// These message kinds are numbered as in spec/proof/checker/reader.ml.
enum Kind : uint64_t {
  // kOther covers pre-votes, rejections and snapshot progress. In the proof's model, their only
  // possible effect is to raise the receiver's term.
  kOther,
  kRequestVote,
  kVote,
  kAppendEntries,
  kInstallSnapshot,
  kAck,
  kHeartbeat,
  kHeartbeatAck,
  kReadRequest,
  kReadReply,
  kTimeoutNow,
};

// Shortens an identifier, which may be a random 64-bit number, to 59 bits so that it fits in the checker's integers.
uint64_t Shorten(uint64_t id) { return (id ^ id >> 59) & ((uint64_t{1} << 59) - 1); }

// Returns the end of a lease, or 0 for none. The checker has no negative numbers, so earlier ends become 1.
uint64_t LeaseEnd(int64_t micros) { return micros < 0 ? 1 : micros; }

}  // namespace

StepWriter::StepWriter(std::FILE* out, std::string_view name, bool may_have_gaps) : out_(out) {
  PutText(may_have_gaps ? 'P' : 'R', name);
}

void StepWriter::OnStart(const sim::StartEvent& event) {
  PutTime(event.time_micros, event.state);
  Start(event.state);
}

void StepWriter::OnStep(const sim::StepEvent& event) {
  PutTime(event.time_micros, event.state);
  Step(event.step, event.input, event.effects, event.state);
}

void StepWriter::Start(const State& state) {
  PutLine('B');
  PutStart(state);
  commit_indexes_[state.id] = state.commit_index;
  Flush();  // A node that starts in a wrong state may crash the simulator in its next step.
}

void StepWriter::Step(uint64_t number, const Input& input, const EffectSink& effects, const State& state) {
  PutLine('S', number);
  PutStatus(state);
  PutInput(input.event);
  for (const Effect& effect : effects) PutEffect(effect);

  Index& before = commit_indexes_[state.id];
  const Index first = std::max(before, state.log.base_index()) + 1;
  const Index last = std::min(state.commit_index, state.log.last_index());
  if (first <= last) {
    PutLine('C');
    PutEntries(state.log, first, last);
  }
  before = state.commit_index;
  const LeaderState& leading = state.leading;
  if (has_leases_ && leading.lease_until_micros != 0 && !leading.lease_revoked &&
      state.commit_index >= leading.term_start_index) {
    PutLine('h', LeaseEnd(leading.lease_until_micros));
  }
  PutLine('.');
  if (buffer_.size() >= kFlushBytes) Flush();
}

void StepWriter::Gap(NodeId node, const State* restart) {
  PutLine('G', node, restart != nullptr);
  if (restart != nullptr) PutStart(*restart);
}

void StepWriter::End() { PutText('E', ""); }
void StepWriter::EndStopped(std::string_view reason) { PutText('X', reason); }
void StepWriter::EndOutside(std::string_view reason) { PutText('O', reason); }

void StepWriter::PutText(char tag, std::string_view text) {
  PutLine(tag);
  buffer_ += ' ';
  // A control character in a file name must not end the record or reach the terminal.
  for (const char c : text) buffer_ += static_cast<unsigned char>(c) < ' ' ? '?' : c;
  buffer_ += '\n';
  Flush();
}

void StepWriter::PutTime(int64_t micros, const State& state) {
  if (has_leases_ && state.options.lease_micros > 0) PutLine('T', micros, state.options.lease_micros);
}

void StepWriter::Put(uint64_t number) {
  char digits[24] = {' '};
  buffer_.append(digits, std::to_chars(digits + 1, std::end(digits), number).ptr);
}

void StepWriter::Put(NodeId node) {
  Put(node.number);
  Put(node.incarnation);
}

void StepWriter::Put(LogPosition position) {
  Put(position.index);
  Put(position.term);
}

void StepWriter::Put(const Configuration& configuration) {
  for (const NodeSet* half : {&configuration.voters, &configuration.outgoing_voters}) {
    Put(half->size());
    for (const NodeId node : *half) Put(node);
  }
}

void StepWriter::Put(const Message& message) {
  const auto put = [&](Kind kind, const auto&... values) {
    Put(message.source);
    Put(message.dest);
    Put(message.term);
    Put(kind);
    (Put(values), ...);
  };
  const MessageBody& body = message.body;
  if (const auto* request = std::get_if<RequestVote>(&body); request != nullptr && !request->pre_vote) {
    put(kRequestVote, request->last_log);
  } else if (const auto* vote = std::get_if<RequestVoteReply>(&body);
             vote != nullptr && vote->granted && !vote->pre_vote) {
    put(kVote);
  } else if (const auto* append = std::get_if<AppendEntries>(&body)) {
    put(kAppendEntries, append->previous, append->commit_index, append->entries.size());
    Index index = append->previous.index;
    for (const EntryMeta& entry : append->entries) PutEntry(++index, entry, append->configurations);
  } else if (const auto* chunk = std::get_if<InstallSnapshot>(&body)) {
    put(kInstallSnapshot, chunk->last_included);
  } else if (const auto* ack = std::get_if<AppendEntriesReply>(&body); ack != nullptr && ack->accepted) {
    put(kAck, ack->match_index);
  } else if (const auto* done = std::get_if<InstallSnapshotReply>(&body); done != nullptr && done->installed) {
    put(kAck, done->last_included.index);
  } else if (const auto* heartbeat = std::get_if<Heartbeat>(&body)) {
    put(kHeartbeat, heartbeat->commit_index, heartbeat->round);
  } else if (const auto* answer = std::get_if<HeartbeatReply>(&body)) {
    put(kHeartbeatAck, answer->round);
  } else if (const auto* read = std::get_if<ReadRequest>(&body)) {
    put(kReadRequest, Shorten(read->start), read->position);
  } else if (const auto* reply = std::get_if<ReadReply>(&body); reply != nullptr && reply->accepted) {
    put(kReadReply, Shorten(reply->start), reply->position, reply->read_index);
  } else {
    put(std::holds_alternative<TimeoutNow>(body) ? kTimeoutNow : kOther);
  }
}

void StepWriter::PutEntry(Index index, const EntryMeta& entry, const std::vector<ConfigurationEntry>& configurations) {
  const auto configuration = std::find_if(configurations.begin(), configurations.end(),
                                          [index](const ConfigurationEntry& other) { return other.index == index; });
  const bool changes = entry.kind == EntryKind::kConfiguration && configuration != configurations.end();
  Put(index);
  Put(entry.term);
  // A command is identified by its size, because the Raft core never sees its bytes.
  Put(entry.kind == EntryKind::kCommand ? uint64_t{entry.bytes} + 1 : 0);
  Put(changes);
  if (changes) Put(configuration->configuration);
}

void StepWriter::PutEntries(const Log& log, Index first, Index last) {
  Put(last + 1 - first);
  for (Index index = first; index <= last; ++index) PutEntry(index, log.At(index), log.configurations());
}

void StepWriter::PutStatus(const State& state) {
  Put(state.id);
  Put(state.current_term);
  Put(state.voted_for);
  Put(state.role == Role::kLeader ? 2 : state.role == Role::kCandidate ? 1 : 0);
  Put(state.last_log());
  Put(LogPosition{state.commit_index, state.log.TermAt(state.commit_index).value_or(0)});
  Put(state.storage.durable_index);
  Put(state.applied_index);
  Put(state.leading.round);
  Put(state.halted);
}

void StepWriter::PutStart(const State& state) {
  PutStatus(state);
  Put(state.configuration());
  PutEntries(state.log, state.log.first_index(), state.log.last_index());
}

void StepWriter::PutInput(const Event& event) {
  if (const auto* receive = std::get_if<input::Receive>(&event)) {
    PutLine('m', receive->message);
  } else if (const auto* done = std::get_if<input::WriteDone>(&event)) {
    PutLine('d', done->write_id);
  } else if (const auto* failed = std::get_if<input::WriteFailed>(&event)) {
    PutLine('f', failed->write_id);
  } else if (const auto* installed = std::get_if<input::SnapshotInstalled>(&event)) {
    PutLine('i', installed->ok);
  } else if (const auto* read = std::get_if<input::Read>(&event)) {
    PutLine('q', Shorten(read->request_id));
  } else if (const auto* propose = std::get_if<input::Propose>(&event)) {
    PutLine('p', propose->proposals.size());
    for (const input::Proposal& proposal : propose->proposals) {
      Put(Shorten(proposal.request_id));
      Put(proposal.bytes);
    }
  } else if (const auto* change = std::get_if<input::ProposeConfiguration>(&event)) {
    PutLine('u', Shorten(change->request_id));
  } else if (const auto* transfer = std::get_if<input::TransferLeadership>(&event)) {
    PutLine('x', Shorten(transfer->request_id));
  }
}

void StepWriter::PutEffect(const Effect& effect) {
  if (const auto* send = std::get_if<effect::Send>(&effect)) {
    PutLine('s', send->after, send->message);
  } else if (const auto* vote = std::get_if<effect::SaveVote>(&effect)) {
    PutLine('v', vote->write_id, vote->term, vote->voted_for);
  } else if (const auto* append = std::get_if<effect::AppendLog>(&effect)) {
    PutLine('l', append->write_id, append->entries.size());
    Index index = append->first;
    for (const EntryMeta& entry : append->entries) PutEntry(index++, entry, append->configurations);
  } else if (const auto* truncate = std::get_if<effect::TruncateLog>(&effect)) {
    PutLine('t', truncate->write_id, truncate->last);
  } else if (const auto* apply = std::get_if<effect::Apply>(&effect)) {
    PutLine('a', apply->first, apply->last);
  } else if (const auto* install = std::get_if<effect::InstallSnapshot>(&effect)) {
    PutLine('n', install->last_included);
  } else if (const auto* changed = std::get_if<effect::ConfigurationChanged>(&effect)) {
    PutLine('c', changed->configuration.configuration);
  } else if (const auto* outcome = std::get_if<effect::Outcome>(&effect)) {
    PutLine('o', Shorten(outcome->request_id), static_cast<uint64_t>(outcome->kind), outcome->index, outcome->term,
            LeaseEnd(outcome->lease_until_micros));
  }
}

void StepWriter::Flush() {
  if (std::fwrite(buffer_.data(), 1, buffer_.size(), out_) != buffer_.size() || std::fflush(out_) != 0) {
    std::perror("prove: cannot write the steps");
    std::exit(2);
  }
  buffer_.clear();
}

}  // namespace lockstep::proof
