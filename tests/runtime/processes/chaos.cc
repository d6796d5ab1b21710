#include "tests/runtime/processes/chaos.h"

#include <poll.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/incident/incident.h"
#include "spec/linearizability/check.h"
#include "spec/linearizability/format/read.h"
#include "tests/runtime/processes/chaos_clients.h"
#include "tests/runtime/processes/proxy.h"
#include "tests/runtime/processes/replicas.h"
#include "traces/recording_reader.h"

namespace lockstep::tests {
namespace {

using Clock = std::chrono::steady_clock;

constexpr int64_t kElectionMicros = 200'000;
constexpr uint64_t kSnapshotBytes = 100'000;
// So few that what is open does not fit into one message.
constexpr uint32_t kAppendEntriesMax = 2;
constexpr double kRecoverySeconds = 60;
constexpr double kHangSecondsMax = 30;
constexpr double kCutSecondsMax = 60;

Clock::duration Seconds(double seconds) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

class Run {
 public:
  explicit Run(const ChaosPlan& plan)
      : plan_(plan),
        draws_(plan.seed * 7919),
        replicas_(
            {plan.program, plan.folder, kElectionMicros, kSnapshotBytes,
             [this](uint32_t from, uint32_t to, const std::string& address) { return proxy_.Open(from, to, address); },
             kAppendEntriesMax}),
        clients_(replicas_, plan, report_) {}

  absl::StatusOr<ChaosReport> Go() {
    replicas_.StartAll();
    const auto begin = Clock::now();
    StrikeUntil(begin + Seconds(plan_.seconds * 0.15));
    HangLeadersDisk();
    StrikeUntil(begin + Seconds(plan_.seconds * 0.5));
    CutAll();
    StrikeUntil(begin + Seconds(plan_.seconds * 0.9));
    if (absl::Status status = LoseDisk(); !status.ok()) return status;
    StrikeUntil(begin + Seconds(plan_.seconds));
    return Recover();
  }

 private:
  static uint32_t Other(uint32_t number, uint64_t which) { return (number - 1 + 1 + which % 2) % 3 + 1; }
  uint32_t AnyNode() { return 1 + static_cast<uint32_t>(draws_() % 3); }

  // Hears the nodes, and lets the clients go on.
  void Serve() {
    pollfd ready[Replicas::kCount];
    nfds_t count = 0;
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      if (replicas_.process(number) != nullptr) ready[count++] = {replicas_.process(number)->output(), POLLIN, 0};
    }
    poll(ready, count, 2);
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      if (replicas_.process(number) == nullptr) continue;
      for (const std::string& line : replicas_.process(number)->TakeLines()) {
        const ReplicaLine parsed = ParseReplicaLine(line);
        if (parsed.reply.word == "role" && parsed.reply.text.starts_with("leader")) leader_ = number;
        // One that has lost its disk may say that it stops.
        if (parsed.id != 0 || number != emptied_) clients_.Take(parsed);
      }
    }
    clients_.Tick();
    Watch();
  }

  // Notes how long nothing is acknowledged that could be.
  void Watch() {
    const auto now = Clock::now();
    const auto works = [&](uint32_t number) {
      return replicas_.process(number) != nullptr && !stopped_.contains(number) && number != emptied_ &&
             hangs_until_[number - 1] <= now;
    };
    bool could = false;
    for (const auto& [one, other] : {std::pair(1, 2), std::pair(1, 3), std::pair(2, 3)}) {
      could = could || (works(one) && works(other) && !cuts_.contains({one, other}) && !cuts_.contains({other, one}));
    }
    if (!could) could_since_ = now;
    const std::chrono::duration<double> pause = now - std::max(could_since_, clients_.acknowledged_at());
    report_.longest_pause_seconds = std::max(report_.longest_pause_seconds, pause.count());
  }

  void ServeFor(double seconds) {
    const auto end = Clock::now() + Seconds(seconds);
    while (Clock::now() < end) {
      Serve();
      RunDue();
    }
  }

  void StrikeUntil(Clock::time_point end) {
    auto next = Clock::now() + std::chrono::milliseconds(1500);
    while (Clock::now() < end) {
      Serve();
      RunDue();
      if (Clock::now() < next) continue;
      Strike();
      next = Clock::now() + std::chrono::milliseconds(500 + draws_() % 2000);
    }
  }

