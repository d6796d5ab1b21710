#include "sim/incident/leadership.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace lockstep::sim {
namespace {

namespace proto = traces::proto;

// A crash loses at most this many microseconds at the end of a recording: the records that were not written yet.
constexpr int64_t kLostTailMicros = 2'000'000;

// Returns the message that the step received, if it belongs to the node's current term and is not a vote request.
// Otherwise returns null.
const Message* ReceivedInTerm(const Happened& happened) {
  if (happened.moment.kind != RecordedEventKind::kStep) return nullptr;
  const auto* receive = std::get_if<input::Receive>(&happened.moment.input.event);
  if (receive == nullptr || receive->message.term != happened.state.current_term) return nullptr;
  return std::holds_alternative<RequestVote>(receive->message.body) ? nullptr : &receive->message;
}

bool Continues(const Happened& happened) {
  return happened.next == nullptr || happened.next->kind == RecordedEventKind::kStep ||
         happened.next->kind == RecordedEventKind::kNote;
}

bool IsNote(const RecordedEvent& recorded, proto::NoteKind kind) {
  return recorded.kind == RecordedEventKind::kNote && recorded.note.kind() == kind;
}

bool HandsOver(const EffectSink& effects) {
  return std::any_of(effects.begin(), effects.end(), [](const Effect& effect) {
    const auto* send = std::get_if<effect::Send>(&effect);
    return send != nullptr && std::holds_alternative<TimeoutNow>(send->message.body);
  });
}

}  // namespace

const char* ToString(OutageCause cause) {
  constexpr const char* kNames[] = {"unknown", "crashed",    "stopped",    "failed",
                                    "paused",  "handedOver", "noMajority", "deposed"};
  return kNames[static_cast<int>(cause)];
}

const Pause* Leadership::Take(const Happened& happened) {
  const RecordedEvent& recorded = happened.moment;
  const State& state = happened.state;
  const size_t known = outages_.size();
  View& view = views_[happened.member];
  view.id = state.id;
  now_ = std::max(now_, recorded.time_micros);
  if (recorded.election_timeout_micros > 0) timeout_micros_ = recorded.election_timeout_micros;
  has_gap_ = has_gap_ || (recorded.kind == RecordedEventKind::kLost && recorded.is_damage) ||
             (recorded.kind == RecordedEventKind::kResume && view.last_micros != 0);
  has_unknown_time_ = has_unknown_time_ || happened.ends_unknown_downtime;
  RecordAbsence(happened, view);
  if (recorded.kind == RecordedEventKind::kLost) return nullptr;

  const bool leads = state.role == Role::kLeader && recorded.kind != RecordedEventKind::kNote;
  bool follows = state.role == Role::kFollower && HearsLeader(happened);
  const View* leader_view = ViewOf(state.leader);
  const bool stands_in = follows && (leader_view == nullptr || !leader_view->is_recorded);
  if (stands_in && state.current_term == term_ && now_ - contact_micros_ > timeout_micros_) {
    // After a pause or a partition, a follower receives old messages, possibly from a leader that has since died.
    // They arrive in one burst, so the leader counts as alive only if messages keep arriving for half an election
    // timeout. The time at which the current series of messages began is kept in `answered_micros[leader]`, which is
    // otherwise unused for a follower.
    int64_t& first = view.answered_micros[state.leader];
    if (first <= contact_micros_ || now_ - first > timeout_micros_) first = now_;
    follows = now_ - first >= timeout_micros_ / 2;
    if (follows) Contact(first, /*is_from_leader=*/false);
  }
  if (happened.role_before == Role::kFollower && state.role != Role::kFollower) view.campaign_micros = now_;
  if (recorded.kind == RecordedEventKind::kStep && happened.role_before == Role::kLeader && !leads) {
    RecordLeader(state.id, happened.term_before, /*is_current=*/true);
    resigned_term_ = std::max(resigned_term_, happened.term_before);
  }
  if (leads || follows) {
    const NodeId leader = leads ? state.id : state.leader;
    // A message may be old, so it extends a reign only if the leader's own recording is missing.
    RecordLeader(leader, state.current_term, leads || stands_in);
    if (leads) TakeLeader(happened, view);
    if (state.current_term > term_ && state.log.TermAt(state.commit_index) == state.current_term) {
      Serve(leader, state.current_term);
    }
    if (state.current_term == term_ && (leads || stands_in)) configuration_ = state.configuration();
    if (stands_in && state.current_term == term_) Contact(now_, /*is_from_leader=*/false);
  }
  if (state.id == leader_) Suspect(happened);
  view.is_recorded = Continues(happened);
  return outages_.size() == known ? nullptr : &outages_.back();
}

