#include "traces/recording_digest.h"

namespace lockstep::traces {

uint8_t StepCheck(const State& after, const EffectSink& effects) {
  uint64_t sum = 0;
  const auto add = [&sum](uint64_t word) { sum = (sum ^ word) * 0x9e3779b97f4a7c15u + (sum >> 32); };
  add(effects.size());
  for (const Effect& effect : effects) add(effect.index());
  add(static_cast<uint64_t>(after.role) << 32 | after.leader.number);
  add(after.current_term);
  add(after.voted_for.number);
  add(after.log.last_index());
  add(after.log.last_term());
  add(after.log.base_index());
  add(after.commit_index);
  add(after.applied_index);
  add(after.storage.durable_index);
  add(after.storage.next_write_id);
  return static_cast<uint8_t>(sum >> 56);
}

Fingerprint StateDigest(const State& state) {
  State brief;
  brief.id = state.id;
  brief.options = state.options;
  brief.start = state.start;
  brief.current_term = state.current_term;
  brief.voted_for = state.voted_for;
  brief.log = Log(state.last_log(), state.log.configuration());
  brief.snapshot = state.snapshot;
  brief.storage = state.storage;
  brief.role = state.role;
  brief.leader = state.leader;
  brief.commit_index = state.commit_index;
  brief.apply_index = state.apply_index;
  brief.applied_index = state.applied_index;
  brief.snapshot_wanted = state.snapshot_wanted;
  brief.vote_withheld = state.vote_withheld;
  brief.halted = state.halted;
  brief.leading = state.leading;
  brief.candidacy = state.candidacy;
  brief.following = state.following;
  brief.incoming = state.incoming;
  brief.transfer = state.transfer;
  brief.confirmed_reads = state.confirmed_reads;
  brief.next_read_position = state.next_read_position;
  brief.deferred_term = state.deferred_term;
  return FingerprintOf(brief);
}

}  // namespace lockstep::traces
