// WatchHub: who is told of which changes: any number of watches over one state.
//
//     changes  2 3 4 5 6 7 | 8 9        up to date: told of each batch of changes once it is applied
//                  ^       ^            behind: reads the past from where it is, a slice at a time, all that are
//                  a       b, c         behind together, while the others go on
//
// A watch is told of every change of its keys from its first revision on, once, in order, all of a revision together.
// One whose client takes no more falls behind, and goes on where it was once the client does; nobody waits for it. One
// that is so far behind that its past has been compacted is told so, and ends.
//
// All of that happens in passes over the changes, news and past in turns, and a pass takes as many turns of the node's
// thread as it needs: it finds the watches of each change, then tells them. What is not told yet stays readable,
// compacted or not.
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_HUB_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_HUB_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kvsm/cache_misses.h"
#include "kvsm/engine.h"
#include "kvsm/query.h"
#include "runtime/clock.h"
#include "runtime/lifetime.h"
#include "server/etcd/service/options.h"
#include "server/etcd/service/range_index.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {

// A change as it is sent: an mvccpb.Event, encoded. All watches share it.
using EncodedEvent = std::shared_ptr<const std::string>;

class Watch;

// Where what a watch is told goes. None of it may begin or end watches within the call.
class WatchSink {
 public:
  // The hub does not measure events beyond this size.
  static constexpr uint64_t kManyBytes = 1 << 20;

  virtual ~WatchSink() = default;
  // Returns true if events of about `bytes` may follow now. Otherwise the hub is told (Resume) when they may.
  virtual bool Accepts(uint64_t bytes) const = 0;
  // What there is next for the watch, and the state's revision. `more`: it is a part of what is to be told together;
  // the rest follows, whether the sink accepts or not, unless the watch takes fragments.
  virtual void OnEvents(Watch& watch, const std::vector<EncodedEvent>& events, kvsm::Revision revision, bool more) = 0;
  // The rest of such a watch's events follows when the sink accepts again. Its other watches hear nothing before.
  virtual void OnInterrupted(Watch& /*watch*/, kvsm::Revision /*revision*/) {}
  // The changes that would come next are compacted: the watch ends.
  virtual void OnCompacted(Watch& watch, kvsm::Revision compact_revision) = 0;

  // How many of its watches are behind.
  size_t behind() const { return behind_; }

 private:
  friend class WatchHub;
  struct Interruption {
    const Watch* watch;
    kvsm::ChangePosition next;
    kvsm::ChangePosition end;  // This is the last event of the response.
    kvsm::Revision revision;   // This is the argument of OnEvents.
  };
  size_t behind_ = 0;
  uint64_t refused_bytes_ = 0;  // This was the argument of the last call of Accepts, if that returned false.
  std::optional<Interruption> interruption_;
};

struct WatchWish {
  std::string key;
  std::string range_end;     // As a request says it.
  kvsm::Revision first = 0;  // The first revision it wants to hear of; 0: the next one.
  bool puts = true;
  bool deletions = true;
  bool prev_kv = false;
  bool fragments = false;
  int64_t id = 0;  // The sink's own.
};

class Watch {
 public:
  const WatchWish& wish() const { return wish_; }
  bool is_behind() const { return behind_; }
  // Returns a number that, unlike the id and the address, no later watch has.
  uint64_t number() const { return number_; }
  WatchSink& sink() const { return sink_; }

 private:
  friend class WatchHub;
  Watch(uint64_t number, WatchWish wish, WatchSink& sink) : number_(number), wish_(std::move(wish)), sink_(sink) {}

  const uint64_t number_;  // In the order in which they were begun.
  const WatchWish wish_;
  WatchSink& sink_;
  kvsm::Revision next_ = 0;  // It has been told of all before this.
  bool behind_ = false;
  uint64_t pass_ = 0;  // The last pass through the past that it took part in.
};

class WatchHub {
 public:
  WatchHub(runtime::Scheduler& scheduler, KvMachine& machine, const ServiceOptions& options);
  ~WatchHub();
  WatchHub(const WatchHub&) = delete;
  WatchHub& operator=(const WatchHub&) = delete;

  // Requires: the sink outlives the watch.
  Watch* Begin(WatchWish wish, WatchSink& sink);
  // Not within a sink's call.
  void End(Watch* watch);
  // A sink accepts again.
  void Resume();
  // The state has changed. May come from within the driver's turn.
  void OnApplied() { WakeUp(); }

  // All that is up to date has been told up to here.
  kvsm::Revision told() const { return told_; }
  size_t size() const { return size_; }
  size_t behind() const { return behind_.size(); }

 private:
  using Watches = std::map<uint64_t, Watch*>;  // By number.

