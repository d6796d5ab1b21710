#include "spec/linearizability/contest.h"

#include <algorithm>
#include <new>
#include <utility>

#include "spec/linearizability/frontier.h"

namespace lockstep::linearizability {
namespace {

// The frontier algorithm (frontier.h) gets at least this many steps per register operation. That is enough to finish a
// history in which it rarely branches.
constexpr uint64_t kStepsPerAccess = 8;
// The windows (windows.h) get this many in their first turn, with which they usually finish.
constexpr uint64_t kWindowStepsPerAccess = 64;

}  // namespace

Contest::Contest(const History& history, const Semantics& semantics, std::span<const OperationId> ids,
                 std::unique_ptr<Model> model, std::span<const Access> accesses, bool want_order, Meter* meter)
    : history_(history),
      semantics_(semantics),
      ids_(ids),
      meter_(meter),
      model_(std::move(model)),
      accesses_(accesses.begin(), accesses.end(), meter),
      want_order_(want_order) {
  answer_.decision = Decision::kExhausted;
}

void Contest::Take(Engine engine, const Answer& answer) {
  engine_ = engine;
  answer_ = answer;
}

void Contest::AdvanceFrontier(uint64_t steps) {
  Meter meter = meter_->Part(std::max(steps, kStepsPerAccess * accesses_.size()));
  const Value initial = InitialOf(semantics_, history_.operation(ids_[0]).key);
  Answer answer = CheckFrontier(accesses_, initial, want_order_, &meter);
  meter_->Spend(meter.steps());
  if (answer.decision == Decision::kInapplicable) {
    windows_.reset();
    accesses_ = MeteredVector<Access>(meter_);
  } else {
    Take(Engine::kFrontier, answer);
  }
}

bool Contest::AdvanceWindows(uint64_t steps) {
  if (!std::exchange(windows_started_, true) && accesses_.size() > 16 * Windows::kUsualSize &&
      std::ranges::any_of(accesses_, &Access::optional)) {
    windows_ = std::make_unique<Windows>(accesses_, InitialOf(semantics_, history_.operation(ids_[0]).key), meter_);
    steps = std::max(steps, kWindowStepsPerAccess * accesses_.size());
  }
  if (windows_ == nullptr || !windows_->Advance(steps)) return false;
  const std::unique_ptr<Windows> done = std::move(windows_);
  if (done->answer().decision != Decision::kLinearizable) return false;
  Take(Engine::kFrontier, done->answer());
  return true;
}

void Contest::StartOthers() {
  others_started_ = true;
  if (semantics_.model == ModelKind::kCounter) counter_ = CounterFrontier::Make(history_, semantics_, ids_, meter_);
  if (counter_ != nullptr) return;
  if (model_ == nullptr) model_ = *MakeModel(history_, semantics_, ids_);
  calls_ = CallsOf(history_, semantics_, ids_, *model_);
  alike_ = AlikeOptional(history_, calls_);
  table_ = std::make_unique<StateTable>(model_.get(), meter_);
  search_ = std::make_unique<Search>(calls_, alike_, table_.get(), meter_);
  if (accesses_.empty()) state_frontier_ = std::make_unique<StateFrontier>(calls_, alike_, table_.get(), meter_);
}

bool Contest::Advance(uint64_t steps) {
  if (steps != 0 && AdvanceWindows(steps)) return true;
  if (!accesses_.empty()) {
    AdvanceFrontier(steps);
    if (answer_.decision != Decision::kExhausted) return true;
  }
  if (steps == 0) return false;
  if (!others_started_) {
    try {
      StartOthers();
    } catch (const std::bad_alloc&) {
      state_frontier_.reset();
      search_.reset();
    }
  }
  if (counter_ != nullptr) {
    const bool is_done = counter_->Advance(steps);
    Take(Engine::kStateFrontier, counter_->answer());
    return is_done;
  }
  if (state_frontier_ != nullptr && state_frontier_->Advance(steps)) {
    Take(Engine::kStateFrontier, state_frontier_->answer());
    if (answer_.decision != Decision::kExhausted) return true;
    state_frontier_.reset();
  }
  if (search_ != nullptr && search_->Advance(steps)) {
    if (search_->answer().decision != Decision::kExhausted) {
      Take(Engine::kSearch, search_->answer());
      return true;
    }
    search_.reset();
  }
  if (state_frontier_ != nullptr) answer_.event = state_frontier_->answer().event;
  return accesses_.empty() && state_frontier_ == nullptr && search_ == nullptr;
}

}  // namespace lockstep::linearizability
