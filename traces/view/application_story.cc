#include "traces/view/application_story.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "traces/application.h"

namespace lockstep::traces::view {
namespace {

using proto::Activity;

constexpr char kStoreLane[] = "the store";  // The simulator reports the expiry of leases in this lane.

// Returns true if `name` occurs in `text` as a whole word.
bool Mentions(const std::string& text, const std::string& name) {
  const auto is_letter = [&text](size_t at) { return at < text.size() && absl::ascii_isalnum(text[at]); };
  for (size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    if (!is_letter(at - 1) && !is_letter(at + name.size())) return true;
  }
  return false;
}

class ApplicationTeller {
 public:
  explicit ApplicationTeller(const ApplicationRun& run) : run_(run), rows_(run.rows), count_(std::ssize(run.rows)) {
    std::map<uint64_t, size_t> open;
    for (int at = 0; at < count_; ++at) {
      const Activity& row = rows_[at];
      if (row.lane().empty()) continue;
      servers_.try_emplace(row.lane(), row.server());
      if (row.phase() != proto::PHASE_END) {
        if (row.phase() == proto::PHASE_BEGIN) open[row.span()] = spans_.size();
        spans_.push_back({at, row.phase() == proto::PHASE_BEGIN ? count_ : at});
      } else if (const auto begun = open.extract(row.span()); !begun.empty()) {
        spans_[begun.mapped()].end = at;
      }
    }
  }

  Story Tell(std::vector<Sentence> given) {
    const proto::Violation& violation = run_.violation;
    const bool is_of_progress = violation.evidence().contains(kLacksProgress) ||
                                violation.property() == "NoDeadlockProp" || violation.property() == "RecoversUnderLoad";
    ChooseCast(is_of_progress);
    for (const std::string& lane : cast_) TellLane(lane);
    for (const Span& span : spans_) {
      if (IsQuoted(rows_[span.begin], violation.evidence())) TellRow(span.begin, Weight::kEssential);
    }
    for (int at = 0; at < count_ && is_of_progress; ++at) {
      if (rows_[at].lane().empty() && rows_[at].text().empty()) Say(at, "No further fault begins.", Weight::kEssential);
    }
    Shorten(story_.sentences);
    if (!given.empty()) Adopt(std::move(given));
    ChooseFaults();
    if (is_of_progress) TabulateProcesses();
    story_.violation = {count_, violation.time_micros(), violation.evidence()};
    return std::move(story_);
  }

 private:
  // A Span is an activity with its two rows. If it is still open, its end is the number of rows.
  struct Span {
    int begin = 0, end = 0;
  };

  void Say(int at, std::string text, Weight weight) {
    story_.sentences.push_back({at, rows_[at].time_micros(), std::move(text), weight});
  }

  // Returns what the end of `span` adds to its text, or an empty string if it has no row of its own.
  std::string ResultOf(const Span& span) const {
    if (span.end == count_ || span.end == span.begin) return "";
    const std::string& text = rows_[span.end].text();
    return text.substr(std::min(text.size(), rows_[span.begin].text().size() + 2));
  }

  void ChooseCast(bool is_of_progress) {
    for (const auto& [lane, server] : servers_) {
      if (server != 0 && Mentions(run_.violation.evidence(), lane)) cast_.insert(lane);
    }
    const bool is_named = !cast_.empty();
    int others_left = 2;
    for (auto span = spans_.rbegin(); span != spans_.rend(); ++span) {
      const Activity& row = rows_[span->begin];
      if (row.server() == 0 || row.kind() == Activity::KIND_FAULT || cast_.contains(row.lane())) continue;
      const bool holds = row.kind() == Activity::KIND_LOCK && span->end == count_;
      if (holds || (!is_named && (is_of_progress || others_left-- > 0))) cast_.insert(row.lane());
    }
    // A resource or the store belongs to the story if it has logged something.
    for (const auto& [lane, server] : servers_) {
      if (server == 0) resources_.insert(lane);
    }
  }

  void TellRow(int at, Weight weight) {
    const std::string &lane = rows_[at].lane(), text = Clipped(rows_[at].text());
    Say(at,
        lane == kStoreLane ? absl::StrCat("In the store, ", text, ".") : absl::StrCat(lane, " logs \"", text, "\"."),
        weight);
  }

