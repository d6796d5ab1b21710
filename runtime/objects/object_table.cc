#include "runtime/objects/object_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::runtime::objects {
namespace {

constexpr size_t kPageRowsMax = 256;

template <typename Rows>
auto LowerBound(Rows& rows, std::string_view key) {
  return std::partition_point(rows.begin(), rows.end(), [key](const auto& row) { return row->info.key < key; });
}

}  // namespace

size_t ObjectTable::FindPage(std::string_view key) const {
  const auto after = std::partition_point(pages_.begin() + 1, pages_.end(),
                                          [key](const Page& page) { return page.rows->front()->info.key <= key; });
  return static_cast<size_t>(after - pages_.begin()) - 1;
}

ObjectTable::Rows& ObjectTable::MutableRows(size_t page) {
  if (pages_[page].is_shared) pages_[page] = {std::make_shared<Rows>(*pages_[page].rows)};
  return *pages_[page].rows;
}

ObjectTable::Row ObjectTable::Find(std::string_view key) const {
  if (pages_.empty()) return nullptr;
  const Rows& rows = *pages_[FindPage(key)].rows;
  const auto at = LowerBound(rows, key);
  return at != rows.end() && (*at)->info.key == key ? *at : nullptr;
}

ObjectTable::Row ObjectTable::Put(Row object) {
  if (pages_.empty()) pages_.push_back({std::make_shared<Rows>()});
  const size_t page = FindPage(object->info.key);
  Rows& rows = MutableRows(page);
  const auto at = LowerBound(rows, object->info.key);
  if (at != rows.end() && (*at)->info.key == object->info.key) return std::exchange(*at, std::move(object));
  rows.insert(at, std::move(object));
  ++size_;
  if (rows.size() == kPageRowsMax) {
    const auto middle = rows.begin() + kPageRowsMax / 2;
    auto upper = std::make_shared<Rows>(std::make_move_iterator(middle), std::make_move_iterator(rows.end()));
    rows.erase(middle, rows.end());
    rows.shrink_to_fit();
    pages_.insert(pages_.begin() + static_cast<ptrdiff_t>(page) + 1, {std::move(upper)});
  }
  return nullptr;
}

ObjectTable::Row ObjectTable::Erase(std::string_view key) {
  Row erased = Find(key);
  if (erased == nullptr) return nullptr;
  const size_t page = FindPage(key);
  Rows& rows = MutableRows(page);
  rows.erase(LowerBound(rows, key));
  --size_;
  if (rows.empty()) {
    pages_.erase(pages_.begin() + static_cast<ptrdiff_t>(page));
  } else if (rows.size() < rows.capacity() / 4) {
    rows.shrink_to_fit();
  }
  return erased;
}

void ObjectTable::Scan(std::string_view first, const std::function<bool(const Object&)>& visit) const {
  if (pages_.empty()) return;
  for (size_t page = FindPage(first); page < pages_.size(); ++page) {
    const Rows& rows = *pages_[page].rows;
    for (auto at = LowerBound(rows, first); at != rows.end(); ++at) {
      if (!visit(**at)) return;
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
