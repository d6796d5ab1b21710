#include "sim/member/checks/older_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/group/bootstrap/roster.h"
#include "runtime/storage/wal/record.h"
#include "runtime/storage/wal/replay.h"
#include "sim/member/command_line.h"
#include "sim/member/host.h"
#include "sim/member/process.h"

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

// Returns true if all members have just started, and too few have their newest files to go on without `member`.
bool MayPassCensus(const Context& context, const Host& member) {
  const Configuration& configuration = member.state()->configuration();
  NodeSet starting;
  NodeSet intact;
  for (const Supervisor* supervisor : context.supervisors) {
    const auto& peer = static_cast<const Host&>(*supervisor);
    if (peer.cluster() != member.cluster() || peer.state() == nullptr || peer.is_ready()) continue;
    starting.insert(peer.state()->id);
    if (!peer.is_forgetful() && !peer.mistakes().has_older_roster()) intact.insert(peer.state()->id);
  }
  return std::ranges::all_of(configuration.Members(), [&starting](NodeId id) { return starting.contains(id); }) &&
         configuration.QuorumValue([&intact](NodeId voter) -> uint64_t { return intact.contains(voter) ? 1 : 0; }) == 0;
}

}  // namespace

bool MayShortenLog(const Damage& damage, const runtime::MemoryDisk& disk) {
  // Damage to the last batch of a log looks like a torn write.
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
  if (MayPassCensus(context_, member)) return true;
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
