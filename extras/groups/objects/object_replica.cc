#include "extras/groups/objects/object_replica.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/host/transport_of.h"
#include "extras/groups/objects/chunk_exchange.h"
#include "extras/groups/objects/chunk_fetcher.h"
#include "extras/groups/objects/chunk_pins.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/disk_watch.h"
#include "extras/groups/objects/log_salvager.h"
#include "extras/groups/objects/object_backup.h"
#include "extras/groups/objects/object_inspection.h"
#include "extras/groups/objects/object_machine.h"
#include "extras/groups/objects/object_reader.h"
#include "extras/groups/objects/object_report.h"
#include "extras/groups/objects/object_snapshots.h"
#include "extras/groups/objects/pack_label.h"
#include "extras/groups/objects/reclaimer.h"
#include "extras/groups/objects/scrubber.h"
#include "extras/groups/objects/space_guard.h"
#include "runtime/group/group.h"

namespace lockstep::runtime::objects {
namespace {

// Only this many of the newest log entries are expected to be cached in memory. The leader reads older entries
// from disk in the background.
constexpr uint64_t kResidentEntries = 8;

PackStoreOptions MakePackOptions(const ObjectOptions& objects, Entropy& entropy) {
  PackStoreOptions options = objects.packs;
  options.free_bytes_min = objects.free_bytes_min;
  if (objects.free_bytes_min != 0) {
    options.pack_bytes = std::min(options.pack_bytes, std::max<uint64_t>(objects.free_bytes_min / 4, 1 << 20));
  }
  options.bytes_min = 1;
  options.allow_missing = true;
  options.salt = entropy.Draw();
  return options;
}

class AssembledReplica final : public ObjectReplica {
 public:
  AssembledReplica(const ReplicaContext& context, const ObjectOptions& options)
      : context_(context),
        options_(options),
        pack_options_(MakePackOptions(options, context.entropy)),
        packs_(context.data_files, pack_options_),
        host_{options_,           context.clock,
              context.scheduler,  packs_,
              context.data_files, context.files,
              lifetime_,          context.data_disk != nullptr ? *context.data_disk : own_disk_},
        exchange_(host_, {.send = [this](NodeId dest, std::string_view note) { Send(dest, note); },
                          .send_bulk = [this](NodeId dest, std::string_view note) { SendBulk(dest, note); },
                          .can_reach = [this](NodeId peer) { return group_->transport().trouble(peer).ok(); },
                          .peers = [this] { return ListPeers(); },
                          .can_serve = [this] { return store_.is_open(); },
                          .snapshot_in_use = [this](Index index) { snapshots_->KeepForPeer(index); },
                          .signal = [this](NodeId source, NoteKind signal) { OnSignal(source, signal); }}),
        fetcher_(host_, exchange_, [this](LogPosition position) { return IsInLog(position); }),
        label_(host_, context.stored),
        store_(host_, label_,
               [this](const DataReference& entry, const DataStore::Repaired& done) {
                 return fetcher_.RepairLogged(entry, done);
               }),
        pins_(host_),
        reader_(host_, fetcher_),
        objects_(host_, store_, pins_, label_, reader_, [this] { snapshots_->OnRestored(); }),
        sessions_(objects_),
        guard_(host_, context.id, sessions_, objects_.state(), store_, exchange_, [this] { return ListVoters(); }),
        timer_(context.scheduler) {}

  StateMachine& machine() override { return guard_; }

  void AdjustOptions(ReplicaOptions& options) override {
    options.command_encoding = CommandEncoding::kDetect;
    DriverOptions& driver = options.driver;
    driver.machine_thread = false;
    driver.requests.command_bytes_max = AtMost(driver.requests.command_bytes_max, kEntryBytesMax);
    driver.core.snapshot_trailing_entries = 0;
    driver.core.resident_entries = AtMost(driver.core.resident_entries, kResidentEntries);
    // Limit the uncommitted data to half of `free_bytes_min`, so that the writes in flight still fit on a disk whose
    // free space has just fallen to that threshold.
    if (options_.free_bytes_min != 0) {
      driver.core.uncommitted_bytes_max = AtMost(driver.core.uncommitted_bytes_max, (options_.free_bytes_min + 1) / 2);
    }
  }

  SnapshotStore& WrapSnapshots(SnapshotStore& store) override {
    return snapshots_.emplace(host_, store, objects_.state(), pins_, fetcher_);
  }

  // A chunk's log position and checksum identify it, so a single needed chunk shows whose packs these are.
  absl::Status RecognizeBulkData() override {
    const PackStoreStats stats = store_.is_open() ? packs_.stats() : PackStoreStats{};
    if (label_.was_found()) return absl::OkStatus();
    // Without a label, chunks beyond the log may be a torn write, or the only copy of what a newer log refers to.
    if (stats.live_entries > stats.missing_entries) return packs_.KeepPacksBeyond(context_.stored.last_index);
    const auto names = context_.data_files.List(options_.packs.directory);
    if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
    if (stats.live_entries == 0 && (!names.ok() || names->empty())) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the bulk data of group ", context_.group, " may be another store's, because this replica needs ",
        stats.live_entries, " chunks and none of those that are there: mount or name this process's own directory. ",
        "If it is the right one, ",
        stats.live_entries == 0 ? "move this replica's packs away" : "restore the packs, or replace the replica"));
  }

