#include "extras/groups/sim/process_checker.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/host/component_options.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/shared_log/shared_log.h"
#include "extras/groups/sim/machines.h"
#include "runtime/group/read_only_files.h"
#include "runtime/memory/memory_clock.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

// OnSnapshotChunk fails the run if it sees this many suspected violations ("rounds") of the limit on concurrent
// snapshot transfers within half of CatchUpOptions::stall_micros. Fewer are tolerated, because a chunk may still be
// in flight when its group's transfer is suspended.
constexpr size_t kRoundsMax = 4;

bool ContainsEntry(std::string_view bytes, const runtime::DataReference& entry) {
  for (size_t at = 0; at + entry.bytes <= bytes.size(); ++at) {
    if (Crc32c(bytes.substr(at, entry.bytes)) == entry.crc32c) return true;
  }
  return false;
}

}  // namespace

absl::Status CheckStoredChunks(const Context& context, const runtime::MemoryDisk& disk, GroupId group, NodeId replica,
                               const runtime::objects::ObjectReplica& objects) {
  const std::string directory = DirectoryOfReplica(context.tuning, runtime::DiskRole::kData, group, replica);
  std::string stored;
  for (const std::string& path : FilesAt(disk, directory)) stored += disk.Content(path);
  for (uint32_t key = 0; key < context.world.scenario.keys; ++key) {
    for (const auto& entry : EntriesOf(objects, KeyName(key)).value_or(std::vector<runtime::DataReference>())) {
      if (ContainsEntry(stored, entry)) continue;
      return absl::DataLossError(absl::StrCat("no pack has an intact copy of entry ", entry.position.index));
    }
  }
  return absl::OkStatus();
}

runtime::objects::ObjectReplica* FindObjects(runtime::GroupSet& groups, GroupId group) {
  runtime::ReplicaMachine* const machine = groups.FindMachine(group);
  return machine == nullptr ? nullptr : static_cast<CheckedMachine*>(machine)->objects();
}

void ProcessChecker::CheckStart(runtime::GroupSet& groups) {
  log_ = groups.log().stats();
  if (log_.torn_bytes > 0) context_.Reach(Goal::kTornLogRecovered);
  if (process_.server() == context_.rolled_back_server) return;
  for (const auto& [id, group] : context_.groups) {
    const std::optional<runtime::ReplicaStatus> status = groups.status(id);
    for (const auto& [replica, record] : group.replicas) {
      const bool must_exist = record.has_started && !record.may_go && !group.is_destroyed;
      if (!must_exist || runtime::ProcessOf(replica) != groups.options().id) continue;
      if (status.has_value() && status->id == replica) continue;
      context_.Fail("Durability", group, replica, "the process has started without this replica");
    }
  }
}

void ProcessChecker::OnStep(GroupRecord& group, NodeId replica, const Input& input, const EffectSink& effects) {
  stepped_.insert(group.id);
  constexpr uint64_t kWritesPerAudit = 64;
  if (std::holds_alternative<input::WriteDone>(input.event) && context_.world.step % kWritesPerAudit == 0)
    audited_.insert(group.id);
  for (const Effect& effect : effects) {
    if (std::holds_alternative<effect::StoreSnapshotChunk>(effect)) OnSnapshotChunk(group, replica);
  }
  if (const auto* installed = std::get_if<input::SnapshotInstalled>(&input.event)) {
    // When one group's snapshot transfer ends, another group's transfer starts. OnSnapshotChunk may mistake the two for
    // concurrent transfers, so discard the latest suspected violation that it has recorded.
    if (!round_ends_.empty()) round_ends_.pop_back();
    if (!installed->ok) return;
    context_.Reach(Goal::kSnapshotInstalled);
    audited_.insert(group.id);
    installed_.insert(group.id);
  }
}

