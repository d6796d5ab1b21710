#include "cli/fault_story.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/subjects.h"
#include "traces/application.h"

namespace lockstep::cli {
namespace {

constexpr size_t kStoryEventsMax = 200'000;
constexpr size_t kStoryReach = 2000;  // A neighbour is at most this many events away.
constexpr size_t kEventsBefore = 2;
constexpr size_t kEventsAfter = 4;
constexpr size_t kPollsMin = 4;  // A process polls if it repeats a call this often with the same result.
constexpr size_t kCulpritDeeds = 6;
constexpr size_t kRoundsMin = 10;
// The simulator blames a process with these words (extras/programs/deployment.cc).
constexpr const char* kHangs = " was asked to stop";
constexpr const char* kKeepsFailing = " keeps failing";

}  // namespace

void FaultStory::Take(const traces::proto::Record& record) {
  using traces::proto::Activity;
  if (record.has_end()) evidence_ = record.end().violation().evidence();
  if (!traces::ConcernsApplication(record)) return;
  has_healed_ = has_healed_ || record.has_healed();
  // What follows the healing mostly repeats itself.
  if (events_.size() == kStoryEventsMax) has_healed_ ? events_.pop_back() : events_.pop_front();
  const Activity& activity = record.activity();
  const int64_t micros = traces::TimeMicros(record);
  const bool is_call = activity.kind() == Activity::KIND_CALL;
  Event event{.line = narrator_.Line(record),
              .lane = activity.lane(),
              .words = SpacedWords(activity.text().substr(0, is_call ? activity.text().rfind(" revision=") : SIZE_MAX)),
              .span = activity.span(),
              .victim = record.fault().node().number(),
              .is_fault = !record.has_activity() || activity.kind() == Activity::KIND_FAULT,
              .is_call = is_call,
              .is_open_call = is_call && activity.phase() == traces::proto::PHASE_BEGIN,
              .is_shared = activity.kind() == Activity::KIND_LOCK || activity.server() == 0};
  event.request_bytes = event.words.size();
  if (event.is_open_call) {
    open_calls_[event.span] = event.request_bytes;
  } else if (const auto begun = open_calls_.extract(event.span)) {
    event.request_bytes = begun.mapped();
  }
  // The beginning of a process's next cut says that its last one is over.
  const bool follows_cut = !events_.empty() && events_.back().lane == event.lane && events_.back().is_cut() &&
                           events_.back().words.ends_with(" over ") && micros == last_micros_;
  if (follows_cut && event.is_cut()) events_.pop_back();
  last_micros_ = micros;
  events_.push_back(std::move(event));
  if (activity.server() != 0) lanes_[activity.server()].insert(activity.lane());
}

// A Teller chooses the events of one story, in the order of their importance.
class FaultStory::Teller {
 public:
  explicit Teller(const FaultStory& story) : story_(story), events_(story.events_), notes_(events_.size()) {
    std::map<std::pair<std::string_view, std::string_view>, size_t> latest;
    std::map<uint64_t, size_t> begun;
    for (size_t at = 0; at < events_.size(); ++at) {
      const Event& event = events_[at];
      notes_[at].first = at;
      if (event.is_open_call) begun[event.span] = at;
      if (event.is_fault && !event.lane.empty()) ++shapes_[ShapeOf(event)];
      if (!IsDeed(at)) continue;
      if (const auto begin = event.is_open_call ? begun.end() : begun.find(event.span); begin != begun.end())
        notes_[at].begin = begin->second;
      size_t& before = latest.try_emplace({event.lane, RequestOf(event)}, at).first->second;
      if (event.is_open_call || events_[before].words == event.words) notes_[at].first = notes_[before].first;
      before = at;
      Note& first = notes_[notes_[at].first];
      notes_[at].ordinal = ++first.repetitions;
      ++shapes_[ShapeOf(event)];
    }
  }

  std::vector<std::string> Tell(size_t lines_max) {
    MarkSubjects(lines_max * 2 / 3);
    MarkCulprits();
    MarkLastDeeds();
    if (story_.evidence_.contains(traces::kLacksProgress)) MarkLastRefusals(marked_ + lines_max / 4);
    for (size_t at = events_.size(); at-- > 0 && marked_ < lines_max;) {
      if (!events_[at].is_fault) continue;
      // Each round of a crash loop repeats the process's downtime and its cuts.
      if (has_crash_loop_ && shapes_[ShapeOf(events_[at])] >= kRoundsMin) continue;
      Mark(at);
      MarkNeighbours(at, -1, kEventsBefore);
      MarkNeighbours(at, 1, kEventsAfter);
    }
    for (size_t at = events_.size(); at-- > 0 && marked_ < lines_max;) {
      if (IsDeed(at) && !IsPoll(at) && shapes_[ShapeOf(events_[at])] < kPollsMin) Mark(at);
    }
    return Lines();
  }

