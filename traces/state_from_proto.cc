#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/configuration.h"
#include "traces/convert.h"
#include "traces/state_convert.h"

namespace lockstep::traces {
namespace {

absl::Status Cannot(const std::string& what) { return absl::InvalidArgumentError("invalid recorded state: " + what); }

Snapshot Get(const proto::Snapshot& from) {
  return {FromProto(from.last_included()), FromProto(from.configuration()), from.bytes()};
}

absl::StatusOr<Log> Get(const proto::Log& from) {
  if (from.configurations().empty()) return Cannot("a log without a configuration");
  const LogPosition base = FromProto(from.base());
  const auto count = static_cast<uint64_t>(from.bytes_size());
  if (base.index > UINT64_MAX - count - 1) return Cannot("the log's last index overflows");
  auto configuration = from.configurations().begin();
  if (configuration->index() > base.index) return Cannot("the first configuration is after the log's base");
  Log log(base, FromProto(*configuration++));
  int at = 0;
  for (const proto::EntryRun& run : from.runs()) {
    if (run.count() > count - static_cast<uint64_t>(at)) return Cannot("more entries in runs than sizes");
    if (run.kind() < 0 || run.kind() > proto::ENTRY_KIND_CONFIGURATION) return Cannot("an unknown kind of entry");
    const auto kind = static_cast<EntryKind>(static_cast<int>(run.kind()));
    for (uint64_t i = 0; i < run.count(); ++i) {
      const uint64_t bytes = from.bytes(at++);
      if (bytes > UINT32_MAX) return Cannot("an entry of more than 4 GiB");
      const EntryMeta entry{run.term(), static_cast<uint32_t>(bytes), kind};
      if (kind != EntryKind::kConfiguration) {
        log.Append(entry);
        continue;
      }
      if (configuration == from.configurations().end() || configuration->index() != log.last_index() + 1) {
        return Cannot(absl::StrCat("the configuration entry at ", log.last_index() + 1, " without its content"));
      }
      log.Append(entry, FromProto((configuration++)->configuration()));
    }
  }
  if (at != from.bytes_size()) return Cannot("more sizes than entries in runs");
  if (configuration != from.configurations().end()) return Cannot("a configuration without its entry");
  return log;
}

Storage Get(const proto::Storage& from) {
  Storage to;
  to.next_write_id = from.next_write_id();
  to.pending_vote_write = from.pending_vote_write();
  to.durable_term = from.durable_term();
  to.durable_vote = FromProto(from.durable_vote());
  to.durable_index = from.durable_index();
  to.issued_index = from.issued_index();
  for (const auto& each : from.pending_log_writes()) {
    to.pending_log_writes.push_back({each.write_id(), each.last(), each.done()});
  }
  to.failing = from.failing();
  to.waiting = from.waiting();
  return to;
}

absl::StatusOr<Peer> Get(const proto::Peer& from) {
  if (from.mode() < 0 || from.mode() > proto::PROGRESS_MODE_SNAPSHOT) return Cannot("an unknown mode of a peer");
  Peer to;
  to.id = FromProto(from.id());
  Progress& progress = to.progress;
  progress.mode = static_cast<ProgressMode>(static_cast<int>(from.mode()));
  progress.match_index = from.match_index();
  progress.next_index = from.next_index();
  progress.sent_commit_index = from.sent_commit_index();
  progress.probe_sent = from.probe_sent();
  progress.recently_active = from.recently_active();
  progress.acked_round = from.acked_round();
  for (const auto& each : from.inflight()) progress.inflight.push_back({each.last(), each.bytes()});
  progress.inflight_bytes = from.inflight_bytes();
  progress.snapshot = {Get(from.snapshot().snapshot()), from.snapshot().offset(), from.snapshot().waiting(),
                       from.snapshot().stalled()};
  progress.loading_first = from.loading_first();
  progress.loading_last = from.loading_last();
  progress.stalled_checks = from.stalled_checks();
  progress.snapshot_offset_max = from.snapshot_offset_max();
  progress.promise_micros = from.promise_micros();
  return to;
}

absl::Status Get(const proto::LeaderState& from, LeaderState& to) {
  for (const proto::Peer& each : from.peers()) {
    absl::StatusOr<Peer> peer = Get(each);
    if (!peer.ok()) return peer.status();
    to.peers.push_back(*std::move(peer));
  }
  to.term_start_index = from.term_start_index();
  to.uncommitted_bytes = from.uncommitted_bytes();
  for (const auto& each : from.proposals()) to.proposals.push_back({each.index(), each.request_id()});
  if (from.has_change()) to.change = PendingProposal{from.change().index(), from.change().request_id()};
  to.round = from.round();
  to.round_began_micros = from.round_began_micros();
  to.confirmed_round = from.confirmed_round();
  for (const auto& each : from.reads()) {
    to.reads.push_back({each.request_id(),
                        FromProto(each.origin()),
                        {each.forwarded().start(), each.forwarded().position()},
                        each.round(),
                        each.read_index()});
  }
  to.lease_until_micros = from.lease_until_micros();
  to.lease_revoked = from.lease_revoked();
  return absl::OkStatus();
}

IncomingSnapshot Get(const proto::IncomingSnapshot& from) {
  return {FromProto(from.source()),
          FromProto(from.last_included()),
          FromProto(from.configuration()),
          from.total_bytes(),
          from.next_offset(),
          from.store_write_id(),
          from.storing_end(),
          from.installing()};
}

// Checks that the log contains every index that the Raft core will look up.
absl::Status CheckPlaces(const State& state) {
  const Index last = state.log.last_index();
  if (state.id.number == 0) return Cannot("a node without a number");
  if (state.commit_index > last) return Cannot("the commit index is past the end of the log");
  if (state.apply_index > state.commit_index || state.applied_index > state.apply_index) {
    return Cannot("the applied, apply and commit indices are out of order");
  }
  if (state.storage.durable_index > last || state.storage.issued_index > last) {
    return Cannot("the durable or issued index is past the end of the log");
  }
  for (const Peer& peer : state.leading.peers) {
    const Progress& progress = peer.progress;
    if (progress.next_index == 0 || progress.next_index > last + 1 || progress.match_index >= progress.next_index) {
      return Cannot(absl::StrCat("peer ", ToString(peer.id), " has an inconsistent next index ", progress.next_index));
    }
  }
  return ValidateOptions(state.options);
}

}  // namespace

absl::StatusOr<State> FromProto(const proto::State& from) {
  State to;
  to.id = FromProto(from.id());
  to.options = FromProto(from.options());
  to.start = from.start();
  to.current_term = from.current_term();
  to.voted_for = FromProto(from.voted_for());
  absl::StatusOr<Log> log = Get(from.log());
  if (!log.ok()) return log.status();
  to.log = *std::move(log);
  to.snapshot = Get(from.snapshot());
  to.storage = Get(from.storage());
  const absl::StatusOr<Role> role = FromProto(from.role());
  if (!role.ok()) return role.status();
  to.role = *role;
  to.leader = FromProto(from.leader());
  to.commit_index = from.commit_index();
  to.apply_index = from.apply_index();
  to.applied_index = from.applied_index();
  to.snapshot_wanted = from.snapshot_wanted();
  to.vote_withheld = from.vote_withheld();
  to.halted = from.halted();
  if (absl::Status status = Get(from.leading(), to.leading); !status.ok()) return status;
  for (const auto& each : from.candidacy().votes()) {
    to.candidacy.votes.push_back({FromProto(each.voter()), each.granted()});
  }
  to.candidacy.leader_transfer = from.candidacy().leader_transfer();
  to.candidacy.defers = from.candidacy().defers();
  to.following.verified_index = from.following().verified_index();
  to.following.acked_index = from.following().acked_index();
  for (const auto& each : from.following().reads()) {
    to.following.reads.push_back({each.request_id(), each.position(), each.aged()});
  }
  if (from.has_incoming()) to.incoming = Get(from.incoming());
  if (from.has_transfer()) {
    const auto& transfer = from.transfer();
    to.transfer = PendingTransfer{transfer.request_id(), FromProto(transfer.target()), transfer.timeout_now_sent(),
                                  transfer.aged()};
  }
  for (const auto& each : from.confirmed_reads()) {
    to.confirmed_reads.push_back({each.request_id(), each.read_index(), each.lease_until_micros()});
  }
  to.next_read_position = from.next_read_position();
  to.deferred_term = from.deferred_term();
  if (absl::Status status = CheckPlaces(to); !status.ok()) return status;
  return to;
}

}  // namespace lockstep::traces
