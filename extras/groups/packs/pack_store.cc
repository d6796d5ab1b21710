#include "extras/groups/packs/pack_store.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "core/check.h"
#include "extras/groups/packs/catalog.h"
#include "extras/groups/packs/pack_file.h"
#include "extras/groups/packs/pack_writer.h"
#include "extras/groups/packs/scrub_mark.h"

namespace lockstep::runtime {
namespace {

using packs::Location;
using packs::Pack;
using packs::PackId;
using packs::Record;

absl::Status CheckOptions(const PackStoreOptions& options) {
  if (options.directory.empty()) return absl::InvalidArgumentError("PackStoreOptions::directory must not be empty");
  if (options.pack_bytes < 1 << 10 || options.pack_bytes > 1 << 30) {
    return absl::InvalidArgumentError(
        absl::StrCat("PackStoreOptions::pack_bytes is ", options.pack_bytes, ", but must be between 1 KiB and 1 GiB"));
  }
  if (options.rewrite_live_percent > 90) {
    return absl::InvalidArgumentError(absl::StrCat("PackStoreOptions::rewrite_live_percent is ",
                                                   options.rewrite_live_percent, ", but must be at most 90"));
  }
  if (options.step_bytes == 0) return absl::InvalidArgumentError("PackStoreOptions::step_bytes must not be 0");
  return absl::OkStatus();
}

std::string EntryName(const DataReference& reference) {
  return absl::StrCat("log entry ", reference.position.index, " (term ", reference.position.term, ", ", reference.bytes,
                      " bytes)");
}

absl::Status NotStored(const PackStoreOptions& options, const DataReference& reference) {
  return absl::NotFoundError(
      absl::StrCat(options.directory, ": the data of ", EntryName(reference), " is not stored on this replica"));
}

}  // namespace

class PackStore::Impl {
 public:
  Impl(Files& files, PackStoreOptions store_options)
      : options(std::move(store_options)), files_(files), writer_(files, options, state) {}

  absl::Status Open(std::span<const DataReference> held);
  absl::Status Append(std::span<const Datum> data, bool in_log);
  absl::StatusOr<SharedBytes> Load(const DataReference& reference);
  absl::Status ReadUnverified(const DataReference& reference, std::span<char> out);
  bool Scrub();
  absl::Status KeepPacksBeyond(Index last);
  bool NeedsCollection() const;
  absl::Status Collect();

  const PackStoreOptions options;
  packs::SharedState state;
  // The next Scrub continues here. The position is empty between two passes. `state.mutex` guards it.
  std::optional<packs::ScrubPosition> scrub_position;

 private:
  struct ThinPack {
    PackId id;
    uint64_t file_bytes = 0;
    uint64_t live_bytes = 0;
    bool has_damage = false;
    bool is_active = false;
  };

  absl::StatusOr<SharedBytes> ReadAndRecord(const absl::StatusOr<std::unique_ptr<File>>& file,
                                            const Location& location);
  bool VerifyNext();
  bool MustBeKept(const Pack& pack) const;
  bool IsDead(const Pack& pack) const { return pack.live_bytes == 0 && !MustBeKept(pack); }
  bool IsThin(const Pack& pack) const;
  std::vector<ThinPack> ListThinPacks() const;
  bool RetireDeadPacks();
  absl::Status ReadLive(PackId id, uint64_t bytes_max, const std::function<absl::Status(Datum)>& consume);
  absl::Status RewriteStep(const ThinPack& pack);
  absl::Status RewriteIntoReserve(const absl::Status& full);