const Pause* Leadership::Finish() {
  if (leader_ == kNoNode || now_ - contact_micros_ <= timeout_micros_) return nullptr;
  Close(kNoNode, 0, now_);
  return &outages_.back();
}

void Leadership::BeginNewCluster() {
  reign_of_.clear();
  term_ = resigned_term_ = 0;
}

void Leadership::RecordLeader(NodeId leader, Term term, bool is_current) {
  const auto [reign, is_new] = reign_of_.try_emplace(term, reigns_.size());
  if (is_new) reigns_.push_back({leader, term, now_, now_});
  if (is_current && term > resigned_term_ && term == reign_of_.rbegin()->first)
    reigns_[reign->second].until_micros = now_;
}

void Leadership::RecordAbsence(const Happened& happened, View& view) {
  const RecordedEvent& recorded = happened.moment;
  if (!view.absences.empty() && recorded.kind != RecordedEventKind::kLost) {
    view.absences.back().until_micros = std::min(view.absences.back().until_micros, now_);
  }
  std::erase_if(view.absences, [&](const Absence& absence) { return absence.until_micros < contact_micros_; });
  if (recorded.kind == RecordedEventKind::kLost) return;
  view.last_micros = now_;
  const bool goes_down =
      !Continues(happened) && !happened.ends_early && happened.next->kind != RecordedEventKind::kResume;
  if (happened.pause_micros > 0 || goes_down) view.absences.push_back({now_, INT64_MAX});

  // A member that takes part in a term which began long after its recording ended was not down, only unrecorded.
  const Message* message = ReceivedInTerm(happened);
  if (message == nullptr || !reign_of_.contains(message->term)) return;
  const int64_t term_micros = reigns_[reign_of_.at(message->term)].from_micros;
  for (auto& [member, sender] : views_) {
    if (sender.id != message->source || sender.is_recorded || term_micros <= sender.last_micros + kLostTailMicros)
      continue;
    std::erase_if(sender.absences, [](const Absence& absence) { return absence.until_micros == INT64_MAX; });
  }
}

void Leadership::TakeLeader(const Happened& happened, View& view) {
  const State& state = happened.state;
  if (happened.moment.kind == RecordedEventKind::kResume || happened.role_before != Role::kLeader)
    view.answered_micros.clear();
  if (happened.moment.kind == RecordedEventKind::kStep && happened.role_before != Role::kLeader) {
    view.elected_term = state.current_term;
    view.elected_micros = now_;
  }
  view.answered_micros[state.id] = now_;
  if (const Message* message = ReceivedInTerm(happened)) view.answered_micros[message->source] = now_;
  if (state.current_term != term_) return;
  const uint64_t majority_micros = state.log.configuration().configuration.QuorumValue(
      [&](NodeId id) { return static_cast<uint64_t>(view.answered_micros[id]); });
  Contact(std::min(now_, static_cast<int64_t>(std::min<uint64_t>(majority_micros, INT64_MAX))),
          /*is_from_leader=*/true);
}

