#include "sim/shrink/coarse.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "sim/application_run.h"
#include "sim/observer.h"
#include "sim/shrink/events.h"
#include "sim/shrink/parallel.h"
#include "sim/stream_replay.h"

namespace lockstep::sim {
namespace {

class CoarseShrinker {
 public:
  CoarseShrinker(const FailingRun& failing, const StackInfo& stack, const ShrinkOptions& options)
      : stack_(stack), options_(options), original_(failing), best_(failing) {}

  FailingRun Shrink() {
    Restart();
    checks_.heals = has_healed_;
    for (size_t before = SIZE_MAX; strikes_.size() < before && !IsOver();) {
      before = strikes_.size();
      for (const auto pass : {&CoarseShrinker::CutKinds, &CoarseShrinker::CutTime, &CoarseShrinker::CutServers,
                              &CoarseShrinker::CutClients, &CoarseShrinker::CutStrikes}) {
        (this->*pass)();
        Confirm();
      }
    }
    best_.runs = runs_;
    return best_;
  }

 private:
  // A Plan is what an attempt replays.
  struct Plan {
    Scenario scenario;
    std::vector<LabelledDraw> draws;
  };
  using Cut = std::function<void(Plan&)>;

  struct StrikeList final : Observer {
    void OnFault(const FaultEvent& event) override { strikes.push_back(event); }
    void OnHealed(int64_t /*time_micros*/) override { has_healed = true; }

    std::vector<FaultEvent> strikes;
    bool has_healed = false;
  };

  // Most of a failure of progress is waiting, so attempts wait this much less, and only each pass's result in full.
  static constexpr int64_t kImpatience = 8;
  static constexpr std::array<uint32_t, 2> kTriedAlignments = {0, 10};

  bool IsOver() const { return options_.Over() || runs_ >= options_.runs_max; }

  std::optional<FailingRun> Run(const Scenario& scenario, Choices& choices, Observer* observer) {
    ++runs_;
    choices.Record();
    const RunResult result = options_.run(scenario, choices, observer, checks_);
    if (!result.violation.has_value() || !IsSameFailure(*result.violation, original_.violation)) return std::nullopt;
    return FailingRun{scenario, choices.recorded(), *result.violation, result.steps, EventsOf(result)};
  }

  // Goes on from the run of `choices`, and returns true, if it fails.
  bool Adopt(const Scenario& scenario, Choices choices) {
    StrikeList list;
    std::optional<FailingRun> run = Run(scenario, choices, &list);
    if (!run.has_value()) return false;
    best_ = *std::move(run);
    plan_ = {scenario, choices.labelled()};
    strikes_ = std::move(list.strikes);
    has_healed_ = list.has_healed;
    if (options_.progress) options_.progress({"events", best_.events, std::max(best_.events, original_.events), runs_});
    return true;
  }

  void Restart() { Adopt(Scenario(best_.scenario), Choices::Replay(best_.draws)); }

  void Confirm() {
    if (!alignment_.has_value()) return;
    StreamReplay source(plan_.draws, *std::exchange(alignment_, std::nullopt));
    if (Adopt(Scenario(plan_.scenario), Choices::FromSource(source))) return;
    impatience_ = 1;
    Restart();
  }

  // Keeps `cuts`, and returns true, if the run still fails after them.
  bool Try(std::span<const Cut> cuts) {
    if (IsOver()) return false;
    Plan plan = plan_;
    for (const Cut& cut : cuts) cut(plan);
    Scenario hasty = plan.scenario;
    hasty.liveness_bound_micros /= impatience_;
    const std::optional<size_t> found = FirstThat(kTriedAlignments.size(), options_.jobs, [&](size_t i) {
      StreamReplay source(plan.draws, kTriedAlignments[i]);
      Choices choices = Choices::FromSource(source);
      return Run(hasty, choices, nullptr).has_value();
    });
    if (!found.has_value()) return false;
    plan_ = std::move(plan);
    alignment_ = kTriedAlignments[*found];
    return true;
  }