// Checks the limit on concurrent snapshot transfers, without relying on the transport's own count. It collects the
// groups that store snapshot chunks. When there are more of them than the limit, it records a suspected violation
// (a "round") and starts collecting again. Sequential transfers cause few rounds and concurrent ones cause many, so
// the run fails if kRoundsMax rounds occur within half of `stall_micros`.
void ProcessChecker::OnSnapshotChunk(GroupRecord& group, NodeId replica) {
  const runtime::CatchUpOptions& limits = context_.tuning.process.catch_up;
  const int64_t now = context_.world.now;
  round_.insert(group.id);
  if (round_.size() <= limits.groups_max) return;
  round_.clear();
  round_ends_.push_back(now);
  std::erase_if(round_ends_, [&](int64_t end) { return now - end > limits.stall_micros / 2; });
  if (round_ends_.size() < kRoundsMax) return;
  context_.Fail("CatchUpsBounded", group, replica,
                absl::StrCat("more groups than the limit of ", limits.groups_max, " receive snapshots at once"));
}

void ProcessChecker::AfterTask(runtime::GroupSet& groups) {
  ObserveLog(groups);
  ObserveTransport(groups);
  ObserveObjects(groups);
  CheckStoredLogs(groups);
  stepped_.clear();
}

// Checks that a start after a power loss would find the vote and the log of a replica that has no write in progress.
void ProcessChecker::CheckStoredLogs(runtime::GroupSet& groups) {
  for (const GroupId id : std::exchange(audited_, {})) {
    const runtime::Group* const replica = groups.Find(id);
    if (replica == nullptr || process_.is_dead() || Has(context_.damaged, process_.server())) continue;
    const State& state = replica->state();
    const Storage& storage = state.storage;
    if (storage.failing || storage.pending_vote_write != 0 || !storage.pending_log_writes.empty() ||
        storage.durable_index != state.log.last_index() || state.incoming.has_value())
      continue;
    runtime::MemoryDisk disk = process_.disk().Durable();
    runtime::MemoryClock clock;
    runtime::DiskFaults no_faults;
    runtime::MemoryFiles files(disk, clock, no_faults);
    runtime::ReadOnlyFiles own(files, PathOn(context_.tuning, runtime::DiskRole::kLog, "") + "/");
    const auto log = runtime::SharedLog::Open(own, clock, MakeLogOptions(groups.options()));
    const auto opened = log.ok() ? (*log)->OpenReplica(id) : log.status();
    const auto fail = [&](const std::string& why) {
      context_.Fail("DiskMatchesState", *context_.FindRecord(id, process_.server()), state.id, why);
    };
    if (!opened.ok()) return fail(opened.status().ToString());
    const auto& stored = opened->stored;
    if (stored.term != state.current_term || stored.voted_for != state.voted_for)
      return fail(absl::StrCat("the disk has term ", stored.term, " and the vote ", ToString(stored.voted_for),
                               ", not term ", state.current_term, " and the vote ", ToString(state.voted_for)));
    if (stored.log.last_index() != state.log.last_index() || stored.log.last_term() != state.log.last_term() ||
        stored.log.configuration() != state.log.configuration()) {
      return fail(absl::StrCat("the disk has another log, which ends at ", stored.log.last_index()));
    }
  }
}

// Tracks the shared log's garbage collection, which copies live records out of old segments. The log's statistics
// are compared after each sync. A collection starts when they show newly copied records. It ends when they show a
// newly released segment and no records copied since the previous comparison.
void ProcessChecker::ObserveLog(runtime::GroupSet& groups) {
  const runtime::SharedLogStats before = std::exchange(log_, groups.log().stats());
  if (log_.syncs == before.syncs) return;
  if (log_.commits > before.commits + 1) context_.Reach(Goal::kGroupsShareSync);
  bool& rewrites = process_.cleanups().rewrites_log;
  if (log_.rewritten_bytes > before.rewritten_bytes) {
    rewrites = true;
  } else if (rewrites && log_.released_segments > before.released_segments) {
    rewrites = false;
    context_.Reach(Goal::kLogRewritten);
    const auto is_idle = [this](GroupId id) { return context_.groups.at(id).is_idle; };
    if (std::ranges::any_of(groups.groups(), is_idle)) context_.Reach(Goal::kIdleGroupRewritten);
  }
}

