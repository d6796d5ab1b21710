#include "spec/linearizability/revisions.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::linearizability {
namespace {

// Orders responses for checking: returns true if `a` comes after `b`. The response of the write that created a revision
// precedes the responses that read that revision.
bool IsCheckedAfter(const RevisionedAnswer& a, const RevisionedAnswer& b) {
  const auto place = [](const RevisionedAnswer& answer) {
    return std::tuple(answer.name.revision, answer.changes ? 0 : 1, answer.name.end_micros);
  };
  return place(a) > place(b);
}

std::string KeyWords(const KeyFact& fact) {
  return fact.mod_revision == 0 ? "that the key does not exist"
                                : absl::StrCat("of the key's revision ", fact.mod_revision);
}

}  // namespace

RevisionTotals& RevisionTotals::operator+=(const RevisionTotals& other) {
  first_revision = answers == 0 ? other.first_revision : std::min(first_revision, other.first_revision);
  last_revision = std::max(last_revision, other.last_revision);
  answers += other.answers;
  changes += other.changes;
  facts += other.facts;
  late += other.late;
  forgotten += other.forgotten;
  contradictions += other.contradictions;
  return *this;
}

void RevisionCheck::Add(RevisionedAnswer answer) {
  ++totals_.answers;
  totals_.changes += answer.changes ? 1 : 0;
  if (totals_.first_revision == 0) totals_.first_revision = answer.name.revision;
  totals_.last_revision = std::max(totals_.last_revision, answer.name.revision);
  now_ = std::max(now_, answer.name.end_micros);
  if (!answer.may_be_old) CheckTime(answer);
  RecordTime(answer.name);
  waiting_.push_back(std::move(answer));
  std::push_heap(waiting_.begin(), waiting_.end(), IsCheckedAfter);

  // Every future response belongs to a request sent after `settled_until`, so it cannot show an earlier revision than a
  // response that ended before that time.
  const int64_t settled_until = now_ - options_.request_micros_max - options_.clock_error_micros;
  int64_t settled = 0;
  for (const auto& [server, names] : highest_) {
    if (names.front().end_micros < settled_until) settled = std::max(settled, names.front().revision);
  }
  while (!waiting_.empty() && (waiting_.front().name.revision <= settled || waiting_.size() > options_.waiting_max)) {
    std::pop_heap(waiting_.begin(), waiting_.end(), IsCheckedAfter);
    const RevisionedAnswer next = std::move(waiting_.back());
    waiting_.pop_back();
    Release(next);
  }
}

void RevisionCheck::Finish() {
  std::sort(waiting_.begin(), waiting_.end(), [](const auto& a, const auto& b) { return IsCheckedAfter(b, a); });
  for (const RevisionedAnswer& answer : std::exchange(waiting_, {})) Release(answer);
}

// ---- Real-time order.

void RevisionCheck::CheckTime(const RevisionedAnswer& answer) {
  for (const auto& [server, names] : highest_) {
    const int64_t skew = server == answer.name.server ? 0 : options_.clock_error_micros;
    const int64_t bound =
        options_.certainly_before ? options_.certainly_before(server) : answer.name.begin_micros - skew;
    const auto behind = std::partition_point(names.begin(), names.end(),
                                             [&](const AnswerName& name) { return name.end_micros < bound; });
    if (behind == names.begin()) continue;
    const AnswerName& before = *std::prev(behind);
    if (before.revision < answer.name.revision || (before.revision == answer.name.revision && !answer.changes))
      continue;
    return ReportContradiction(before, answer.name, 0,
                               answer.changes
                                   ? absl::StrCat("made revision ", answer.name.revision, ", though revision ",
                                                  before.revision, " had been returned before the request began")
                                   : absl::StrCat("was told of revision ", answer.name.revision, ", though revision ",
                                                  before.revision, " had been returned before the request began"));
  }
}

void RevisionCheck::RecordTime(const AnswerName& name) {
  std::deque<AnswerName>& names = highest_[name.server];
  if (names.empty() || names.back().revision < name.revision) names.push_back(name);
  const int64_t needed_from = now_ - options_.request_micros_max - options_.clock_error_micros;
  while (names.size() > 1 && names[1].end_micros < needed_from) names.pop_front();
}

// ---- Revision order.

void RevisionCheck::Release(const RevisionedAnswer& answer) {
  const AnswerName& name = answer.name;
  if (answer.changes && name.revision == last_ && !changes_.empty()) {
    // The input may contain the same recording twice.
    if (changes_.back() == name) return;
    return ReportContradiction(changes_.back(), name, 0,
                               absl::StrCat("made revision ", name.revision, ", which another request made"));
  }
  const int64_t before = answer.changes ? name.revision - 1 : name.revision;
  if (before < last_) {
    ++totals_.late;
    return;
  }
  if (before > last_) {
    // The writes after revision `last_`, up to revision `before`, were not recorded, so any key may have changed.
    last_ = known_from_ = before;
    changes_.clear();
  }
  for (const KeyFact& fact : answer.facts) {
    if (!fact.changed) CheckFact(name, fact);
  }
  for (const RangeFact& range : answer.ranges) CheckFact(name, range);
  if (answer.changes) Change(answer);
}

