// ObjectTable is a sorted set of immutable objects, of which a point-in-time view can be taken cheaply (Freeze).
//
// The objects are kept in pages. Freeze shares the pages with its result, and the table copies a shared page before it
// changes it. The table is not thread-safe, but a frozen view and the objects may be read on any thread.
#ifndef LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TABLE_H_
#define LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "extras/groups/objects/object.h"

namespace lockstep::runtime::objects {

class ObjectTable {
 public:
  using Row = Object;
  using Rows = std::vector<Row>;
  // A Frozen is an immutable view of the table: a list of non-empty pages.
  using Frozen = std::vector<std::shared_ptr<const Rows>>;

  ObjectTable() = default;
  ObjectTable(ObjectTable&&) = default;
  ObjectTable& operator=(ObjectTable&&) = default;

  // Find, Put and Erase return the object that had the key before the call, or null.
  Row Find(std::string_view key) const;
  Row Put(Row object);
  Row Erase(std::string_view key);

  // Visits the objects whose keys are at least `first` in ascending order, until `visit` returns false.
  void Scan(std::string_view first, const std::function<bool(const Object&)>& visit) const;

  // Returns an immutable view of the current content, in time proportional to the number of pages.
  Frozen Freeze();

  size_t size() const { return size_; }

 private:
  struct Page {
    std::shared_ptr<Rows> rows;
    bool is_shared = false;
    // The page holds the keys from `lower` up to the next page's `lower`. The first page's `lower` is empty.
    std::string lower;
    // All keys in the page's range share their first `prefix_bytes` bytes. `heads` has the next eight bytes of each
    // row's key, so that a search rarely has to load a row, which would miss the processor's cache.
    size_t prefix_bytes = 0;
    std::vector<uint64_t> heads;

    uint64_t HeadOf(std::string_view key) const;
    // Returns the position of the first row whose key is at least `key`. Requires: `key` is in the page's range.
    ptrdiff_t LowerBound(std::string_view key) const;
    bool HasKeyAt(ptrdiff_t position, std::string_view key) const;
  };

  // Returns the page in which `key` belongs. Requires: there is a page.
  size_t FindPage(std::string_view key) const;
  Rows& MutableRows(size_t page);
  // Recomputes the search index of a page whose key range has changed. The index (`heads`) holds, for each row, the
  // eight key bytes that follow the prefix that all keys of the page share.
  void Reindex(size_t page);

  std::vector<Page> pages_;
  size_t size_ = 0;
};

}  // namespace lockstep::runtime::objects

#endif  // LOCKSTEP_EXTRAS_GROUPS_OBJECTS_OBJECT_TABLE_H_
