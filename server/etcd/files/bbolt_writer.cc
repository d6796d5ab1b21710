#include "server/etcd/files/bbolt_writer.h"

#include "base/little_endian.h"
#include "core/check.h"
#include "server/etcd/files/bbolt_format.h"

namespace lockstep::server {
namespace {

using bbolt::kEntryBytes;
using bbolt::kPageHeadBytes;

uint64_t PagesOf(size_t entries, size_t bytes) {
  return (kPageHeadBytes + entries * kEntryBytes + bytes + kBboltPageBytes - 1) / kBboltPageBytes;
}

void AppendPageHead(std::string& to, uint64_t page, uint16_t kind, size_t entries, uint64_t pages) {
  AppendLittle(to, page);
  AppendLittle(to, kind);
  AppendLittle(to, static_cast<uint16_t>(entries));
  AppendLittle(to, static_cast<uint32_t>(pages - 1));
}

// Pads the node that starts at `begin` to a whole number of pages.
void Pad(std::string& to, size_t begin) {
  to.resize(begin + (to.size() - begin + kBboltPageBytes - 1) / kBboltPageBytes * kBboltPageBytes);
}

}  // namespace

std::string BboltHeaders(uint64_t root, uint64_t pages) {
  std::string front;
  for (const uint64_t page : {0, 1}) {
    const size_t begin = front.size();
    AppendPageHead(front, page, bbolt::kHeader, 0, 1);
    std::string header;
    AppendLittle(header, bbolt::kMagic);
    AppendLittle(header, bbolt::kVersion);
    AppendLittle(header, static_cast<uint32_t>(kBboltPageBytes));
    AppendLittle(header, uint32_t{0});
    AppendLittle(header, root);
    AppendLittle(header, uint64_t{0});
    AppendLittle(header, kBboltFirstPage - 1);
    AppendLittle(header, pages);
    AppendLittle(header, page);  // The page number doubles as the transaction id.
    front += header;
    AppendLittle(front, bbolt::SumOf(header));
    Pad(front, begin);
  }
  const size_t begin = front.size();
  AppendPageHead(front, kBboltFirstPage - 1, bbolt::kFreeList, 0, 1);
  Pad(front, begin);
  return front;
}

std::string BboltBucket(uint64_t root) {
  std::string bucket;
  AppendLittle(bucket, root);
  AppendLittle(bucket, uint64_t{0});
  if (root == 0) AppendPageHead(bucket, 0, bbolt::kLeaf, 0, 1);
  return bucket;
}

// ---- Planning the layout.

bool BboltTree::IsFull(size_t entries, size_t bytes, size_t more) {
  return entries > 0 && PagesOf(entries + 1, bytes + more) > 1;
}

void BboltTree::Plan(std::string_view key, size_t value_bytes) {
  if (levels_.empty()) levels_.emplace_back();
  const size_t more = key.size() + value_bytes;
  if (levels_[0].empty() || IsFull(entries_, bytes_, more)) {
    if (!levels_[0].empty()) leaf_pages_.push_back(static_cast<uint32_t>(PagesOf(entries_, bytes_)));
    levels_[0].push_back({std::string(key), 0});
    entries_ = 0;
    bytes_ = 0;
  }
  ++entries_;
  bytes_ += more;
}

// A branch takes at least two children, so that each level is smaller than the one below it.
size_t BboltTree::BranchEnd(const Level& children, size_t begin, size_t& key_bytes) {
  key_bytes = 0;
  size_t end = begin;
  while (end < children.size()) {
    const size_t more = children[end].first_key.size();
    if (end - begin >= 2 && PagesOf(end - begin + 1, key_bytes + more) > 1) break;
    key_bytes += more;
    ++end;
  }
  return end;
}

uint64_t BboltTree::Place(uint64_t first) {
  if (levels_.empty()) return first;
  leaf_pages_.push_back(static_cast<uint32_t>(PagesOf(entries_, bytes_)));
  uint64_t next = first;
  for (size_t i = 0; i < leaf_pages_.size(); ++i) {
    levels_[0][i].page = next;
    next += leaf_pages_[i];
  }
  leaf_pages_ = {};
  while (levels_.back().size() > 1) {
    const Level& children = levels_.back();
    Level level;
    for (size_t begin = 0; begin < children.size();) {
      size_t key_bytes = 0;
      const size_t end = BranchEnd(children, begin, key_bytes);
      level.push_back({children[begin].first_key, next});
      next += PagesOf(end - begin, key_bytes);
      begin = end;
    }
    levels_.push_back(std::move(level));
  }
  root_ = levels_.back().front().page;
  entries_ = 0;
  bytes_ = 0;
  return next;
}

// ---- Writing the pages.

void BboltTree::Write(std::string_view key, std::string_view value, std::string& file) {
  if (IsFull(sizes_.size(), data_.size(), key.size() + value.size())) EndLeaf(file);
  sizes_.push_back({static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size())});
  data_.append(key);
  data_.append(value);
}

void BboltTree::EndLeaf(std::string& file) {
  LOCKSTEP_CHECK(leaf_ < levels_[0].size());
  const size_t begin = file.size();
  AppendPageHead(file, levels_[0][leaf_++].page, bbolt::kLeaf, sizes_.size(), PagesOf(sizes_.size(), data_.size()));
  size_t offset = sizes_.size() * kEntryBytes;
  for (const Sizes& sizes : sizes_) {
    AppendLittle(file, of_buckets_ ? bbolt::kIsBucket : uint32_t{0});
    AppendLittle(file, static_cast<uint32_t>(offset));
    AppendLittle(file, sizes.key);
    AppendLittle(file, sizes.value);
    offset += sizes.key + sizes.value;
    offset -= kEntryBytes;
  }
  file += data_;
  Pad(file, begin);
  sizes_.clear();
  data_.clear();
}

void BboltTree::AppendBranch(const Level& children, uint64_t page, size_t begin, size_t end, std::string& file) const {
  const size_t at = file.size();
  size_t key_bytes = 0;
  for (size_t i = begin; i < end; ++i) key_bytes += children[i].first_key.size();
  AppendPageHead(file, page, bbolt::kBranch, end - begin, PagesOf(end - begin, key_bytes));
  size_t offset = (end - begin) * kEntryBytes;
  for (size_t i = begin; i < end; ++i) {
    AppendLittle(file, static_cast<uint32_t>(offset));
    AppendLittle(file, static_cast<uint32_t>(children[i].first_key.size()));
    AppendLittle(file, children[i].page);
    offset += children[i].first_key.size();
    offset -= kEntryBytes;
  }
  for (size_t i = begin; i < end; ++i) file += children[i].first_key;
  Pad(file, at);
}

bool BboltTree::Finish(std::string& file) {
  if (!sizes_.empty()) {
    EndLeaf(file);
    return true;
  }
  if (level_ >= levels_.size()) return false;
  const Level& children = levels_[level_ - 1];
  size_t key_bytes = 0;
  const size_t end = BranchEnd(children, child_, key_bytes);
  AppendBranch(children, levels_[level_][branch_].page, child_, end, file);
  child_ = end;
  if (++branch_ == levels_[level_].size()) {
    ++level_;
    branch_ = 0;
    child_ = 0;
  }
  return true;
}

}  // namespace lockstep::server