  void OnStarted(Group& group) override {
    group_ = &group;
    group_->transport().SetNoteReceiver(context_.group, Topic::kMachine, [this](NodeId source, std::string_view note) {
      exchange_.Receive(source, note);
    });
    Tick();
  }

  void OnStopping() override {
    lifetime_.End();
    timer_.Stop();
    backup_.Stop();
    if (snapshots_.has_value()) snapshots_->Stop();
    group_->transport().SetNoteReceiver(context_.group, Topic::kMachine, nullptr);
    group_ = nullptr;
  }

  ObjectStatus status() const override {
    const ObjectState& state = objects_.state();
    LostObjects lost = scrubber_.has_value() ? scrubber_->ListLost(state.objects()) : LostObjects();
    return {.objects = state.objects().size(),
            .object_bytes = state.object_bytes(),
            .uploads = state.upload_count(),
            .packs = store_.is_open() ? packs_.stats() : PackStoreStats{},
            .full_process = guard_.FindFull().number,
            .repair = scrubber_.has_value() ? scrubber_->repair_status() : absl::OkStatus(),
            .collection = reclaimer_.has_value() ? reclaimer_->collection_status() : absl::OkStatus(),
            .fetched_chunks = fetcher_.fetched_chunks(),
            .fetched_bytes = fetcher_.fetched_bytes(),
            .scrub_passes = scrubber_.has_value() ? scrubber_->passes() : 0,
            .repaired_chunks = fetcher_.repaired_chunks(),
            .lost_objects = lost.count,
            .lost_keys = std::move(lost.keys),
            .disk = watch_.status(),
            .unreadable_entries = fetcher_.awaited_entries()};
  }

  MachineReport Report() const override {
    MachineReport report = ReportOf(status(), options_);
    report.copied_bytes += backup_.copied_bytes();
    return report;
  }

  BulkBackup* bulk_backup() override { return &backup_; }

  void StartScrub() override {
    if (StartMaintenance()) scrubber_->StartPass();
  }

  std::optional<std::vector<DataReference>> EntriesOf(std::string_view key) const {
    const ObjectTable::Row object = objects_.state().objects().Find(key);
    if (object == nullptr) return std::nullopt;
    std::vector<DataReference> entries;
    for (const Chunk& chunk : object.chunks()) entries.push_back(chunk.entry);
    return entries;
  }

  const PackStore* packs() const { return store_.is_open() ? &packs_ : nullptr; }

 private:
  // Returns the smaller of `limit` and `most`, where a `limit` of zero means unlimited.
  static uint64_t AtMost(uint64_t limit, uint64_t most) { return limit == 0 ? most : std::min(limit, most); }

  // Starts the background maintenance, or returns false if the replica has no working Raft driver. The driver
  // exists only after the PackStore has been opened and the snapshot on the disk has been restored.
  bool StartMaintenance() {
    if (group_ == nullptr || !group_->has_driver() || !group_->status().stopped.ok()) return false;
    if (!reclaimer_.has_value()) {
      reclaimer_.emplace(host_, *group_, objects_.state(), store_, exchange_);
      scrubber_.emplace(host_, context_.entropy, fetcher_, [this] { return objects_.FreezeObjects(); });
      salvager_.RevealDamage(objects_.state().objects());
    }
    return true;
  }

  void Tick() {
    timer_.Set(options_.maintenance_micros, [this] { Tick(); });
    if (!StartMaintenance()) return;
    if (watch_.Tick()) group_->HandOver([](const Answer&) {});
    reader_.Divert(ListVoters().size() > 1 ? watch_.status() : absl::OkStatus());
    guard_.Tick();
    if (packs_.stats().packs != 0) label_.Raise(group_->state().applied_index);
    snapshots_->ReleaseUnused();
    reclaimer_->Tick();
    // The scrubber pauses during a snapshot installation, because the PackStore would report the chunks that are
    // still being fetched as missing.
    if (!snapshots_->is_installing()) scrubber_->Tick();
    ReportCopyProgress();
  }

  // Only stored and verified chunks are reported, so that an installation that fails again and again shows no progress.
  void ReportCopyProgress() {
    const State& state = group_->state();
    if (!state.incoming.has_value() || state.leader == kNoNode) return;
    const uint64_t progress = fetcher_.fetched_chunks() + snapshots_->verified_batches();
    if (std::exchange(reported_progress_, progress) == progress) return;
    exchange_.Signal(state.leader, NoteKind::kCopied);
  }

  void Send(NodeId dest, std::string_view note) {
    group_->transport().SendNote(context_.group, Topic::kMachine, dest, note);
  }

