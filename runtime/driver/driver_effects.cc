// What the driver does for each effect of the core.
#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "core/progress.h"
#include "runtime/driver/append_queue.h"
#include "runtime/driver/driver.h"
#include "runtime/driver/read_ahead.h"
#include "runtime/driver/timeouts.h"
#include "runtime/storage/snapshots/checkpoint_image.h"

namespace lockstep::runtime {

void Driver::CarryOutAll() {
  for (Effect& effect : effects_) {
    std::visit([this](auto& which) { Do(which); }, effect);
    if (!stopped_.ok()) return;
  }
  if (outcome_timer_.is_set()) DecideOpenOutcomes();
  BeginApply();
}

// Its thread would make the calls in their order, but OnRestored comes on this one.
void Driver::BeginApply() {
  if (!apply_.has_value() || snapshotter_.restoring() || !stopped_.ok()) return;
  const effect::Apply apply = *std::exchange(apply_, std::nullopt);
  applier_.Apply(apply.first, apply.last, state_.log, std::min(state_.commit_index, state_.storage.durable_index));
}

// ---- Disk ----------------------------------------------------------------------------------------------

void Driver::Do(effect::SaveVote& write) { writes_.Collect(write); }

void Driver::Do(effect::AppendLog& write) {
  // Entries that are written again have theirs in the cache: all are found before any is put there anew.
  std::vector<Payload> all(write.entries.size());
  std::vector<Payload> payloads;
  payloads.reserve(all.size());
  for (size_t i = 0; i < all.size(); ++i) {
    if (write.entries[i].kind != EntryKind::kCommand) continue;
    const Payload* found = FindPayload({write.first + i, write.entries[i].term});
    LOCKSTEP_CHECK(found != nullptr && found->bytes.size() == write.entries[i].bytes);
    all[i] = *found;
    payloads.push_back(*found);
  }
  for (size_t i = 0; i < all.size(); ++i) cache_.Put(write.first + i, std::move(all[i]));
  writes_.Collect(write, std::move(payloads));
}

void Driver::Do(effect::TruncateLog& write) {
  cache_.TruncateAfter(write.last);
  writes_.Collect(write);
}

void Driver::Do(effect::CompactLog& compact) {
  // The log on disk may have been emptied for the snapshot already, and goes on behind it: it must not go back.
  if (state_.incoming.has_value() && state_.incoming->installing) return;
  writes_.Compact(compact.last, state_.log.ConfigurationAt(compact.last.index));
}

void Driver::OnCommitted(const absl::Status& status) {
  committed_micros_ = ReadClock().micros;
  // A log that is written does not mean that the state has space.
  if (!status.ok() || !applier_.is_full()) OnStorage(status);
  if (!status.ok() && !state_.storage.failing) RetryStorageLater();
  ScheduleTurn();
}

void Driver::FreeSends(WriteId id, bool done) {
  for (Envelope& envelope : writes_.Release(id, done)) Send(std::move(envelope));
}

// ---- Network -------------------------------------------------------------------------------------------

void Driver::Send(Envelope&& envelope) {
  // Evidence of a crash may be false, so only a lease on which no program relies may be cut short.
  envelope.allows_early_election = state_.options.lease_micros > 0 && !options_.serves_lease_reads &&
                                   !options_.reports_leading &&
                                   std::holds_alternative<Heartbeat>(envelope.message.body);
  if (deliveries_.Track(envelope)) host_.sender.Send(std::move(envelope));
}

// The input may bring the entry that takes the place of this one, which is written once more before that.
const Payload* Driver::FindPayload(LogPosition entry) const {
  // The input's entries are consecutive unless some are not commands.
  const size_t guess = input_payloads_.empty() ? 0 : entry.index - input_payloads_.front().entry.index;
  if (guess < input_payloads_.size() && input_payloads_[guess].entry == entry) return &input_payloads_[guess].payload;
  const auto at = std::lower_bound(input_payloads_.begin(), input_payloads_.end(), entry.index,
                                   [](const InputPayload& each, Index wanted) { return each.entry.index < wanted; });
  if (at != input_payloads_.end() && at->entry == entry) return &at->payload;
  return cache_.Find(entry.index);
}

void Driver::SendEntries(Envelope&& envelope) {
  const auto& append = std::get<AppendEntries>(envelope.message.body);
  const Index first = append.previous.index + 1;
  // What is not at hand lies before what is.
  Index missing = 0;
  envelope.payloads.reserve(append.entries.size());
  for (Index index = first; index <= append.last_index(); ++index) {
    const EntryMeta& entry = append.entries[index - first];
    if (entry.kind != EntryKind::kCommand) continue;
    if (const Payload* const payload = FindPayload({index, entry.term})) {
      envelope.payloads.push_back(*payload);
    } else {
      envelope.payloads.clear();
      missing = index;
    }
  }
  if (missing != 0 && append_queue_ == nullptr) {
    const auto failed = [this](const AppendEntries& lost, const absl::Status& why) {
      OnReadFailed(lost.previous.index + 1, {lost.last_index(), lost.entries.back().term}, why);
    };
    // Beside a full window of entries, an empty request may wait.
    append_queue_ = std::make_unique<AppendQueue>(
        host_.log, size_t{options_.core.inflight_messages_max} + 1,
        AppendQueue::Callbacks{[this](Envelope read) { Send(std::move(read)); }, failed});
  }
  const bool waits = missing != 0 || (append_queue_ != nullptr && append_queue_->has_waiting(envelope.message.dest));
  waits ? append_queue_->Add(std::move(envelope), missing) : Send(std::move(envelope));
}

void Driver::OnReadFailed(Index first, LogPosition last, const absl::Status& why) {
  // A repair of bulk data gives up once the log has dropped its entry.
  const bool is_dropped = first < state_.log.first_index() || state_.log.TermAt(last.index) != last.term;
  if (!is_dropped || data_log_ == nullptr) Stop(why);
}

void Driver::Do(effect::Send& send) {
  if (const auto* chunk = std::get_if<InstallSnapshot>(&send.message.body); chunk != nullptr) {
    // A leader's vote is durable: it need not wait for it.
    LOCKSTEP_CHECK(send.after == 0);
    if (host_.sender.DefersCatchUp(send.message.dest)) return;
    // A transfer that starts over uses the newest snapshot. The peer may have refused an older one because it is
    // damaged, and the store verifies only the newest.
    if (chunk->offset == 0 && chunk->last_included != state_.snapshot.last_included) {
      return Enqueue(input::PeerUnreachable{send.message.dest});
    }
    // It may have come here as files that not every other member can use.
    const std::string form = chunk->offset == 0 ? host_.snapshots.checkpoint_form() : std::string();
    const bool is_foreign = !form.empty() && !Takes(send.message.dest, form);
    if ((chunk->total_bytes == 0 || is_foreign) && host_.machine.durable() != nullptr) {
      return TakeImage(send.message.dest);
    }
    // The store has replaced this snapshot with another form of the same state, so the transfer must start again.
    const std::optional<Snapshot>& current = host_.snapshots.current();
    if (current.has_value() && current->last_included == chunk->last_included && current->bytes != chunk->total_bytes) {
      return Enqueue(input::PeerUnreachable{send.message.dest});
    }
    if (const Peer* const peer = FindPeer(state_.leading.peers, send.message.dest); peer != nullptr) {
      snapshotter_.NoteTransfer(chunk->last_included.index, peer->progress.match_index);
    }
    snapshotter_.SendChunk(std::move(send.message), options_.group);
    return;
  }
  const MessageBody& body = send.message.body;
  const bool is_election = std::holds_alternative<RequestVote>(body) || std::holds_alternative<RequestVoteReply>(body);
  if (is_election && former_promise_timer_.is_set()) return;
  Envelope envelope{options_.group, std::move(send.message), {}};
  if (std::holds_alternative<AppendEntries>(envelope.message.body)) {
    LOCKSTEP_CHECK(send.after == 0);
    return SendEntries(std::move(envelope));
  }
  if (TellsForm(envelope.message.body)) envelope.checkpoint_form = checkpoint_form_;
  envelope.is_behind = std::holds_alternative<HeartbeatReply>(envelope.message.body) && IsBehind();
  if (send.after != 0) {
    writes_.Hold(send.after, std::move(envelope));
  } else {
    Send(std::move(envelope));
  }
}

void Driver::Do(effect::LoadEntries& load) {
  const auto has_page = [&load](const Queued& queued) {
    const auto* const page = std::get_if<input::EntriesLoaded>(&queued.event);
    return page != nullptr && page->ok && page->peer == load.peer && page->first == load.first &&
           page->last == load.last;
  };
  if (host_.sender.DefersCatchUp(load.peer)) {
    std::erase_if(inputs_, has_page);
    return Enqueue(input::EntriesLoaded{load.peer, load.first, load.last, false});
  }
  if (std::ranges::any_of(inputs_, has_page)) return;
  // The last part may still be at hand, and not even on disk.
  const Index held = std::max(cache_.first(), load.first);
  std::vector<Payload> tail;
  for (Index index = held; index <= load.last; ++index) {
    if (state_.log.At(index).kind != EntryKind::kCommand) continue;
    const Payload* const cached = cache_.Find(index);
    LOCKSTEP_CHECK(cached != nullptr);
    tail.push_back(*cached);
  }
  // A read of bulk data can wait for a repair, which must not hold up the entries before it.
  const std::vector<LogPage> pages = ChoosePagesToRead(state_, load, data_log_ == nullptr ? held - 1 : 0);
  if (held == load.first) return FinishLoad(load, pages.front().terms, std::move(tail));
  auto finish = [this, pages, tail = std::move(tail)](absl::StatusOr<std::vector<Payload>> read) {
    if (const LogPage& asked = pages.front(); !read.ok()) {
      OnReadFailed(asked.load.first, {asked.load.last, asked.terms.back()}, read.status());
      return FinishLoad(asked.load, asked.terms, {});
    }
    read->insert(read->end(), tail.begin(), tail.end());
    auto next = std::make_move_iterator(read->begin());
    for (const LogPage& page : pages) {
      LOCKSTEP_CHECK(page.commands <= read->end() - next.base());
      FinishLoad(page.load, page.terms, {next, next + page.commands});
      next += page.commands;
    }
  };
  host_.log.ReadInBackground(load.first, std::min(held - 1, pages.back().load.last),
                             lifetime_.Guard(std::move(finish)));
}

void Driver::FinishLoad(const effect::LoadEntries& load, const std::vector<Term>& terms,
                        std::vector<Payload> payloads) {
  // Meanwhile other entries may have taken their places, or a snapshot: these are not to be sent, and the peer waits
  // for something else.
  bool there = true;
  for (Index index = load.first; index <= load.last && there; ++index) {
    there = index >= state_.log.first_index() && state_.log.TermAt(index) == terms[index - load.first];
  }
  if (!there) payloads.clear();
  Enqueue(input::EntriesLoaded{load.peer, load.first, load.last, there}, std::move(payloads));
}

// ---- Time ----------------------------------------------------------------------------------------------

// Two nodes that lose the same leader and give up on it at once split the votes. So of the time that is drawn from,
// each voter has its own parts, some milliseconds away from the others'. The very first moment is for those that leave
// the election to the others, which have their votes then.
int64_t Driver::DrawElectionTimeout() {
  constexpr int64_t kParts = 3;  // Of each voter.
  const int64_t timeout = options_.election_timeout_micros;
  if (state_.leader != kNoNode && Lags()) return timeout;
  const NodeSet& voters = state_.configuration().voters;
  const auto rank = std::count_if(voters.begin(), voters.end(), [this](NodeId id) { return id < options_.id; });
  const auto places = static_cast<int64_t>(voters.size()) + 1;
  const int64_t part = std::max<int64_t>(timeout * options_.election_spread_percent / 100 / (kParts * places), 1);
  const int64_t drawn = host_.entropy.DrawBetween(0, kParts * part - 1);
  return timeout + part * (drawn / part * places + rank + 1) + drawn % part / 4;
}

void Driver::Do(effect::SetTimer& timer) {
  const int64_t timeout = options_.election_timeout_micros;
  timed_out_[static_cast<size_t>(timer.timer)] = false;
  switch (timer.timer) {
    case effect::Timer::kElection:
      return SetElectionTimer(timeouts_->BeginElectionTimer(DrawElectionTimeout(), state_));
    case effect::Timer::kHeartbeat:
      heartbeat_timer_.Set(options_.heartbeat_micros, [this] {
        Prefetch();
        std::vector<LogPosition> in_use;
        for (const Peer& peer : state_.leading.peers) {
          if (peer.progress.mode == ProgressMode::kSnapshot) {
            in_use.push_back(peer.progress.snapshot.snapshot.last_included);
          } else if (peer.progress.next_index <= state_.commit_index && peer_activity_.IsResponsive(peer.id)) {
            // This peer is still working through the log that follows the snapshot.
            in_use.push_back(state_.snapshot.last_included);
          }
        }
        snapshotter_.Retain(in_use);
        TimeOut(effect::Timer::kHeartbeat);
      });
      return;
    case effect::Timer::kQuorumCheck:
      quorum_check_timer_.Set(timeout, [this] { TimeOut(effect::Timer::kQuorumCheck); });
      return;
  }
}

// ---- State machine and snapshots -----------------------------------------------------------------------

// Begun only once all outcomes of the step are known, so that each reply finds its request.
void Driver::Do(effect::Apply& apply) {
  // The core waits for each range to be applied. A second one would overwrite the first.
  LOCKSTEP_CHECK(!apply_.has_value());
  apply_ = apply;
  uint64_t bytes = 0;
  for (Index index = apply.first; index <= apply.last; ++index) bytes += state_.log.At(index).bytes;
  applied_bytes_ += bytes;
  snapshotter_.Count(bytes + (apply.last - apply.first + 1) * sizeof(EntryMeta));
}

// A peer that is working through the log would have to start over with a snapshot, so it gets up to one more interval.
void Driver::Do(effect::TakeSnapshot& take) {
  const Index index = take.last_included.index;
  const auto needs_log = [&](const Peer& peer) {
    return peer.progress.mode == ProgressMode::kReplicate && peer_activity_.IsResponsive(peer.id) &&
           peer.progress.next_index <= index - std::min(index, state_.options.snapshot_trailing_entries);
  };
  const uint64_t entries = index - state_.snapshot.last_included.index;
  const bool may_wait = entries / 2 < state_.options.snapshot_interval_entries;
  if (snapshotter_.IsLogStillSmall(entries) || (may_wait && std::ranges::any_of(state_.leading.peers, needs_log)))
    return Enqueue(input::SnapshotTaken{index, 0, false});
  snapshotter_.Take(take.last_included, take.configuration);
}

void Driver::Do(effect::StoreSnapshotChunk& chunk) {
  LOCKSTEP_CHECK(input_payloads_.size() == 1 && input_payloads_[0].payload.bytes.size() == chunk.bytes);
  // The leader may not know yet that this node has restarted with another state machine. Installing files that it
  // cannot read would cost the node its log. The leader sends the first chunk again, and checks the form before that.
  if (chunk.offset == 0 && IsCheckpointOfOtherForm(input_payloads_[0].payload.bytes.view(), checkpoint_form_)) {
    return Enqueue(input::SnapshotChunkStored{chunk.write_id, false});
  }
  snapshotter_.StoreChunk(chunk, input_payloads_[0].payload);
}

void Driver::Do(effect::InstallSnapshot& install) {
  LOCKSTEP_CHECK(state_.incoming.has_value());
  snapshotter_.Install(install, state_.incoming->total_bytes);
}

// ---- News ----------------------------------------------------------------------------------------------

void Driver::Do(effect::ConfigurationChanged& changed) {
  if (observer_ != nullptr) observer_->OnConfigurationChanged(changed.configuration);
}

void Driver::Do(effect::RoleChanged& changed) {
  if (append_queue_ != nullptr) append_queue_->Clear();
  if (changed.role != Role::kLeader) snapshotter_.StopSending();
  if (!proposed_.empty()) ScheduleTurn();
  if (observer_ != nullptr) observer_->OnRoleChanged(changed);
}

void Driver::Do(effect::Halt& halt) {
  std::string what =
      absl::StrCat("this node has stopped: ", ToString(halt.reason), ", shown by node ", ToString(halt.peer), ": here ",
                   ToString(halt.here), ", there ", ToString(halt.there));
  if (halt.reason == effect::HaltReason::kAcknowledgedEntriesLost) {
    absl::StrAppend(&what,
                    "; its disk lost what it had acknowledged: remove its data and let it join again under a new "
                    "incarnation");
  } else {
    absl::StrAppend(&what,
                    "; two nodes disagree about what is committed, or who leads: keep the data of all nodes, and "
                    "look for a disk that lost writes or a node that runs twice");
  }
  Stop(absl::DataLossError(what));
}

}  // namespace lockstep::runtime
