#include "runtime/driver/read_ahead.h"

#include <algorithm>
#include <utility>

#include "core/progress.h"
#include "core/replication.h"

namespace lockstep::runtime {
namespace {

LogPage DescribePage(const State& leader, const effect::LoadEntries& load) {
  LogPage page{.load = load};
  for (Index index = load.first; index <= load.last; ++index) {
    const EntryMeta& entry = leader.log.At(index);
    page.terms.push_back(entry.term);
    page.commands += entry.kind == EntryKind::kCommand ? 1 : 0;
    page.bytes += entry.bytes;
  }
  return page;
}

}  // namespace

std::vector<LogPage> ChoosePagesToRead(const State& leader, const effect::LoadEntries& load, Index last_max) {
  std::vector<LogPage> pages = {DescribePage(leader, load)};
  const Peer* const peer = FindPeer(leader.leading.peers, load.peer);
  last_max = std::min(last_max, leader.commit_index);
  if (peer == nullptr || load.last >= last_max) return pages;
  Progress window = peer->progress;
  window.loading_first = window.loading_last = 0;
  uint64_t bytes = pages.front().bytes;
  for (Index last = load.last; last < last_max;) {
    RecordSent(window, last, pages.back().bytes);
    if (!MaySend(window, leader.options)) break;
    LogPage page = DescribePage(leader, {load.peer, last + 1, EndOfPage(leader, last + 1)});
    last = page.load.last;
    bytes += page.bytes;
    if (last > last_max || bytes + (last - load.first + 1) * sizeof(EntryMeta) > kReadAheadBytesMax) break;
    pages.push_back(std::move(page));
  }
  return pages;
}

}  // namespace lockstep::runtime