  // Keeps as many of `cuts` as halving finds. It tries the later ones first.
  void TryHalves(std::span<const Cut> cuts) {
    if (cuts.empty() || IsOver() || Try(cuts) || cuts.size() == 1) return;
    TryHalves(cuts.subspan(cuts.size() / 2));
    TryHalves(cuts.first(cuts.size() / 2));
  }

  void CutKinds() {
    std::vector<Cut> unused, used;
    for (const FaultRow& row : FaultTable()) {
      if (plan_.scenario.fault_ppm[row.fault] == 0) continue;
      const bool has_struck = std::ranges::count(strikes_, row.fault, &FaultEvent::fault) != 0;
      (has_struck ? used : unused).emplace_back([fault = row.fault](Plan& plan) {
        plan.scenario.fault_ppm[fault] = 0;
      });
    }
    TryHalves(unused);
    TryHalves(used);
  }

  void CutTime() {
    const Cut shorten = [](Plan& plan) { plan.scenario.safety_micros = plan.scenario.safety_micros * 2 / 3; };
    while (has_healed_ && plan_.scenario.safety_micros > plan_.scenario.fault_interval_micros && Try({&shorten, 1}))
      continue;
  }

  void CutServers() {
    for (const uint32_t servers : {1U, 3U}) {
      const Cut reduce = [servers](Plan& plan) { SetServers(plan.scenario, servers); };
      if (servers < plan_.scenario.servers) Try({&reduce, 1});
    }
  }

  // An application's clients are processes. In the other stacks, a run's first draws choose its kinds of clients.
  void CutClients() {
    std::vector<Cut> cuts;
    const bool is_application = stack_.runs_users_program;
    if (!is_application && plan_.scenario.clients > 1) cuts.emplace_back([](Plan& plan) { plan.scenario.clients = 1; });
    for (size_t i = 0; i < plan_.draws.size(); ++i) {
      const LabelledDraw& draw = plan_.draws[i];
      const bool adds_clients = is_application
                                    ? draw.label.stream.kind == kPresenceStream
                                    : draw.label.stream.kind == StreamKind::kRun && draw.label.time_micros == 0;
      if (adds_clients && draw.value != 0) cuts.emplace_back([i](Plan& plan) { plan.draws[i].value = 0; });
    }
    TryHalves(cuts);
  }

  // Each cut takes the faults of one moment, and the draws since the previous one, which might otherwise inject others.
  void CutStrikes() {
    std::vector<Cut> cuts;
    int64_t previous = -1;
    for (const FaultEvent& strike : strikes_) {
      if (strike.time_micros == previous) continue;
      cuts.emplace_back([begin = std::exchange(previous, strike.time_micros), end = strike.time_micros](Plan& plan) {
        for (LabelledDraw& draw : plan.draws) {
          if (draw.label.stream.fault != 0 && draw.label.time_micros > begin && draw.label.time_micros <= end)
            draw.value = 0;
        }
      });
    }
    TryHalves(cuts);
  }

  const StackInfo& stack_;
  const ShrinkOptions& options_;
  const FailingRun& original_;
  FailingRun best_;
  std::vector<FaultEvent> strikes_;  // These are the faults of `best_`.
  bool has_healed_ = false;
  Plan plan_{original_.scenario};
  std::optional<uint32_t> alignment_;  // This is set while `plan_` has cuts that `best_` lacks.
  Checks checks_;
  int64_t impatience_ = kImpatience;
  std::atomic<uint64_t> runs_ = 0;
};

}  // namespace

FailingRun ShrinkCoarsely(const FailingRun& failing, const StackInfo& stack, const ShrinkOptions& options) {
  return CoarseShrinker(failing, stack, options).Shrink();
}

}  // namespace lockstep::sim
