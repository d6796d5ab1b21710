#include "server/etcd/service/watch_hub.h"

#include <algorithm>
#include <memory>

#include "absl/container/inlined_vector.h"
#include "core/check.h"
#include "kvsm/api/store.pb.h"
#include "kvsm/encoded.h"
#include "kvsm/fields.h"
#include "runtime/limits/memory_budget.h"
#include "server/etcd/service/slice_scheduler.h"

namespace lockstep::server {

using kvsm::Revision;
using kvsm::VersionView;

WatchHub::WatchHub(runtime::Scheduler& scheduler, KvMachine& machine, const ServiceOptions& options)
    : machine_(machine), options_(options), keys_(machine.state()), restores_(machine.restores()), wake_(scheduler) {
  told_ = pinned_ = keys_->revision();
  keys_->Pin(pinned_);
  machine_.SetWantsPrevious([this](std::string_view key) {
    const auto at = by_key_.find(key);
    bool is_wanted = at != by_key_.end() && at->second->previous_wanted > 0;
    by_range_.Visit(key, [&is_wanted](const GroupLink& group) { is_wanted = is_wanted || group->previous_wanted > 0; });
    return is_wanted;
  });
}

WatchHub::~WatchHub() {
  machine_.SetWantsPrevious(nullptr);
  keys_->Unpin(pinned_);
  const auto end = [](const GroupLink& group) {
    for (const auto& [number, watch] : group->watches) delete watch;
  };
  for (const auto& [key, group] : by_key_) end(group);
  by_range_.VisitAll(end);
}

Watch* WatchHub::Begin(WatchWish wish, WatchSink& sink) {
  auto* const watch = new Watch(++last_number_, std::move(wish), sink);
  const WatchWish& asked = watch->wish_;
  GroupLink& group = asked.range_end.empty() ? by_key_[asked.key] : by_range_.At(asked.key, asked.range_end);
  if (group == nullptr) group = std::make_shared<Group>();
  group->watches.emplace_hint(group->watches.end(), watch->number_, watch);
  if (asked.prev_kv) ++group->previous_wanted;
  ++size_;
  machine_.state()->work().Spend(1);
  // Of what is applied and not yet told it hears with the others, unless it wants to hear of earlier changes.
  watch->next_ = asked.first > 0 ? asked.first : machine_.state()->revision() + 1;
  const Revision passed = pass_.has_value() && !pass_->is_past ? pass_->to : told_;
  if (watch->next_ <= passed) FallBehind(*watch, watch->next_);
  return watch;
}

void WatchHub::End(Watch* watch) {
  const std::unique_ptr<const Watch> ended(watch);
  const WatchWish& wish = watch->wish_;
  const auto leave = [watch, &wish](Group& group) {
    group.watches.erase(watch->number_);
    if (wish.prev_kv) --group.previous_wanted;
    return group.watches.empty();
  };
  if (wish.range_end.empty()) {
    const auto at = by_key_.find(wish.key);
    if (leave(*at->second)) by_key_.erase(at);
  } else if (leave(**by_range_.Get(wish.key, wish.range_end))) {
    by_range_.Erase(wish.key, wish.range_end);
  }
  if (watch->behind_) CatchUp(*watch);
  if (pass_.has_value() && pass_->within == watch->number_) {
    pass_->within = 0;
    pass_->event = 0;
  }
  --size_;
  machine_.state()->work().Spend(1);
}

void WatchHub::Resume() {
  if (behind_.empty()) return;
  wants_past_ = true;
  WakeUp();
}

void WatchHub::WakeUp() {
  if (!wake_.is_set()) wake_.Set(0, [this] { Run(); });
}

void WatchHub::FallBehind(Watch& watch, Revision next) {
  watch.next_ = next;
  if (!std::exchange(watch.behind_, true)) {
    behind_.emplace(watch.number_, &watch);
    ++watch.sink_.behind_;
  }
  wants_past_ = true;
  WakeUp();
}

void WatchHub::CatchUp(Watch& watch) {
  watch.behind_ = false;
  behind_.erase(watch.number_);
  --watch.sink_.behind_;
  if (!IsInterrupted(watch)) return;
  watch.sink_.interruption_.reset();
  Resume();
}

// ---- Passes.

void WatchHub::Run() {
  if (is_loading_) return;
  if (!pass_.has_value()) TakeRestore();
  {
    const kvsm::CacheMisses::Scope scope(keys_->work(), options_.prefetch != nullptr ? &misses_ : nullptr);
    RunSlice();
  }
  std::function<void()> load = misses_.TakeLoad();
  if (load == nullptr) {
    if (!wake_.is_set()) misses_ = {};
    return;
  }
  is_loading_ = true;
  options_.prefetch(std::move(load), lifetime_.Guard([this] {
    is_loading_ = false;
    WakeUp();
  }));
}

void WatchHub::RunSlice() {
  const std::shared_ptr<kvsm::Machine> counted = keys_;
  const kvsm::Slice slice(counted->work());
  while (pass_.has_value() || BeginPass()) {
    if (!slice.is_over() && !kvsm::CacheMisses::HasMissed(counted->work()) && !GoOn(slice)) continue;
    // Within a revision of very many changes it rests as other long work does (slice_scheduler.h), once later writes
    // have come.
    const bool is_long = pass_.has_value() && pass_->next.sub > SliceScheduler::kLongSlices * options_.slice;
    if (!is_long || keys_->revision() == pass_->to) return WakeUp();
    return wake_.Set(SliceScheduler::PauseMicrosOf(counted->work()), [this] { Run(); });
  }
  if (machine_.restores() != restores_) WakeUp();
}

// Another state has come into the place of the one that was: it is read on from where that was. Those who would have
// heard of what it has compacted fall behind, and are told so.
void WatchHub::TakeRestore() {
  if (machine_.restores() == restores_) return;
  keys_->Unpin(pinned_);
  keys_ = machine_.state();
  restores_ = machine_.restores();
  pinned_ = std::max(told_, keys_->compact_revision());
  keys_->Pin(pinned_);
  if (keys_->compact_revision() <= told_ + 1) return;
  const auto fall_behind = [this](const GroupLink& group) {
    for (const auto& [number, watch] : group->watches) {
      if (!watch->behind_) FallBehind(*watch, std::max(watch->next_, told_ + 1));
    }
  };
  for (const auto& [key, group] : by_key_) fall_behind(group);
  by_range_.VisitAll(fall_behind);
  Pin(keys_->revision());
}

// All before is told, and may be forgotten.
void WatchHub::Pin(Revision revision) {
  told_ = std::max(told_, revision);
  if (told_ <= pinned_) return;
  keys_->Pin(told_);
  keys_->Unpin(std::exchange(pinned_, told_));
}

bool WatchHub::BeginPass() {
  const Revision now = keys_->revision();
  if (size_ == behind_.size()) Pin(now);
  const Revision compacted = keys_->compact_revision();
  const bool has_past = !behind_.empty() && (wants_past_ || compacted != compacted_);
  const bool has_news = now > told_;
  if (!has_past && !has_news) return false;
  pass_.emplace(Pass{});
  pass_->is_past = was_past_ = has_past && (!has_news || !was_past_);
  if (pass_->is_past) {
    ++passes_;
    compacted_ = compacted;
    past_pin_.emplace(keys_, compacted);
    wants_past_ = false;
    pass_->part = Pass::Part::kGather;
    pass_->to = told_;
    pass_->next = {told_ + 1, 0};
  } else {
    pass_->to = now;
    pass_->next = {told_ + 1, 0};
  }
  return true;
}

bool WatchHub::GoOn(const kvsm::Slice& slice) {
  if (pass_->part == Pass::Part::kGather) {
    if (Gather(slice)) return true;
    pass_->part = Pass::Part::kMatch;
  }
  if (pass_->part == Pass::Part::kMatch) {
    if (Match(slice)) return true;
    pass_->part = Pass::Part::kTell;
    pass_->watch = 0;
  }
  if (pass_->part == Pass::Part::kTell) {
    if (Tell(slice)) return true;
    pass_->part = Pass::Part::kRelease;
    pass_->watch = 0;
  }
  if (pass_->is_past) {
    if (Release(slice)) return true;
  } else {
    Pin(pass_->last);
  }
  pass_.reset();
  past_pin_.reset();
  return false;
}

// Who is behind and may be told more; who is too far behind ends.
bool WatchHub::Gather(const kvsm::Slice& slice) {
  for (auto at = behind_.upper_bound(pass_->watch); at != behind_.end();) {
    if (slice.is_over()) return true;
    keys_->work().Spend(1);
    Watch& watch = *at->second;
    pass_->watch = watch.number_;
    ++at;
    if (watch.next_ < compacted_) {
      CatchUp(watch);
      watch.next_ = kvsm::kNewest;
      watch.sink_.OnCompacted(watch, compacted_);
    } else if (IsInterrupted(watch)) {
      if (Accepts(watch.sink_, WatchSink::kManyBytes)) TellRest(watch, slice);
    } else if (MayTell(watch, watch.sink_.refused_bytes_)) {
      watch.pass_ = passes_;
      pass_->next.revision = std::min(pass_->next.revision, watch.next_);
    }
  }
  return false;
}

// ---- Matching.

EncodedEvent WatchHub::Encode(const VersionView& change, bool prev_kv) const {
  VersionView before;
  const Revision at = change.mod_revision - 1;
  const bool is_kept = at >= std::min(pinned_, keys_->compact_revision());
  const bool has_before = prev_kv && is_kept && keys_->Find(change.key, at, before);
  const VersionView after =
      change.is_deletion() ? VersionView{.key = change.key, .mod_revision = change.mod_revision} : change;
  constexpr size_t kHeadsBytesMax = 14;
  std::string event;
  event.reserve(kHeadsBytesMax + kvsm::KeyValueBytes(after) + (has_before ? kvsm::KeyValueBytes(before) : 0));
  const auto append = [&event](int number, const VersionView& version) {
    kvsm::AppendFieldHead(event, number, kvsm::KeyValueBytes(version));
    kvsm::AppendKeyValue(event, version);
  };
  if (change.is_deletion()) kvsm::AppendNumberField(event, mvccpb::Event::kTypeFieldNumber, mvccpb::Event::DELETE);
  append(mvccpb::Event::kKvFieldNumber, after);
  if (has_before) append(mvccpb::Event::kPrevKvFieldNumber, before);
  keys_->work().SpendBytes(change.value.size() + before.value.size());
  return std::make_shared<const std::string>(std::move(event));
}

EncodedEvent WatchHub::EncodingOf(const Event& event, bool prev_kv) const {
  EncodedEvent encoded = prev_kv ? event.with_previous : event.plain;
  if (encoded != nullptr) return encoded;
  keys_->ScanChanges(event.position, event.position.revision, [&](const VersionView& change) {
    encoded = Encode(change, prev_kv);
    return false;
  });
  LOCKSTEP_CHECK(encoded != nullptr);
  return encoded;
}

uint64_t WatchHub::pool_bytes() const {
  return options_.memory != nullptr ? options_.memory->limits().total_bytes : UINT64_MAX;
}

bool WatchHub::is_full() const {
  constexpr uint64_t kSlicesPerPass = 64;
  constexpr uint64_t kPassesInPool = 32;
  const uint64_t deliverable = options_.memory != nullptr ? options_.memory->unread_bytes_max() : UINT64_MAX;
  return pass_->encoded_bytes >
         std::min({kSlicesPerPass * options_.watch_slice_bytes_max, pool_bytes() / kPassesInPool, deliverable / 4,
                   std::max(options_.watch_bytes_max, options_.response_bytes_max / 4) / 4});
}

void WatchHub::EncodeFor(const Group& group, const VersionView& change, Event& event) {
  const auto share = [&](EncodedEvent& encoded, bool prev_kv) {
    if (encoded != nullptr || is_full()) return;
    encoded = Encode(change, prev_kv);
    pass_->encoded_bytes += encoded->size();
  };
  if (group.previous_wanted > 0) share(event.with_previous, true);
  if (group.previous_wanted < group.watches.size()) share(event.plain, false);
}

void WatchHub::AddEvent(const GroupLink& group, const Event& event) {
  if (group->events == nullptr) {
    group->events = std::make_unique<std::deque<Event>>();
    pass_->touched.push_back(group);
    group->event_bytes = 0;
  }
  const EncodedEvent& largest = group->previous_wanted > 0 ? event.with_previous : event.plain;
  group->event_bytes += largest != nullptr ? largest->size() : WatchSink::kManyBytes;
  if (largest != nullptr) pass_->fanned_bytes += largest->size() * group->watches.size();
  group->events->push_back(event);
  keys_->work().Spend(1);
}

// Matches whole revisions, until it is enough for one pass.
bool WatchHub::Match(const kvsm::Slice& slice) {
  bool is_over = false;
  bool is_enough = false;
  bool has_advanced = false;
  pass_->last = std::max(pass_->last, pass_->next.revision - 1);
  const auto match = [&](const VersionView& change) {
    const bool begins = change.mod_revision != pass_->next.revision || change.sub == 0;
    if (begins) pass_->last = change.mod_revision - 1;
    // Each watch gets all of a pass at once, and holds that for as long as its client pauses.
    is_enough = begins && (is_full() || pass_->fanned_bytes > pool_bytes() / 8 ||
                           (pass_->is_past && pass_->bytes >= options_.watch_slice_bytes_max));
    // Finding the first change may have used up the slice.
    is_over = !is_enough && has_advanced && slice.is_over();
    if (is_enough || is_over) return false;
    absl::InlinedVector<const GroupLink*, 4> groups;
    if (const auto at = by_key_.find(change.key); at != by_key_.end()) groups.push_back(&at->second);
    by_range_.Visit(change.key, [&groups](const GroupLink& group) { groups.push_back(&group); });
    // The previous value may miss the cache, so it is read before any group gets the event.
    Event event{{change.mod_revision, change.sub}, change.is_deletion(), nullptr, nullptr};
    for (const GroupLink* const group : groups) EncodeFor(**group, change, event);
    for (const GroupLink* const group : groups) AddEvent(*group, event);
    pass_->next = {change.mod_revision, change.sub + 1};
    pass_->bytes += static_cast<uint64_t>(kvsm::BytesOf(change));
    has_advanced = true;
    return true;
  };
  if (!kvsm::CacheMisses::Attempt(keys_->work(), [&] { keys_->ScanChanges(pass_->next, pass_->to, match); }))
    return true;
  if (!is_enough && !is_over) pass_->last = pass_->to;
  return is_over;
}

// ---- Telling.

bool WatchHub::Accepts(WatchSink& sink, uint64_t bytes) {
  const bool accepts = sink.Accepts(bytes);
  sink.refused_bytes_ = accepts ? 0 : bytes;
  return accepts;
}

bool WatchHub::Wants(const Watch& watch, const Event& event) {
  return event.position.revision >= watch.next_ && (event.is_deletion ? watch.wish_.deletions : watch.wish_.puts);
}

bool WatchHub::Tell(const kvsm::Slice& slice) {
  while (!pass_->touched.empty()) {
    Group& group = *pass_->touched.front();
    if (TellGroup(group, slice)) return true;
    // What many share is freed bit by bit, too.
    while (!group.events->empty()) {
      if (slice.is_over()) return true;
      group.events->pop_front();
      keys_->work().Spend(1);
    }
    group.events.reset();
    pass_->touched.pop_front();
    pass_->watch = 0;
  }
  return false;
}

bool WatchHub::TellGroup(Group& group, const kvsm::Slice& slice) {
  while (true) {
    const auto at = group.watches.upper_bound(pass_->watch);
    if (at == group.watches.end()) return false;
    if (slice.is_over()) return true;
    keys_->work().Spend(1);
    Watch& watch = *at->second;
    const bool takes_part = pass_->within == watch.number_ || TakesPart(watch);
    if (takes_part && TellWatch(watch, group, slice)) return true;
    pass_->watch = watch.number_;
    pass_->event = 0;
  }
}

// All that a pass has for a watch goes together, in parts if it is much.
bool WatchHub::TellWatch(Watch& watch, const Group& group, const kvsm::Slice& slice) {
  const std::deque<Event>& events = *group.events;
  const auto next_from = [&](size_t at) {
    while (at < events.size() && !Wants(watch, events[at])) ++at;
    return at;
  };
  size_t at = next_from(pass_->event);
  if (at == events.size()) return false;
  if (pass_->within == 0 && !MayTell(watch, group.event_bytes)) {
    // It reads them later, from the first of these changes on.
    if (!pass_->is_past) FallBehind(watch, std::max(watch.next_, told_ + 1));
    watch.pass_ = 0;
    return false;
  }
  const Revision revision = pass_->is_past ? keys_->revision() : pass_->to;
  if (pass_->within != 0 && watch.wish_.fragments && !Accepts(watch.sink_, group.event_bytes)) {
    const auto last = std::find_if(events.rbegin(), events.rend(), [&](const Event& any) { return Wants(watch, any); });
    watch.sink_.interruption_ = {&watch, events[at].position, last->position, revision};
    FallBehind(watch, events[at].position.revision);
    watch.pass_ = pass_->within = 0;
    watch.sink_.OnInterrupted(watch, revision);
    return false;
  }
  std::vector<EncodedEvent> part;
  while (at < events.size() && (part.empty() || !slice.is_over())) {
    if (!kvsm::CacheMisses::Attempt(keys_->work(),
                                    [&] { part.push_back(EncodingOf(events[at], watch.wish_.prev_kv)); }))
      break;
    keys_->work().Spend(1);
    keys_->work().SpendBytes(part.back()->size());
    at = next_from(at + 1);
  }
  if (part.empty()) return true;
  const bool more = at < events.size();
  pass_->event = at;
  pass_->within = more ? watch.number_ : 0;
  watch.sink_.OnEvents(watch, part, revision, more);
  return more;
}

bool WatchHub::IsInterrupted(const Watch& watch) {
  return watch.sink_.interruption_.has_value() && watch.sink_.interruption_->watch == &watch;
}

// Continues an interrupted response. The watch reads its changes alone, so that no pass waits for its client.
void WatchHub::TellRest(Watch& watch, const kvsm::Slice& slice) {
  WatchSink::Interruption& rest = *watch.sink_.interruption_;
  const kvsm::KeyRange range = kvsm::KeyRange::Of(watch.wish_.key, watch.wish_.range_end);
  std::vector<EncodedEvent> part;
  bool has_advanced = false;
  bool more = false;
  const auto add = [&](const VersionView& change) {
    rest.next = {change.mod_revision, change.sub};
    more = has_advanced && slice.is_over();
    if (more) return false;
    if (range.Contains(change.key) && Wants(watch, {rest.next, change.is_deletion()})) {
      part.push_back(Encode(change, watch.wish_.prev_kv));
    }
    ++rest.next.sub;
    has_advanced = true;
    return change.mod_revision != rest.end.revision || change.sub != rest.end.sub;
  };
  if (!kvsm::CacheMisses::Attempt(keys_->work(), [&] { keys_->ScanChanges(rest.next, rest.end.revision, add); }))
    more = true;
  watch.next_ = more ? rest.next.revision : rest.end.revision + 1;
  wants_past_ = true;
  watch.sink_.OnEvents(watch, part, rest.revision, more);
  more ? watch.sink_.OnInterrupted(watch, rest.revision) : watch.sink_.interruption_.reset();
}

// Who has read up to the end of the pass goes on from there; who has read all is up to date.
bool WatchHub::Release(const kvsm::Slice& slice) {
  for (auto at = behind_.upper_bound(pass_->watch); at != behind_.end();) {
    if (slice.is_over()) return true;
    keys_->work().Spend(1);
    Watch& watch = *at->second;
    pass_->watch = watch.number_;
    ++at;
    if (watch.pass_ != passes_) continue;
    watch.next_ = std::max(watch.next_, pass_->last + 1);
    if (watch.next_ > told_) {
      CatchUp(watch);
    } else {
      wants_past_ = true;
    }
  }
  return false;
}

}  // namespace lockstep::server