 private:
  // A series consists of the consecutive results of one request of one process, as long as they are equal. A call
  // that has not ended continues its series.
  struct Note {
    size_t first = 0;        // The event's series begins there.
    size_t ordinal = 0;      // This is the event's number within its series, from 1.
    size_t repetitions = 0;  // The first event of a series holds its length.
    std::optional<size_t> begin;
    bool is_marked = false;
    bool touches = false;  // The event touches something that the violation names exactly.
  };

  static std::string_view RequestOf(const Event& event) {
    return std::string_view(event.words).substr(0, event.request_bytes);
  }
  static bool HasFailed(const Event& event) {
    const std::string_view result =
        std::string_view(event.words).substr(std::min(event.request_bytes, event.words.size()));
    return result.starts_with("refused ") || result.starts_with("unknown ");
  }
  static std::string ShapeOf(const Event& event) {
    std::string shape = event.words;
    std::erase_if(shape, absl::ascii_isdigit);
    return event.lane + shape;
  }
  // Returns false for a fault, and for the beginning of a call that has ended.
  bool IsDeed(size_t at) const {
    const Event& event = events_[at];
    return !event.is_fault && (!event.is_open_call || story_.open_calls_.contains(event.span));
  }
  bool IsEndOrRestart(size_t at) const {
    const Event& event = events_[at];
    return event.is_fault && (event.words.starts_with(" down ") || event.words.starts_with(" crashed "));
  }
  bool IsRestart(size_t at) const { return IsEndOrRestart(at) && events_[at].words.ends_with(" restarted "); }
  // Returns true if a clause of the violation begins with `lane` and `predicate`.
  bool IsBlamed(const std::string& lane, const char* predicate) const {
    return absl::StrContains(story_.evidence_, absl::StrCat(": ", lane, predicate)) ||
           absl::StrContains(story_.evidence_, absl::StrCat("; ", lane, predicate));
  }
  size_t RepetitionsOf(size_t at) const { return notes_[notes_[at].first].repetitions; }
  bool IsPoll(size_t at) const { return RepetitionsOf(at) >= kPollsMin; }
  bool IsInnerPoll(size_t at) const {
    return IsPoll(at) && notes_[at].ordinal != 1 && notes_[at].ordinal != RepetitionsOf(at);
  }
  // Returns true if a deed is worth telling although it does not touch what the violation names.
  bool IsContext(size_t at) const {
    const Event& event = events_[at];
    if (cast_.empty()) return !IsInnerPoll(at);
    return (HasFailed(event) ? !IsInnerPoll(at) : !IsPoll(at)) && (event.is_shared || cast_.contains(event.lane));
  }
  void Mark(size_t at) { marked_ += std::exchange(notes_[at].is_marked, true) ? 0 : 1; }

  // Returns the deeds that touch `subject`, from the last one back. Results and log lines are prose themselves.
  std::vector<size_t> Touching(const Subject& subject) const {
    std::vector<size_t> found;
    for (size_t at = events_.size(); at-- > 0;) {
      const Event& event = events_[at];
      if (!IsDeed(at) || IsInnerPoll(at) || (subject.is_plain && !event.is_call && !event.is_shared)) continue;
      const std::string_view words = subject.is_plain ? RequestOf(event) : event.words;
      if (words.contains(subject.words)) found.push_back(at);
    }
    return found;
  }

  void MarkSubjects(size_t lines_max) {
    const std::string evidence = SpacedWords(story_.evidence_);
    std::set<std::string> processes, culprits;
    for (const auto& [server, lanes] : story_.lanes_) {
      for (const std::string& lane : lanes) {
        if (!evidence.contains(SpacedWords(lane))) continue;
        cast_.insert(lane);
        processes.insert(SpacedWords(lane));
        if (IsBlamed(lane, kHangs) || IsBlamed(lane, kKeepsFailing)) culprits.insert(SpacedWords(lane));
      }
    }
    const auto occurs = [&](const Subject& any) { return processes.contains(any.words) || !Touching(any).empty(); };
    std::vector<std::vector<size_t>> exact, vague;
    for (const Subject& subject : SubjectsOf(story_.evidence_, occurs)) {
      // The others mention such a process only because they cannot reach it.
      if (culprits.contains(subject.words)) continue;
      (subject.is_plain || processes.contains(subject.words) ? vague : exact).push_back(Touching(subject));
    }
    for (const std::vector<size_t>& deeds : exact) {
      for (const size_t at : deeds) notes_[at].touches = true;
    }
    // Beside "job 7", the word "job" would only bring in the other jobs.
    Share(exact.empty() ? vague : exact, lines_max);
    // A call that others overlap may have taken effect before them.
    for (size_t at = 0, previous = 0; at < events_.size(); ++at) {
      if (!notes_[at].is_marked) continue;
      if (const auto begin = notes_[at].begin; begin.has_value() && *begin < previous && !IsPoll(at)) Mark(*begin);
      previous = at;
    }
  }

  // Gives each subject an equal part of the lines, and what the rarer ones leave to the others.
  void Share(std::vector<std::vector<size_t>> subjects, size_t lines_max) {
    std::ranges::stable_sort(subjects, {}, [](const auto& deeds) { return deeds.size(); });
    for (size_t i = 0; i < subjects.size(); ++i) {
      const size_t limit = marked_ + (lines_max - marked_) / (subjects.size() - i);
      for (auto at = subjects[i].begin(); at != subjects[i].end() && marked_ < limit; ++at) {
        Mark(*at);
        if (!IsPoll(*at)) cast_.insert(events_[*at].lane);
      }
    }
  }

