#include "traces/convert.h"
#include "traces/state_convert.h"

namespace lockstep::traces {
namespace {

void Put(const Snapshot& from, proto::Snapshot* to) {
  ToProto(from.last_included, to->mutable_last_included());
  ToProto(from.configuration, to->mutable_configuration());
  to->set_bytes(from.bytes);
}

void Put(const Log& from, proto::Log* to) {
  ToProto(from.base(), to->mutable_base());
  to->mutable_bytes()->Reserve(static_cast<int>(from.last_index() - from.base_index()));
  proto::EntryRun* run = nullptr;
  for (Index i = from.first_index(); i <= from.last_index(); ++i) {
    const EntryMeta& entry = from.At(i);
    const auto kind = static_cast<proto::EntryKind>(static_cast<int>(entry.kind));
    if (run == nullptr || run->term() != entry.term || run->kind() != kind) {
      run = to->add_runs();
      run->set_term(entry.term);
      run->set_kind(kind);
    }
    run->set_count(run->count() + 1);
    to->add_bytes(entry.bytes);
  }
  for (const ConfigurationEntry& each : from.configurations()) ToProto(each, to->add_configurations());
}

void Put(const Storage& from, proto::Storage* to) {
  to->set_next_write_id(from.next_write_id);
  to->set_pending_vote_write(from.pending_vote_write);
  to->set_durable_term(from.durable_term);
  ToProto(from.durable_vote, to->mutable_durable_vote());
  to->set_durable_index(from.durable_index);
  to->set_issued_index(from.issued_index);
  for (const PendingLogWrite& each : from.pending_log_writes) {
    proto::PendingLogWrite* write = to->add_pending_log_writes();
    write->set_write_id(each.write_id);
    write->set_last(each.last);
    write->set_done(each.done);
  }
  to->set_failing(from.failing);
  to->set_waiting(from.waiting);
}

void Put(const OutgoingSnapshot& from, proto::OutgoingSnapshot* to) {
  Put(from.snapshot, to->mutable_snapshot());
  to->set_offset(from.offset);
  to->set_waiting(from.waiting);
  to->set_stalled(from.stalled);
}

void Put(const Peer& from, proto::Peer* to) {
  const Progress& progress = from.progress;
  ToProto(from.id, to->mutable_id());
  to->set_mode(static_cast<proto::ProgressMode>(static_cast<int>(progress.mode)));
  to->set_match_index(progress.match_index);
  to->set_next_index(progress.next_index);
  to->set_sent_commit_index(progress.sent_commit_index);
  to->set_probe_sent(progress.probe_sent);
  to->set_recently_active(progress.recently_active);
  to->set_acked_round(progress.acked_round);
  for (const InflightAppend& each : progress.inflight) {
    proto::InflightAppend* append = to->add_inflight();
    append->set_last(each.last);
    append->set_bytes(each.bytes);
  }
  to->set_inflight_bytes(progress.inflight_bytes);
  Put(progress.snapshot, to->mutable_snapshot());
  to->set_loading_first(progress.loading_first);
  to->set_loading_last(progress.loading_last);
  to->set_stalled_checks(progress.stalled_checks);
  to->set_snapshot_offset_max(progress.snapshot_offset_max);
  to->set_promise_micros(progress.promise_micros);
}

void Put(const PendingProposal& from, proto::PendingProposal* to) {
  to->set_index(from.index);
  to->set_request_id(from.request_id);
}

void Put(const PendingRead& from, proto::PendingRead* to) {
  to->set_request_id(from.request_id);
  ToProto(from.origin, to->mutable_origin());
  to->mutable_forwarded()->set_start(from.forwarded.start);
  to->mutable_forwarded()->set_position(from.forwarded.position);
  to->set_round(from.round);
  to->set_read_index(from.read_index);
}

void Put(const LeaderState& from, proto::LeaderState* to) {
  for (const Peer& each : from.peers) Put(each, to->add_peers());
  to->set_term_start_index(from.term_start_index);
  to->set_uncommitted_bytes(from.uncommitted_bytes);
  for (const PendingProposal& each : from.proposals) Put(each, to->add_proposals());
  if (from.change.has_value()) Put(*from.change, to->mutable_change());
  to->set_round(from.round);
  to->set_round_began_micros(from.round_began_micros);
  to->set_confirmed_round(from.confirmed_round);
  for (const PendingRead& each : from.reads) Put(each, to->add_reads());
  to->set_lease_until_micros(from.lease_until_micros);
  to->set_lease_revoked(from.lease_revoked);
}

void Put(const CandidateState& from, proto::CandidateState* to) {
  for (const Vote& each : from.votes) {
    proto::Vote* vote = to->add_votes();
    ToProto(each.voter, vote->mutable_voter());
    vote->set_granted(each.granted);
  }
  to->set_leader_transfer(from.leader_transfer);
  to->set_defers(from.defers);
}

void Put(const FollowerState& from, proto::FollowerState* to) {
  to->set_verified_index(from.verified_index);
  to->set_acked_index(from.acked_index);
  for (const ForwardedRead& each : from.reads) {
    proto::ForwardedRead* read = to->add_reads();
    read->set_request_id(each.request_id);
    read->set_position(each.position);
    read->set_aged(each.aged);
  }
}

void Put(const IncomingSnapshot& from, proto::IncomingSnapshot* to) {
  ToProto(from.source, to->mutable_source());
  ToProto(from.last_included, to->mutable_last_included());
  ToProto(from.configuration, to->mutable_configuration());
  to->set_total_bytes(from.total_bytes);
  to->set_next_offset(from.next_offset);
  to->set_store_write_id(from.store_write_id);
  to->set_storing_end(from.storing_end);
  to->set_installing(from.installing);
}

void Put(const PendingTransfer& from, proto::PendingTransfer* to) {
  to->set_request_id(from.request_id);
  ToProto(from.target, to->mutable_target());
  to->set_timeout_now_sent(from.timeout_now_sent);
  to->set_aged(from.aged);
}

}  // namespace

void ToProto(const State& from, proto::State* to) {
  ToProto(from.id, to->mutable_id());
  ToProto(from.options, to->mutable_options());
  to->set_start(from.start);
  to->set_current_term(from.current_term);
  ToProto(from.voted_for, to->mutable_voted_for());
  Put(from.log, to->mutable_log());
  Put(from.snapshot, to->mutable_snapshot());
  Put(from.storage, to->mutable_storage());
  to->set_role(ToProto(from.role));
  ToProto(from.leader, to->mutable_leader());
  to->set_commit_index(from.commit_index);
  to->set_apply_index(from.apply_index);
  to->set_applied_index(from.applied_index);
  to->set_snapshot_wanted(from.snapshot_wanted);
  to->set_vote_withheld(from.vote_withheld);
  to->set_halted(from.halted);
  Put(from.leading, to->mutable_leading());
  Put(from.candidacy, to->mutable_candidacy());
  Put(from.following, to->mutable_following());
  if (from.incoming.has_value()) Put(*from.incoming, to->mutable_incoming());
  if (from.transfer.has_value()) Put(*from.transfer, to->mutable_transfer());
  for (const ConfirmedRead& each : from.confirmed_reads) {
    proto::ConfirmedRead* read = to->add_confirmed_reads();
    read->set_request_id(each.request_id);
    read->set_read_index(each.read_index);
    read->set_lease_until_micros(each.lease_until_micros);
  }
  to->set_next_read_position(from.next_read_position);
  to->set_deferred_term(from.deferred_term);
}

}  // namespace lockstep::traces