  Files& files_;
  // This mutex serializes all changes to the directory. It is acquired before `state.mutex`.
  std::mutex write_mutex_;
  packs::PackWriter writer_;
  // This mutex serializes the steps of the scrub. It is acquired before `state.mutex`.
  std::mutex scrub_mutex_;
  packs::ScrubMark scrub_mark_{files_, options.directory};
};

absl::Status PackStore::Impl::Open(std::span<const DataReference> held) {
  if (absl::Status status = CheckOptions(options); !status.ok()) return status;
  const std::lock_guard write_lock(write_mutex_);
  if (absl::Status status = writer_.Recover(); !status.ok()) return status;
  scrub_position = scrub_mark_.Load();
  const std::lock_guard lock(state.mutex);
  for (const DataReference& reference : held) {
    state.catalog.SetInLog(reference, true);
    if (state.catalog.IsIntact(reference) || (options.allow_missing && !state.catalog.packs().empty())) continue;
    return absl::DataLossError(absl::StrCat(
        options.directory, ": the log refers to the data of ", EntryName(reference), ", which is missing or damaged. ",
        "This replica may have acknowledged the entry, so it must not start without it. Check that the data disk is "
        "mounted, restore the directory from a copy, or remove the replica and add it again"));
  }
  return absl::OkStatus();
}

absl::Status PackStore::Impl::Append(std::span<const Datum> data, bool in_log) {
  for (const Datum& datum : data) {
    // Entries from the Raft log skip the checksum test, because the Raft driver has just verified them.
    if (datum.data.size() != datum.reference.bytes ||
        (!in_log && Crc32c(datum.data.view()) != datum.reference.crc32c)) {
      return absl::InvalidArgumentError(absl::StrCat("the ", datum.data.size(), " bytes given for ",
                                                     EntryName(datum.reference), " do not match its size or checksum"));
    }
  }
  const std::lock_guard write_lock(write_mutex_);
  if (absl::Status status = writer_.Append(data); !status.ok() || !in_log) return status;
  // Garbage collection cannot have removed the new records yet, because it needs `write_mutex_`, which is still held.
  const std::lock_guard lock(state.mutex);
  for (const Datum& datum : data) state.catalog.SetInLog(datum.reference, true);
  return absl::OkStatus();
}

// Reads a record, and updates its `damaged` flag in the catalog according to the result.
absl::StatusOr<SharedBytes> PackStore::Impl::ReadAndRecord(const absl::StatusOr<std::unique_ptr<File>>& file,
                                                           const Location& location) {
  absl::StatusOr<SharedBytes> data =
      file.ok() ? packs::ReadRecord(**file, writer_.PathOf(location.pack), location.record) : file.status();
  const std::lock_guard lock(state.mutex);
  ++state.counters.reads;
  if (state.catalog.Find(location.record.reference) == location) {
    state.catalog.SetDamaged(location, !data.ok());
    if (!data.ok()) ++state.counters.damaged_reads;
  }
  return data;
}

absl::StatusOr<SharedBytes> PackStore::Impl::Load(const DataReference& reference) {
  std::optional<Location> tried;
  absl::StatusOr<SharedBytes> data;
  // A read fails if another thread moves the entry and removes its old pack. Retry at the entry's new location.
  while (!data.ok()) {
    std::unique_lock lock(state.mutex);
    const std::optional<Location> location = state.catalog.Find(reference);
    lock.unlock();
    if (!location.has_value()) return NotStored(options, reference);
    if (location == tried) break;
    tried = location;
    data = ReadAndRecord(files_.Open(writer_.PathOf(location->pack), OpenMode::kRead), *location);
  }
  return data;
}

absl::Status PackStore::Impl::ReadUnverified(const DataReference& reference, std::span<char> out) {
  LOCKSTEP_CHECK(out.size() <= reference.bytes);
  std::unique_lock lock(state.mutex);
  const std::optional<Location> location = state.catalog.Find(reference);
  lock.unlock();
  if (!location.has_value()) return NotStored(options, reference);
  const auto file = files_.Open(writer_.PathOf(location->pack), OpenMode::kRead);
  return file.ok() ? (*file)->Read(location->record.data_offset(), out).status() : file.status();
}

bool PackStore::Impl::Scrub() {
  const std::lock_guard scrub_lock(scrub_mutex_);
  const bool pass_is_done = VerifyNext();
  std::unique_lock lock(state.mutex);
  // Damage is known only in memory, so a restart after this pass goes back to the first pack that has some.
  const auto& all = state.catalog.packs();
  const auto damaged = std::ranges::find_if(all, [](const auto& each) { return each.second.damaged_bytes > 0; });
  std::optional<packs::ScrubPosition> mark = scrub_position;
  if (damaged != all.end() && pass_is_done) mark = {damaged->first, 0};
  lock.unlock();
  scrub_mark_.Save(mark);
  return pass_is_done;
}

bool PackStore::Impl::VerifyNext() {
  std::unique_lock lock(state.mutex);
  const packs::ScrubPosition from = scrub_position.value_or(packs::ScrubPosition());
  const auto next = state.catalog.packs().lower_bound(from.pack);
  if (next == state.catalog.packs().end()) {
    scrub_position.reset();
    return true;
  }
  const PackId id = next->first;
  const std::vector<Record> records =
      state.catalog.ListLive(id, id == from.pack ? from.offset : 0, options.step_bytes, /*with_damaged=*/true);
  const bool pack_is_done = records.empty() || records.back() == next->second.records.back();
  const bool pass_is_done = pack_is_done && std::next(next) == state.catalog.packs().end();
  scrub_position.reset();
  if (!pass_is_done)
    scrub_position = {pack_is_done ? std::next(next)->first : id, pack_is_done ? 0 : records.back().end()};
  lock.unlock();
  if (records.empty()) return pass_is_done;

  const auto file = files_.Open(writer_.PathOf(id), OpenMode::kRead);
  // Drop the pack from the page cache, so that the scrub reads the disk and does not displace what clients read.
  if (file.ok()) (*file)->LeaveCache();
  for (const Record& record : records) ReadAndRecord(file, {id, record}).IgnoreError();
  if (file.ok()) (*file)->LeaveCache();
  return pass_is_done;
}

// ---- Garbage collection --------------------------------------------------------------------------------

absl::Status PackStore::Impl::KeepPacksBeyond(Index last) {
  const std::lock_guard write_lock(write_mutex_);
  const auto is_beyond = [last](const Record& record) { return record.reference.position.index > last; };
  std::vector<PackId> beyond;
  {
    const std::lock_guard lock(state.mutex);
    for (const auto& [id, pack] : state.catalog.packs()) {
      if (std::ranges::any_of(pack.records, is_beyond)) beyond.push_back(id);
    }
  }
  absl::Status status;
  for (const PackId id : beyond) status.Update(writer_.Keep(id));
  return status;
}

// Returns true if `pack` may hold entries of a newer log, or a missing entry in a part that recovery could not read.
// Such a pack is left as it is. Requires: `state.mutex` is held.
bool PackStore::Impl::MustBeKept(const Pack& pack) const {
  if (state.collection_paused) return true;
  return state.kept.contains(pack.id) || (state.catalog.missing_entries() > 0 && state.doubtful.contains(pack.id));
}

// Returns true if so little of `pack` is live that it is worth rewriting. Requires: `state.mutex` is held.
bool PackStore::Impl::IsThin(const Pack& pack) const {
  if (MustBeKept(pack)) return false;
  if (pack.live_bytes == pack.damaged_bytes) return false;  // The pack has no intact live record to copy.
  const bool has_garbage = (pack.live_bytes + packs::kPackHeaderBytes) * 16 <= pack.file_bytes * 15;
  if (has_garbage && pack.damaged_bytes == 0 && pack.live_bytes <= state.eager_room_bytes) return true;
  if (pack.live_bytes * 100 > pack.file_bytes * options.rewrite_live_percent) return false;
  // Rewrite the pack that is being appended to only if that frees enough space. Otherwise many small files would
  // result.
  return pack.id != state.active || pack.file_bytes - pack.live_bytes >= options.pack_bytes / 16;
}

bool PackStore::Impl::NeedsCollection() const {
  const std::lock_guard lock(state.mutex);
  if (!state.collection_enabled) return false;
  return !state.obsolete.empty() || std::ranges::any_of(state.catalog.packs(), [this](const auto& each) {
    return IsDead(each.second) || IsThin(each.second);
  });
}

// Returns the packs that are worth rewriting, in ascending order of the fraction of their bytes that is live.
std::vector<PackStore::Impl::ThinPack> PackStore::Impl::ListThinPacks() const {
  std::vector<ThinPack> thin;
  const std::lock_guard lock(state.mutex);
  for (const auto& [id, pack] : state.catalog.packs()) {
    if (IsThin(pack))
      thin.push_back({id, pack.file_bytes, pack.live_bytes, pack.damaged_bytes > 0, id == state.active});
  }
  std::ranges::stable_sort(thin, [](const ThinPack& a, const ThinPack& b) {
    return a.live_bytes * b.file_bytes < b.live_bytes * a.file_bytes;
  });
  return thin;
}

// Moves the packs without live entries from the catalog to the obsolete list. Returns true if there was one.
bool PackStore::Impl::RetireDeadPacks() {
  constexpr size_t kPacksPerStepMax = 8;
  size_t retired = 0;
  for (; retired < kPacksPerStepMax; ++retired) {
    const std::lock_guard lock(state.mutex);
    const auto& all = state.catalog.packs();
    const auto dead = std::ranges::find_if(all, [this](const auto& each) { return IsDead(each.second); });
    if (dead == all.end()) break;
    state.obsolete.push_back(dead->first);
    state.catalog.RemovePack(state.obsolete.back());
  }
  return retired > 0;
}

// Passes a pack's live entries to `consume`, from the start of the pack up to about `bytes_max`. A damaged entry is
// skipped, so its pack cannot be removed until the entry has been replaced or is no longer needed.
absl::Status PackStore::Impl::ReadLive(PackId id, uint64_t bytes_max,
                                       const std::function<absl::Status(Datum)>& consume) {
  std::unique_lock lock(state.mutex);
  const std::vector<Record> records = state.catalog.ListLive(id, 0, bytes_max, /*with_damaged=*/false);
  lock.unlock();
  const auto file = files_.Open(writer_.PathOf(id), OpenMode::kRead);
  if (!file.ok() && !absl::IsNotFound(file.status())) return file.status();
  for (const Record& record : records) {
    auto data = ReadAndRecord(file, {id, record});
    if (!data.ok()) continue;
    if (absl::Status status = consume({record.reference, *std::move(data)}); !status.ok()) return status;
  }
  if (file.ok()) (*file)->LeaveCache();
  return absl::OkStatus();
}

absl::Status PackStore::Impl::RewriteStep(const ThinPack& pack) {
  if (pack.is_active) writer_.Seal();
  std::vector<Datum> data;
  uint64_t bytes = 0;
  absl::Status status = ReadLive(pack.id, options.step_bytes, [&](Datum datum) {
    bytes += packs::RecordBytes(datum.reference);
    data.push_back(std::move(datum));
    return absl::OkStatus();
  });
  if (status.ok()) status = writer_.Append(data);
  const std::lock_guard lock(state.mutex);
  if (status.ok()) state.counters.rewritten_bytes += bytes;
  return status;
}

// Compacts mostly dead packs on a full disk. It copies the live entries of as many packs as fit into the reserve
// file, which was preallocated for this purpose. If deleting those packs would not free more space than a new
// reserve file needs, it copies nothing and returns the error `full`.
absl::Status PackStore::Impl::RewriteIntoReserve(const absl::Status& full) {
  const uint64_t reserved_bytes = writer_.reserved_bytes();
  std::vector<PackId> sources;
  uint64_t live_bytes = packs::kPackHeaderBytes;
  uint64_t freed_bytes = 0;
  for (const ThinPack& pack : ListThinPacks()) {
    if (pack.has_damage || live_bytes + pack.live_bytes > reserved_bytes) continue;
    sources.push_back(pack.id);
    live_bytes += pack.live_bytes;
    freed_bytes += pack.file_bytes;
  }
  if (freed_bytes <= reserved_bytes) return full;
  uint64_t bytes = 0;
  const absl::Status result = writer_.WriteIntoReserve([&](packs::RecordWriter& out) {
    absl::Status status;
    for (auto source = sources.begin(); status.ok() && source != sources.end(); ++source) {
      status = ReadLive(*source, UINT64_MAX, [&](const Datum& datum) {
        // An unreferenced entry becomes live again when it is pinned. If that has happened since the packs were
        // selected for compaction, their live entries may no longer fit into the reserve file.
        if (out.end() + packs::RecordBytes(datum.reference) > reserved_bytes) return full;
        bytes += packs::RecordBytes(datum.reference);
        return out.Add(datum.reference, datum.data.view());
      });
    }
    return status;
  });
  const std::lock_guard lock(state.mutex);
  if (result.ok()) state.counters.rewritten_bytes += bytes;
  return result;
}

absl::Status PackStore::Impl::Collect() {
  const std::lock_guard write_lock(write_mutex_);
  if (!NeedsCollection()) return absl::OkStatus();
  absl::Status status;
  if (!RetireDeadPacks()) {
    if (const std::vector<ThinPack> thin = ListThinPacks(); !thin.empty()) status = RewriteStep(thin.front());
    if (absl::IsResourceExhausted(status)) status = RewriteIntoReserve(status);
    RetireDeadPacks();
  }
  status.Update(writer_.RemoveObsolete());
  return status;
}

// ---- The public methods --------------------------------------------------------------------------------

PackStore::PackStore(Files& files, PackStoreOptions options)
    : impl_(std::make_unique<Impl>(files, std::move(options))) {}

PackStore::~PackStore() = default;

bool PackStore::Takes(uint32_t bytes) const { return bytes >= impl_->options.bytes_min; }
absl::Status PackStore::Open(std::span<const DataReference> held) { return impl_->Open(held); }
absl::Status PackStore::Store(std::span<const Datum> data) { return impl_->Append(data, /*in_log=*/true); }
absl::Status PackStore::Put(std::span<const Datum> data) { return impl_->Append(data, /*in_log=*/false); }
absl::StatusOr<SharedBytes> PackStore::Load(const DataReference& reference) { return impl_->Load(reference); }
bool PackStore::Scrub() { return impl_->Scrub(); }
absl::Status PackStore::KeepPacksBeyond(Index last) { return impl_->KeepPacksBeyond(last); }
bool PackStore::NeedsCollection() const { return impl_->NeedsCollection(); }
absl::Status PackStore::Collect() { return impl_->Collect(); }

absl::StatusOr<SharedBytes> PackStore::Read(const DataReference& reference, uint32_t offset, uint32_t bytes) {
  if (uint64_t{offset} + bytes > reference.bytes) {
    return absl::OutOfRangeError(
        absl::StrCat("cannot read ", bytes, " bytes at offset ", offset, " of ", EntryName(reference)));
  }
  const auto data = Load(reference);
  if (!data.ok()) return data.status();
  return data->Part(offset, bytes);
}

absl::Status PackStore::ReadUnverified(const DataReference& reference, std::span<char> out) {
  return impl_->ReadUnverified(reference, out);
}

void PackStore::Forget(std::span<const DataReference> references) {
  for (const DataReference& reference : references) {
    // The lock is taken once per entry, so that a large log compaction does not block the scheduler's thread.
    const std::lock_guard lock(impl_->state.mutex);
    impl_->state.catalog.SetInLog(reference, false);
  }
}

void PackStore::Pin(std::span<const DataReference> references) {
  const std::lock_guard lock(impl_->state.mutex);
  for (const DataReference& reference : references) impl_->state.catalog.Pin(reference);
}

void PackStore::Unpin(std::span<const DataReference> references) {
  const std::lock_guard lock(impl_->state.mutex);
  for (const DataReference& reference : references) impl_->state.catalog.Unpin(reference);
}

bool PackStore::Contains(const DataReference& reference) const {
  const std::lock_guard lock(impl_->state.mutex);
  return impl_->state.catalog.IsIntact(reference);
}

std::vector<DataReference> PackStore::ListMissing(size_t count_max) const {
  const std::lock_guard lock(impl_->state.mutex);
  return impl_->state.catalog.ListMissing(count_max);
}

void PackStore::EnableCollection() {
  const std::lock_guard lock(impl_->state.mutex);
  impl_->state.collection_enabled = true;
}

void PackStore::PauseCollection(bool is_paused) {
  const std::lock_guard lock(impl_->state.mutex);
  impl_->state.collection_paused = is_paused;
}

void PackStore::CollectEagerly(uint64_t room_bytes) {
  const std::lock_guard lock(impl_->state.mutex);
  impl_->state.eager_room_bytes = room_bytes;
}

PackStoreStats PackStore::stats() const {
  const std::lock_guard lock(impl_->state.mutex);
  const packs::Catalog& catalog = impl_->state.catalog;
  PackStoreStats stats = impl_->state.counters;
  stats.packs = catalog.packs().size();
  stats.disk_bytes = catalog.disk_bytes();
  stats.live_entries = catalog.live_entries();
  stats.missing_entries = catalog.missing_entries();
  stats.is_scrubbing = impl_->scrub_position.has_value();
  const packs::ScrubPosition scrub = impl_->scrub_position.value_or(packs::ScrubPosition());
  for (const auto& [id, pack] : catalog.packs()) {
    stats.live_bytes += pack.live_bytes;
    if (id <= scrub.pack) stats.scrubbed_bytes += id == scrub.pack ? scrub.offset : pack.file_bytes;
  }
  return stats;
}

}  // namespace lockstep::runtime
