#include "sim/incident/common_time.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <span>
#include <utility>

namespace lockstep::sim {
namespace {

// Wall clocks are recorded in whole milliseconds, so a smaller disagreement is not corrected.
constexpr int64_t kToleranceMicros = 2'000;
// Sound wall clocks may disagree by this much.
constexpr int64_t kSoundErrorMicros = 50'000;

// Requires: `values` is not empty.
template <typename T>
T Median(std::vector<T> values) {
  const auto middle = values.begin() + static_cast<ptrdiff_t>((values.size() - 1) / 2);
  std::ranges::nth_element(values, middle);
  return *middle;
}

}  // namespace

// The Builder works in two stages. It first joins the stints that exchanged messages into groups, and then places the
// groups, between which less is known.
class CommonTime::Builder {
 public:
  Builder(const Survey& survey, CommonTime& time) : survey_(survey), time_(time), progress_(survey.stints.size()) {
    for (size_t at = 0; at < survey.stints.size(); ++at) {
      const Stint& stint = survey.stints[at];
      const int64_t offset = stint.walls.empty() ? 0 : stint.walls[0].wall_micros - stint.walls[0].own_micros;
      time.knots_.push_back({{stint.first_micros, offset}});
      const auto first = std::ranges::lower_bound(survey.messages, at, {}, &Passage::to);
      const auto end = std::ranges::upper_bound(survey.messages, at, {}, &Passage::to);
      progress_[at] = {.group = at, .inbox = {first, end}, .received_micros = stint.first_micros};
    }
    for (const Passage& message : survey.messages) links_[{message.from, message.to}].push_back(&message);
  }

  void Build() {
    for (size_t at = 0; at < progress_.size(); ++at) {
      while (!progress_[at].inbox.empty()) ReceiveNext(at);
    }
    std::map<size_t, std::vector<size_t>> groups;
    for (size_t at = 0; at < progress_.size(); ++at) groups[progress_[at].group].push_back(at);
    for (const auto& [group, stints] : groups) CorrectRate(stints);
    while (!groups.empty()) {
      const auto next = std::ranges::max_element(groups, {}, [this](const auto& group) { return Rank(group.second); });
      Place(next->first, next->second);
      groups.erase(next);
    }
    FollowMedianClock();
  }

 private:
  struct Progress {
    size_t group = 0;
    std::span<const Passage> inbox;           // These messages are yet to be taken.
    int64_t received_micros = 0;              // The stint took its last message at this time.
    std::optional<int64_t> leap_micros = {};  // The clock last had to leap at this time.
    int64_t drifted_micros = 0;               // The clock had to catch up by this much without a leap.
    bool is_waiting = false;
    bool is_placed = false;
  };

  // ---- Joining stints.

  // Takes the next message of `stint`, after all that its sender had received before it.
  void ReceiveNext(size_t stint) {
    for (std::vector<size_t> waiting = {stint}; !waiting.empty();) {
      Progress& receiver = progress_[waiting.back()];
      const Passage& message = receiver.inbox.front();
      const Progress& sender = progress_[message.from];
      receiver.is_waiting =
          !sender.is_waiting && !sender.inbox.empty() && sender.inbox.front().received_micros <= message.sent_micros;
      if (receiver.is_waiting) {
        waiting.push_back(message.from);
        continue;
      }
      if (receiver.group != sender.group && links_.contains({message.to, message.from})) Join(message);
      if (receiver.group == sender.group) Reconcile(message);
      receiver.received_micros = message.received_micros;
      receiver.inbox = receiver.inbox.subspan(1);
      waiting.pop_back();
    }
  }

