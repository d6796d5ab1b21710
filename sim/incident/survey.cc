#include "sim/incident/survey.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "core/fingerprint.h"
#include "runtime/timing/recorded_notes.h"
#include "sim/incident/member.h"

namespace lockstep::sim {
namespace {

constexpr size_t kSilencesMax = 1 << 16;
constexpr int64_t kSpacingMicros = 1'000'000;

// A Meetings table finds the two ends of each message by a hash. When it is full, it halves the share of the hashes
// that it keeps.
class Meetings {
 public:
  void AddFirst(uint64_t key, size_t stint, int64_t micros) {
    if (Ends* const ends = Find(key); ends != nullptr && !ends->first.has_value()) ends->first = {stint, micros};
  }
  void AddSecond(uint64_t key, size_t stint, int64_t micros) {
    if (Ends* const ends = Find(key); ends != nullptr && !ends->second.has_value()) ends->second = {stint, micros};
  }
  bool Has(uint64_t key) const { return table_.contains(key); }

  std::vector<Passage> Passages() const {
    std::vector<Passage> all;
    for (const auto& [key, ends] : table_) {
      if (!ends.first.has_value() || !ends.second.has_value() || ends.first->first == ends.second->first) continue;
      all.push_back({ends.first->first, ends.second->first, ends.first->second, ends.second->second});
    }
    std::ranges::sort(all, {},
                      [](const Passage& p) { return std::tie(p.to, p.received_micros, p.from, p.sent_micros); });
    return all;
  }

 private:
  struct Ends {
    std::optional<std::pair<size_t, int64_t>> first, second;
  };

  Ends* Find(uint64_t key) {
    constexpr size_t kEntriesMax = 900'000;
    while (table_.size() >= kEntriesMax) {
      mask_ = 2 * mask_ + 1;
      absl::erase_if(table_, [this](const auto& entry) { return (entry.first & mask_) != 0; });
    }
    return (key & mask_) == 0 ? &table_[key] : nullptr;
  }

  uint64_t mask_ = 0;
  absl::flat_hash_map<uint64_t, Ends> table_;
};

// Novelty recognizes the messages that cannot repeat one from an unrecorded time. Messages have no ids, so the receipt
// of such an earlier copy would seem to precede its send.
class Novelty {
 public:
  // From `state` on, the sender is recorded without a gap.
  explicit Novelty(const State& state) : term_(state.current_term), last_index_(state.log.last_index()) {}

  bool IsNew(const Message& message) {
    if (message.term > term_ || std::holds_alternative<Heartbeat>(message.body)) return true;
    if (const auto* const append = std::get_if<AppendEntries>(&message.body)) return append->last_index() > last_index_;
    if (const auto* const reply = std::get_if<AppendEntriesReply>(&message.body))
      return reply->accepted && reply->match_index > last_index_;
    const auto* const reply = std::get_if<HeartbeatReply>(&message.body);
    if (reply == nullptr) return false;
    const bool is_new = round_.has_value() && reply->round > *round_;
    round_ = std::max(round_.value_or(0), reply->round);
    return is_new;
  }

 private:
  Term term_;
  Index last_index_;
  std::optional<uint64_t> round_;
};

// A WallFilter thins out the readings of a wall clock. A reading seems too late if the process was descheduled just
// before it, so a rise counts only if it lasts.
class WallFilter {
 public:
  void Add(Stint::WallReading reading, std::vector<Stint::WallReading>& kept) {
    constexpr size_t kLastingReadings = 3;
    if (!kept.empty() && Offset(reading) > Offset(kept.back()) + kRoundingMicros) {
      risen_.push_back(reading);
      if (risen_.size() < kLastingReadings) return;
      reading = {risen_.front().own_micros, risen_.front().own_micros + Offset(std::ranges::min(risen_, {}, Offset))};
    }
    risen_.clear();
    const size_t count = kept.size();
    if (count >= 2 && kept.back().own_micros - kept[count - 2].own_micros < kSpacingMicros &&
        IsLevel(kept[count - 2], kept.back()) && IsLevel(kept.back(), reading))
      kept.pop_back();
    if (kept.empty() || reading.own_micros >= kept.back().own_micros) kept.push_back(reading);
  }

 private:
  static constexpr int64_t kRoundingMicros = 5'000;
  static int64_t Offset(const Stint::WallReading& reading) { return reading.wall_micros - reading.own_micros; }
  static bool IsLevel(const Stint::WallReading& a, const Stint::WallReading& b) {
    return std::abs(Offset(a) - Offset(b)) <= kRoundingMicros;
  }

