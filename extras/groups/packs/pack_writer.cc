#include "extras/groups/packs/pack_writer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::runtime::packs {
namespace {

constexpr const char* kReserveName = "reserve";
constexpr const char* kKeepSuffix = ".keep";
// This limit bounds the time for which an operation on a whole pack holds the catalog's lock.
constexpr size_t kRecordsPerPackMax = 16 << 10;
// Written data is evicted from the page cache once this many bytes have accumulated. Evicting it after every
// batch would make each append reread the pack's last page from the disk.
constexpr uint64_t kCachedBytesMax = 8 << 20;

}  // namespace

std::string PackWriter::PathOf(const std::string& name) const { return absl::StrCat(options_.directory, "/", name); }

PackId PackWriter::NextId() { return {++last_number_, options_.salt}; }

absl::Status PackWriter::Recover() {
  const auto names = files_.List(options_.directory);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return names.status();
  if (names->empty()) return absl::OkStatus();
  // The previous process may have ended before it synced the directory entry of a new file.
  if (absl::Status status = files_.SyncDirectory(options_.directory); !status.ok()) return status;
  // Packs are loaded in ascending order of name, so a newer copy of an entry supersedes an older one.
  for (const std::string& name : *names) {
    // An index file without a pack is left alone, but no new pack may reuse its number.
    if (const auto id = ParseIndexName(name)) last_number_ = std::max(last_number_, id->number);
    const auto id = ParsePackName(name);
    if (!id.has_value()) continue;
    last_number_ = std::max(last_number_, id->number);
    const auto pack = RecoverPack(files_, options_.directory, *id);
    if (!pack.ok()) return pack.status();
    PublishRecovered(*id, *pack);
    const bool is_kept = std::ranges::binary_search(*names, name + kKeepSuffix);
    if (pack->needs_index) WriteIndex(*id);
    recovered_bytes_[*id] = pack->file_bytes;
    const std::lock_guard lock(state_.mutex);
    if (!pack->is_accounted_for) state_.doubtful.insert(*id);
    if (is_kept) state_.kept.insert(*id);
  }
  if (const auto reserve = files_.Open(PathOf(kReserveName), OpenMode::kRead); reserve.ok()) {
    reserved_bytes_ = (*reserve)->Size().value_or(0);
  }
  AdjustReserve();
  return absl::OkStatus();
}

// A record that would supersede another copy is verified first, and counts as torn if it cannot be read. Otherwise
// garbage collection could delete the only intact copy.
void PackWriter::PublishRecovered(PackId id, const RecoveredPack& pack) {
  const auto has_copy = [this](const Record& record) {
    const std::lock_guard lock(state_.mutex);
    return state_.catalog.IsIntact(record.reference);
  };
  Publish(id, pack.file_bytes, {}, pack.written_bytes);
  for (Record record : pack.records) {
    if (!record.torn && has_copy(record)) {
      const auto file = files_.Open(PathOf(id), OpenMode::kRead);
      record.torn = !file.ok() || !ReadRecord(**file, PathOf(id), record).ok();
      const std::lock_guard lock(state_.mutex);
      if (record.torn) ++state_.counters.damaged_reads;
    }
    Publish(id, pack.file_bytes, {&record, 1}, 0);
  }
}

absl::Status PackWriter::Append(std::span<const Datum> data) {
  while (!data.empty()) {
    if (absl::Status status = AppendToOnePack(data); !status.ok()) return status;
  }
  return absl::OkStatus();
}

void PackWriter::SetActive(std::optional<ActivePack> active) {
  active_ = active;
  const std::lock_guard lock(state_.mutex);
  state_.active = active.has_value() ? std::optional(active->id) : std::nullopt;
}

