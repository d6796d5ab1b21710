#include "extras/groups/objects/space_guard.h"

#include "extras/groups/host/transport/replica_id.h"
#include "extras/groups/objects/object_format.h"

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
  std::erase_if(host_.disk.full_until_micros,
                [now = host_.NowMicros()](const auto& peer) { return peer.second <= now; });
  if (store_.is_full() || announced_full_) Announce();
}

void SpaceGuard::OnPeerDisk(NodeId peer, bool is_full) {
  if (is_full) {
    host_.disk.full_until_micros[ProcessOf(peer)] =
        host_.NowMicros() + kAnnouncementTicks * host_.options.maintenance_micros;
  } else {
    host_.disk.full_until_micros.erase(ProcessOf(peer));
  }
}

NodeId SpaceGuard::FindFull() const {
  if (store_.is_full()) return self_;
  if (host_.disk.full_until_micros.empty()) return kNoNode;
  for (const NodeId voter : voters_()) {
    if (host_.disk.full_until_micros.contains(ProcessOf(voter))) return voter;
  }
  return kNoNode;
}

// Returns true if the requests in flight in all groups could take more than half of the reserve. The leaders on the
// other voters' processes write to this disk too, and are assumed to be as busy as this process.
bool SpaceGuard::WouldExhaustReserve() const {
  if (host_.options.free_bytes_min == 0 || host_.disk.request_bytes == nullptr) return false;
  return host_.disk.free_bytes < host_.options.free_bytes_min / 2 + host_.disk.request_bytes->used * voters_().size();
}

// Returns the command to log in place of `command`, or an empty string if it is admitted.
std::string SpaceGuard::FindRefusal(std::string_view command) const {
  const NodeId full = WouldExhaustReserve() ? self_ : FindFull();
  if (full != kNoNode && CarriesData(command)) return EncodeDiskFull(full.number);
  const uint64_t objects_max = host_.options.objects_max;
  if (objects_max == 0 || state_.objects().size() < objects_max) return "";
  const absl::StatusOr<ObjectRequest> request = DecodeRequest(InnerCommand(command));
  const bool creates = request.ok() && (request->kind == RequestKind::kPut || request->kind == RequestKind::kCommit) &&
                       state_.objects().Find(request->key) == nullptr;
  return creates ? EncodeGroupFull(self_.number, objects_max) : "";
}

std::string SpaceGuard::ProposedAt(int64_t millis, std::string_view command) const {
  const std::string refusal = FindRefusal(command);
  if (refusal.empty()) return inner_.timed()->ProposedAt(millis, command);
  const std::string session_header(command.substr(0, command.size() - InnerCommand(command).size()));
  return inner_.timed()->ProposedAt(millis, session_header + refusal);
}

}  // namespace lockstep::runtime::objects