  std::vector<Stint::WallReading> risen_;
};

class Surveyor {
 public:
  void Add(const traces::MemberRecording& recording) {
    const size_t first = survey_.stints.size();
    survey_.first_stint.push_back(first);
    survey_.stints_of_files.emplace_back();
    absl::StatusOr<Member> member = Member::OpenMerged(recording);
    if (!member.ok()) return;
    while (member->next().kind != RecordedEventKind::kEnd) {
      const bool differs = member->Take().has_value();
      const RecordedEvent& event = member->taken();
      if (event.kind == RecordedEventKind::kLost) continue;
      stint_ = first + event.stint;
      TakeClocks(event, member->id());
      if (event.kind == RecordedEventKind::kNote) {
        if (auto note = runtime::NameNote::FromText(event.note.words())) survey_.names.Set(note->id, note->Printable());
      } else if (event.kind != RecordedEventKind::kStep) {
        novelty_.emplace(member->state());
      } else if (!differs && event.input.now.micros != 0) {
        TakeStep(event, member->effects());
      }
    }
    survey_.stints_of_files.back() = member->stints_of_files();
  }

  Survey Finish() {
    survey_.messages = messages_.Passages();
    survey_.coincidences = rounds_.Passages();
    return std::move(survey_);
  }

 private:
  void TakeClocks(const RecordedEvent& event, NodeId id) {
    const int64_t now = event.own_micros;
    if (stint_ == survey_.stints.size()) {
      survey_.stints.push_back({survey_.first_stint.size() - 1, id, now, now});
      walls_ = {};
      marks_.clear();
    }
    Stint& stint = survey_.stints[stint_];
    const int64_t timer_micros = 5 * event.election_timeout_micros / 2;
    if (timer_micros > 0 && now - stint.last_micros > timer_micros && stint.silences.size() < kSilencesMax)
      stint.silences.push_back({stint.last_micros, now});
    stint.last_micros = std::max(stint.last_micros, now);
    stint.is_set_back = event.is_set_back;
    const bool is_note = event.kind == RecordedEventKind::kNote;
    stint.is_stuck = is_note && event.note.words() == runtime::kStuckNote;
    stint.is_stopped = is_note && (event.note.kind() == traces::proto::NOTE_KIND_STOPPED ||
                                   event.note.kind() == traces::proto::NOTE_KIND_FAILED);
    if (event.wall_micros.has_value()) walls_.Add({now, *event.wall_micros}, stint.walls);
  }

  void TakeStep(const RecordedEvent& event, const EffectSink& effects) {
    const int64_t now = event.own_micros;
    const auto key = [&event](const Message& message) { return FingerprintOf(message).low ^ event.cluster; };
    for (const Effect& effect : effects) {
      const auto* const send = std::get_if<effect::Send>(&effect);
      if (send != nullptr && novelty_->IsNew(send->message)) messages_.AddFirst(key(send->message), stint_, now);
    }
    const auto* const receive = std::get_if<input::Receive>(&event.input.event);
    if (receive == nullptr) return;
    const Message& message = receive->message;
    messages_.AddSecond(key(message), stint_, now);
    if (int64_t& mark = marks_.try_emplace(message.source, now).first->second; now - mark >= kSpacingMicros)
      survey_.heard_micros[{message.source, stint_}] = std::exchange(mark, now);
    if (const auto* const heartbeat = std::get_if<Heartbeat>(&message.body)) {
      const uint64_t round = key({message.source, kNoNode, message.term, Heartbeat{0, heartbeat->round}});
      // Each receiver of a round is paired with the one before it.
      constexpr uint64_t kNextKey = uint64_t{1} << 48;
      uint64_t place = round;
      while (rounds_.Has(place)) place += kNextKey;
      if (place != round) rounds_.AddSecond(place - kNextKey, stint_, now);
      if (place - round < 16 * kNextKey) rounds_.AddFirst(place, stint_, now);
    }
  }

  Survey survey_;
  Meetings messages_, rounds_;
  // These describe the current stint.
  size_t stint_ = 0;
  std::optional<Novelty> novelty_;
  WallFilter walls_;
  std::map<NodeId, int64_t> marks_;  // This holds the time of a recent message from each sender.
};

}  // namespace

Survey Survey::Of(const std::vector<traces::MemberRecording>& recordings) {
  Surveyor surveyor;
  for (const traces::MemberRecording& recording : recordings) surveyor.Add(recording);
  return surveyor.Finish();
}

}  // namespace lockstep::sim
