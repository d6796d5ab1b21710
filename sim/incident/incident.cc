#include "sim/incident/incident.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spec/properties/registry.h"

namespace lockstep::sim {

namespace {

// Returns the time between the events `recorded` and `next` if the member must have been paused in between, and
// otherwise 0. A running member records events at bounded intervals: a leader has a heartbeat timer, and any other
// voter times out within two election timeouts.
int64_t PauseAfter(const RecordedEvent& recorded, const State& state, const RecordedEvent& next) {
  const auto is_running = [](const RecordedEvent& m) {
    return m.kind == RecordedEventKind::kStep || m.kind == RecordedEventKind::kNote;
  };
  if (!is_running(recorded) || !is_running(next) || state.halted ||
      !state.log.configuration().configuration.IsVoter(state.id)) {
    return 0;
  }
  const int64_t limit = recorded.election_timeout_micros * (state.role == Role::kLeader ? 2 : 5) / 2;
  const int64_t silence = next.time_micros - recorded.time_micros;
  const bool has_failed =
      recorded.kind == RecordedEventKind::kNote && recorded.note.kind() == traces::proto::NOTE_KIND_FAILED;
  return limit > 0 && silence > limit && !has_failed ? silence : 0;
}

}  // namespace

bool HearsLeader(const Happened& happened) {
  const auto* receive = std::get_if<input::Receive>(&happened.moment.input.event);
  if (happened.moment.kind != RecordedEventKind::kStep || receive == nullptr) return false;
  const Message& message = receive->message;
  return message.source == happened.state.leader && message.term == happened.state.current_term &&
         (std::holds_alternative<AppendEntries>(message.body) || std::holds_alternative<Heartbeat>(message.body) ||
          std::holds_alternative<InstallSnapshot>(message.body));
}

absl::StatusOr<std::vector<Member>> OpenInCommonTime(const std::vector<traces::MemberRecording>& recordings,
                                                     const std::shared_ptr<const Background>& background) {
  std::vector<Member> members;
  for (const traces::MemberRecording& recording : recordings) {
    absl::StatusOr<Member> member =
        Member::OpenMerged(recording, [background, at = members.size()](size_t stint, int64_t own_micros) {
          return background->TimeOf(at, stint, own_micros);
        });
    if (!member.ok()) return member.status();
    members.push_back(*std::move(member));
  }
  return members;
}

absl::StatusOr<Incident> Incident::Open(const std::vector<std::string>& paths) {
  absl::StatusOr<std::vector<traces::MemberRecording>> recordings = traces::MergeRecordings(paths);
  if (!recordings.ok()) return recordings.status();
  return OpenAligned(*recordings, std::make_shared<const Background>(*recordings));
}

absl::StatusOr<Incident> Incident::OpenAligned(const std::vector<traces::MemberRecording>& recordings,
                                               const std::shared_ptr<const Background>& background) {
  absl::StatusOr<std::vector<Member>> members = OpenInCommonTime(recordings, background);
  if (!members.ok()) return members.status();
  Incident incident(*std::move(members));
  incident.recordings_ = recordings;
  incident.background_ = background;
  return incident;
}

IncidentTotals Incident::Run(IncidentObserver& observer) {
  observer_ = &observer;
  totals_ = {};
  observer.OnBegin(background_);
  // A member that ran ahead of the others for longer would seem to be cut off from them.
  constexpr int64_t kErrorMicros = 100'000;
  Order order(*members_, kErrorMicros);
  while (const std::optional<size_t> at = order.Next()) {
    Member& member = (*members_)[*at];
    const State& state = member.state();
    const RecordedEvent& recorded = member.taken();
    Happened happened{*at, recorded, state, member.effects(), state.role, state.current_term, state.commit_index};
    const std::optional<Difference> difference = member.Take();
    if (difference.has_value()) {
      ++totals_.differences;
      observer.OnDifference(*at, *difference);
    }
    const bool begins = recorded.kind == RecordedEventKind::kStart || recorded.kind == RecordedEventKind::kResume;
    if (begins) {
      Begin(*at, recorded);
    } else if (recorded.kind == RecordedEventKind::kStep && !difference.has_value()) {
      ++totals_.steps;
      order.Sent(*at);
      Check(*at, recorded);
    } else if (recorded.kind == RecordedEventKind::kLost && recorded.is_damage) {
      totals_.is_damaged = true;
    }
    happened.next = &member.next();
    happened.ends_unknown_downtime =
        recorded.kind == RecordedEventKind::kStart && background_->FollowsUnknownTime(*at, recorded.stint);
    // The steps after a difference are skipped, which is no silence of the member.
    happened.pause_micros = member.is_lost() ? 0 : PauseAfter(recorded, state, member.next());
    happened.ends_early = std::ranges::any_of(background_->early_ends, [&](const EarlyEnd& end) {
      const RecordedEventKind next = member.next().kind;
      return end.member == *at && recorded.time_micros >= end.end_micros &&
             (next == RecordedEventKind::kEnd || next == RecordedEventKind::kLost);
    });
    observer.OnMoment(happened);
  }
  observer.OnEnd();
  totals_.unexplained_messages = order.unexplained();
  return totals_;
}

void Incident::Begin(size_t at, const RecordedEvent& recorded) {
  const State& state = (*members_)[at].state();
  Checks& checks = checks_[at];
  checks.commit_index = state.commit_index;
  const bool is_known = checks.laws.has_value() && checks.id == state.id && checks.cluster == recorded.cluster;
  checks.cluster = recorded.cluster;
  checks.id = state.id;
  if (recorded.kind == RecordedEventKind::kStart && is_known) {
    const auto violation = checks.laws->Restarted(state, recorded.is_whole);
    if (violation.has_value()) {
      Report(*violation, at, recorded.time_micros);
      checks.laws.emplace(state);
    }
  } else {
    checks.laws.emplace(state);
  }
  checks.refinement.emplace();
  if (recorded.kind == RecordedEventKind::kStart) {
    const auto mismatch = checks.refinement->Start(state);
    if (mismatch.has_value()) Report({"Refinement", state.id, 0, recorded.time_micros, ToString(*mismatch)});
  }
  checks.refinement->Begin(state);
  const auto contradiction = facts_[checks.cluster].Began(state);
  if (contradiction.has_value()) Report(*contradiction, at, recorded.time_micros);
}

void Incident::Check(size_t at, const RecordedEvent& recorded) {
  const Member& member = (*members_)[at];
  const State& state = member.state();
  Checks& checks = checks_[at];
  const auto violation = checks.laws->Stepped(member.step(), recorded.input, member.effects(), state);
  if (violation.has_value()) {
    Report(*violation, at, recorded.time_micros);
    checks.laws.emplace(state);
  }
  const auto mismatch = checks.refinement->Step(recorded.input, member.effects(), state);
  if (mismatch.has_value()) {
    Report({"Refinement", state.id, member.step(), recorded.time_micros, ToString(*mismatch)});
    checks.refinement->Begin(state);
  }
  const auto contradiction = facts_[checks.cluster].Stepped(member.step(), recorded.input, state, checks.commit_index);
  if (contradiction.has_value()) Report(*contradiction, at, recorded.time_micros);
  checks.commit_index = state.commit_index;
}

void Incident::Report(const spec::Violation& violation, size_t at, int64_t time_micros) {
  Report({Name(violation.property), violation.node, (*members_)[at].step(), time_micros, violation.evidence});
}

void Incident::Report(Finding finding) {
  ++totals_.findings;
  observer_->OnFinding(finding);
}

}  // namespace lockstep::sim