absl::StatusOr<std::unique_ptr<File>> PackWriter::OpenActive() {
  if (active_.has_value()) {
    auto file = files_.Open(PathOf(active_->id), OpenMode::kReadWrite);
    if (!file.ok()) Seal();
    return file;
  }
  if (!has_directory_) {
    if (absl::Status status = files_.MakeDirectory(options_.directory); !status.ok()) return status;
    has_directory_ = true;
  }
  AdjustReserve();
  const PackId id = NextId();
  auto file = files_.Open(PathOf(id), OpenMode::kCreate);
  if (file.ok()) SetActive(ActivePack{id});
  return file;
}

bool PackWriter::IsFull(uint64_t bytes, size_t records) const {
  return bytes >= options_.pack_bytes || records >= kRecordsPerPackMax;
}

// Appends as many entries of `data` as fit into the active pack, and removes those entries from `data`.
absl::Status PackWriter::AppendToOnePack(std::span<const Datum>& data) {
  const auto opened = OpenActive();
  if (!opened.ok()) return opened.status();
  File& file = **opened;
  ActivePack& pack = *active_;
  RecordWriter writer(file, pack.id, pack.synced_bytes);
  absl::Status status;
  for (; status.ok() && !data.empty() && !IsFull(writer.end(), pack.records + writer.records().size());
       data = data.subspan(1)) {
    status = writer.Add(data.front().reference, data.front().data.view());
  }
  if (status.ok()) status = writer.Flush();
  // A write that failed for lack of space can be retried at the same offset. After any other failed write, and
  // after any failed sync, the content at the end of the file is unknown.
  const bool may_retry_here = absl::IsResourceExhausted(status);
  if (status.ok()) status = file.Sync();
  if (status.ok() && pack.synced_bytes == 0) status = files_.SyncDirectory(options_.directory);
  if (!status.ok()) {
    Publish(pack.id, file.Size().value_or(0), {}, 0);
    if (!may_retry_here) Seal();
    return status;
  }

  Publish(pack.id, writer.end(), writer.records(), writer.end() - pack.synced_bytes);
  pack.synced_bytes = writer.end();
  pack.records += writer.records().size();
  const bool is_full = IsFull(pack.synced_bytes, pack.records);
  if (is_full || pack.synced_bytes - pack.uncached_bytes >= kCachedBytesMax) {
    file.LeaveCache();
    pack.uncached_bytes = pack.synced_bytes;
  }
  if (is_full) Seal();
  return absl::OkStatus();
}

void PackWriter::Publish(PackId id, uint64_t file_bytes, std::span<const Record> records, uint64_t written_bytes) {
  const std::lock_guard lock(state_.mutex);
  state_.catalog.AddRecords(id, file_bytes, records);
  state_.counters.written_bytes += written_bytes;
}

void PackWriter::Seal() {
  if (!active_.has_value()) return;
  WriteIndex(active_->id);
  SetActive(std::nullopt);
}

// An index file needs no sync, and a failure to write it is not an error. It only lists records that are already
// durable, and recovery scans the pack if the index is missing or incomplete.
void PackWriter::WriteIndex(PackId id) {
  std::string index;
  {
    const std::lock_guard lock(state_.mutex);
    const auto pack = state_.catalog.packs().find(id);
    if (pack == state_.catalog.packs().end()) return;
    index = EncodeIndex(id, pack->second.records);
    state_.counters.written_bytes += index.size();
  }
  const auto file = files_.Open(PathOf(IndexName(id)), OpenMode::kCreate);
  if (file.ok()) (*file)->Write(0, index).IgnoreError();
}

absl::Status PackWriter::Keep(PackId id) {
  absl::Status status = files_.Open(PathOf(id) + kKeepSuffix, OpenMode::kCreate).status();
  if (status.ok()) status = files_.SyncDirectory(options_.directory);
  const std::lock_guard lock(state_.mutex);
  state_.kept.insert(id);
  return status;
}

bool PackWriter::HasGrownSinceRecovery(PackId id) {
  const auto recovered = recovered_bytes_.find(id);
  if (recovered == recovered_bytes_.end()) return false;
  const auto file = files_.Open(PathOf(id), OpenMode::kRead);
  return file.ok() && (*file)->Size().value_or(0) > recovered->second;
}