  void TellSpan(const Span& span, Weight weight) {
    const Activity& row = rows_[span.begin];
    const std::string &lane = row.lane(), text = Clipped(row.text()), result = Clipped(ResultOf(span));
    const bool is_open = span.end == count_;
    const std::string until = is_open ? "" : " until " + SecondsInWords(rows_[span.end].time_micros());
    if (row.kind() == Activity::KIND_LOG) {
      TellRow(span.begin, weight);
    } else if (row.kind() == Activity::KIND_LOCK) {
      Say(span.begin, absl::StrCat(lane, " ", text, is_open ? ", and is never told otherwise." : "."), weight);
      if (!is_open) Say(span.end, absl::StrCat(lane, " no longer ", text, " (", result, ")."), Weight::kCause);
    } else if (row.kind() == Activity::KIND_CALL) {
      Say(span.begin,
          absl::StrCat(lane, " calls ", text,
                       is_open ? ", and still waits at the end."
                               : absl::StrCat(", which ends at ", SecondsInWords(rows_[span.end].time_micros()), ": ",
                                              result, ".")),
          weight);
    } else if (row.phase() == proto::PHASE_ONCE) {
      Say(span.begin, absl::StrCat("At ", lane, ", ", text, "."), weight);
    } else if (text == "crashed") {
      Say(span.begin, absl::StrCat(lane, " crashes, and stays down", until, "."), weight);
    } else {
      Say(span.begin, absl::StrCat(lane, text.starts_with("cannot") ? " " : " is ", text, until, "."), weight);
    }
  }

  bool HasFailed(const Span& span) const {
    const std::string result = ResultOf(span);
    return rows_[span.begin].kind() == Activity::KIND_CALL &&
           (result.starts_with("unknown") || result.starts_with("refused"));
  }

  // Tells the last lock of a process, its last faults since, its last failed call, and what it did last.
  void TellLane(const std::string& lane) {
    std::map<int, int> left = {{Activity::KIND_LOG, 1}, {Activity::KIND_CALL, 1}, {Activity::KIND_FAULT, 2}};
    const bool has_lock = std::ranges::any_of(spans_, [&](const Span& span) {
      return rows_[span.begin].kind() == Activity::KIND_LOCK && rows_[span.begin].lane() == lane;
    });
    bool has_failed = false;
    for (auto span = spans_.rbegin(); span != spans_.rend(); ++span) {
      const Activity& row = rows_[span->begin];
      if (row.lane() != lane) continue;
      if (row.kind() == Activity::KIND_LOCK) {
        TellSpan(*span, Weight::kEssential);
        break;
      }
      if (HasFailed(*span) && !std::exchange(has_failed, true)) {
        TellSpan(*span, Weight::kCause);
      } else if (left[row.kind()]-- > 0) {
        const bool is_fault = row.kind() == Activity::KIND_FAULT;
        const bool is_routine = !is_fault && span->end != count_;
        TellSpan(*span, is_routine ? Weight::kBackground : is_fault && has_lock ? Weight::kEssential : Weight::kCause);
      }
    }
    for (const std::string& resource : resources_) {
      const auto last = std::find_if(spans_.rbegin(), spans_.rend(), [&](const Span& span) {
        return rows_[span.begin].lane() == resource && Mentions(rows_[span.begin].text(), lane);
      });
      if (last != spans_.rend()) TellRow(last->begin, resource == kStoreLane ? Weight::kCause : Weight::kBackground);
    }
  }

  // Replaces the sentences. Each new one refers to a row of its time: a lock or a fault that begins, or else the first.
  void Adopt(std::vector<Sentence> given) {
    for (Sentence& sentence : given) {
      for (int at = 0; at < count_; ++at) {
        const Activity& row = rows_[at];
        if (row.time_micros() != sentence.micros || row.lane().empty()) continue;
        const bool begins = row.phase() == proto::PHASE_BEGIN && row.kind() != Activity::KIND_CALL;
        if (sentence.at < 0 || (begins && Mentions(sentence.text, row.lane()))) sentence.at = at;
      }
    }
    story_.sentences = std::move(given);
  }