  // Returns the least and the greatest amount by which the sender's clock was ahead when `message` arrived.
  std::pair<int64_t, int64_t> Corridor(const Passage& message) const {
    struct Bound {
      int64_t distance, least, greatest;
    };
    std::vector<Bound> bounds;
    for (const Passage* other : links_.at({message.from, message.to})) {
      const int64_t distance = std::abs(other->received_micros - message.received_micros);
      bounds.push_back({distance, other->sent_micros - other->received_micros - DriftMicros(distance), INT64_MAX});
    }
    for (const Passage* reply : links_.at({message.to, message.from})) {
      const int64_t distance = std::abs(reply->sent_micros - message.received_micros);
      bounds.push_back({distance, INT64_MIN, reply->received_micros - reply->sent_micros + DriftMicros(distance)});
    }
    std::ranges::stable_sort(bounds, {}, &Bound::distance);
    int64_t least = message.sent_micros - message.received_micros, greatest = INT64_MAX;
    for (const Bound& bound : bounds) {
      // A contradiction means that a clock has misbehaved between these messages.
      if (bound.least > greatest || bound.greatest < least) break;
      least = std::max(least, bound.least);
      greatest = std::min(greatest, bound.greatest);
    }
    return {least, greatest == INT64_MAX ? least : greatest};
  }

  void Join(const Passage& message) {
    const auto [least, greatest] = Corridor(message);
    const int64_t ahead = Offset(message.to, message.received_micros) - Offset(message.from, message.sent_micros);
    const size_t group = progress_[message.to].group;
    if (ahead < least - kToleranceMicros || ahead > greatest + kToleranceMicros)
      Shift(group, least + (greatest - least) / 2 - ahead);
    for (Progress& progress : progress_) {
      if (progress.group == group) progress.group = progress_[message.from].group;
    }
  }

  // Corrects a clock if `message` would otherwise arrive before it was sent.
  void Reconcile(const Passage& message) {
    const int64_t early = Earliness(message), now = message.received_micros;
    if (early <= kToleranceMicros) return;
    Progress& receiver = progress_[message.to];
    std::vector<Knot>& knots = time_.knots_[message.to];
    // A clock that has stood still learns of that from a burst of messages that have waited for it.
    constexpr int64_t kBurstMicros = 100'000;
    const bool is_in_burst = receiver.leap_micros.has_value() && now - *receiver.leap_micros < kBurstMicros;
    const int64_t since = std::max(receiver.received_micros, knots.back().own_micros);
    const bool is_drift = early <= 2 * kToleranceMicros + (now - since) / 5;
    if (!is_drift && ShortenSilence(message, early)) return;
    if (is_in_burst || now <= knots.back().own_micros) {
      knots.back().offset_micros += early;
      return;
    }
    const int64_t offset = knots.back().offset_micros;
    knots.push_back({is_drift ? since : now - 1, offset});
    knots.push_back({now, offset + early});
    if (is_drift) receiver.drifted_micros += early;
    if (!is_drift) receiver.leap_micros = now;
  }

  // If the sender's clock shows a silence just before `message` that is long enough to explain `early`, that clock has
  // jumped. Takes the jump out and returns true in that case.
  bool ShortenSilence(const Passage& message, int64_t early) {
    constexpr int64_t kRecentMicros = 3'000'000;
    const std::vector<Stint::Silence>& silences = survey_.stints[message.from].silences;
    auto silence = std::ranges::upper_bound(silences, message.sent_micros, {}, &Stint::Silence::until_micros);
    while (silence != silences.begin() && message.sent_micros - (--silence)->until_micros < kRecentMicros) {
      const auto [from, until] = *silence;
      if (time_.At(message.from, until) - time_.At(message.from, from) < early) continue;
      const Knot before{from, Offset(message.from, from)}, after{until, Offset(message.from, until)};
      std::vector<Knot>& knots = time_.knots_[message.from];
      std::erase_if(knots, [&](const Knot& knot) {
        return knot.own_micros >= before.own_micros && knot.own_micros <= after.own_micros;
      });
      auto knot = knots.insert(std::ranges::upper_bound(knots, until, {}, &Knot::own_micros), {before, after});
      while (++knot != knots.end()) knot->offset_micros -= early;
      return true;
    }
    return false;
  }