// The directory is not synced. If a removed pack reappears after a power loss, it holds only superseded or
// unneeded records.
absl::Status PackWriter::RemoveObsolete() {
  std::vector<PackId> obsolete;
  {
    const std::lock_guard lock(state_.mutex);
    obsolete = state_.obsolete;
  }
  absl::Status first_error;
  for (const PackId id : obsolete) {
    if (active_.has_value() && active_->id == id) SetActive(std::nullopt);
    // A file that has grown was put back by an operator. It stays for the next start to read.
    const bool stays = HasGrownSinceRecovery(id);
    absl::Status status = stays ? absl::OkStatus() : RemoveIfPresent(files_, PathOf(IndexName(id)));
    if (status.ok() && !stays) status = RemoveIfPresent(files_, PathOf(id));
    first_error.Update(status);
    if (!status.ok()) continue;
    const std::lock_guard lock(state_.mutex);
    std::erase(state_.obsolete, id);
    state_.doubtful.erase(id);
    recovered_bytes_.erase(id);
    if (!stays) ++state_.counters.removed_packs;
  }
  if (!obsolete.empty()) AdjustReserve();
  return first_error;
}

// Creates or removes the reserve, a preallocated file into which mostly dead packs are rewritten on a full disk.
// The reserve is removed when all packs together are no larger than it, because it would then take at least as
// much space as garbage collection could free.
void PackWriter::AdjustReserve() {
  const uint64_t wanted_bytes = kPackHeaderBytes + options_.pack_bytes * options_.rewrite_live_percent / 100;
  uint64_t disk_bytes = 0;
  {
    const std::lock_guard lock(state_.mutex);
    disk_bytes = state_.catalog.disk_bytes();
  }
  const std::string path = PathOf(kReserveName);
  if (disk_bytes <= wanted_bytes || options_.rewrite_live_percent == 0) {
    if (reserved_bytes_ > 0 && RemoveIfPresent(files_, path).ok()) reserved_bytes_ = 0;
    return;
  }
  if (disk_bytes < options_.pack_bytes || reserved_bytes_ >= wanted_bytes) return;
  if (options_.free_bytes_min != 0 && files_.FreeBytes() < options_.free_bytes_min + wanted_bytes) return;
  const auto file = files_.Open(path, OpenMode::kCreate);
  if (!file.ok()) return;
  const bool is_reserved = (*file)->Preallocate(wanted_bytes).ok() && (*file)->Sync().ok();
  reserved_bytes_ = is_reserved ? wanted_bytes : 0;
  if (!is_reserved) files_.Remove(path).IgnoreError();
}

// The reserve file receives the live entries of an old pack, and is renamed to a pack only once it is completely
// written. After a crash, therefore, either the reserve is still available, or the copy is complete and the old
// pack can be deleted to free space.
absl::Status PackWriter::WriteIntoReserve(const std::function<absl::Status(RecordWriter&)>& fill) {
  Seal();  // Close the active pack, because later records must go into a pack with a higher number.
  const PackId id = NextId();
  auto file = files_.Open(PathOf(kReserveName), OpenMode::kReadWrite);
  if (absl::IsNotFound(file.status())) reserved_bytes_ = 0;
  if (!file.ok()) return file.status();
  RecordWriter writer(**file, id, 0);
  absl::Status status = fill(writer);
  if (status.ok()) status = writer.Flush();
  if (status.ok()) status = (*file)->Sync();
  if (!status.ok()) return status;
  (*file)->LeaveCache();
  file->reset();
  if (status = files_.Rename(PathOf(kReserveName), PathOf(id)); !status.ok()) return status;
  const uint64_t file_bytes = std::exchange(reserved_bytes_, 0);
  status = files_.SyncDirectory(options_.directory);
  Publish(id, file_bytes, status.ok() ? writer.records() : std::span<const Record>(), writer.end());
  if (status.ok()) WriteIndex(id);
  return status;
}

}  // namespace lockstep::runtime::packs