void RevisionCheck::Change(const RevisionedAnswer& answer) {
  last_ = answer.name.revision;
  changes_.push_back(answer.name);
  if (changes_.size() > options_.changes_max) changes_.pop_front();
  if (answer.changes_more) known_from_ = last_;
  for (const KeyFact& fact : answer.facts) {
    if (fact.changed) Learn(fact.key, {last_, fact.mod_revision != 0, fact.value, answer.name, last_});
    for (const uint64_t range : fact.ranges) AddToRange(range, fact.key);
  }
}

std::string RevisionCheck::Conflict(const Known& known, const KeyFact& fact) const {
  if (fact.mod_revision == 0) {
    // An unrecorded change may have deleted the key.
    if (!known.exists || known.seen < known_from_) return "";
    return absl::StrCat("though revision ", known.revision, " wrote it and no later revision deleted it");
  }
  if (known.exists ? fact.mod_revision < known.revision : fact.mod_revision <= known.revision) {
    return known.exists ? absl::StrCat("though revision ", known.revision, " had written it again")
                        : absl::StrCat("though it did not exist at revision ", known.revision);
  }
  const bool differs = fact.mod_revision == known.revision && fact.value != 0 && known.value != 0;
  return differs && fact.value != known.value ? "but with a different value than that revision wrote" : "";
}

void RevisionCheck::CheckFact(const AnswerName& name, const KeyFact& fact) {
  ++totals_.facts;
  Known* const known = Find(fact.key);
  if (known != nullptr) {
    if (const std::string why = Conflict(*known, fact); !why.empty()) {
      return ReportContradiction(known->from, name, fact.key, absl::StrCat("was told ", KeyWords(fact), ", ", why));
    }
    if (known->exists && known->revision == fact.mod_revision) {
      if (known->value == 0) known->value = fact.value;
      known->seen = last_;
      return;
    }
  }
  // The response says that this key was written at `mod_revision`, but the checker knows of no such write. If the
  // request that created that revision was recorded, the checker knows which keys it changed. This key is not one
  // of them, so the response is a contradiction.
  const auto back = static_cast<size_t>(last_ - fact.mod_revision);
  if (fact.mod_revision > std::max(known_from_, forgotten_) && back < changes_.size()) {
    return ReportContradiction(
        changes_[changes_.size() - 1 - back], name, fact.key,
        absl::StrCat("was told ", KeyWords(fact), ", but that revision was made by a request for other keys"));
  }
  Learn(fact.key,
        {fact.mod_revision == 0 ? last_ : fact.mod_revision, fact.mod_revision != 0, fact.value, name, last_});
}

void RevisionCheck::CheckFact(const AnswerName& name, const RangeFact& range) {
  ++totals_.facts;
  for (const uint64_t key : range.keys) AddToRange(range.range, key);
  AddToRange(range.range, range.range);
  absl::flat_hash_set<uint64_t>& members = ranges_[range.range];
  const bool is_complete = range.keys.size() == range.count;
  if (!is_complete && members.size() <= range.count) return;
  // If more than this many keys are known to lie in the range, the loop below drops those that no longer exist. That
  // amortizes the loop's cost.
  constexpr size_t kSmallRange = 256;
  const bool drops_absent = members.size() > kSmallRange;
  uint64_t present = 0, missing = 0;
  Known latest;  // Among the present keys that the response omits, this one was written last.
  for (auto member = members.begin(); member != members.end();) {
    const auto at = member++;
    const Known* known = FindPresent(*at);
    if (known == nullptr) {
      if (drops_absent) members.erase(at);
      range_keys_ -= drops_absent ? 1 : 0;
      continue;
    }
    ++present;
    if (std::pair(known->revision, *at) < std::pair(latest.revision, missing)) continue;
    if (std::ranges::contains(range.keys, *at)) continue;
    latest = *known;
    missing = *at;
  }
  if (is_complete && latest.exists) {
    ReportContradiction(latest.from, name, missing,
                        absl::StrCat("was told of a range without a key, though revision ", latest.revision,
                                     " wrote it and no later revision deleted it"));
  } else if (present > range.count) {
    ReportContradiction(
        latest.from, name, 0,
        absl::StrCat("was told that a range has ", range.count, " keys, though it had at least ", present));
  }
}

void RevisionCheck::AddToRange(uint64_t range, uint64_t key) {
  if (range_keys_ >= options_.keys_max) {
    ++totals_.forgotten;
    ranges_.clear();
    range_keys_ = 0;
  }
  range_keys_ += ranges_[range].insert(key).second ? 1 : 0;
}

const RevisionCheck::Known* RevisionCheck::FindPresent(uint64_t key) {
  const Known* known = Find(key);
  return known != nullptr && known->exists && known->seen >= known_from_ ? known : nullptr;
}

RevisionCheck::Known* RevisionCheck::Find(uint64_t key) {
  if (const auto at = keys_.find(key); at != keys_.end()) return &at->second;
  const auto at = older_.find(key);
  if (at == older_.end()) return nullptr;
  const Known known = at->second;
  Learn(key, known);
  return &keys_.at(key);
}

void RevisionCheck::Learn(uint64_t key, const Known& known) {
  if (keys_.size() >= options_.keys_max / 2 && !keys_.contains(key)) {
    if (!older_.empty()) {
      ++totals_.forgotten;
      forgotten_ = last_;
    }
    older_ = std::exchange(keys_, {});
  }
  keys_[key] = known;
}

void RevisionCheck::ReportContradiction(const AnswerName& earlier, const AnswerName& later, uint64_t key,
                                        std::string words) {
  ++totals_.contradictions;
  on_contradiction_({earlier, later, key, std::move(words)});
}

}  // namespace lockstep::linearizability