// Records the first event that may have stopped the leader from serving, as the suspected cause of an outage. The
// suspicion is cleared if the leader later hears from a majority.
void Leadership::Suspect(const Happened& happened) {
  const RecordedEvent& recorded = happened.moment;
  const bool is_step = recorded.kind == RecordedEventKind::kStep;
  if (happened.role_before != Role::kLeader || happened.term_before != term_) return;
  OutageCause cause = OutageCause::kUnknown;
  if (IsNote(recorded, proto::NOTE_KIND_FAILED) || happened.state.halted) {
    cause = OutageCause::kFailed;
  } else if (IsNote(recorded, proto::NOTE_KIND_STOPPED)) {
    cause = OutageCause::kStopped;
  } else if (!Continues(happened) && !happened.ends_early && happened.next->kind != RecordedEventKind::kResume &&
             !(happened.next->kind == RecordedEventKind::kLost && happened.next->is_damage)) {
    cause = OutageCause::kCrashed;
  } else if (happened.pause_micros > 0) {
    cause = OutageCause::kPaused;
  } else if (is_step && HandsOver(happened.effects)) {
    cause = OutageCause::kHandedOver;
  } else if (now_ - contact_micros_ > timeout_micros_ / 2) {
    cause = OutageCause::kNoMajority;
  } else if (happened.state.role != Role::kLeader) {
    cause = happened.state.current_term > term_ ? OutageCause::kDeposed : OutageCause::kNoMajority;
  }
  if (cause_ != OutageCause::kUnknown || cause == OutageCause::kUnknown) return;
  cause_ = cause;
  cause_micros_ = now_;
}

void Leadership::Contact(int64_t micros, bool is_from_leader) {
  // A deposed leader may still receive delayed responses. They do not count as contact with a majority.
  if (micros <= contact_micros_ || reign_of_.rbegin()->first > term_) return;
  const bool is_gap_known = !has_gap_ && (is_from_leader || 2 * views_.size() > configuration_.voters.size());
  if (micros - contact_micros_ > timeout_micros_ && is_gap_known) Close(leader_, term_, micros);
  contact_micros_ = micros;
  has_gap_ = has_unknown_time_ = false;
  const int64_t grace_micros = !is_from_leader                      ? kLostTailMicros
                               : cause_ == OutageCause::kHandedOver ? timeout_micros_
                                                                    : 0;
  if (micros - cause_micros_ > grace_micros) cause_ = OutageCause::kUnknown;
}

void Leadership::Serve(NodeId leader, Term term) {
  if (leader_ != kNoNode) Close(leader, term, now_);
  leader_ = leader;
  term_ = term;
  contact_micros_ = now_;
  cause_ = OutageCause::kUnknown;
  has_gap_ = has_unknown_time_ = false;
}

void Leadership::Close(NodeId new_leader, Term term, int64_t micros) {
  Pause outage{leader_, new_leader, contact_micros_, contact_micros_, contact_micros_, micros, cause_};
  outage.is_length_unknown = has_unknown_time_;
  outage.is_upper_bound = !has_unknown_time_ && (has_gap_ || 2 * views_.size() <= configuration_.voters.size());
  if (const View* view = ViewOf(new_leader); view != nullptr && term != term_ && view->elected_term == term) {
    outage.has_election = true;
    outage.campaign_micros = std::clamp(view->campaign_micros, contact_micros_, micros);
    outage.elected_micros = std::clamp(view->elected_micros, outage.campaign_micros, micros);
  }
  for (const auto& [member, view] : views_) {
    if (!configuration_.IsVoter(view.id)) continue;
    int64_t away = 0;
    for (const Absence& absence : view.absences) {
      away +=
          std::max<int64_t>(0, std::min(absence.until_micros, micros) - std::max(absence.from_micros, contact_micros_));
    }
    if (2 * away > outage.micros()) outage.absent.push_back(view.id);
  }
  if (has_unknown_time_) outage.absent.clear();
  if (!longest_.has_value() || outage.micros() > longest_->micros()) longest_ = outage;
  outages_.push_back(std::move(outage));
}

const Leadership::View* Leadership::ViewOf(NodeId id) const {
  for (const auto& [member, view] : views_) {
    if (view.id == id) return &view;
  }
  return nullptr;
}

}  // namespace lockstep::sim
