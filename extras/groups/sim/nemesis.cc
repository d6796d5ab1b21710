#include "extras/groups/sim/nemesis.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/sim/procedure.h"
#include "sim/process/damage.h"
#include "sim/process/directories.h"

namespace lockstep::sim::multi {
namespace {

namespace shared_log = runtime::shared_log;

// In a rotten copy of a pack, one bit is flipped at intervals of this many bytes.
constexpr size_t kCopyRotStride = 400;
// The seal of a frame of this size has one sector, so it is whole if it exists.
constexpr size_t kSealedFrameBytesMax = 56 << 10;

// Returns true if the log's files at `path` can be taken from `source` without the log passing for an intact one.
bool IsLogDamageVisible(const Context& context, const Host& host, const runtime::MemoryDisk& source,
                        const std::string& path) {
  const std::vector<std::string> files = FilesAt(source, path);
  // After a failed write, only the file `newest` records that a segment exists. A start on a full disk cannot renew it.
  if (files.empty()) {
    return !host.has_had_io_error() || !context.has_fault(Fault::kDiskFull) || host.disk().IsDirectory(path);
  }
  // An unused segment names no owner.
  return std::ranges::any_of(files, [&](const std::string& file) {
    const auto header = shared_log::DecodeFileHeader(source.Content(file));
    return header.ok() && header->process != host.id() &&
           header->segment ==
               shared_log::NumberInFileName(file.substr(file.rfind('/') + 1), shared_log::kSegmentPrefix);
  });
}

// Returns true if `segment` has the seal of a batch that ends at `end`.
bool HasSeal(std::string_view segment, runtime::LogAddress end) {
  for (size_t at = 0; at + runtime::kSectorBytes <= segment.size(); at += runtime::kSectorBytes) {
    if (segment.substr(at + 4, 4) == "SEAL" && LoadLittle<uint32_t>(&segment[at + 8]) == end.segment &&
        LoadLittle<uint32_t>(&segment[at + 24]) == end.offset) {
      return true;
    }
  }
  return false;
}

// Flips a bit in the shared log's last frame that has records, unless a torn write has replaced its seal.
std::optional<Damage> DamageLastFrame(Context& context, runtime::MemoryDisk& disk) {
  for (const std::string& path : FilesAt(disk, kSharedLogPath) | std::views::reverse) {
    const runtime::SharedBytes segment(disk.Content(path));
    const auto header = shared_log::DecodeFileHeader(segment.view());
    if (!header.ok() || !path.ends_with(shared_log::FilePath("", shared_log::kSegmentPrefix, header->segment)))
      continue;
    runtime::LogAddress end{header->segment, shared_log::kFileHeaderBytes};
    uint64_t begin = 0;
    uint64_t bytes = 0;
    while (const auto frame = shared_log::DecodeFrameHeader(segment.view(), header->salt, end)) {
      if (!shared_log::DecodeFrameRecords(segment, end.offset, *frame).ok()) break;
      if (frame->records > 0) std::tie(begin, bytes) = std::pair(end.offset, frame->bytes);
      end.offset += frame->bytes;
    }
    if (bytes == 0 || bytes > kSealedFrameBytesMax) break;
    if (begin + bytes == end.offset && !HasSeal(segment.view(), end)) break;
    const uint64_t offset = begin + context.world.choices.Below(bytes);
    std::string content(segment.view());
    content[offset] = static_cast<char>(content[offset] ^ 1 << context.world.choices.Below(8));
    // Without its only set bit, the sector is one that was never written.
    const uint64_t sector = offset - offset % runtime::kSectorBytes;
    if (content.find_first_not_of('\0', sector) >= sector + runtime::kSectorBytes) break;
    context.Log(0, absl::StrCat("a bit of ", path, " flips at offset ", offset));
    runtime::MemoryDisk source;
    Copy(disk, source, path);
    source.SetContent(path, std::move(content));
    return Damage(Fault::kDamagedBlock, path, disk, source);
  }
  return std::nullopt;
}

// Applies `fault` to the disk of `host`. A fault that copies files takes them from `source`. Returns nothing, and
// changes nothing, if the process could not tell the result from an older or another disk. Recovery tries those.
std::optional<Damage> DrawDamage(Context& context, Fault fault, Host& host, const runtime::MemoryDisk* source) {
  runtime::MemoryDisk& disk = host.disk();
  if (fault == Fault::kTruncatedFile) return Damage::Truncate(context, DrawFile(context, disk.Paths()), disk);
  if (fault == Fault::kDamagedBlock) return DamageLastFrame(context, disk);
  const runtime::MemoryDisk nothing;
  if (source == nullptr) source = &nothing;
  const bool adds = !source->Paths().empty() && context.world.choices.Below(2) != 0;
  std::vector<std::string> packs = source->Paths();
  std::erase_if(packs, [&disk](const std::string& file) { return !file.ends_with(".pack") || disk.Exists(file); });
  // A pack without its directory's label is the one foreign file that a replica uses.
  const std::string path =
      adds && !packs.empty() && context.world.choices.Below(2) != 0
          ? DrawFile(context, packs)
          : DrawPath(context, (adds ? *source : disk).Paths(), context.tuning.has_data_disk ? 0 : 1);
  if (Overlap(path, kSharedLogPath) && !IsLogDamageVisible(context, host, *source, path)) return std::nullopt;
  Damage damage = Damage::CopyFrom(context, fault, path, disk, *source);
  // A copy may rot, which must not cost the replica a chunk of its own.
  for (const std::string& file : damage.misplaced()) {
    if (!file.ends_with(".pack") || disk.Content(file).empty() || context.world.choices.Below(2) == 0) continue;
    Rot(disk, file, context.world.choices.Below(kCopyRotStride), kCopyRotStride);
    context.Log(host.number(), "bits flip in the copy " + file);
  }
  return damage;
}

}  // namespace

Nemesis::Nemesis(Context& context, Hosts& hosts, Operator& person, Workload& workload)
    : ProcessNemesis(context), context_(context), hosts_(hosts), operator_(person), workload_(workload) {}

void Nemesis::InjectOwnFaults() {
  if (has_operator_) {
    operator_.ReplaceLostReplicas();
    StartProcedures();
    InjectFileFaults();
  }
  InjectReplicaFaults();
  if (world_.Strikes(Fault::kClientRestart)) {
    world_.Inject(Fault::kClientRestart, FaultPhase::kOnce, kNoNode);
    workload_.RestartProcess();
  }
}

GroupRecord* Nemesis::PickGroup() {
  const std::vector<GroupRecord*> groups = context_.OpenGroups();
  return groups.empty() ? nullptr : context_.Pick(groups);
}

void Nemesis::InjectFileFaults() {
  // A short run seldom has a file that bit rot can damage, so each round of fault injection tries several times.
  for (int chance = 0; chance < 4; ++chance) {
    if (world_.Strikes(Fault::kDamagedBlock)) DamageFile();
  }
  // Mishandled files can be put back only if no leader rebuilds them, and no other replicas are discarded for them.
  if (context_.rebuilds_replicas || context_.forces_restarts) return;
  const auto is_intact = [this](const Supervisor& any) {
    Host& host = hosts_[any.number() - 1];
    return host.groups() != nullptr && !host.is_damaged() && !context_.IsStricken(any.number());
  };
  for (const Fault fault :
       {Fault::kLostFile, Fault::kTruncatedFile, Fault::kForeignCopy, Fault::kOlderCopy, Fault::kDamagedBlock}) {
    if (auto* host = static_cast<Host*>(ProcessNemesis::Victim(fault, is_intact))) {
      host->Mishandle([=, this] { return DrawDamage(context_, fault, *host, DrawSource(fault, *host)); });
    }
  }
  if (Host* host = older_copy_.has_value() || !context_.strangers.empty() || context_.damaged != 0
                       ? nullptr
                       : Victim(Fault::kOlderCopy)) {
    older_copy_ = {host->id(), std::make_shared<runtime::MemoryDisk>(host->disk().Clone())};
    SyncAll(*older_copy_->disk);
  }
}

const runtime::MemoryDisk* Nemesis::DrawSource(Fault fault, const Host& host) {
  if (fault == Fault::kOlderCopy && older_copy_.has_value()) return older_copy_->disk.get();
  if (fault != Fault::kForeignCopy) return nullptr;
  const Host& other = hosts_[world_.choices.Below(hosts_.size())];
  return &other == &host ? &twins_[host.number() - 1] : &other.disk();
}

// Flips a bit in a snapshot or in a pack file (which holds the data chunks of objects). Does nothing unless the
// chosen replica's whole log is committed, which guarantees that another replica has also stored each chunk.
void Nemesis::DamageFile() {
  Host& host = hosts_[context_.tuning.rotting_server - 1];
  GroupRecord* const group = PickGroup();
  const runtime::Group* const replica = group != nullptr ? host.FindWorking(group->id) : nullptr;
  if (replica == nullptr) return;
  const State& state = replica->state();
  if (!operator_.CanLose(*group, state.id) || state.commit_index < state.log.last_index()) return;
  const bool of_snapshots = world_.choices.Below(8) == 7;
  const runtime::DiskRole disk = of_snapshots ? runtime::DiskRole::kLog : runtime::DiskRole::kData;
  const auto paths = FilesAt(host.disk(), DirectoryOfReplica(context_.tuning, disk, group->id, state.id));
  if (paths.empty()) return;
  const std::string path = context_.Pick(paths);
  const size_t size = host.disk().Content(path).size();
  if (size == 0) return;
  const uint64_t offset = world_.choices.Below(size);
  world_.Inject(Fault::kDamagedBlock, FaultPhase::kOnce, {host.number(), 0}, kNoNode, static_cast<int64_t>(offset));
  context_.Log(host.number(), absl::StrCat("a bit of ", path, " flips at offset ", offset));
  host.disk().Damage(path, offset, static_cast<char>(1 << world_.choices.Below(8)));
  if (path.contains("/snapshot-")) context_.rotten_snapshots.insert(host.disk().Content(path));
  group->replicas[state.id].is_damaged = true;
}

void Nemesis::InjectReplicaFaults() {
  const GroupRecord* const group = world_.faults_on ? PickGroup() : nullptr;
  if (group == nullptr) return;
  const GroupId id = group->id;
  const auto ignore = [](const absl::Status&) {};
  if (Host* host = Victim(Fault::kApplyStall)) {
    host->process()->StallReplicaUntil(id, world_.now + world_.FaultMicros(2 * context_.DrawDuration()));
  }
  if (Host* host = Victim(Fault::kSnapshot)) {
    host->Call(
        [host, id](const runtime::Completion&) {
          if (runtime::Group* const replica = host->FindWorking(id)) replica->TakeSnapshot();
        },
        ignore);
  }
  if (Host* host = Victim(Fault::kTransfer)) HandOver(*host, id);
}

void Nemesis::HandOver(Host& host, GroupId id) {
  host.Call(
      [&host, id](runtime::Completion done) {
        if (runtime::Group* const replica = host.FindWorking(id)) replica->HandOver(StatusOfAnswer(std::move(done)));
      },
      [](const absl::Status&) {});
}

void Nemesis::StartProcedures() {
  const auto maybe = [this](Fault fault, bool (Operator::*begin)()) {
    if (!world_.Strikes(fault) || !(operator_.*begin)()) return;
    world_.Inject(fault, FaultPhase::kOnce, kNoNode);
    if (is_repairing_) context_.Reach(Goal::kProcedureBesideRepair);
  };
  maybe(Fault::kWipe, &Operator::WipeServer);
  maybe(Fault::kMembership, &Operator::MoveReplica);
  maybe(Fault::kMembership, &Operator::MoveAsRival);
  maybe(Fault::kBackup, &Operator::BackUpAndRestore);
  maybe(Fault::kReusedId, &Operator::MakeMistake);
  const bool destroys = world_.faults_on && world_.choices.Below(2) == 0;
  maybe(Fault::kGroupChange, destroys ? &Operator::DestroyGroup : &Operator::CreateGroup);
}

}  // namespace lockstep::sim::multi
