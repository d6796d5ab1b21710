#include "runtime/multi/restart_fence.h"

#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kSupersededNote = "\1superseded";
constexpr uint64_t kLineageBits = UINT32_MAX;

}  // namespace

uint64_t ForcedIdentityOf(uint64_t former, uint64_t random) {
  // Snapshots are not tied to an identity with the bit kChosenByLeader, so those of the former group stay valid.
  const uint64_t identity = former == 0 ? random : former ^ ((random & ~kLineageBits) | (kLineageBits + 1));
  return identity | roster::kChosenByLeader;
}

void RestartFence::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  if (receive != nullptr && topic == Topic::kAcknowledgedPositions) {
    receive = [this, group, next = std::move(receive)](NodeId source, std::string_view note) {
      if (note == kSupersededNote) return superseded_(source);
      if (forced_identity_ == 0 || Passes(group, source, note)) next(source, note);
    };
  }
  inner_->SetNoteReceiver(group, topic, std::move(receive));
}

bool RestartFence::Passes(uint64_t group, NodeId source, std::string_view note) {
  if (note.size() < 2) return false;
  const absl::StatusOr<roster::Roster> theirs = roster::Decode(note.substr(1));
  // The handshake of an earlier release names no identity, so its sender may be a former member.
  if (!theirs.ok() || theirs->Find(source).identity.value == 0) return false;
  if (theirs->group == forced_identity_ || theirs->group == 0) return true;
  // Another group that merely has the same id must go on.
  if (((theirs->group ^ forced_identity_) & kLineageBits) == 0 || theirs->Find(self_).identity.value == disk_) {
    inner_->SendNote(group, Topic::kAcknowledgedPositions, source, kSupersededNote);
  }
  return false;
}

}  // namespace lockstep::runtime
