#include "extras/adapters/record_disk.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::adapter {
namespace {

using RecordKind = StoredRecord::Kind;

std::string ApplyEntry(const StoredRecord& record, Log& log) {
  if (record.index > log.last_index() + 1) {
    return absl::StrCat("stores an entry at index ", record.index, ", but its stored log ends at ", log.last_index());
  }
  if (record.index <= log.base_index()) {
    return absl::StrCat("stores an entry at index ", record.index, ", but has compacted up to ", log.base_index());
  }
  log.TruncateAfter(record.index - 1);
  const EntryMeta entry{record.term, record.command, record.entry_kind};
  if (entry.kind == EntryKind::kConfiguration) {
    log.Append(entry, record.members);
  } else {
    log.Append(entry);
  }
  return "";
}

bool IsOfSameFile(const StoredRecord& a, const StoredRecord& b) {
  const auto is_of_log = [](RecordKind kind) { return kind != RecordKind::kTerm && kind != RecordKind::kKey; };
  return is_of_log(a.kind) ? is_of_log(b.kind) : a.kind == b.kind && a.key == b.key;
}

}  // namespace

std::string ApplyRecord(const StoredRecord& record, DurableState& stored) {
  Log& log = stored.log;
  const Index snapshot_index = stored.snapshot.last_included.index;
  switch (record.kind) {
    case RecordKind::kTerm:
      stored.term = record.term;
      stored.voted_for = {record.vote, 0};
      break;
    case RecordKind::kEntry:
      return ApplyEntry(record, log);
    case RecordKind::kTruncate:
      log.TruncateAfter(std::max(record.index, log.first_index()) - 1);
      break;
    case RecordKind::kCompact:
      if (record.index > snapshot_index) {
        return absl::StrCat("compacts its log up to index ", record.index, ", but its snapshot ends at ",
                            snapshot_index);
      }
      if (record.index > log.base_index()) log.CompactTo(record.index);
      break;
    case RecordKind::kSnapshot:
      stored.snapshot = {{record.index, record.term}, {record.index, record.members}};
      break;
    case RecordKind::kKey:
      break;
  }
  // The log goes on after the snapshot if it lacks the snapshot's last entry.
  const Snapshot& snapshot = stored.snapshot;
  if (snapshot.last_included.index != 0 && !log.Matches(snapshot.last_included)) {
    log = Log(snapshot.last_included, snapshot.configuration);
  }
  return "";
}

RecordDisk::RecordDisk(const Configuration& founders, Listener on_durable)
    : on_durable_(std::move(on_durable)), durable_{.log = Log({}, {0, founders})} {}

std::string RecordDisk::Lines() const {
  std::string text;
  const auto add = [&text](const std::string& line) {
    if (!line.empty()) absl::StrAppend(&text, line, "\n");
  };
  add(term_line_);
  for (const auto& [name, line] : key_lines_) add(line);
  add(snapshot_line_);
  for (const auto& [index, line] : entry_lines_) add(line);
  return text;
}

void RecordDisk::Put(const StoredRecord& record) {
  const auto last = std::find_if(unsynced_.rbegin(), unsynced_.rend(),
                                 [&record](const StoredRecord& earlier) { return IsOfSameFile(earlier, record); });
  SyncTo(begin_ + static_cast<uint64_t>(unsynced_.rend() - last));
  Store(record);
}

void RecordDisk::SyncTo(uint64_t end) {
  for (; begin_ < end; ++begin_) {
    Store(unsynced_.front());
    unsynced_.pop_front();
  }
}

void RecordDisk::DropUnsynced() {
  begin_ = end();
  unsynced_.clear();
}

void RecordDisk::Store(const StoredRecord& record) {
  const std::string problem = ApplyRecord(record, durable_);
  if (problem.empty()) {
    if (record.kind == RecordKind::kTerm) term_line_ = record.line;
    if (record.kind == RecordKind::kKey) key_lines_[record.key] = record.line;
    if (record.kind == RecordKind::kSnapshot) snapshot_line_ = record.line;
    if (record.kind == RecordKind::kEntry) entry_lines_[record.index] = record.line;
    entry_lines_.erase(entry_lines_.upper_bound(durable_.log.last_index()), entry_lines_.end());
    entry_lines_.erase(entry_lines_.begin(), entry_lines_.upper_bound(durable_.log.base_index()));
  }
  on_durable_(record, problem);
}

}  // namespace lockstep::sim::adapter
