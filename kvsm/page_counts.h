// PageCounts remembers how many keys the latest pages of ranges had at their revisions.
//
// Each page of a list reports the number of keys that remain. An engine knows that number only for the newest revision,
// so a list at an older one would otherwise scan the rest of its range for every page. No response depends on this
// cache.
#ifndef LOCKSTEP_KVSM_PAGE_COUNTS_H_
#define LOCKSTEP_KVSM_PAGE_COUNTS_H_

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "kvsm/engine.h"

namespace lockstep::kvsm {

class PageCounts {
 public:
  struct Entry {
    Revision revision = 0;
    std::string key;
    std::string range_end;
    int64_t count = 0;
  };

  // Requires: no write can change `entry.revision` any more.
  void Add(Entry entry);
  // Returns the entry with this revision and end that begins closest before `key` or at it, or null. Add invalidates
  // it.
  const Entry* Find(Revision revision, std::string_view key, std::string_view range_end) const;

 private:
  std::deque<Entry> entries_;  // The oldest comes first.
};

}  // namespace lockstep::kvsm

#endif  // LOCKSTEP_KVSM_PAGE_COUNTS_H_
