#include "spec/linearizability/own_history.h"

#include <new>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/model_check.h"

namespace lockstep::linearizability {
namespace {

class NumberedModel final : public Model {
 public:
  explicit NumberedModel(NumberedStates& states) : states_(states) {}
  State Initial() const override { return {0}; }
  bool Apply(OperationId id, State& state) override {
    const std::optional<uint32_t> next = states_.Next(state[0], id);
    if (next.has_value()) state[0] = *next;
    return next.has_value();
  }
  // User-defined models do not declare read-only operations.
  bool ReadOnly(OperationId) const override { return false; }

 private:
  NumberedStates& states_;
};

// StateSetModel runs a model whose states can be compared, but not hashed. The engines' state is a group, followed by
// the ascending numbers of the model's possible states.
//
// The engines merge two configurations only if the same completed operations have taken effect in both. The group is a
// hash of that set of operations, and a new state is compared only with the states of its group. The cost of a step
// therefore does not grow with the history. If two hashes collide, their group is merely larger.
class StateSetModel final : public Model {
 public:
  // Resets `states`. All arguments must outlive this object.
  StateSetModel(std::span<const Span> spans, internal::StateList& states, Meter& meter)
      : spans_(spans), states_(states), meter_(meter) {
    states.Reset();
    groups_[0] = {0};
  }

  State Initial() const override { return {0, 0}; }
  bool ReadOnly(OperationId) const override { return false; }
  size_t bytes() const override { return states_.bytes() + groups_.size() * kGroupBytes + members_ * kMemberBytes; }

  // Throws std::bad_alloc when the budget is exhausted.
  bool Apply(OperationId id, State& state) override {
    states_.ClearCandidates();
    sources_.clear();
    for (const uint32_t from : PossibleStates(state)) sources_.resize(states_.AddCandidates(from, id), from);
    Charge(state.size() + sources_.size());
    if (sources_.empty()) return false;
    state.resize(1);
    if (spans_[id].complete != kNever) state[0] += HashOf(id);
    Group& group = groups_[state[0]];
    members_ -= group.size();
    // The sources differ from each other, so those that remain unchanged can start a group without comparisons.
    unchanged_.clear();
    const bool is_new = group.empty();
    for (size_t candidate = 0; candidate < sources_.size(); ++candidate) {
      const uint32_t from = sources_[candidate];
      unchanged_.push_back(states_.AreEqual(candidate, from));
      if (is_new && unchanged_.back() && (group.empty() || group.back() != from)) group.push_back(from);
    }
    size_t comparisons = 0;
    for (size_t candidate = 0; candidate < sources_.size(); ++candidate) {
      state.push_back(is_new && unchanged_[candidate] ? sources_[candidate] : NumberOf(candidate, group, &comparisons));
    }
    members_ += group.size();
    Charge(comparisons);
    std::sort(state.begin() + 1, state.end());
    state.erase(std::unique(state.begin() + 1, state.end()), state.end());
    return true;
  }

  static std::span<const uint32_t> PossibleStates(const State& state) { return std::span(state).subspan(1); }

 private:
  using Group = absl::InlinedVector<uint32_t, 4>;
  // These estimates include the containers' spare capacity.
  static constexpr size_t kGroupBytes = 64;
  static constexpr size_t kMemberBytes = 8;

  // This is the finalizer of MurmurHash3. Abseil's hash differs between runs, and with it the steps would.
  static uint32_t HashOf(OperationId id) {
    uint32_t hash = id + 1;
    hash = (hash ^ hash >> 16) * 0x85ebca6bU;
    hash = (hash ^ hash >> 13) * 0xc2b2ae35U;
    return hash ^ hash >> 16;
  }

  void Charge(size_t operations_on_states) {
    if (!meter_.Spend(operations_on_states / 4)) throw std::bad_alloc();
  }

  uint32_t NumberOf(size_t candidate, Group& group, size_t* comparisons) {
    // Search backwards, because recent states are the most likely to match.
    const auto known = std::find_if(group.rbegin(), group.rend(), [&](uint32_t other) {
      ++*comparisons;
      return states_.AreEqual(candidate, other);
    });
    if (known != group.rend()) return *known;
    return group.emplace_back(unchanged_[candidate] ? sources_[candidate] : states_.Keep(candidate));
  }

