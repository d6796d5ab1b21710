#include "examples/inodes/disk_store.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace inodes {
namespace {

using lockstep::DiskRows;
using lockstep::DiskTables;
using lockstep::SnapshotSource;

// Numbers are big-endian, so that keys sort in numeric order. An id and its directory flag are packed into one number.
constexpr size_t kInodes = 0;  // This table maps an inode's id to its parent, directory flag and name.
constexpr size_t kEdges = 1;   // This table maps (parent id, name) to the child's id and directory flag.
// Counters have their own table. As a result, the SST files of new inodes do not overlap older SST files, and
// RocksDB does not need to compact them.
constexpr size_t kNumbers = 2;
constexpr std::string_view kLastId = "last id";
constexpr size_t kNumberBytes = 8;

void AppendNumber(std::string& to, uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) to.push_back(static_cast<char>(number >> shift));
}

uint64_t LoadNumber(std::string_view bytes) {
  uint64_t number = 0;
  for (size_t i = 0; i < kNumberBytes && i < bytes.size(); ++i) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

std::string KeyOfInode(InodeId id) {
  std::string key;
  AppendNumber(key, id);
  return key;
}

std::string KeyOfEdge(InodeId parent, std::string_view name) {
  std::string key;
  key.reserve(kNumberBytes + name.size());
  AppendNumber(key, parent);
  return key.append(name);
}

std::string Encode(InodeId id, bool is_directory) {
  std::string value;
  AppendNumber(value, id * 2 + (is_directory ? 1 : 0));
  return value;
}

Entry DecodeEntry(std::string_view value) {
  const uint64_t number = LoadNumber(value);
  return {number / 2, number % 2 != 0};
}

class EdgeSource final : public SnapshotSource {
 public:
  EdgeSource(InodeId last_id, DiskRows edges) : text_(absl::StrCat(last_id, "\n")), edges_(std::move(edges)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    for (; text_.size() < bytes_wanted && !edges_.is_over(); edges_.Next()) {
      const std::string_view key = edges_.key();
      AppendLine(LoadNumber(key), key.substr(kNumberBytes), DecodeEntry(edges_.value()), text_);
    }
    return std::exchange(text_, {});
  }

 private:
  std::string text_;
  DiskRows edges_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<DiskStore>> DiskStore::Make(lockstep::DiskTablesOptions options) {
  std::unique_ptr<DiskStore> store(new DiskStore);
  // Only the edge table needs a Bloom filter: each create looks up a missing name, but nobody looks up a missing inode.
  options.tables = {{.name = "inodes"}, {.name = "edges", .has_filter = true}, {.name = "numbers"}};
  options.load = [self = store.get()](SnapshotSource& source) { return self->Load(source); };
  options.replaced = [self = store.get()] { self->last_id_.reset(); };
  auto tables = DiskTables::Make(options);
  if (!tables.ok()) return tables.status();
  store->tables_ = *std::move(tables);
  return store;
}

Entry DiskStore::Find(InodeId parent, std::string_view name) {
  std::string value;
  return tables_->Get(kEdges, KeyOfEdge(parent, name), value) ? DecodeEntry(value) : Entry{};
}

void DiskStore::Expect(const std::vector<Edge>& edges) {
  std::vector<std::string> keys;
  keys.reserve(edges.size());
  for (const auto& [parent, name] : edges) keys.push_back(KeyOfEdge(parent, name));
  tables_->Expect(kEdges, keys);
}

std::optional<Inode> DiskStore::Get(InodeId id) {
  std::string value;
  if (!tables_->Get(kInodes, KeyOfInode(id), value)) return std::nullopt;
  const Entry parent = DecodeEntry(value);
  return Inode{parent.id, value.substr(kNumberBytes), parent.is_directory};
}

void DiskStore::Scan(InodeId parent, const Visitor& visitor) {
  for (DiskRows edges = tables_->Rows(kEdges, KeyOfInode(parent)); !edges.is_over(); edges.Next()) {
    if (!visitor(edges.key().substr(kNumberBytes), DecodeEntry(edges.value()))) return;
  }
}

void DiskStore::Add(InodeId parent, std::string_view name, const Entry& entry) {
  tables_->Put(kEdges, KeyOfEdge(parent, name), Encode(entry.id, entry.is_directory));
  tables_->Put(kInodes, KeyOfInode(entry.id), Encode(parent, entry.is_directory).append(name));
}

void DiskStore::Remove(InodeId parent, std::string_view name, const Entry& entry) {
  tables_->Delete(kEdges, KeyOfEdge(parent, name));
  tables_->Delete(kInodes, KeyOfInode(entry.id));
}

InodeId DiskStore::last_id() {
  if (std::string value; !last_id_.has_value()) {
    last_id_ = tables_->Get(kNumbers, kLastId, value) ? LoadNumber(value) : kRoot;
  }
  return *last_id_;
}

InodeId DiskStore::TakeIds(uint64_t count) {
  const InodeId first = last_id() + 1;
  last_id_ = last_id() + count;
  has_taken_ids_ = true;
  return first;
}

void DiskStore::EndBatch() {
  if (std::exchange(has_taken_ids_, false)) tables_->Put(kNumbers, kLastId, KeyOfInode(last_id()));
}

std::unique_ptr<SnapshotSource> DiskStore::Freeze() {
  return std::make_unique<EdgeSource>(last_id(), tables_->FrozenRows(kEdges));
}

absl::Status DiskStore::Load(SnapshotSource& source) {
  const auto begin = [this](InodeId last_id) {
    last_id_ = last_id;
    has_taken_ids_ = true;
    EndBatch();
  };
  // A snapshot whose keys are not strictly ascending is rejected, which also rules out duplicates.
  std::string last_key;
  return ReadLines(source, begin, [&](InodeId parent, std::string_view name, const Entry& entry) {
    std::string key = KeyOfEdge(parent, name);
    if (key <= last_key) return false;
    last_key = std::move(key);
    Add(parent, name, entry);
    return true;
  });
}

}  // namespace inodes