void ProcessChecker::ObserveTransport(runtime::GroupSet& groups) {
  const runtime::MultiTransportStatistics before = std::exchange(transport_, groups.transport().statistics());
  if (transport_.dropped_other_incarnation > before.dropped_other_incarnation) {
    context_.Reach(Goal::kMessageForOldReplica);
  }
  if (transport_.dropped_unknown_group > before.dropped_unknown_group && process_.cleanups().removes_replica) {
    context_.Reach(Goal::kMessageForNoReplica);
  }
  if (transport_.dropped_over_budget > before.dropped_over_budget) context_.Reach(Goal::kQueueDropped);
  if (transport_.waiting_to_catch_up > before.waiting_to_catch_up) context_.Reach(Goal::kCatchUpWaited);
}

void ProcessChecker::ObserveObjects(runtime::GroupSet& groups) {
  bool collects = false;
  for (auto& [id, group] : context_.groups) {
    const runtime::objects::ObjectReplica* const objects = group.stores_objects() ? FindObjects(groups, id) : nullptr;
    if (objects == nullptr || PacksOf(*objects) == nullptr) continue;
    collects = collects || PacksOf(*objects)->NeedsCollection();
    const State& state = groups.Find(id)->state();
    const runtime::objects::ObjectStatus before = std::exchange(objects_[id], objects->status());
    const runtime::objects::ObjectStatus& now = objects_[id];
    if (now.packs.removed_packs > before.packs.removed_packs) context_.Reach(Goal::kPackRemoved);
    if (now.packs.rewritten_bytes > before.packs.rewritten_bytes) context_.Reach(Goal::kPackRewritten);
    if (now.fetched_chunks > before.fetched_chunks) {
      context_.Reach(state.incoming.has_value() ? Goal::kChunksFetched : Goal::kChunkRepaired);
    }
    if (state.incoming.has_value() && process_.has_had_full_disk()) {
      Index& snapshot = group.replicas[state.id].makes_room_for;
      snapshot = std::max(snapshot, state.incoming->last_included.index);
    }
    if (stepped_.contains(id)) CheckChunks(group, state, *objects);
  }
  process_.cleanups().collects_packs = collects;
}

// Checks that no chunk of object data is missing unless an injected fault explains it. Without this check, a repair
// from a peer would mask a bug that loses chunks.
void ProcessChecker::CheckChunks(const GroupRecord& group, const State& state,
                                 const runtime::objects::ObjectReplica& objects) {
  const ReplicaRecord& record = group.replicas.at(state.id);
  const bool may_lack =
      record.is_damaged || state.snapshot.last_included.index < record.makes_room_for || process_.has_had_io_error();
  if (may_lack || state.halted || Has(context_.damaged & ~context_.given_pack, process_.server())) return;
  const runtime::PackStore& packs = *PacksOf(objects);
  const auto fail = [&](const runtime::DataReference& entry, const std::string& user) {
    if (entry.position.index <= record.copied_snapshot) return;  // Recovery requires their repair.
    context_.Fail("ChunksHeld", group, state.id,
                  absl::StrCat("the packs lack the data of entry ", entry.position.index, ", which ", user, " needs"));
  };
  // Skip this check while a snapshot is being installed, because ListMissing then also returns the chunks of object
  // data that the replica has yet to fetch for that snapshot.
  if (!state.incoming.has_value()) {
    for (const runtime::DataReference& entry : packs.ListMissing(SIZE_MAX)) {
      // The replaced state's pins are released in the background, so the chunks that made room may still be listed.
      if (entry.position.index > record.makes_room_for) fail(entry, "the log or a snapshot");
    }
  }
  for (uint32_t key = 0; key < context_.world.scenario.keys; ++key) {
    for (const auto& entry : EntriesOf(objects, KeyName(key)).value_or(std::vector<runtime::DataReference>())) {
      if (!packs.Contains(entry)) fail(entry, "the object " + KeyName(key));
    }
  }
  // A replica notices a rotten chunk only when it reads it, and most objects are overwritten before that.
  if (!Has(context_.once_damaged, process_.server()) || record.copied_snapshot != 0) return;
  if (state.applied_index < state.snapshot.last_included.index || installed_.erase(group.id) == 0) return;
  if (const auto status = CheckStoredChunks(context_, process_.disk(), group.id, state.id, objects); !status.ok())
    context_.Fail("ChunksHeld", group, state.id, "after a snapshot was installed, " + std::string(status.message()));
}

}  // namespace lockstep::sim::multi
