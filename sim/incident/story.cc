#include "sim/incident/story.h"

#include <algorithm>
#include <cstdlib>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "runtime/timing/recorded_notes.h"
#include "runtime/timing/service_summary.h"
#include "traces/convert.h"

namespace lockstep::sim {
namespace {

template <typename T>
const T* Body(const RecordedEvent& recorded) {
  const auto* receive = std::get_if<input::Receive>(&recorded.input.event);
  return receive == nullptr ? nullptr : std::get_if<T>(&receive->message.body);
}

template <typename T>
bool Is(const RecordedEvent& recorded) {
  return std::holds_alternative<T>(recorded.input.event);
}

const char* InWords(effect::Reason reason) {
  switch (reason) {
    case effect::Reason::kLeadershipLost:
      return "it no longer led";
    case effect::Reason::kTimedOut:
      return "the request timed out";
    case effect::Reason::kCancelled:
      return "the client cancelled";
    case effect::Reason::kStorageFailed:
      return "its disk failed";
    case effect::Reason::kHalted:
      return "it had stopped";
    default:
      return lockstep::ToString(reason);
  }
}

}  // namespace

std::string TimeText(int64_t micros) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E6S", absl::FromUnixMicros(micros), absl::UTCTimeZone());
}

std::string TimeOfDayText(int64_t micros) {
  return absl::FormatTime("%H:%M:%S", absl::FromUnixMicros(micros), absl::UTCTimeZone());
}

std::string Capitalized(std::string text) {
  if (!text.empty()) text[0] = absl::ascii_toupper(static_cast<unsigned char>(text[0]));
  return text;
}

