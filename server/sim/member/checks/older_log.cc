#include "server/sim/member/checks/older_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/group/bootstrap/roster.h"
#include "runtime/storage/wal/record.h"
#include "runtime/storage/wal/replay.h"
#include "server/sim/member/command_line.h"
#include "server/sim/member/host.h"
#include "server/sim/member/process.h"

namespace lockstep::sim::member {
namespace {

constexpr int64_t kOlderLogTimeouts = 8;

// An unused segment names no owner. In the place of a used one, it makes the log an older copy of itself.
bool IsUnusedSegment(const runtime::MemoryDisk& disk, const std::string& path) {
  if (!path.contains("/log/log-")) return false;
  const auto header = runtime::DecodeSegmentHeader(disk.Content(path).substr(0, runtime::kSegmentHeaderBytes));
  return !header.ok() || !path.ends_with(runtime::SegmentName(header->segment));
}

// Returns true if `peer` has stored that the node with the state `forgetful` once had more committed entries.
bool KnowsOfLoss(const Host& peer, const State& forgetful) {
  if (peer.command_line().is_old_release || !peer.disk().Exists(kRosterPath)) return false;
  const auto roster = runtime::roster::Decode(peer.disk().Content(kRosterPath));
  return roster.ok() && roster->Find(forgetful.id).heard.committed > forgetful.log.last_index();
}

}  // namespace

bool MayShortenLog(const Damage& damage, const runtime::MemoryDisk& disk) {
  // A flipped bit looks like a torn write if the crash has torn the next write after it had replaced the seal.
  if (damage.fault() == Fault::kOlderCopy || damage.fault() == Fault::kDamagedBlock)
    return Overlap(damage.path(), kLogPath);
  return damage.fault() == Fault::kForeignCopy && IsUnusedSegment(disk, damage.path());
}

OlderLog::OlderLog(Context& context, std::shared_ptr<runtime::MemoryDisk> newest)
    : context_(context),
      newest_(std::move(newest)),
      deadline_micros_(context.world.now + kOlderLogTimeouts * context.pace_micros()) {}

bool OlderLog::IsOver(const Host& member) {
  if (context_.world.now >= deadline_micros_) return true;
  const State* const state = member.state();
  if (state == nullptr) return false;
  // A member whose own roster knows of the loss must stop, whomever it meets.
  if (knowing_.contains(member.process()->id()) || KnowsOfLoss(member, *state)) {
    knowing_.insert(member.process()->id());
    return false;
  }
  // A sole voter elects itself without meeting anyone.
  if (state->configuration().voters.size() == 1) return true;
  for (const Supervisor* supervisor : context_.supervisors) {
    const auto& peer = static_cast<const Host&>(*supervisor);
    if (&peer == &member || peer.cluster() != member.cluster() || peer.state() == nullptr) continue;
    if (knowing_.insert(peer.process()->id()).second && !KnowsOfLoss(peer, *state)) return true;
  }
  return false;
}

}  // namespace lockstep::sim::member