  // After Reconcile, a group has the rate of its fastest clock. This gives it the rate of its median member.
  void CorrectRate(const std::vector<size_t>& stints) {
    std::map<size_t, std::pair<double, double>> members;
    for (const size_t at : stints) {
      const Stint& stint = survey_.stints[at];
      members[stint.member].first += static_cast<double>(progress_[at].drifted_micros);
      members[stint.member].second +=
          static_cast<double>(time_.At(at, stint.last_micros) - time_.At(at, stint.first_micros) + 1);
    }
    std::vector<double> rates;
    rates.reserve(members.size());
    for (const auto& [member, sums] : members) rates.push_back(sums.first / sums.second);
    const double rate = Median(std::move(rates));
    const int64_t origin = time_.At(stints[0], survey_.stints[stints[0]].first_micros);
    for (const size_t at : stints) {
      std::vector<Knot>& knots = time_.knots_[at];
      knots.push_back({std::max(survey_.stints[at].last_micros, knots.back().own_micros), knots.back().offset_micros});
      for (Knot& knot : knots)
        knot.offset_micros -=
            static_cast<int64_t>(rate * static_cast<double>(knot.own_micros + knot.offset_micros - origin));
    }
  }

  // ---- Placing groups.

  // Returns the placed processes of the same member just before and after `stint`.
  std::vector<size_t> PlacedNeighbours(size_t stint) const {
    std::vector<size_t> found;
    if (survey_.HasPredecessor(stint) && progress_[stint - 1].is_placed) found.push_back(stint - 1);
    if (stint + 1 < progress_.size() && survey_.HasPredecessor(stint + 1) && progress_[stint + 1].is_placed)
      found.push_back(stint + 1);
    return found;
  }

  // The groups that continue a placed one come first, and then the long ones.
  std::pair<bool, size_t> Rank(const std::vector<size_t>& stints) const {
    std::pair<bool, size_t> rank;
    for (const size_t at : stints)
      rank = {rank.first || !PlacedNeighbours(at).empty(), rank.second + survey_.stints[at].walls.size()};
    return rank;
  }

  // Returns for each of `passages` between `group` and a placed stint the shift that would make it take no time.
  // `is_incoming` selects the direction, if it is set.
  std::vector<int64_t> Shifts(const std::vector<Passage>& passages, size_t group,
                              std::optional<bool> is_incoming) const {
    std::vector<int64_t> shifts;
    for (const Passage& passage : passages) {
      const Progress &from = progress_[passage.from], &to = progress_[passage.to];
      if (to.group == group && from.is_placed && is_incoming != false) shifts.push_back(Earliness(passage));
      if (from.group == group && to.is_placed && is_incoming != true) shifts.push_back(-Earliness(passage));
    }
    return shifts;
  }

  // Returns the likeliest shift of a group, from the best evidence that there is.
  int64_t Estimate(size_t group, const std::vector<size_t>& stints) const {
    if (std::vector<int64_t> shifts = Shifts(survey_.coincidences, group, {}); !shifts.empty()) return Median(shifts);
    std::vector<int64_t> kept_errors, errors;
    for (const size_t at : stints) {
      const std::vector<Stint::WallReading>& walls = survey_.stints[at].walls;
      for (const Stint::WallReading& reading : walls) errors.push_back(time_.ErrorAt(at, reading));
      // A wall clock is probably as wrong after a restart as before it.
      for (const size_t other : PlacedNeighbours(at)) {
        const std::vector<Stint::WallReading>& others = survey_.stints[other].walls;
        if (walls.empty() || others.empty()) continue;
        kept_errors.push_back(other < at ? time_.ErrorAt(at, walls.front()) - time_.ErrorAt(other, others.back())
                                         : time_.ErrorAt(at, walls.back()) - time_.ErrorAt(other, others.front()));
      }
    }
    return !kept_errors.empty() ? Median(kept_errors) : !errors.empty() ? Median(errors) : 0;
  }