  void Later(int64_t millis, std::function<void()> work) {
    later_.emplace(Clock::now() + std::chrono::milliseconds(millis), std::move(work));
  }
  void RunDue() {
    while (!later_.empty() && later_.begin()->first <= Clock::now()) {
      const auto work = std::move(later_.begin()->second);
      later_.erase(later_.begin());
      work();
    }
  }

  void Strike() {
    static const std::vector<std::function<void(Run&)>> kinds = {
        [](Run& run) { run.KillSome(1); },  [](Run& run) { run.KillSome(1); },  [](Run& run) { run.KillSome(2); },
        [](Run& run) { run.KillSome(3); },  [](Run& run) { run.StopOne(); },    [](Run& run) { run.StopOne(); },
        [](Run& run) { run.IsolateOne(); }, [](Run& run) { run.IsolateOne(); }, [](Run& run) { run.CutOneWay(); },
        [](Run& run) { run.SlowLines(); },  [](Run& run) { run.SlowLines(); },
    };
    kinds[draws_() % kinds.size()](*this);
  }

  void Tell(const std::string& what) {
    if (plan_.talks) std::printf("  %s\n", what.c_str());
  }

  void KillSome(uint32_t count) {
    ++report_.faults[absl::StrCat("killed ", count)];
    const uint32_t first = AnyNode();
    for (uint32_t i = 0; i < count; ++i) {
      const uint32_t number = (first - 1 + i) % 3 + 1;
      if (replicas_.process(number) == nullptr) continue;
      Tell(absl::StrCat("kill ", number));
      replicas_.Kill(number);
      Later(200 + static_cast<int64_t>(draws_() % 1500), [this, number] {
        if (replicas_.process(number) != nullptr) return;
        Tell(absl::StrCat("start ", number));
        replicas_.Start(number);
      });
    }
  }

  void StopOne() {
    const uint32_t number = AnyNode();
    Process* const process = replicas_.process(number);
    if (process == nullptr) return;
    ++report_.faults["stopped"];
    Tell(absl::StrCat("stop ", number));
    process->Signal(SIGSTOP);
    stopped_.insert(number);
    const pid_t pid = process->pid();
    Later(100 + static_cast<int64_t>(draws_() % 1500), [this, number, pid] {
      stopped_.erase(number);
      Process* const same = replicas_.process(number);
      if (same == nullptr || same->pid() != pid) return;
      Tell(absl::StrCat("continue ", number));
      same->Signal(SIGCONT);
    });
  }

  void SetCut(uint32_t from, uint32_t to, bool cut) {
    proxy_.SetCut(from, to, cut);
    if (cut) cuts_.insert({from, to});
    if (!cut) cuts_.erase({from, to});
  }

  void IsolateOne() {
    const uint32_t number = AnyNode();
    ++report_.faults["isolated"];
    Tell(absl::StrCat("isolate ", number));
    const auto set = [this, number](bool cut) {
      for (uint32_t other = 1; other <= 3; ++other) {
        if (other == number) continue;
        SetCut(number, other, cut);
        SetCut(other, number, cut);
      }
    };
    set(true);
    Later(300 + static_cast<int64_t>(draws_() % 2000), [set] { set(false); });
  }

  void CutOneWay() {
    const uint32_t from = AnyNode();
    const uint32_t to = Other(from, draws_());
    ++report_.faults["cut one way"];
    Tell(absl::StrCat("cut ", from, " to ", to));
    SetCut(from, to, true);
    Later(300 + static_cast<int64_t>(draws_() % 2000), [this, from, to] { SetCut(from, to, false); });
  }

  // Now this line is slow and now that: what it carries comes 0.2 s late, between elections that begin and end
  // meanwhile.
  void SlowLines() {
    ++report_.faults["slow lines"];
    Tell("slow lines");
    for (int64_t at = 0; at < 2000; at += 100) {
      const uint32_t from = AnyNode();
      const uint32_t to = Other(from, draws_());
      Later(at, [this, from, to] { SetCut(from, to, true); });
      Later(at + 50, [this, from, to] { SetCut(from, to, false); });
    }
  }

