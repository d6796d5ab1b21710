#include "runtime/multi/rival_watch.h"

#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kForcedNotePrefix = "\1forced ";
// A rival that has been silent for this many rounds has stopped, or cannot be reached.
constexpr uint64_t kRivalSilenceRounds = 5;

}  // namespace

RivalWatch::RivalWatch(const ReplicaHost& host, const ReplicaTable& replicas)
    : host_(host), replicas_(replicas), timer_(host.environment.scheduler) {
  host_.transport.SetNoteReceiver(Topic::kAcknowledgedPositions, std::bind_front(&RivalWatch::OnNote, this));
  Announce();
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

void RivalWatch::Announce() {
  timer_.Set(host_.options.replica.driver.election_timeout_micros, [this] { Announce(); });
  ++round_;
  std::erase_if(rivals_, [this](const auto& rival) { return round_ > rival.second.round + kRivalSilenceRounds; });
  for (const GroupId group : replicas_.groups()) {
    if (!IsSurvivor(group)) continue;
    const std::string note = absl::StrCat(std::string(kForcedNotePrefix), group);
    for (const auto& [process, traffic] : host_.transport.peers().traffic()) {
      host_.transport.SendNote(Topic::kAcknowledgedPositions, process, note);
    }
  }
}

void RivalWatch::OnNote(NodeId process, std::string_view note) {
  GroupId group = 0;
  if (!note.starts_with(kForcedNotePrefix)) return;
  if (absl::SimpleAtoi(std::string(note.substr(kForcedNotePrefix.size())), &group) && IsSurvivor(group)) {
    rivals_[group] = {process, round_};
  }
}

}  // namespace lockstep::runtime
