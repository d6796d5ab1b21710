#include "tests/raft/proof/recording_steps.h"

#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/incident/incident.h"
#include "sim/incident/member.h"
#include "sim/incident/order.h"
#include "tests/raft/proof/step_writer.h"

namespace lockstep::proof {
namespace {

using sim::RecordedEventKind;

// Returns the initial Raft state of each start or restart of the member in its recording, oldest first.
absl::StatusOr<std::deque<State>> ReadStarts(const std::string& path) {
  absl::StatusOr<sim::Member> member = sim::Member::Open(path);
  if (!member.ok()) return member.status();
  std::deque<State> starts;
  while (member->next().kind != RecordedEventKind::kEnd) {
    member->Take();
    if (member->taken().kind == RecordedEventKind::kStart) starts.push_back(member->state());
  }
  return starts;
}

absl::StatusOr<std::vector<sim::Member>> OpenMembers(const std::vector<std::string>& paths) {
  std::vector<traces::MemberRecording> recordings;
  for (const std::string& path : paths) {
    absl::StatusOr<traces::MemberRecording> recording = sim::RecordingAt(path);
    if (!recording.ok()) return recording.status();
    recordings.push_back(*std::move(recording));
  }
  absl::StatusOr<std::vector<sim::Member>> members =
      sim::OpenInCommonTime(recordings, std::make_shared<const sim::Background>(recordings));
  if (!members.ok()) return members.status();
  for (size_t at = 0; at < paths.size(); ++at) {
    const std::string& path = paths[at];
    const auto& identity = (*members)[at].header().recording();
    for (const sim::Member& other : std::span(*members).first(at)) {
      const auto& known = other.header().recording();
      if (known.cluster() != identity.cluster() || known.group() != identity.group()) {
        return absl::InvalidArgumentError(absl::StrCat(path, " and ", other.path(), " belong to different clusters"));
      }
      if (known.node().number() == identity.node().number() &&
          known.node().incarnation() == identity.node().incarnation()) {
        return absl::InvalidArgumentError(
            absl::StrCat(path, " and ", other.path(), " belong to the same node: give one recording for each node"));
      }
    }
  }
  return members;
}

// Replays the recordings of `members` and writes their steps to `writer`, followed by an end record. It stops early if
// a step cannot be reproduced, or if a recording lacks the member's earlier steps. `starts` holds, for each member, the
// initial states of its remaining restarts.
void Replay(std::vector<sim::Member>& members, std::vector<std::deque<State>> starts, StepWriter& writer) {
  sim::Order order(members, sim::Order::kRoughMicros);
  std::vector<bool> is_running(members.size());
  while (const std::optional<size_t> at = order.Next()) {
    sim::Member& member = members[*at];
    std::deque<State>& coming = starts[*at];
    if (const std::optional<sim::Difference> difference = member.Take()) {
      return writer.EndStopped(absl::StrCat("this build does not reproduce step ", difference->last_step, " of ",
                                            member.path(), ": ", difference->words));
    }
    const sim::RecordedEvent& recorded = member.taken();
    if (recorded.kind == RecordedEventKind::kResume) {
      return writer.EndOutside(absl::StrCat(member.path(), " lacks the steps before step ", member.step() + 1,
                                            " of a running member; the checker needs all steps from the first start"));
    }
    if (recorded.kind == RecordedEventKind::kStart) {
      writer.Start(member.state());
      if (!coming.empty()) coming.pop_front();
      is_running[*at] = true;
    } else if (recorded.kind == RecordedEventKind::kStep) {
      order.Sent(*at);
      writer.Step(member.step(), recorded.input, member.effects(), member.state());
    }

    // A member writes its recording in the background, so a killed member leaves its last steps unrecorded.
    const sim::RecordedEvent& next = member.next();
    if (!is_running[*at] || next.kind == RecordedEventKind::kStep || next.kind == RecordedEventKind::kNote) continue;
    is_running[*at] = false;
    if (next.kind == RecordedEventKind::kStart && next.is_whole) continue;
    writer.Gap(member.id(), !coming.empty() && coming.front().id == member.id() ? &coming.front() : nullptr);
  }
  writer.End();
}

}  // namespace

absl::Status WriteRecordings(const std::vector<std::string>& paths, std::FILE* out) {
  absl::StatusOr<std::vector<sim::Member>> members = OpenMembers(paths);
  if (!members.ok()) return members.status();
  std::vector<std::deque<State>> starts;
  for (const std::string& path : paths) {
    absl::StatusOr<std::deque<State>> of_member = ReadStarts(path);
    if (!of_member.ok()) return of_member.status();
    starts.push_back(*std::move(of_member));
  }
  StepWriter writer(out, absl::StrJoin(paths, " "), /*may_have_gaps=*/true);
  Replay(*members, std::move(starts), writer);
  return absl::OkStatus();
}

}  // namespace lockstep::proof