  // A fault stays visible if the story tells it, or if it strikes one of the story's processes meanwhile. Other faults,
  // and those below the processes, stay visible during a call that fails, and while a lock goes without a visible
  // fault.
  void ChooseFaults() {
    int begin = count_;
    std::set<int> told;
    for (const Sentence& sentence : story_.sentences) {
      if (sentence.at >= 0) begin = std::min(begin, sentence.at);
      told.insert(sentence.at);
    }
    std::vector<Span> troubles;
    for (const Span& span : spans_) {
      if (span.end < begin || !cast_.contains(rows_[span.begin].lane())) continue;
      if ((HasFailed(span) && told.contains(span.begin)) || GoesWithoutFault(span)) troubles.push_back(span);
    }
    const auto is_troubled = [&](int first, int last, uint32_t server) {
      return std::ranges::any_of(troubles, [&](const Span& trouble) {
        return first <= trouble.end && last >= trouble.begin &&
               (server == 0 || rows_[trouble.begin].server() == server);
      });
    };
    std::set<int> hidden;
    std::set<std::pair<uint32_t, int64_t>> crashes;
    for (const Span& span : spans_) {
      const Activity& row = rows_[span.begin];
      if (row.kind() != Activity::KIND_FAULT) continue;
      const bool is_own = cast_.contains(row.lane()) && span.end >= begin;
      if (!told.contains(span.begin) && !is_own && !is_troubled(span.begin, span.end, 0)) {
        hidden.insert({span.begin, span.end});
      } else if (row.text() == "crashed") {
        crashes.emplace(row.server(), row.time_micros());
      }
    }
    for (int at = 0; at < count_; ++at) {
      const Activity& row = rows_[at];
      if (!row.lane().empty() || row.text().empty() || crashes.contains({row.server(), row.time_micros()})) continue;
      const bool is_of_connection = row.text() == "loss" || row.text() == "half-open";
      if (!is_troubled(at, at, is_of_connection ? row.server() : 0)) hidden.insert(at);
    }
    hidden.erase(count_);
    story_.hidden_faults.assign(hidden.begin(), hidden.end());
  }

  // Returns true if `span` is a lock that is lost or given to another, although its holder's lane shows no fault.
  bool GoesWithoutFault(const Span& span) const {
    const Activity& lock = rows_[span.begin];
    if (lock.kind() != Activity::KIND_LOCK) return false;
    const std::string name = lock.text().substr(0, lock.text().rfind(" with token "));
    bool goes = ResultOf(span) == "lost";
    for (const Span& other : spans_) {
      const Activity& row = rows_[other.begin];
      if (other.begin <= span.begin || other.begin > span.end) continue;
      if (row.kind() == Activity::KIND_FAULT && row.lane() == lock.lane()) return false;
      goes = goes || (row.kind() == Activity::KIND_LOCK && row.text().starts_with(name + " with token "));
    }
    return goes;
  }

  void TabulateProcesses() {
    constexpr size_t kOpenMax = 3;
    StoryTable table{"Each process at the violation",
                     {"process", "state", "locks", "waits in", "last row", "Raft node"}};
    std::set<uint32_t> listed;
    for (const auto& [lane, server] : servers_) {
      if (server == 0) continue;
      std::map<int, std::vector<std::string>> open;
      int last = -1;
      for (const Span& span : spans_) {
        const Activity& row = rows_[span.begin];
        if (row.lane() != lane) continue;
        last = std::max(last, span.end == count_ ? span.begin : span.end);
        if (span.end == count_ && open[row.kind()].size() < kOpenMax)
          open[row.kind()].push_back(absl::StrCat(Clipped(row.text()), " since ", SecondsInWords(row.time_micros())));
      }
      const auto member = run_.members.find(server);
      listed.insert(server);
      table.rows.push_back(
          {{lane, open[Activity::KIND_FAULT].empty() ? "no fault" : absl::StrJoin(open[Activity::KIND_FAULT], "; "),
            absl::StrJoin(open[Activity::KIND_LOCK], "; "), absl::StrJoin(open[Activity::KIND_CALL], "; "),
            last < 0 ? "" : SecondsInWords(rows_[last].time_micros()),
            member == run_.members.end() ? "" : member->second}});
    }
    for (const auto& [server, member] : run_.members) {
      if (!listed.contains(server)) table.rows.push_back({{absl::StrCat("server-", server), "", "", "", "", member}});
    }
    story_.tables.push_back(std::move(table));
  }

  const ApplicationRun& run_;
  const std::vector<Activity>& rows_;
  const int count_;
  std::vector<Span> spans_;
  std::map<std::string, uint32_t> servers_;  // This maps each lane to its server, or to 0.
  std::set<std::string> cast_, resources_;
  Story story_;
};

}  // namespace

bool IsQuoted(const proto::Activity& row, const std::string& evidence) {
  constexpr size_t kQuoteBytesMin = 4;  // A shorter quotation would match by chance.
  if (row.kind() != Activity::KIND_LOG || row.lane().empty()) return false;
  const std::vector<std::string> parts = absl::StrSplit(evidence, absl::ByAnyChar("'\""));
  for (size_t i = 1; i + 1 < parts.size(); i += 2) {
    if (parts[i].size() >= kQuoteBytesMin && Mentions(row.text(), parts[i])) return true;
  }
  return false;
}

Story TellApplication(const ApplicationRun& run, std::vector<Sentence> given) {
  return ApplicationTeller(run).Tell(std::move(given));
}

}  // namespace lockstep::traces::view