  const std::span<const Span> spans_;
  internal::StateList& states_;
  Meter& meter_;
  absl::flat_hash_map<uint32_t, Group> groups_;
  size_t members_ = 1;             // Counts the states of all groups.
  std::vector<uint32_t> sources_;  // Holds the state that each candidate came from.
  std::vector<bool> unchanged_;    // Is true for each candidate that equals its source.
};

// Returns the calls of each key. All calls have the same key if `keys` is empty.
std::vector<std::vector<Call>> CallsByKey(std::span<const Span> spans, std::span<const std::string> keys) {
  std::vector<std::vector<Call>> parts(keys.empty() ? 1 : 0);
  absl::flat_hash_map<std::string, size_t> part_of;
  for (OperationId id = 0; id < spans.size(); ++id) {
    const size_t part = keys.empty() ? 0 : part_of.try_emplace(keys[id], parts.size()).first->second;
    if (part == parts.size()) parts.emplace_back();
    parts[part].push_back({id, spans[id].invoke, spans[id].complete});
  }
  return parts;
}

// Merges the orders of independent parts into one that respects real time. Each operation takes effect as early as it
// can, which is at the latest invocation up to it in its own order.
Order MergeOrders(std::span<const Span> spans, std::span<const VerifiedAnswer> answers) {
  Order merged;
  std::vector<Position> points(spans.size());
  for (const VerifiedAnswer& answer : answers) {
    Position point = 0;
    for (const OperationId id : answer.order) {
      points[id] = point = std::max(point, spans[id].invoke);
      merged.push_back(id);
    }
  }
  std::ranges::stable_sort(merged, {}, [&](OperationId id) { return points[id]; });
  return merged;
}

// Checks the parts with the models that `make_model` returns for a meter. Only one model exists at a time.
template <typename MakeModel>
OwnVerdict CheckParts(std::span<const Span> spans, const std::vector<std::vector<Call>>& parts, Meter meter,
                      const MakeModel& make_model) {
  std::vector<size_t> sizes;
  sizes.reserve(parts.size());
  for (const std::vector<Call>& calls : parts) sizes.push_back(calls.size());
  std::vector<VerifiedAnswer> answers(parts.size());
  const std::optional<size_t> failed = CheckInTurns(sizes, meter, [&](size_t part, Meter& turn) {
    auto model = make_model(turn);
    answers[part] = CheckCalls(parts[part], {}, model, turn);
    return answers[part].decision;
  });
  for (const VerifiedAnswer& answer : answers) {
    if (!answer.error.ok()) return {.error = answer.error};
  }
  if (!failed.has_value()) return {Verdict::kLinearizable, MergeOrders(spans, answers)};
  if (answers[*failed].decision != Decision::kNotLinearizable) return {};

  OwnVerdict verdict{.verdict = Verdict::kNotLinearizable, .event = answers[*failed].event};
  Meter rest = MeterForImpasse(meter, sizes[*failed]);
  auto model = make_model(rest);
  verdict.impasse = FindImpasse(parts[*failed], {}, model, verdict.event, rest);
  if (verdict.impasse.has_value()) verdict.event = spans[verdict.impasse->stuck].complete;
  return verdict;
}

DescribedImpasse DescribeStates(std::span<const Span> spans, const Impasse& impasse, internal::StateList& states,
                                const std::function<std::string(uint32_t)>& describe) {
  Meter unlimited({.steps = UINT64_MAX, .bytes = UINT64_MAX});
  StateSetModel model(spans, states, unlimited);
  DescribedImpasse described{impasse};
  Model::State state = model.Initial();
  for (size_t taken = 0; taken <= impasse.order.size(); ++taken) {
    if (taken > 0) model.Apply(impasse.order[taken - 1], state);
    if (impasse.order.size() - taken > DescribedImpasse::kStepsMax) continue;
    const std::span<const uint32_t> possible = StateSetModel::PossibleStates(state);
    described.states.push_back(JoinStates(possible.size(), [&](size_t i) { return describe(possible[i]); }));
  }
  return described;
}

}  // namespace

OwnVerdict CheckSpans(std::span<const Span> spans, NumberedStates& states, const Budget& budget,
                      const Expired* expired) {
  return CheckParts(spans, CallsByKey(spans, {}), Meter(budget, expired),
                    [&](Meter&) { return NumberedModel(states); });
}

OwnVerdict internal::CheckOwn(std::span<const Span> spans, std::span<const std::string> keys, StateList& states,
                              const Budget& budget) {
  return CheckParts(spans, CallsByKey(spans, keys), Meter(budget),
                    [&](Meter& meter) { return StateSetModel(spans, states, meter); });
}

OwnReport internal::ReportOwn(std::span<const Span> spans, const OwnVerdict& verdict, Labeler label, StateList& states,
                              const std::function<std::string(uint32_t)>& describe) {
  OwnReport report{.label = std::move(label)};
  if (verdict.verdict == Verdict::kLinearizable) report.orders = {verdict.order};
  if (verdict.verdict == Verdict::kUnknown) {
    report.lines = {{verdict.error.ok() ? "no verdict: the search ran out of steps or memory; pass Check a larger "
                                          "Budget, partition the history, or complete more of its operations"
                                        : absl::StrCat("no verdict: ", verdict.error.message())}};
  }
  if (verdict.verdict != Verdict::kNotLinearizable) return report;
  if (verdict.event == kNever) {
    report.lines = {{"no order explains all results"}};
    return report;
  }
  const auto numbered = [&](OperationId id) { return absl::StrCat("operation ", id, ": ", report.label(id)); };
  const auto stuck = static_cast<OperationId>(std::ranges::find(spans, verdict.event, &Span::complete) - spans.begin());
  report.stuck = stuck;
  report.lines = {{absl::StrCat("no order explains the results up to that of operation ", stuck)}};
  if (!verdict.impasse.has_value()) {
    report.lines.push_back({numbered(stuck), stuck});
    report.lines.push_back({kNoImpasse});
    return report;
  }
  report.impasse = DescribeStates(spans, *verdict.impasse, states, describe);
  for (ReportLine& line : ExplainImpasse(*report.impasse, numbered)) report.lines.push_back(std::move(line));
  if (report.impasse->states.back().empty()) {
    report.lines.push_back({"to see states, operations and results here, define operator<< for their types"});
  }
  return report;
}

}  // namespace lockstep::linearizability