std::string DurationText(int64_t micros) {
  if (micros < 1'000) return absl::StrCat(micros, " us");
  if (micros < 1'000'000) return absl::StrCat(micros / 1'000, " ms");
  if (micros >= 864'000'000'000) return absl::StrFormat("%.1f days", static_cast<double>(micros) / 8.64e10);
  if (micros >= 7'200'000'000) return absl::StrFormat("%.1f h", static_cast<double>(micros) / 3.6e9);
  return absl::StrFormat("%.2f s", static_cast<double>(micros) / 1e6);
}

std::string CauseText(const Pause& outage, const MemberNames& names) {
  constexpr const char* kWhat[] = {"is not recorded at that time",
                                   "crashed or was killed (its recording breaks off)",
                                   "was stopped",
                                   "failed",
                                   "was paused",
                                   "handed leadership over",
                                   "got no response from a majority",
                                   "learned of a later term"};
  std::string text =
      absl::StrCat("the leader, ", names.Of(outage.old_leader), ", ", kWhat[static_cast<int>(outage.cause)]);
  if (outage.absent.empty() || outage.absent == std::vector{outage.old_leader}) return text;
  text += "; down or paused for most of that time:";
  for (const NodeId id : outage.absent) absl::StrAppend(&text, id == outage.absent.front() ? " " : ", ", names.Of(id));
  return text;
}

std::string LengthText(const Pause& outage) {
  if (outage.is_length_unknown) return kUnknownTime;
  return (outage.is_upper_bound ? "at most " : "") + DurationText(outage.micros());
}

std::string LossText(const ForcedRestart& restart) {
  const std::string text =
      absl::StrCat("was forced to continue alone as a new cluster (--force-new-cluster), with its log up to ",
                   restart.last_index, ": ");
  const char* const split = "the former cluster STILL COMMITTED afterwards, and the new one lacks those entries";
  if (restart.lost_entries() == 0) {
    return text + (restart.is_split ? split : "these recordings show no committed entry that it lacks");
  }
  return absl::StrCat(text, "it LOST ", restart.lost_entries(), " entries that the former cluster had committed (",
                      restart.kept_index + 1, " to ", restart.committed_index, ")", restart.is_split ? "; " : "",
                      restart.is_split ? split : "");
}

void Story::AddLine(const char* kind, const std::string& words) { lines_.Add({now_, view_->id, kind, words}); }

void Story::OnMoment(const Happened& happened) {
  view_ = &views_[happened.member];
  if (happened.state.id != kNoNode) view_->id = happened.state.id;
  if (happened.moment.time_micros != 0) now_ = happened.moment.time_micros;
  lines_.Advance(now_, diagnosis_.unit_micros());
  ReportJumps();
  switch (happened.moment.kind) {
    case RecordedEventKind::kStep:
      RecordLeaderContact(happened);
      ReportStep(happened);
      break;
    case RecordedEventKind::kStart:
      ReportStart(happened);
      break;
    case RecordedEventKind::kResume:
      AddLine("resumed", absl::StrCat("is recorded from here on: ", ToString(happened.state.role), " of term ",
                                      happened.state.current_term, ", log up to ", happened.state.log.last_index()));
      break;
    case RecordedEventKind::kNote:
      ReportNote(happened.moment.note);
      break;
    case RecordedEventKind::kLost:
      AddLine("unknown", "gap in the recording: " + happened.moment.words);
      break;
    case RecordedEventKind::kEnd:
      break;
  }
  diagnosis_.Take(happened);
  lines_.Prolong(view_->id, diagnosis_.StalledUntil(view_->id));
  coverage_.Take(happened);
  impact_.Take(happened);
  if (const std::optional<ForcedRestart> restart = forced_.Take(happened)) ReportForced(*restart);
  if (!forced_.IsAbandoned(happened.moment.cluster)) {
    if (const Pause* outage = leadership_.Take(happened)) ReportOutage(*outage);
  } else if (happened.moment.kind == RecordedEventKind::kStep && happened.state.role == Role::kLeader &&
             happened.state.commit_index > happened.commit_before) {
    for (ForcedRestart& restart : forced_restarts_)
      restart.is_split |= restart.former_cluster == happened.moment.cluster;
    if (!std::exchange(has_reported_former_cluster_, true)) {
      AddLine("formerCluster", "STILL COMMITS in the former cluster: the new cluster will never have these entries");
    }
  }
  if (happened.pause_micros > 0) lines_.AddPause(view_->id, now_, happened.pause_micros, diagnosis_.unit_micros());
  if (happened.moment.kind == RecordedEventKind::kLost) return;
  if (happened.ends_early) AddLine("endsEarly", "keeps running, but its recording ends here");
  view_->last_micros = now_;
  view_->open_proposals = happened.state.leading.proposals.size();
}

void Story::OnEnd() {
  diagnosis_.Finish();
  if (const Pause* outage = leadership_.Finish()) ReportOutage(*outage);
  lines_.Advance(INT64_MAX / 2, diagnosis_.unit_micros());
}

void Story::ReportJumps() {
  const std::vector<ClockFinding>& clocks = background_->clocks;
  for (; told_clocks_ < clocks.size() && clocks[told_clocks_].from_micros <= now_; ++told_clocks_) {
    const ClockFinding& jump = clocks[told_clocks_];
    if (jump.kind != ClockFinding::Kind::kJump) continue;
    lines_.Add({jump.from_micros, jump.member, ToString(jump.kind),
                absl::StrCat("sees its clock jump ", jump.micros > 0 ? "forward" : "back", " by ",
                             jump.is_least ? "at least " : "", DurationText(std::abs(jump.micros)))});
  }
}

void Story::ReportOutage(const Pause& outage) {
  const bool has_ended = outage.new_leader != kNoNode;
  lines_.Add({outage.commit_micros, has_ended ? outage.new_leader : outage.old_leader, "outage",
              absl::StrCat(has_ended ? "serves, after " : "has no successor when the recordings end, after ",
                           LengthText(outage), " without a leader: ", CauseText(outage, names()))});
}

void Story::ReportForced(const ForcedRestart& restart) {
  forced_restarts_.push_back(restart);
  leadership_.BeginNewCluster();
  AddLine("forcedNewCluster", LossText(restart));
}

void Story::OnDifference(size_t member, const Difference& difference) {
  view_ = &views_[member];
  now_ = difference.time_micros;
  const std::string steps = difference.first_step == difference.last_step
                                ? absl::StrCat("step ", difference.last_step)
                                : absl::StrCat("one of the steps ", difference.first_step, "..", difference.last_step);
  AddLine("difference", absl::StrCat("DID SOMETHING ELSE than this program does, at ", steps, ": ", difference.words));
}

void Story::OnFinding(const Finding& finding) {
  lines_.Add({finding.time_micros, finding.node, "violation",
              absl::StrCat("VIOLATION of ", finding.property, " at step ", finding.step, ": ", finding.evidence)});
}

void Story::ReportStart(const Happened& happened) {
  const State& state = happened.state;
  std::string words =
      absl::StrCat("starts in term ", state.current_term, " with its log up to ", state.log.last_index());
  if (view_->last_micros != 0) {
    absl::StrAppend(&words, ", ",
                    happened.ends_unknown_downtime ? kUnknownTime : DurationText(now_ - view_->last_micros),
                    " after it was last recorded", happened.moment.is_whole ? "" : "; no clean shutdown was recorded");
    if (view_->open_proposals > 0 && !happened.moment.is_whole) {
      absl::StrAppend(&words, "; ", view_->open_proposals,
                      view_->open_proposals == 1 ? " write was pending, and its client does not know the outcome"
                                                 : " writes were pending, and their clients do not know the outcome");
      unknown_requests_ += view_->open_proposals;
    }
  }
  AddLine("started", words);
  const NodeId id = view_->id;
  *view_ = {};
  view_->id = id;
}

// Records when the member last heard from a leader.
void Story::RecordLeaderContact(const Happened& happened) {
  if (!HearsLeader(happened)) return;
  view_->heard = happened.state.leader;
  view_->heard_micros = now_;
}

void Story::ReportStep(const Happened& happened) {
  const State& state = happened.state;
  const Role before = happened.role_before;
  const bool campaigns = state.role == Role::kPreCandidate || state.role == Role::kCandidate;
  if (before == Role::kLeader && state.role != Role::kLeader) ReportDeposed(happened);
  if (campaigns && (before == Role::kFollower || before == Role::kLeader)) ReportCampaign(happened);
  if (state.role == Role::kLeader && (before != Role::kLeader || happened.term_before != state.current_term)) {
    if (before == Role::kFollower) view_->campaign_micros = now_;
    ReportElected(happened);
  }
  if (const auto* transfer = std::get_if<input::TransferLeadership>(&happened.moment.input.event)) {
    if (before == Role::kLeader) AddLine("transfer", "is asked to hand leadership over to " + Name(transfer->target));
  }
  ReportOutcomes(happened);
}

void Story::ReportCampaign(const Happened& happened) {
  view_->campaign_micros = now_;
  if (Body<TimeoutNow>(happened.moment) != nullptr) {
    return AddLine("campaign", "asks for votes, because the leader, " + Name(view_->heard) + ", told it to take over");
  }
  if (Body<RequestVote>(happened.moment) != nullptr) {
    return AddLine("campaign",
                   "asks for votes although it is a learner: a candidate needs its vote and has an older log");
  }
  if (view_->led_micros > view_->heard_micros) {
    return AddLine("campaign", absl::StrCat("asks for votes: it has heard of no leader since it stopped leading, ",
                                            DurationText(now_ - view_->led_micros), " ago"));
  }
  if (view_->heard_micros == 0)
    return AddLine("campaign", "asks for votes: it has not heard of a leader since it started");
  AddLine("campaign", absl::StrCat("asks for votes: no message from its leader, ", Name(view_->heard), ", for ",
                                   DurationText(now_ - view_->heard_micros)));
}

void Story::ReportElected(const Happened& happened) {
  const State& state = happened.state;
  AddLine("elected", absl::StrCat("leads from now on, in term ", state.current_term, "; its election took ",
                                  DurationText(now_ - view_->campaign_micros)));
}

void Story::ReportDeposed(const Happened& happened) {
  view_->led_micros = now_;
  const auto* receive = std::get_if<input::Receive>(&happened.moment.input.event);
  if (receive != nullptr && receive->message.term > happened.term_before) {
    return AddLine("deposed", absl::StrCat("no longer leads: ", Name(receive->message.source), " is in term ",
                                           receive->message.term));
  }
  if (Is<input::QuorumCheckTimeout>(happened.moment)) {
    return AddLine("deposed",
                   happened.state.storage.failing
                       ? "no longer leads: its disk stalled"
                       : "no longer leads: no majority responded for an election timeout, or none stored its entries");
  }
  AddLine("deposed", absl::StrCat("no longer leads: ", lockstep::ToString(happened.moment.input.event)));
}

void Story::ReportOutcomes(const Happened& happened) {
  std::map<effect::Reason, uint64_t> unknown;
  for (const Effect& effect : happened.effects) {
    if (const auto* outcome = std::get_if<effect::Outcome>(&effect)) {
      if (outcome->kind == effect::OutcomeKind::kUnknown) ++unknown[outcome->reason];
    } else if (const auto* send = std::get_if<effect::Send>(&effect)) {
      if (!std::holds_alternative<TimeoutNow>(send->message.body)) continue;
      AddLine("handOver", absl::StrCat("hands leadership over to ", Name(send->message.dest),
                                       happened.state.storage.failing ? ": its disk stalls or fails" : ""));
    } else if (const auto* changed = std::get_if<effect::ConfigurationChanged>(&effect)) {
      if (happened.state.role == Role::kLeader) {
        const Configuration& members = changed->configuration.configuration;
        std::string words = "changes the members to " + ToString(members);
        for (const auto& [id, name] : names().all()) {
          if (members.IsMember(id)) absl::StrAppend(&words, "; ", ToString(id), " is ", name);
        }
        AddLine("members", words);
      }
    } else if (std::holds_alternative<effect::Halt>(effect)) {
      AddLine("halted", "STOPS FOR GOOD: " + lockstep::ToString(effect));
    }
  }
  for (const auto& [reason, count] : unknown) {
    unknown_requests_ += count;
    AddLine("unknownRequests", absl::StrCat("tells ", count, count == 1 ? " client" : " clients",
                                            " that the outcome of a request is unknown: ", InWords(reason)));
  }
}

void Story::ReportNote(const traces::proto::Note& note) {
  const NodeId peer = traces::FromProto(note.peer());
  const std::string why = note.words().empty() ? "" : ": " + note.words();
  switch (note.kind()) {
    case traces::proto::NOTE_KIND_STARTED:
      return view_->losses.clear();  // The kStart event already reports the start.
    case traces::proto::NOTE_KIND_STOPPED:
      return AddLine("stopped", "is stopped");
    case traces::proto::NOTE_KIND_FAILED:
      return AddLine("failed", "STOPS FOR GOOD" + why);
    case traces::proto::NOTE_KIND_DISK_FAILED:
      return AddLine("diskFailed", "has a disk error" + why);
    case traces::proto::NOTE_KIND_DISK_WORKS:
      return AddLine("diskWorks", "can write to its disk again");
    case traces::proto::NOTE_KIND_CONNECTED:
      view_->losses.erase(peer);
      return AddLine("connected", "is connected to " + Name(peer));
    case traces::proto::NOTE_KIND_DISCONNECTED:
      if (view_->losses.try_emplace(peer, why).second)
        return AddLine("disconnected", "lost its connection to " + Name(peer) + why);
      if (std::exchange(view_->losses[peer], why) == why) return;
      return AddLine("disconnected", "cannot connect to " + Name(peer) + why);
    case traces::proto::NOTE_KIND_RECORDING_LOST:
      return AddLine("unknown", "was not recorded for a while before this" + why);
    default:
      if (runtime::ServiceSummary::FromText(note.words()).has_value() ||
          runtime::RefusalNote::FromText(note.words()).has_value() ||
          runtime::NameNote::FromText(note.words()).has_value() || note.words() == runtime::kStuckNote)
        return;
      if (const auto logged = runtime::LogNote::FromText(note.words()))
        return AddLine(logged->is_error ? "error" : "warning", note.words());
      AddLine("note", note.words());
  }
}

}  // namespace lockstep::sim