  void SendBulk(NodeId dest, std::string_view note) { TransportOf(*group_).SendBulkNote(Topic::kMachine, dest, note); }

  void OnSignal(NodeId source, NoteKind signal) {
    if (signal == NoteKind::kDiskFull || signal == NoteKind::kDiskHasRoom) {
      guard_.OnPeerDisk(source, signal == NoteKind::kDiskFull);
    } else if (signal == NoteKind::kAdvanceLog && StartMaintenance()) {
      reclaimer_->ProposeExpire();
    } else if (signal == NoteKind::kCopied) {
      TransportOf(*group_).RecordCopyProgress(source);
    }
  }

  // Lists the peers to fetch chunks from. The sender of an incoming snapshot comes first, because it keeps all of
  // the snapshot's chunks. A new replica can learn the group's members only from that snapshot.
  std::vector<NodeId> ListPeers() const {
    std::vector<NodeId> peers;
    if (group_ == nullptr) return peers;
    const auto add = [&](NodeId peer) {
      if (peer != kNoNode && peer != context_.id && !std::ranges::contains(peers, peer)) peers.push_back(peer);
    };
    const State& state = group_->state();
    if (state.incoming.has_value()) add(state.incoming->source);
    add(state.leader);
    if (state.incoming.has_value()) std::ranges::for_each(state.incoming->configuration.configuration.Members(), add);
    std::ranges::for_each(state.configuration().Members(), add);
    return peers;
  }

  NodeSet ListVoters() const { return group_ != nullptr ? group_->state().configuration().voters : NodeSet{}; }

  bool IsInLog(LogPosition position) const {
    const Log& log = group_->state().log;
    return position.index >= log.first_index() && log.Matches(position);
  }

  const ReplicaContext& context_;
  const ObjectOptions options_;
  Lifetime lifetime_;
  DataDisk own_disk_;  // This object stands in if the context has none.
  const PackStoreOptions pack_options_;
  PackStore packs_;
  const ReplicaHost host_;
  ChunkExchange exchange_;
  ChunkFetcher fetcher_;
  PackLabel label_;
  ChunkStore store_;
  ChunkPins pins_;
  ObjectReader reader_;
  ObjectMachine objects_;
  SessionMachine sessions_;
  SpaceGuard guard_;
  DiskWatch watch_{host_, store_};
  LogSalvager salvager_{host_, label_, pack_options_};
  ObjectBackup backup_{host_, fetcher_, salvager_, pack_options_};
  // This wrapper of the snapshot store is constructed before the PackStore is opened.
  std::optional<ObjectSnapshots> snapshots_;
  std::optional<Reclaimer> reclaimer_;
  std::optional<Scrubber> scrubber_;
  Group* group_ = nullptr;
  uint64_t reported_progress_ = 0;
  Timer timer_;
};

}  // namespace

std::optional<std::vector<DataReference>> EntriesOf(const ObjectReplica& replica, std::string_view key) {
  return dynamic_cast<const AssembledReplica&>(replica).EntriesOf(key);
}

const PackStore* PacksOf(const ObjectReplica& replica) {
  return dynamic_cast<const AssembledReplica&>(replica).packs();
}

absl::Status ValidateObjectOptions(const ObjectOptions& options) {
  constexpr int64_t kMicrosMax = int64_t{1} << 50;
  absl::Status status;
  const auto check = [&status](const char* name, auto value, decltype(value) least, decltype(value) most) {
    if (value >= least && value <= most) return;
    status.Update(absl::InvalidArgumentError(
        absl::StrCat("`", name, "` is ", value, ", but must be from ", least, " to ", most)));
  };
  check("free_bytes_min", options.free_bytes_min, 0, uint64_t{1} << 60);
  check("upload_timeout_micros", options.upload_timeout_micros, 1000, kMicrosMax);
  check("maintenance_micros", options.maintenance_micros, 1, kMicrosMax);
  check("reclaim_micros", options.reclaim_micros, 0, kMicrosMax);
  check("compaction_delay_micros", options.compaction_delay_micros, 0, kMicrosMax);
  check("scrub_interval_micros", options.scrub_interval_micros, 0, kMicrosMax);
  check("scrub_bytes_per_second", options.scrub_bytes_per_second, 1, UINT64_MAX);
  check("fetch_batch_bytes", options.fetch_batch_bytes, 1, kChunkBytesMax);
  check("disk_timeout_micros", options.disk_timeout_micros, 1, kMicrosMax);
  check("fetch_timeout_micros", options.fetch_timeout_micros, 1, kMicrosMax);
  return status;
}

absl::StatusOr<std::unique_ptr<ObjectReplica>> MakeObjectReplica(const ReplicaContext& context,
                                                                 const ObjectOptions& options) {
  if (absl::Status status = ValidateObjectOptions(options); !status.ok()) return status;
  return std::make_unique<AssembledReplica>(context, options);
}

}  // namespace lockstep::runtime::objects