  void MarkCulprits() {
    for (const std::string& lane : cast_) {
      if (IsBlamed(lane, kHangs)) MarkShutdown(EventsOf(lane));
      if (!IsBlamed(lane, kKeepsFailing)) continue;
      has_crash_loop_ = true;
      MarkLastFailure(EventsOf(lane));
    }
  }

  std::vector<size_t> EventsOf(const std::string& lane) const {
    std::vector<size_t> own;
    for (size_t at = 0; at < events_.size(); ++at) {
      if (events_[at].lane == lane) own.push_back(at);
    }
    return own;
  }

  // Marks the request to stop among a process's `own` events, and what followed it.
  void MarkShutdown(const std::vector<size_t>& own) {
    for (auto at = own.rbegin(); at != own.rend() && !IsRestart(*at); ++at) {
      if (events_[*at].words == " is asked to stop ") return MarkNeighbours(*at, 1, kCulpritDeeds);
    }
  }

  // Marks the last deeds before a process last ended, and where each of them first occurred.
  void MarkLastFailure(const std::vector<size_t>& own) {
    const auto end =
        std::find_if(own.rbegin(), own.rend(), [this](size_t at) { return IsEndOrRestart(at) && !IsRestart(at); });
    std::set<std::string> shapes;
    for (auto at = end; at != own.rend() && !IsRestart(*at) && shapes.size() <= kCulpritDeeds; ++at) {
      if ((at == end || IsDeed(*at)) && shapes.insert(ShapeOf(events_[*at])).second) Mark(*at);
    }
    for (const size_t at : own) {
      if (shapes.erase(ShapeOf(events_[at])) != 0) Mark(at);
    }
  }

  void MarkLastDeeds() {
    size_t left = cast_.empty() ? 3 * kEventsAfter : kEventsAfter;
    for (size_t at = events_.size(); at-- > 0 && left > 0;) {
      if (!IsDeed(at) || !IsContext(at)) continue;
      Mark(at);
      --left;
    }
    MarkNeighbours(events_.size() - 1, -1, kEventsAfter);
  }

  // Marks each process's last failed call since the last fault. A process that is stuck may never touch what the
  // violation names, so it need not be in the cast.
  void MarkLastRefusals(size_t lines_max) {
    std::set<std::string_view> lanes;
    for (size_t at = events_.size(); at-- > 0 && !events_[at].is_fault && marked_ < lines_max;) {
      if (HasFailed(events_[at]) && lanes.insert(events_[at].lane).second) Mark(at);
    }
  }

  // Marks the nearest deeds of each lane, from `at` on in the direction `step`, that differ from each other.
  void MarkNeighbours(size_t at, int step, size_t count) {
    std::map<std::string, std::set<std::string>> shapes;
    for (size_t distance = 0; distance < kStoryReach && at < events_.size(); ++distance, at += step) {
      if (!IsDeed(at) || !IsContext(at)) continue;
      if (auto& seen = shapes[events_[at].lane]; seen.size() < count && seen.insert(ShapeOf(events_[at])).second)
        Mark(at);
    }
  }

  std::vector<std::string> Lines() const {
    std::vector<std::string> lines;
    size_t left_out = 0, faults = 0, touching = 0;
    for (size_t at = 0; at < events_.size(); ++at) {
      const Event& event = events_[at];
      if (!notes_[at].is_marked) {
        left_out += event.is_open_call ? 0 : 1;
        faults += event.is_fault ? 1 : 0;
        touching += notes_[at].touches ? 1 : 0;
        continue;
      }
      if (left_out != 0) {
        lines.push_back(absl::StrCat("    ... ", left_out, " more", faults != 0 ? ", with faults" : "",
                                     touching != 0 ? ", with some that touch what the violation names" : ""));
      }
      left_out = faults = touching = 0;
      std::string& line = lines.emplace_back(event.line);
      if (const auto victims = story_.lanes_.find(event.victim); victims != story_.lanes_.end())
        absl::StrAppend(&line, " at ", absl::StrJoin(victims->second, " or "));
      if (event.is_open_call) line += " ...";
      if (IsPoll(at) && !event.is_open_call)
        absl::StrAppend(&line, " (", notes_[at].ordinal, " of ", RepetitionsOf(at), " alike)");
    }
    return lines;
  }

  const FaultStory& story_;
  const std::deque<Event>& events_;
  std::vector<Note> notes_;
  std::map<std::string, size_t> shapes_;  // Counts the events of each process by their text without its numbers.
  std::set<std::string> cast_;            // Holds the processes that the violation names, or that touch what it names.
  size_t marked_ = 0;
  bool has_crash_loop_ = false;
};

std::vector<std::string> FaultStory::Tell(size_t lines_max) const { return Teller(*this).Tell(lines_max); }

}  // namespace lockstep::cli