  void Place(size_t group, const std::vector<size_t>& stints) {
    std::vector<Passage> restarts;
    for (size_t at = 0; at < progress_.size(); ++at) {
      if (survey_.HasPredecessor(at))
        restarts.push_back({at - 1, at, survey_.stints[at - 1].last_micros, survey_.stints[at].first_micros});
    }
    const int64_t estimate = Estimate(group, stints);
    int64_t shift = estimate;
    for (const std::vector<Passage>* passages : {&std::as_const(restarts), &survey_.messages}) {
      for (const int64_t greatest : Shifts(*passages, group, false)) shift = std::min(shift, greatest);
      for (const int64_t least : Shifts(*passages, group, true)) shift = std::max(shift, least);
    }
    if (std::abs(shift) > kToleranceMicros) Shift(group, shift);
    if (std::abs(shift - estimate) > kSoundErrorMicros && Shifts(survey_.messages, group, {}).empty() &&
        Shifts(survey_.coincidences, group, {}).empty())
      SeparateByUnknownTime(group, stints);
    for (const size_t at : stints) progress_[at].is_placed = true;
  }

  // Marks the restarts between a group and the placed ones as being of unknown length. Processes that exchanged no
  // message have probably not run together, so the last one before these restarts ends before the first after them.
  void SeparateByUnknownTime(size_t group, const std::vector<size_t>& stints) {
    int64_t end = INT64_MIN, begin = INT64_MAX;
    bool follows = false, precedes = false;
    for (const size_t at : stints) {
      for (const size_t other : PlacedNeighbours(at)) {
        const size_t later = std::max(at, other);
        time_.after_unknown_time_.insert(later);
        end = std::max(end, time_.At(later - 1, survey_.stints[later - 1].last_micros));
        begin = std::min(begin, time_.At(later, survey_.stints[later].first_micros));
        follows = follows || later == at;
        precedes = precedes || later == other;
      }
    }
    if (follows != precedes && end >= begin) Shift(group, (follows ? 1 : -1) * (end - begin + kToleranceMicros));
  }

  // The group that was placed first has given its date to the others, although its clocks may be in the minority.
  void FollowMedianClock() {
    std::vector<int64_t> errors;
    for (size_t at = 0; at < progress_.size(); ++at) {
      for (const Stint::WallReading& reading : survey_.stints[at].walls) errors.push_back(time_.ErrorAt(at, reading));
    }
    const int64_t shift = errors.empty() ? 0 : Median(std::move(errors));
    if (std::abs(shift) <= kSoundErrorMicros) return;
    for (std::vector<Knot>& knots : time_.knots_) {
      for (Knot& knot : knots) knot.offset_micros += shift;
    }
  }

  // ---- Helpers.

  int64_t Offset(size_t stint, int64_t own_micros) const { return time_.At(stint, own_micros) - own_micros; }
  // Returns how long before its send a message seems to arrive.
  int64_t Earliness(const Passage& message) const {
    return time_.At(message.from, message.sent_micros) - time_.At(message.to, message.received_micros);
  }
  void Shift(size_t group, int64_t micros) {
    for (size_t at = 0; at < progress_.size(); ++at) {
      if (progress_[at].group != group) continue;
      for (Knot& knot : time_.knots_[at]) knot.offset_micros += micros;
    }
  }

  const Survey& survey_;
  CommonTime& time_;
  std::vector<Progress> progress_;
  std::map<std::pair<size_t, size_t>, std::vector<const Passage*>> links_;  // The sender comes first.
};

CommonTime::CommonTime(const Survey& survey) { Builder(survey, *this).Build(); }

int64_t CommonTime::At(size_t stint, int64_t own_micros) const {
  const std::vector<Knot>& knots = knots_[stint];
  const auto next = std::ranges::upper_bound(knots, own_micros, {}, &Knot::own_micros);
  if (next == knots.begin()) return own_micros + next->offset_micros;
  const Knot& last = *std::prev(next);
  if (next == knots.end()) return own_micros + last.offset_micros;
  const double part =
      static_cast<double>(own_micros - last.own_micros) / static_cast<double>(next->own_micros - last.own_micros);
  return own_micros + last.offset_micros +
         static_cast<int64_t>(part * static_cast<double>(next->offset_micros - last.offset_micros));
}

}  // namespace lockstep::sim
