#include "extras/groups/objects/object_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kPageRowsMax = 256;

}  // namespace

uint64_t ObjectTable::Page::HeadOf(std::string_view key) const {
  uint64_t head = 0;
  for (size_t i = prefix_bytes; i < prefix_bytes + sizeof(head); ++i) {
    head = head << 8 | (i < key.size() ? static_cast<uint8_t>(key[i]) : 0U);
  }
  return head;
}

ptrdiff_t ObjectTable::Page::LowerBound(std::string_view key) const {
  const auto [first, last] = std::equal_range(heads.begin(), heads.end(), HeadOf(key));
  const auto at = std::partition_point(rows->begin() + (first - heads.begin()), rows->begin() + (last - heads.begin()),
                                       [key](const Row& row) { return row.key() < key; });
  return at - rows->begin();
}

bool ObjectTable::Page::HasKeyAt(ptrdiff_t position, std::string_view key) const {
  const auto i = static_cast<size_t>(position);
  return i < heads.size() && heads[i] == HeadOf(key) && (*rows)[i].key() == key;
}

size_t ObjectTable::FindPage(std::string_view key) const {
  const auto after =
      std::partition_point(pages_.begin() + 1, pages_.end(), [key](const Page& page) { return page.lower <= key; });
  return static_cast<size_t>(after - pages_.begin()) - 1;
}

ObjectTable::Rows& ObjectTable::MutableRows(size_t page) {
  if (std::exchange(pages_[page].is_shared, false)) pages_[page].rows = std::make_shared<Rows>(*pages_[page].rows);
  return *pages_[page].rows;
}

void ObjectTable::Reindex(size_t page) {
  Page& changed = pages_[page];
  if (page == 0) changed.lower.clear();
  const std::string_view upper = page + 1 < pages_.size() ? pages_[page + 1].lower : std::string_view();
  changed.prefix_bytes = static_cast<size_t>(std::ranges::mismatch(changed.lower, upper).in1 - changed.lower.begin());
  changed.heads.clear();
  for (const Row& row : *changed.rows) changed.heads.push_back(changed.HeadOf(row.key()));
  changed.heads.shrink_to_fit();
}

ObjectTable::Row ObjectTable::Find(std::string_view key) const {
  if (pages_.empty()) return nullptr;
  const Page& page = pages_[FindPage(key)];
  const ptrdiff_t at = page.LowerBound(key);
  return page.HasKeyAt(at, key) ? page.rows->begin()[at] : nullptr;
}

ObjectTable::Row ObjectTable::Put(Row object) {
  if (pages_.empty()) pages_.push_back({.rows = std::make_shared<Rows>()});
  const std::string_view key = object.key();
  const size_t index = FindPage(key);
  Page& page = pages_[index];
  Rows& rows = MutableRows(index);
  const ptrdiff_t at = page.LowerBound(key);
  if (page.HasKeyAt(at, key)) return std::exchange(rows.begin()[at], std::move(object));
  page.heads.insert(page.heads.begin() + at, page.HeadOf(key));
  rows.insert(rows.begin() + at, std::move(object));
  ++size_;
  if (rows.size() == kPageRowsMax) {
    const auto middle = rows.begin() + kPageRowsMax / 2;
    auto upper = std::make_shared<Rows>(std::make_move_iterator(middle), std::make_move_iterator(rows.end()));
    rows.erase(middle, rows.end());
    rows.shrink_to_fit();
    pages_.insert(pages_.begin() + static_cast<ptrdiff_t>(index) + 1,
                  {.rows = upper, .lower = std::string(upper->front().key())});
    Reindex(index);
    Reindex(index + 1);
  }
  return nullptr;
}

ObjectTable::Row ObjectTable::Erase(std::string_view key) {
  if (pages_.empty()) return nullptr;
  const size_t index = FindPage(key);
  Page& page = pages_[index];
  const ptrdiff_t at = page.LowerBound(key);
  if (!page.HasKeyAt(at, key)) return nullptr;
  Rows& rows = MutableRows(index);
  Row erased = std::move(rows.begin()[at]);
  rows.erase(rows.begin() + at);
  page.heads.erase(page.heads.begin() + at);
  --size_;
  if (rows.empty()) {
    pages_.erase(pages_.begin() + static_cast<ptrdiff_t>(index));
    if (!pages_.empty()) Reindex(index == 0 ? 0 : index - 1);
  } else if (rows.size() < rows.capacity() / 4) {
    rows.shrink_to_fit();
    page.heads.shrink_to_fit();
  }
  return erased;
}

void ObjectTable::Scan(std::string_view first, const std::function<bool(const Object&)>& visit) const {
  if (pages_.empty()) return;
  size_t page = FindPage(first);
  for (ptrdiff_t skipped = pages_[page].LowerBound(first); page < pages_.size(); ++page, skipped = 0) {
    const Rows& rows = *pages_[page].rows;
    for (auto at = rows.begin() + skipped; at != rows.end(); ++at) {
      if (!visit(*at)) return;
    }
  }
}

ObjectTable::Frozen ObjectTable::Freeze() {
  Frozen frozen;
  frozen.reserve(pages_.size());
  for (Page& page : pages_) {
    page.is_shared = true;
    frozen.push_back(page.rows);
  }
  return frozen;
}

}  // namespace lockstep::runtime::objects
