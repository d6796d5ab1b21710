#include "extras/groups/host/rival_watch.h"

#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "runtime/group/bootstrap/roster.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kForcedNotePrefix = "\1forced ";      // The group's id follows.
constexpr std::string_view kAncestryNotePrefix = "\1ancestry ";  // The group's id and its ancestry follow.
// A process that has just started asks with this note, so that its former members stop before they elect a leader.
constexpr std::string_view kStartedNote = "\1started";
// A rival that has been silent for this many rounds has stopped, or cannot be reached.
constexpr uint64_t kRivalSilenceRounds = 5;

}  // namespace

RivalWatch::RivalWatch(const ReplicaHost& host, const ReplicaTable& replicas)
    : host_(host), replicas_(replicas), timer_(host.environment.scheduler) {
  host_.transport.SetNoteReceiver(Topic::kAcknowledgedPositions, std::bind_front(&RivalWatch::OnNote, this));
  timer_.Set(0, [this] { Poll(); });
}

RivalWatch::~RivalWatch() { host_.transport.SetNoteReceiver(Topic::kAcknowledgedPositions, nullptr); }

absl::Status RivalWatch::Check(GroupId group) const {
  const auto rival = rivals_.find(group);
  if (rival == rivals_.end() || !IsSurvivor(group)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("split brain: the group was also restarted by force on process ",
                                                    rival->second.process.number,
                                                    ". Back up both copies, and then remove one"));
}

bool RivalWatch::IsSurvivor(GroupId group) const {
  const Replica* const replica = replicas_.Find(group);
  return replica != nullptr && replica->was_forced();
}

void RivalWatch::Poll() {
  timer_.Set(host_.options.replica.driver.election_timeout_micros, [this] { Poll(); });
  std::vector<NodeId> processes;
  for (const auto& [process, traffic] : host_.transport.peers().traffic()) {
    processes.push_back(process);
    if (round_ == 0 && replicas_.size() != 0)
      host_.transport.SendNote(Topic::kAcknowledgedPositions, process, kStartedNote);
  }
  ++round_;
  std::erase_if(rivals_, [this](const auto& rival) { return round_ > rival.second.round + kRivalSilenceRounds; });
  Announce(processes);
}

void RivalWatch::Announce(const std::vector<NodeId>& processes) const {
  const auto send = [&](const std::string& note) {
    for (const NodeId process : processes) host_.transport.SendNote(Topic::kAcknowledgedPositions, process, note);
  };
  for (const GroupId group : replicas_.groups()) {
    Replica* const replica = replicas_.Find(group);
    if (replica == nullptr) continue;
    Ancestry ancestry = ReadAncestry(host_.log, group);
    // A forced restart by release 0.3.0 has left only a large term and the new identity.
    if (ancestry.empty() && replica->group()->state().current_term >= kTermsPerEpoch)
      ancestry = {ReadGroupIdentity(host_.log, group)};
    if (!ancestry.empty() && (ancestry.front() & roster::kChosenByLeader) != 0) {
      send(absl::StrCat(std::string(kAncestryNotePrefix), group, " ", EncodeAncestry(ancestry)));
    }
    if (IsSurvivor(group)) send(absl::StrCat(std::string(kForcedNotePrefix), group));
  }
}

void RivalWatch::OnNote(NodeId process, std::string_view note) {
  if (note == kStartedNote) return Announce({process});
  const std::pair<std::string, std::string> fields =
      absl::StrSplit(std::string(note.substr(note.find(' ') + 1)), absl::MaxSplits(' ', 1));
  GroupId group = 0;
  Replica* const replica = absl::SimpleAtoi(fields.first, &group) ? replicas_.Find(group) : nullptr;
  if (replica == nullptr) return;
  if (note.starts_with(kForcedNotePrefix) && replica->was_forced()) rivals_[group] = {process, round_};
  if (note.starts_with(kAncestryNotePrefix) &&
      Supersedes(DecodeAncestry(fields.second), ReadGroupIdentity(host_.log, group))) {
    replica->OnSuperseded(process);
  }
}

}  // namespace lockstep::runtime
