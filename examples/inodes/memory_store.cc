#include "examples/inodes/memory_store.h"

#include "absl/strings/str_cat.h"

namespace inodes {

// Frozen holds the data of one open snapshot: a reference to the live edge table, and the old values of changed
// edges. It keeps that table alive even if Restore gives the store a new one.
class MemoryStore::Frozen {
 public:
  Frozen(InodeId last_id, std::shared_ptr<const Edges> edges)
      : text_(absl::StrCat(last_id, "\n")), edges_(std::move(edges)) {}

  // Saves the edge's current value, because the store is about to change it.
  void SaveOldValue(const Key& key) {
    if (has_begun_ && key <= last_) return;
    const auto at = edges_->find(key);
    // Only the first saved value is kept, which is the one from the time of the snapshot.
    saved_.emplace(key, at == edges_->end() ? Entry{} : at->second);
  }

  std::string Read(size_t bytes_wanted) {
    auto edge = has_begun_ ? edges_->upper_bound(last_) : edges_->begin();
    while (text_.size() < bytes_wanted && (edge != edges_->end() || !saved_.empty())) {
      const bool is_saved = !saved_.empty() && (edge == edges_->end() || saved_.begin()->first <= edge->first);
      const auto& [key, entry] = is_saved ? *saved_.begin() : *edge;
      if (entry.id != 0) AppendLine(key.first, key.second, entry, text_);
      last_ = key;
      has_begun_ = true;
      if (edge != edges_->end() && edge->first == last_) ++edge;
      if (is_saved) saved_.erase(saved_.begin());
    }
    return std::exchange(text_, {});
  }

 private:
  std::string text_;
  const std::shared_ptr<const Edges> edges_;
  // Holds the old values of the edges that changed before the snapshot read them. An id of 0 means that the edge
  // did not exist when the snapshot began.
  Edges saved_;
  Key last_;                // Holds the last key that the snapshot has read.
  bool has_begun_ = false;  // This is true once the snapshot has read a key.
};

void MemoryStore::SaveOldValue(const Key& key) {
  std::erase_if(frozen_, [&key](const std::weak_ptr<Frozen>& frozen) {
    const std::shared_ptr<Frozen> reader = frozen.lock();
    if (reader != nullptr) reader->SaveOldValue(key);
    return reader == nullptr;
  });
}

Entry MemoryStore::Find(InodeId parent, std::string_view name) {
  const auto at = edges_->find({parent, std::string(name)});
  return at == edges_->end() ? Entry{} : at->second;
}

std::optional<Inode> MemoryStore::Get(InodeId id) {
  const auto at = inodes_.find(id);
  if (at == inodes_.end()) return std::nullopt;
  const auto& [edge, entry] = *at->second;
  return Inode{edge.first, edge.second, entry.is_directory};
}

void MemoryStore::Scan(InodeId parent, const Visitor& visitor) {
  for (auto at = edges_->lower_bound({parent, ""}); at != edges_->end() && at->first.first == parent; ++at) {
    if (!visitor(at->first.second, at->second)) return;
  }
}

void MemoryStore::Add(InodeId parent, std::string_view name, const Entry& entry) {
  const Key key(parent, name);
  SaveOldValue(key);
  inodes_[entry.id] = edges_->emplace(key, entry).first;
}

void MemoryStore::Remove(InodeId parent, std::string_view name, const Entry& entry) {
  const Key key(parent, name);
  SaveOldValue(key);
  inodes_.erase(entry.id);
  edges_->erase(key);
}

std::unique_ptr<lockstep::SnapshotSource> MemoryStore::Freeze() {
  class Source final : public lockstep::SnapshotSource {
   public:
    explicit Source(std::shared_ptr<Frozen> frozen) : frozen_(std::move(frozen)) {}
    absl::StatusOr<std::string> Read(size_t bytes_wanted) override { return frozen_->Read(bytes_wanted); }

   private:
    const std::shared_ptr<Frozen> frozen_;
  };
  auto frozen = std::make_shared<Frozen>(last_id_, edges_);
  frozen_.push_back(frozen);
  return std::make_unique<Source>(std::move(frozen));
}

absl::Status MemoryStore::Restore(lockstep::SnapshotSource& source) {
  inodes_.clear();
  edges_ = std::make_shared<Edges>();
  frozen_.clear();
  const auto begin = [this](InodeId last_id) { last_id_ = last_id; };
  return ReadLines(source, begin, [this](InodeId parent, std::string_view name, const Entry& entry) {
    if (Find(parent, name).id != 0) return false;
    Add(parent, name, entry);
    return true;
  });
}

}  // namespace inodes
