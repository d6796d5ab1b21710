#include "runtime/multi/restart_fence.h"

#include <string>

#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime {
namespace {

constexpr std::string_view kSupersededNote = "\1superseded";
constexpr std::string_view kAncestryPrefix = "\1ancestry ";

// Removes the line with the sender's ancestry from `note`, if there is one.
Ancestry TakeAncestry(std::string_view& note) {
  const size_t end = note.find('\n');
  if (!note.starts_with(kAncestryPrefix) || end == std::string_view::npos) return {};
  Ancestry ancestry = DecodeAncestry(note.substr(kAncestryPrefix.size(), end - kAncestryPrefix.size()));
  if (!ancestry.empty()) note.remove_prefix(end + 1);
  return ancestry;
}

}  // namespace

void RestartFence::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  if (topic == Topic::kAcknowledgedPositions) {
    receive_ = receive;
    if (receive != nullptr) receive = std::bind_front(&RestartFence::OnHandshake, this, group);
  }
  inner_->SetNoteReceiver(group, topic, std::move(receive));
}

void RestartFence::SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) {
  if (topic != Topic::kAcknowledgedPositions || ancestry_.empty()) return inner_->SendNote(group, topic, dest, bytes);
  inner_->SendNote(group, topic, dest, (std::string(kAncestryPrefix) + EncodeAncestry(ancestry_) + "\n").append(bytes));
}

void RestartFence::OnHandshake(uint64_t group, NodeId source, std::string_view note) {
  if (note == kSupersededNote) return host_.superseded(source);
  if (is_adopting_) return;
  if (const Ancestry theirs = TakeAncestry(note); !theirs.empty()) {
    if (theirs == ancestry_) return receive_(source, note);
    const uint64_t own = host_.group_identity();
    if (own == 0) return Adopt(theirs, source, note);
    if (Supersedes(theirs, own)) return host_.superseded(source);
  }
  if (Passes(group, source, note)) receive_(source, note);
}

// After an error, the sender repeats its handshake.
void RestartFence::Adopt(const Ancestry& ancestry, NodeId source, std::string_view note) {
  is_adopting_ = true;
  host_.save(ancestry, [this, ancestry, source, note = std::string(note)](const absl::Status& status) {
    is_adopting_ = false;
    if (!status.ok()) return;
    ancestry_ = ancestry;
    if (receive_ != nullptr) receive_(source, note);
  });
}

// Decides on a handshake that does not show this replica's ancestry.
bool RestartFence::Passes(uint64_t group, NodeId source, std::string_view note) {
  if (host_.forced_identity == 0 && ancestry_.empty()) return true;
  if (note.size() < 2) return false;
  const absl::StatusOr<roster::Roster> theirs = roster::Decode(note.substr(1));
  // The handshake of an earlier release names no identity, so its sender may be a former member.
  if (!theirs.ok() || theirs->Find(source).identity.value == 0) return false;
  // The forced restarts of an earlier release have recorded no ancestry.
  if (theirs->group == host_.forced_identity || theirs->group == 0) return ancestry_.empty();
  // The roster refuses a stranger, and says why.
  if (host_.forced_identity == 0) return !Supersedes(ancestry_, theirs->group);
  // Another group that merely has the same id must go on.
  if (AreRelated(theirs->group, host_.forced_identity) || theirs->Find(host_.self).identity.value == host_.disk) {
    inner_->SendNote(group, Topic::kAcknowledgedPositions, source, kSupersededNote);
  }
  return false;
}

}  // namespace lockstep::runtime