  // ---- Ordeals.

  // Ends what is under way, and lets the cluster find itself.
  void Calm() {
    while (!later_.empty()) ServeFor(0.01);
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      if (replicas_.process(number) == nullptr) replicas_.Start(number);
    }
    const auto acknowledged = report_.acknowledged;
    const auto end = Clock::now() + Seconds(kPauseSecondsMax + 1);
    while (report_.acknowledged < acknowledged + 20 && Clock::now() < end) ServeFor(0.01);
  }

  void HangLeadersDisk() {
    Calm();
    const double seconds = std::min(kHangSecondsMax, plan_.seconds / 4);
    const uint32_t number = leader_;
    ++report_.faults["disk hangs"];
    Tell(absl::StrCat("the disk of ", number, " hangs for ", seconds, " s"));
    replicas_.process(number)->Write(absl::StrFormat("1 hang %d\n", static_cast<int>(seconds * 1000)));
    hangs_until_[number - 1] = Clock::now() + Seconds(seconds);
    ServeFor(seconds);
  }

  void CutAll() {
    Calm();
    const double seconds = std::min(kCutSecondsMax, plan_.seconds / 4);
    ++report_.faults["all cut off"];
    Tell(absl::StrCat("nobody reaches anybody for ", seconds, " s"));
    const auto set = [this](bool cut) {
      for (uint32_t from = 1; from <= 3; ++from) {
        for (uint32_t to = 1; to <= 3; ++to) {
          if (from != to) SetCut(from, to, cut);
        }
      }
    };
    set(true);
    ServeFor(seconds);
    set(false);
    Calm();
  }

  // What the members did until now, with the one that is about to lose all.
  void KeepRecordings() const {
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      const std::string recording = absl::StrCat(plan_.folder, "/", number, "/recording");
      const std::string kept = absl::StrCat(plan_.folder, kBeforeTheLoss, "/", number);
      std::error_code missing;
      std::filesystem::create_directories(kept);
      std::filesystem::copy(recording, kept, missing);
    }
  }

  absl::Status LoseDisk() {
    Calm();
    ++report_.faults["disk lost"];
    const uint32_t behind = AnyNode();
    const uint32_t lost = Other(behind, draws_());
    const uint32_t third = 6 - behind - lost;
    Tell(absl::StrCat("kill ", behind, "; then all lose power, and ", lost, " its disk"));
    replicas_.Kill(behind);
    ServeFor(3);
    replicas_.Kill(lost);
    replicas_.Kill(third);
    KeepRecordings();
    replicas_.EmptyFolder(lost);
    Tell(absl::StrCat("start ", behind, " and ", lost, ", as before"));
    emptied_ = lost;
    replicas_.Start(behind);
    replicas_.Start(lost);
    ServeFor(3);
    Tell(absl::StrCat("start ", third));
    replicas_.Start(third);
    ServeFor(2);
    const Reply status = replicas_.Ask(lost, "status", 5);
    if (status.ok() && status.text.find("term 0 ") == std::string::npos) {
      return absl::DataLossError(absl::StrCat("node ", lost, " takes part again, with an empty disk: ", status.text));
    }
    // An operator who waits for a leader asks it the moment it is elected.
    const uint32_t leader = leader_ == third ? third : behind;
    Tell(absl::StrCat("kill ", leader, " and start it; replace ", lost, " as soon as somebody leads"));
    replicas_.Kill(lost);
    replicas_.EmptyFolder(lost);
    replicas_.Kill(leader);
    replicas_.Start(leader);
    if (!replicas_.Replace(lost)) return absl::UnavailableError(absl::StrCat("nobody replaces ", lost));
    emptied_ = 0;
    replicas_.Start(lost);
    Calm();
    return absl::OkStatus();
  }

  // Mends everything, waits until the cluster works again, and reads all that was acknowledged.
  absl::StatusOr<ChaosReport> Recover() {
    while (!later_.empty()) {
      Serve();
      RunDue();
    }
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      if (replicas_.process(number) == nullptr) replicas_.Start(number);
    }
    const auto end = Clock::now() + Seconds(kRecoverySeconds);
    clients_.BeginFinalReads();
    while (!clients_.done() && Clock::now() < end) Serve();
    if (!clients_.done()) return absl::DeadlineExceededError("the cluster does not answer, a minute after all is well");
    if (report_.news.contains("stopped")) return absl::DataLossError("a node has stopped for good");
    for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
      const Reply status = replicas_.Ask(number, "status");
      if (!status.ok()) return absl::UnavailableError(absl::StrCat("node ", number, " does not answer"));
      if (status.text.find("snapshot 0") == std::string::npos) ++report_.snapshots;
    }
    return report_;
  }

  const ChaosPlan plan_;
  ChaosReport report_;
  std::mt19937_64 draws_;
  Proxy proxy_;
  Replicas replicas_;
  ChaosClients clients_;
  std::multimap<Clock::time_point, std::function<void()>> later_;

  uint32_t leader_ = 1;   // That last said so.
  uint32_t emptied_ = 0;  // Runs on an empty disk where it had files; 0: none does.
  std::set<uint32_t> stopped_;
  std::set<std::pair<uint32_t, uint32_t>> cuts_;
  Clock::time_point hangs_until_[Replicas::kCount];
  Clock::time_point could_since_ = Clock::now();  // Two nodes that work reach each other.
};