  // A change, for the watches of one group.
  struct Event {
    kvsm::ChangePosition position;
    bool is_deletion = false;
    // Both encodings are null if the pass was full. Each watch then reads the change again.
    EncodedEvent plain;
    EncodedEvent with_previous;  // If any of them wants that.
  };
  // The watches of one key, or of one range. It outlives them while a pass knows it.
  struct Group {
    Watches watches;
    size_t previous_wanted = 0;  // By so many of them.
    // These belong to the pass under way. The pointer is null without any, because an empty deque takes much memory.
    std::unique_ptr<std::deque<Event>> events;
    uint64_t event_bytes = 0;  // This is about the size of `events`.
  };
  using GroupLink = std::shared_ptr<Group>;

  struct Pass {
    enum class Part : uint8_t { kGather, kMatch, kTell, kRelease };
    bool is_past = false;  // For those that are behind; otherwise for all others.
    Part part = Part::kMatch;
    kvsm::ChangePosition next;      // Where matching goes on ...
    kvsm::Revision to = 0;          // ... at most up to here.
    kvsm::Revision last = 0;        // Matched up to here, all of it.
    uint64_t bytes = 0;             // Matched so far.
    uint64_t encoded_bytes = 0;     // Sums the sizes of the encoded events.
    uint64_t fanned_bytes = 0;      // Sums the sizes of their copies for all watches.
    uint64_t watch = 0;             // The last one that was gathered, told or released.
    std::deque<GroupLink> touched;  // With events, the first one being told.
    size_t event = 0;               // Of it: what its next watch hears next.
    uint64_t within = 0;            // The watch that has heard a part; 0: none.
  };

  void WakeUp();
  void Run();
  void RunSlice();
  void TakeRestore();
  void Pin(kvsm::Revision revision);
  bool BeginPass();
  // Each goes on until the slice is over; true: there is more to do.
  bool GoOn(const kvsm::Slice& slice);
  bool Gather(const kvsm::Slice& slice);
  bool Match(const kvsm::Slice& slice);
  bool Tell(const kvsm::Slice& slice);
  bool TellGroup(Group& group, const kvsm::Slice& slice);
  bool TellWatch(Watch& watch, const Group& group, const kvsm::Slice& slice);
  void TellRest(Watch& watch, const kvsm::Slice& slice);
  bool Release(const kvsm::Slice& slice);

  bool TakesPart(const Watch& watch) const { return pass_->is_past ? watch.pass_ == passes_ : !watch.behind_; }
  static bool IsInterrupted(const Watch& watch);
  static bool Accepts(WatchSink& sink, uint64_t bytes);
  static bool MayTell(const Watch& watch, uint64_t bytes) {
    return !watch.sink_.interruption_.has_value() && Accepts(watch.sink_, bytes);
  }
  static bool Wants(const Watch& watch, const Event& event);
  // Gives `event` the encodings that the watches of `group` share.
  void EncodeFor(const Group& group, const kvsm::VersionView& change, Event& event);
  void AddEvent(const GroupLink& group, const Event& event);
  EncodedEvent Encode(const kvsm::VersionView& change, bool prev_kv) const;
  EncodedEvent EncodingOf(const Event& event, bool prev_kv) const;
  uint64_t pool_bytes() const;
  // Returns true if the pass may keep no further encoded events.
  bool is_full() const;
  void FallBehind(Watch& watch, kvsm::Revision next);
  void CatchUp(Watch& watch);

  KvMachine& machine_;
  const ServiceOptions& options_;
  std::map<std::string, GroupLink, std::less<>> by_key_;  // Those of one key.
  RangeIndex<GroupLink> by_range_;                        // Those of ranges.
  Watches behind_;
  size_t size_ = 0;
  uint64_t last_number_ = 0;

  std::shared_ptr<kvsm::Machine> keys_;  // Whose changes are told.
  kvsm::Revision pinned_ = 0;            // There: nothing from here on is forgotten.
  uint64_t restores_ = 0;
  kvsm::Revision told_ = 0;
  kvsm::Revision compacted_ = 0;  // As of the last pass through the past.
  bool wants_past_ = false;       // Somebody who is behind may be told more.
  std::optional<Pass> pass_;
  std::optional<kvsm::PinnedRevision> past_pin_;  // A compaction must not remove what a pass has yet to read.
  uint64_t passes_ = 0;
  bool was_past_ = false;  // The last pass.
  kvsm::CacheMisses misses_;
  bool is_loading_ = false;  // The pass waits for another thread to read the disk.
  runtime::Timer wake_;
  runtime::Lifetime lifetime_;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_WATCH_HUB_H_
