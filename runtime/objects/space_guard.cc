#include "runtime/objects/space_guard.h"

#include "runtime/objects/object_format.h"

namespace lockstep::runtime::objects {
namespace {

// A peer's report that its disk is full stays valid for this many maintenance intervals.
constexpr int64_t kAnnouncementTicks = 5;

}  // namespace

// Notifies the peers if this replica's disk has become full or has room again, and then applies the commands. The
// check is made here because storing these commands' data may just have filled the disk.
void SpaceGuard::Apply(std::span<const Command> commands, std::vector<std::string>& replies) {
  if (store_.is_full() != announced_full_) Announce();
  inner_.Apply(commands, replies);
}

size_t SpaceGuard::ApplySome(std::span<const Command> commands, std::vector<std::string>& replies) {
  Apply(commands, replies);
  return commands.size();
}

void SpaceGuard::Announce() {
  announced_full_ = store_.is_full();
  for (const NodeId voter : voters_()) {
    if (voter != self_) exchange_.Signal(voter, announced_full_ ? NoteKind::kDiskFull : NoteKind::kDiskHasRoom);
  }
}

void SpaceGuard::Tick() {
  std::erase_if(full_until_micros_, [now = host_.NowMicros()](const auto& peer) { return peer.second <= now; });
  if (!store_.is_full() && !announced_full_) return;
  Announce();
  if (std::exchange(is_measuring_, true)) return;
  host_.writer.RunInBackground(
      [&store = store_] {
        store.MeasureSpace();
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this](const absl::Status&) {
        is_measuring_ = false;
        if (store_.is_full() != announced_full_) Announce();
      }));
}

void SpaceGuard::OnPeerDisk(NodeId peer, bool is_full) {
  if (is_full) {
    full_until_micros_[peer] = host_.NowMicros() + kAnnouncementTicks * host_.options.maintenance_micros;
  } else {
    full_until_micros_.erase(peer);
  }
}

NodeId SpaceGuard::FindFull() const {
  if (store_.is_full()) return self_;
  for (const auto& [peer, until_micros] : full_until_micros_) {
    if (voters_().contains(peer)) return peer;
  }
  return kNoNode;
}

std::string SpaceGuard::ProposedAt(int64_t millis, std::string_view command) const {
  const NodeId full = FindFull();
  if (full == kNoNode || !CarriesData(command)) return inner_.timed()->ProposedAt(millis, command);
  const std::string session_header(command.substr(0, command.size() - InnerCommand(command).size()));
  return inner_.timed()->ProposedAt(millis, session_header + EncodeDiskFull(full.number));
}

}  // namespace lockstep::runtime::objects
