// Checks the responses of a store with revision numbers for linearizability, in one pass and in bounded memory.
//
// The revisions define the order, so no search is needed. Three conditions together are equivalent to linearizability
// in revision order:
// 1. A request sent after a response never observes an earlier revision than that response.
// 2. Each change creates its own revision.
// 3. Each response shows a key as the preceding change left it.
//
// Missing responses never cause a violation: a revision that no recorded response created may have changed any key.
// Each contradiction involves two responses, and both are reported.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_REVISIONS_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_REVISIONS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"

namespace lockstep::linearizability {

// An AnswerName identifies a response in violation reports.
struct AnswerName {
  // Identifies the server that sent the response. `begin_micros` and `end_micros` come from that server's clock.
  uint32_t server = 0;
  uint32_t kind = 0;  // Holds a label from the caller, which the checker does not interpret.
  int64_t begin_micros = 0;
  int64_t end_micros = 0;
  int64_t revision = 0;  // The response reflects the store at this revision.
  uint64_t key = 0;      // Holds the first key in the response, or 0 if none is known.

  friend bool operator==(const AnswerName&, const AnswerName&) = default;
};

// A KeyFact is the state of one key according to a response.
struct KeyFact {
  uint64_t key = 0;
  uint32_t value = 0;        // Holds a hash of the value, or 0 if the value is unknown.
  int64_t mod_revision = 0;  // This revision wrote the key. Zero means that the key is absent.
  bool changed = false;      // Is true if the request wrote the key, and false if it read it.
  // Holds the ids of key ranges that the caller knows to contain the key. The list need not be complete.
  std::vector<uint64_t> ranges = {};
};

// A RangeFact is the contents of a key range according to a read-only response. `range` is the range's id. The
// checker assumes that a range contains the key with the same id, so the caller may reuse a key's id only for a
// range that contains that key.
struct RangeFact {
  uint64_t range = 0;
  uint64_t count = 0;          // The range holds this many keys.
  std::vector<uint64_t> keys;  // Lists some or all of the keys in the range.
};

struct RevisionedAnswer {
  AnswerName name;
  bool changes = false;       // If true, the request was a write that created `name.revision`.
  bool changes_more = false;  // If true, the request also changed keys that are not in `facts`.
  bool may_be_old = false;    // If true, the request allowed a stale result.
  std::vector<KeyFact> facts;
  std::vector<RangeFact> ranges;
};

struct Contradiction {
  AnswerName earlier, later;
  uint64_t key = 0;   // Zero means that the contradiction involves no single key.
  std::string words;  // Explains why `later` is impossible after `earlier`.
};

struct RevisionOptions {
  int64_t clock_error_micros = 100'000;  // The clocks of two servers differ by at most this much.
  // If this is set, it takes the place of that bound. It is called during Add, and returns a time such that the
  // responses of `server` that ended before it certainly preceded the request that is being added.
  std::function<int64_t(uint32_t server)> certainly_before = nullptr;
  // The checker waits this long for a request's response before it moves on to later revisions. A slower response
  // may come too late for its keys and values to be checked.
  int64_t request_micros_max = 15'000'000;
  size_t keys_max = size_t{4} << 20;  // At most this many keys are tracked. Evicted keys are only partly checked.
  // At most this many responses are buffered while they wait for the responses of lower revisions.
  size_t waiting_max = size_t{1} << 20;
  // The checker remembers the responses that created this many of the latest revisions.
  size_t changes_max = size_t{256} << 10;
};

struct RevisionTotals {
  uint64_t answers = 0;
  uint64_t changes = 0;         // Counts the responses that created a revision.
  uint64_t facts = 0;           // Counts the key states and range contents that the checker has checked.
  uint64_t late = 0;            // Counts the responses that arrived after the checker had moved past their revision.
  uint64_t forgotten = 0;       // Counts how often the checker evicted keys to limit its memory.
  uint64_t contradictions = 0;  // Counts all contradictions that were found.
  int64_t first_revision = 0;
  int64_t last_revision = 0;

  RevisionTotals& operator+=(const RevisionTotals& other);
};

class RevisionCheck {
 public:
  RevisionCheck(const RevisionOptions& options, std::function<void(const Contradiction&)> on_contradiction)
      : options_(options), on_contradiction_(std::move(on_contradiction)) {}

  // Adds a response. Responses must be added in the order in which they were sent.
  void Add(RevisionedAnswer answer);
  // Checks the buffered responses. Call it after the last Add.
  void Finish();
  const RevisionTotals& totals() const { return totals_; }

 private:
  // Known holds the known state of a key, and the response that established it.
  struct Known {
    // Holds the revision of the key's last change or, for an absent key, the last revision at which it is known to be
    // absent.
    int64_t revision = 0;
    bool exists = false;
    uint32_t value = 0;
    AnswerName from;
    int64_t seen = 0;  // A response last showed this state at this revision.
  };

  void CheckTime(const RevisionedAnswer& answer);
  void RecordTime(const AnswerName& name);
  void Release(const RevisionedAnswer& answer);
  void CheckFact(const AnswerName& name, const KeyFact& fact);
  void CheckFact(const AnswerName& name, const RangeFact& range);
  void AddToRange(uint64_t range, uint64_t key);
  // Returns what is known of the key if it certainly exists after revision `last_`, otherwise null.
  const Known* FindPresent(uint64_t key);
  // Returns why `fact` contradicts `known`, or an empty string if they are consistent.
  std::string Conflict(const Known& known, const KeyFact& fact) const;
  void Change(const RevisionedAnswer& answer);
  Known* Find(uint64_t key);
  void Learn(uint64_t key, const Known& known);
  void ReportContradiction(const AnswerName& earlier, const AnswerName& later, uint64_t key, std::string words);

  const RevisionOptions options_;
  const std::function<void(const Contradiction&)> on_contradiction_;
  RevisionTotals totals_;
  int64_t now_ = 0;

  // Maps each server to its recent responses that showed a higher revision than all of its earlier responses.
  std::map<uint32_t, std::deque<AnswerName>> highest_;
  std::vector<RevisionedAnswer> waiting_;  // The buffered responses form a min-heap by revision.

  // These maps hold the state of the keys after revision `last_`, in two generations. Keys that were not used recently
  // are in `older_`, which is evicted as a whole.
  absl::flat_hash_map<uint64_t, Known> keys_, older_;
  // Maps each range to the keys that are known to lie in it, whether they exist or not.
  absl::flat_hash_map<uint64_t, absl::flat_hash_set<uint64_t>> ranges_;
  size_t range_keys_ = 0;  // Counts all keys in `ranges_`.
  int64_t forgotten_ = 0;  // Keys last changed at or before this revision may have been evicted.
  int64_t last_ = 0;
  // The history after this revision is complete: for each later revision, a recorded response lists all changed keys.
  int64_t known_from_ = 0;
  std::deque<AnswerName> changes_;  // Holds the responses that created the latest consecutive revisions, up to `last_`.
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_REVISIONS_H_