class Judge final : public sim::IncidentObserver {
 public:
  explicit Judge(const sim::Incident& incident) : incident_(incident) {}
  void OnMoment(const sim::Happened& happened) override {
    const int64_t time = happened.moment.time_micros;
    if (time == 0) return;
    if (first_micros == 0) first_micros = time;
    last_micros = std::max(last_micros, time);
  }
  void OnDifference(size_t member, const sim::Difference& difference) override {
    Add(absl::StrCat("node ", ToString(incident_.members()[member].id()), ", step ", difference.last_step,
                     " led to something else: ", difference.words));
  }
  void OnFinding(const sim::Finding& finding) override {
    Add(absl::StrCat(finding.property, " at node ", ToString(finding.node), ", step ", finding.step, ": ",
                     finding.evidence));
  }
  std::string text;
  int64_t first_micros = 0;
  int64_t last_micros = 0;

 private:
  void Add(const std::string& line) {
    if (++lines_ <= 10) absl::StrAppend(&text, line, "\n");
  }
  const sim::Incident& incident_;
  int lines_ = 0;
};

}  // namespace

absl::StatusOr<ChaosReport> RunChaos(const ChaosPlan& plan) { return Run(plan).Go(); }

absl::StatusOr<ReplayVerdict> ReplayNodes(const std::string& folder) {
  std::vector<std::string> paths;
  for (uint32_t number = 1; number <= Replicas::kCount; ++number) {
    const std::string path = absl::StrCat(folder, "/", number);
    // One that lost its disk and never took part again has none.
    if (traces::RecordingFiles(path).ok()) paths.push_back(path);
  }
  const auto begin = Clock::now();
  auto incident = sim::Incident::Open(paths);
  if (!incident.ok()) return incident.status();
  Judge judge(*incident);
  const sim::IncidentTotals totals = incident->Run(judge);
  return ReplayVerdict{totals.steps,
                       totals.differences,
                       totals.findings,
                       judge.text,
                       static_cast<double>(judge.last_micros - judge.first_micros) / 1e6,
                       std::chrono::duration<double>(Clock::now() - begin).count()};
}

absl::StatusOr<HistoryVerdict> CheckHistory(const std::string& file) {
  const auto read = linearizability::format::ReadHistoryFile(file);
  if (!read.ok()) return read.status();
  linearizability::CheckOptions options;
  options.semantics = read->semantics;
  const auto result = linearizability::Check(read->history, options);
  if (!result.ok()) return result.status();
  HistoryVerdict verdict;
  verdict.linearizable = result->verdict == linearizability::Verdict::kLinearizable;
  verdict.text = linearizability::Describe(*result) + "\n" +
                 linearizability::ExplainConflict(read->history, read->semantics, *result);
  verdict.operations = read->history.operations().size();
  return verdict;
}

}  // namespace lockstep::tests
