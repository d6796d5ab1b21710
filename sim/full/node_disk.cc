// This file has the faults of a StackNode's whole disk: power loss, replacement, stalls and a start with a wrong
// identity.
#include <vector>

#include "runtime/storage/wal/replay.h"
#include "sim/full/disk_damage.h"
#include "sim/full/node.h"

namespace lockstep::sim {

// Simulates a power loss together with the crash. Any part of the unsynced data may survive.
void StackNode::LosePower() {
  if (!world_.Strikes(Fault::kLoseUnsynced)) return;
  const bool torn = world_.Strikes(Fault::kTornWrite);
  if (torn) TearBesideVote();
  LoseUnsynced(world_, id_, disk_, torn);
}

// A node must not lose its stored term while keeping log entries of that term. Writes that contain both the term
// and entries are small and rare, so half of the crashes that interrupt such a write tear it exactly between the two.
void StackNode::TearBesideVote() {
  const std::vector<Cut> cuts = CutsBesideVote(disk_, identity_);
  if (cuts.empty() || world_.choices.Below(2) == 0) return;
  const Cut& cut = cuts[world_.choices.Below(cuts.size())];
  disk_.Tear(cut.path, cut.offset);
  world_.Inject(Fault::kTornWrite, FaultPhase::kOnce, id_);
}

void StackNode::Wipe() {
  if (runs()) Crash();
  disk_ = runtime::MemoryDisk();
  ++id_.incarnation;
  identity_.node = id_;
  intact_ = true;
  must_refuse_ = refused_ = formed_ = has_stopped_as_diverged_ = false;
  durable_log_ = Log();
  durable_log_at_.reset();
  ++world_.counters.transitions[static_cast<size_t>(Transition::kRejoined)];
}

void StackNode::LoseDisk(bool refused_next) {
  intact_ = false;
  must_refuse_ = must_refuse_ || refused_next;
}

void StackNode::EmptyDisk() {
  disk_ = runtime::MemoryDisk();
  intact_ = formed_ = false;
  durable_log_ = Log({}, {0, *founding_});
  durable_log_at_.reset();
}

// Simulates an operator who starts the node on the files of another node, or of another incarnation. The start must be
// refused, and must leave the files intact.
absl::Status StackNode::TryWrongName() {
  if (life_ == 1 || !disk_.Exists("identity") || !world_.Strikes(Fault::kWrongName)) return absl::OkStatus();
  world_.Inject(Fault::kWrongName, FaultPhase::kOnce, id_);
  runtime::DataDirectoryOptions wrong;
  wrong.identity = identity_;
  wrong.segment_bytes = world_.scenario.segment_bytes;
  switch (world_.choices.Below(3)) {
    case 0:
      ++wrong.identity.node.incarnation;
      break;
    case 1:
      ++wrong.identity.node.number;
      break;
    default:
      ++wrong.identity.cluster;
      break;
  }
  runtime::MemoryFiles files(disk_, lanes_[static_cast<size_t>(Lane::kDisk)], faults_);
  if (runtime::OpenDataDirectory(files, entropy_, wrong).ok()) {
    world_.Fail("ForeignFilesRefusedProp", id_, "started on the files of another node or cluster");
  }
  return absl::OkStatus();
}

void StackNode::StallDisk(int64_t until) {
  // The last phase of a run, which checks that the cluster makes progress, may disable a server by stalling its
  // disk permanently. In runs that inject state machine stalls, that server's state machine is stalled instead.
  if (until == DiskStall::kForGood && stalls_machines()) return StallMachine(until);
  faults_.StallDiskUntil(until);
  stall_.Begin(until);
}

void StackNode::FillDisk(int64_t until) {
  faults_.FillDiskUntil(until);
  world_.Inject(Fault::kDiskFull, FaultPhase::kOnce, id_, kNoNode, until - world_.now);
}

const Log& StackNode::durable_log() const {
  if (durable_log_at_ == disk_.durable_changes()) return durable_log_;
  durable_log_at_ = disk_.durable_changes();
  runtime::MemoryDisk durable = disk_.Durable();
  runtime::DiskFaults none;
  LaneScheduler nowhere(world_, number_, Lane::kDisk, clock_, life_);
  runtime::MemoryFiles files(durable, nowhere, none);
  const auto replayed = runtime::ReplayLog(files, "log", identity_);
  if (replayed.ok()) durable_log_ = replayed->index.ToStoredLog().log;
  return durable_log_;
}

}  // namespace lockstep::sim
