#include "sim/incident/diagnosis.h"

#include <algorithm>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "runtime/timing/recorded_notes.h"
#include "runtime/timing/service_summary.h"
#include "traces/convert.h"

namespace lockstep::sim {

void Diagnosis::Take(const Happened& happened) {
  const RecordedEvent& event = happened.moment;
  if (happened.state.id == kNoNode || event.time_micros == 0 || event.kind == RecordedEventKind::kLost) return;
  id_ = happened.state.id;
  now_ = event.time_micros;
  end_micros_ = std::max(end_micros_, now_);
  unit_micros_ = runtime::ReportUnitMicros(event.election_timeout_micros);
  View& view = views_[id_];
  const bool is_known = view.times.has_value();
  if (!is_known) view.times.emplace([this](const Sample& sample) { TakeSample(sample, /*is_finished=*/true); });
  if (view.is_recorded) {
    for (const auto& [from, until] : view.stalls.Take(happened, view.alive_micros, StalledUntil(id_), *view.times))
      ObserveStall(from, until);
  }
  if (event.kind == RecordedEventKind::kStep) {
    TakeStep(happened, view);
  } else if (event.kind == RecordedEventKind::kNote) {
    TakeNote(event.note, view);
  } else {
    if (event.kind == RecordedEventKind::kStart && is_known &&
        (view.alive_micros < now_ || happened.ends_unknown_downtime)) {
      ObserveOnce(TroubleKind::kDown, std::min(view.alive_micros, now_), now_,
                  view.end.empty() ? "it crashed or was killed" : view.end);
      observed_.back().is_length_unknown = happened.ends_unknown_downtime;
    }
    view.times->Clear();
    view.has_failed_write = view.cannot_record = false;
    view.disk_error.clear();
    view.end.clear();
  }
  if (happened.pause_micros > 0) {
    ObserveOnce(TroubleKind::kPaused, now_, now_ + happened.pause_micros, "");
    ObserveStall(now_, now_ + happened.pause_micros);
    view.times->Clear();
  }
  view.alive_micros = now_;
  if (event.kind != RecordedEventKind::kResume) view.recorded_micros = now_;
  view.is_recorded = happened.next != nullptr && (happened.next->kind == RecordedEventKind::kStep ||
                                                  happened.next->kind == RecordedEventKind::kNote);
}

void Diagnosis::TakeStep(const Happened& happened, View& view) {
  const State& state = happened.state;
  const Event& event = happened.moment.input.event;
  view.times->OnStep(now_, event, state, happened.effects);
  view.times->VisitOpen(now_, [this](const Sample& sample) { TakeSample(sample, /*is_finished=*/false); });
  view.has_failed_write =
      state.storage.failing && (view.has_failed_write || std::holds_alternative<input::WriteFailed>(event));
  if (view.has_failed_write || !view.disk_error.empty())
    Observe(TroubleKind::kDiskError, id_, std::min(view.alive_micros, now_), kNoNode, view.disk_error);
  if (happened.role_before == Role::kLeader && state.role != Role::kLeader) view.resignations.push_back(now_);

  Index& committed = commit_indexes_[happened.moment.cluster];
  if (state.commit_index > committed) {
    committed = state.commit_index;
    configuration_ = state.configuration();
  }
  tracks_[id_].lag_entries.Add(now_, static_cast<int64_t>(committed - std::min(committed, state.applied_index)));

  if (const auto* const received = std::get_if<input::Receive>(&event)) TakeReceived(received->message, state);
  for (const Effect& effect : happened.effects) {
    // A message that waits for the disk says nothing about the network.
    const auto* const send = std::get_if<effect::Send>(&effect);
    if (send == nullptr || send->after != 0) continue;
    TakeSent(send->message.dest);
    TimeEntries(send->message, /*has_arrived=*/false);
  }
}

void Diagnosis::TakeNote(const traces::proto::Note& note, View& view) {
  if (note.kind() == traces::proto::NOTE_KIND_STOPPED && view.end.empty()) view.end = "it was stopped";
  if (note.kind() == traces::proto::NOTE_KIND_FAILED) view.end = "it failed: " + note.words();
  if (note.kind() == traces::proto::NOTE_KIND_DISCONNECTED && !note.words().empty())
    losses_.push_back({{id_, traces::FromProto(note.peer())}, now_, note.words()});
  view.cannot_record = note.words() == runtime::kStuckNote;
  if (note.kind() == traces::proto::NOTE_KIND_DISK_WORKS) view.disk_error.clear();
  // The driver reports a stall with the same kind of note. The syncs show that more exactly.
  if (note.kind() == traces::proto::NOTE_KIND_DISK_FAILED && !note.words().starts_with("the disk stalls")) {
    view.disk_error = note.words();
    Observe(TroubleKind::kDiskError, id_, now_, kNoNode, view.disk_error);
  }
  // A recording usually shares its disk with the log, so the notes of a full or failing disk may be lost.
  if (note.kind() == traces::proto::NOTE_KIND_RECORDING_LOST && view.recorded_micros != 0) {
    if (absl::StrContains(note.words(), "space left") || absl::StrContains(note.words(), "Input/output error")) {
      Observe(TroubleKind::kDiskError, id_, view.recorded_micros, kNoNode, note.words());
      // The recorder tries again only after growing pauses.
      constexpr const char* kUpperBound = "; it may have worked sooner, in a gap of the recording";
      std::string& detail = open_.at({TroubleKind::kDiskError, id_, kNoNode}).detail;
      if (!absl::StrContains(detail, kUpperBound)) detail += kUpperBound;
    } else {
      ObserveOnce(TroubleKind::kError, view.recorded_micros, now_, note.words());
    }
  }
  if (const auto logged = runtime::LogNote::FromText(note.words())) {
    (logged->is_error ? logged_errors_ : logged_warnings_).insert(logged->message);
    if (logged->is_error) ObserveOnce(TroubleKind::kError, now_, now_, logged->message);
  }
  if (const auto refusal = runtime::RefusalNote::FromText(note.words())) TakeRefusal(*refusal);
  const auto summary = runtime::ServiceSummary::FromText(note.words());
  if (!summary.has_value()) return;
  if (summary->blocked_micros > unit_micros_ / 2) {
    ObserveStall(now_ - summary->blocked_micros, now_);
  } else if (summary->blocked_micros > unit_micros_ / 5) {
    Observe(TroubleKind::kStarved, id_, now_ - summary->blocked_micros);
  }
  if (10 * summary->queued > summary->calls) Observe(TroubleKind::kOverload, id_, now_ - unit_micros_);
}

void Diagnosis::TakeRefusal(const runtime::RefusalNote& refusal) {
  // Clients retry after long pauses, and each attempt is no new trouble.
  constexpr int64_t kPatience = 10;
  const int64_t from_micros = now_ - unit_micros_;
  const Trouble fresh{
      .kind = TroubleKind::kRefusing, .member = id_, .period = runtime::Episode(from_micros), .detail = refusal.reason};
  Trouble& trouble = refusals_.try_emplace({id_, refusal.reason}, fresh).first->second;
  if (trouble.period.IsOverAt(from_micros, kPatience * unit_micros_)) Close(std::exchange(trouble, fresh));
  trouble.period.Add(from_micros, now_);
  trouble.refused_calls += refusal.calls;
}

void Diagnosis::TakeSample(const Sample& sample, bool is_finished) {
  using Operation = runtime::StepTimes::Operation;
  const bool is_heartbeat = sample.operation == Operation::kHeartbeat;
  // An unanswered heartbeat may be lost rather than slow.
  if ((is_heartbeat && !is_finished) || sample.micros() < 0) return;
  if (is_heartbeat) tracks_[sample.peer].round_trip_micros.Add(now_, sample.micros());
  if (sample.operation == Operation::kSync) tracks_[id_].sync_micros.Add(now_, sample.micros());
  runtime::Baseline& baseline =
      baselines_[{sample.operation, is_heartbeat ? Link(std::minmax(id_, sample.peer)) : Link()}];
  if (is_finished) baseline.Learn(sample.micros(), unit_micros_);
  const TroubleKind kind = is_heartbeat                           ? TroubleKind::kSlowLink
                           : sample.operation == Operation::kSync ? TroubleKind::kSlowDisk
                                                                  : TroubleKind::kSlowApply;
  const auto [member, peer] = is_heartbeat ? Link(sample.peer, id_) : Link(id_, kNoNode);
  if (baseline.IsSlow(sample.micros(), unit_micros_)) return Observe(kind, member, sample.from_micros, peer);
  // An operation of the usual speed separates an outlier from later trouble.
  const auto open = is_finished ? open_.find({kind, member, peer}) : open_.end();
  if (open == open_.end()) return;
  const runtime::Episode& period = open->second.period;
  if (sample.from_micros - period.until_micros > unit_micros_) Close(std::move(open_.extract(open).mapped()));
}

// Heartbeats overtake entries, so only these show a link that lacks bandwidth.
void Diagnosis::TimeEntries(const Message& message, bool has_arrived) {
  const auto* const append = std::get_if<AppendEntries>(&message.body);
  if (append == nullptr || append->entries.empty()) return;
  Transit& transit = transits_[{message.source, message.dest}];
  const std::pair entry(message.term, append->previous.index);
  if (!has_arrived) {
    if (transit.entry.first != entry.first || entry <= transit.entry) transit = {entry, now_, transit.least_micros};
    return;
  }
  if (entry < transit.entry || std::exchange(transit.entry, {}) != entry) return;
  transit.least_micros = std::min(transit.least_micros, now_ - transit.sent_micros);
  const int64_t due = transit.sent_micros + transit.least_micros;
  if (now_ - due > runtime::Baseline::Ceiling(unit_micros_))
    Observe(TroubleKind::kSlowLink, message.source, due, message.dest, "entries took long to arrive");
}

void Diagnosis::TakeReceived(const Message& message, const State& state) {
  TimeEntries(message, /*has_arrived=*/true);
  unheard_.erase({message.source, id_});
  View& sender = views_[message.source];
  if (sender.is_recorded) return;
  // Without the sender's recording, its messages are all that is known of it.
  sender.alive_micros = std::max(sender.alive_micros, now_);
  unheard_.erase({id_, message.source});
  const auto peer = std::ranges::find(state.leading.peers, message.source, &Peer::id);
  if (state.role != Role::kLeader || peer == state.leading.peers.end()) return;
  if (!sender.disk_error.empty())
    Observe(TroubleKind::kDiskError, message.source, now_ - 1, kNoNode, sender.disk_error);
  const Index match = peer->progress.match_index;
  tracks_[message.source].lag_entries.Add(
      now_, static_cast<int64_t>(state.commit_index - std::min(state.commit_index, match)));
  const bool is_stuck = std::exchange(sender.match_index, match) == match && match < state.log.last_index() &&
                        peer->progress.mode != ProgressMode::kSnapshot;
  if (!is_stuck || sender.stuck.IsOverAt(now_, unit_micros_)) sender.stuck = runtime::Episode(now_);
  sender.stuck.Add(now_, now_);
  if (sender.stuck.micros() > 2 * unit_micros_)
    Observe(TroubleKind::kSlowDisk, message.source, sender.stuck.from_micros, kNoNode,
            "or it was full: the member responded, but stored and recorded nothing");
}

void Diagnosis::TakeSent(NodeId dest) {
  if (!configuration_.IsMember(id_) || !configuration_.IsMember(dest)) return;
  runtime::Episode& unheard = unheard_.try_emplace({id_, dest}, now_).first->second;
  if (unheard.IsOverAt(now_, unit_micros_)) unheard = runtime::Episode(now_);
  unheard.Add(now_, now_);
  if (unheard.micros() < unit_micros_) return;
  const View& receiver = views_[dest];
  if (receiver.is_recorded) return Observe(TroubleKind::kLostLink, dest, unheard.from_micros, id_);
  // A receiver that others still hear has only lost this link.
  const bool is_alive = receiver.alive_micros > unheard.from_micros + unit_micros_ / 2;
  if (is_alive && now_ - receiver.alive_micros < unit_micros_)
    return Observe(TroubleKind::kLostLink, dest, unheard.from_micros, id_);
  if (now_ - receiver.alive_micros < 2 * unit_micros_) return;
  const int64_t from_micros = receiver.alive_micros != 0 ? receiver.alive_micros : unheard.from_micros;
  if (receiver.cannot_record) {
    return Observe(TroubleKind::kDiskError, dest, from_micros, kNoNode,
                   "or it stalled: the member ran, but neither responded nor recorded");
  }
  Observe(TroubleKind::kUnreachable, dest, from_micros, kNoNode, receiver.end);
}

void Diagnosis::Observe(TroubleKind kind, NodeId member, int64_t from_micros, NodeId peer, const std::string& detail) {
  const auto [at, is_new] = open_.try_emplace({kind, member, peer});
  Trouble& trouble = at->second;
  if (is_new || trouble.period.IsOverAt(from_micros, unit_micros_)) {
    Close(std::exchange(trouble, Trouble{.kind = kind, .member = member, .period = runtime::Episode(from_micros)}));
    if (peer != kNoNode) trouble.peers = {peer};
  }
  if (now_ - from_micros > trouble.period.worst_micros) trouble.worst_from_micros = from_micros;
  trouble.period.Add(from_micros, now_);
  if (trouble.detail.empty()) trouble.detail = detail;
}

void Diagnosis::ObserveStall(int64_t from_micros, int64_t until_micros) {
  if (until_micros - from_micros < unit_micros_ / 5) return;
  const auto [at, is_new] = open_.try_emplace({TroubleKind::kThrottled, id_, kNoNode});
  Trouble& trouble = at->second;
  if (is_new || trouble.period.IsOverAt(from_micros, unit_micros_)) {
    Close(std::exchange(
        trouble, Trouble{.kind = TroubleKind::kThrottled, .member = id_, .period = runtime::Episode(from_micros)}));
  }
  trouble.period.from_micros = std::min(trouble.period.from_micros, from_micros);
  trouble.period.Add(from_micros, until_micros);
}

int64_t Diagnosis::StalledUntil(NodeId id) const {
  const auto open = open_.find({TroubleKind::kThrottled, id, kNoNode});
  return open == open_.end() ? 0 : open->second.period.until_micros;
}

void Diagnosis::ObserveOnce(TroubleKind kind, int64_t from_micros, int64_t until_micros, std::string detail) {
  observed_.push_back(
      {.kind = kind, .member = id_, .period = runtime::Episode(from_micros), .detail = std::move(detail)});
  observed_.back().period.Add(from_micros, until_micros);
}

void Diagnosis::Close(Trouble trouble) {
  const runtime::Episode& period = trouble.period;
  if (trouble.kind != TroubleKind::kDiskError && !period.IsSignificant(unit_micros_)) return;
  // Heartbeats never cease, so a link that is slow shows it most of the time.
  if (trouble.kind == TroubleKind::kSlowLink && 2 * period.slow_micros < period.micros()) return;
  if (trouble.kind == TroubleKind::kSlowDisk && period.worst_micros > std::max(2 * unit_micros_, period.micros() / 2)) {
    trouble.kind = TroubleKind::kStalledDisk;
    // Where one sync accounts for the trouble, outliers before and after it do not prolong the stall.
    if (period.slow_micros - period.worst_micros < 2 * unit_micros_) {
      trouble.period.from_micros = trouble.worst_from_micros;
      trouble.period.until_micros = trouble.worst_from_micros + period.worst_micros;
    }
  }
  observed_.push_back(std::move(trouble));
}

void Diagnosis::QuoteLoss(Trouble& lost) const {
  const auto last = std::ranges::find_last_if(losses_, [&](const Loss& loss) {
    const auto [from, to] = loss.link;
    return (from == lost.member || to == lost.member) && lost.Involves(from) && lost.Involves(to) &&
           loss.micros >= lost.period.from_micros - unit_micros_ && loss.micros <= lost.period.until_micros;
  });
  if (last.empty()) return;
  absl::StrAppend(&lost.detail, lost.detail.empty() ? "" : "; ", "a connection failed: ", last.front().why);
}

void Diagnosis::Finish() {
  for (auto& [key, trouble] : std::exchange(open_, {})) Close(std::move(trouble));
  for (auto& [key, trouble] : std::exchange(refusals_, {})) Close(std::move(trouble));
  causes_ = FindCauses(std::move(observed_), unit_micros_);
  for (Trouble& cause : causes_) {
    const bool lasts = end_micros_ - cause.period.until_micros < unit_micros_ / 2;
    if (lasts && cause.detail.empty()) {
      cause.detail = "the recordings end there, so it may have gone on";
    } else if (lasts && !views_[cause.member].end.empty() && cause.detail == views_[cause.member].end) {
      cause.detail += "; the recordings end there, and only its log shows a start that failed";
    }
    if (cause.kind == TroubleKind::kLostLink) QuoteLoss(cause);
    if (cause.kind != TroubleKind::kStalledDisk && cause.kind != TroubleKind::kDiskError) continue;
    cause.has_cost_leadership = std::ranges::any_of(views_[cause.member].resignations, [&](int64_t micros) {
      return micros >= cause.period.from_micros - unit_micros_ && micros <= cause.period.until_micros;
    });
  }
}

}  // namespace lockstep::sim
