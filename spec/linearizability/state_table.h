// Hash-consed states of a model, and the steps between them.
//
// Idea: equal states get the same number, so that an engine compares and stores integers. The words of all states lie
// in one vector. Steps computed lately are remembered, in a table that gives way to newer ones.
// Contract: numbers are given in the order of first appearance, so the same calls give the same numbers everywhere.
// Left to others: which steps to take.
#ifndef LOCKSTEP_SPEC_LINEARIZABILITY_STATE_TABLE_H_
#define LOCKSTEP_SPEC_LINEARIZABILITY_STATE_TABLE_H_

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

#include "spec/linearizability/meter.h"
#include "spec/linearizability/model.h"

namespace lockstep::linearizability {

class StateTable {
 public:
  using StateId = uint32_t;
  static constexpr StateId kImpossible = UINT32_MAX;

  // Both must outlive the table.
  StateTable(Model* model, Meter* meter)
      : model_(model),
        meter_(meter),
        words_(meter),
        begins_(1, 0, meter),
        index_(0, ByWords{this}, ByWords{this}, meter),
        steps_(kStepsMin, Step{}, meter) {
    scratch_ = model->Initial();
    Intern();
  }
  ~StateTable() { meter_->Release(model_bytes_); }
  StateTable(const StateTable&) = delete;
  StateTable& operator=(const StateTable&) = delete;

  static constexpr StateId kInitial = 0;

  // The state after the operation, or kImpossible.
  StateId Next(StateId state, OperationId id) {
    if (const Step& known = StepAt(state, id); known.from == state && known.by == id) return known.to;
    const std::span<const uint32_t> words = WordsOf(state);
    scratch_.assign(words.begin(), words.end());
    meter_->Spend(2 + words.size() / 8);
    const StateId next = model_->Apply(id, scratch_) ? Intern() : kImpossible;
    HoldModel();
    StepAt(state, id) = {state, id, next};
    return next;
  }

  bool ReadOnly(OperationId id) const { return model_->ReadOnly(id); }

 private:
  struct Step {
    StateId from = kImpossible;
    OperationId by = 0;
    StateId to = kImpossible;
  };
  static constexpr size_t kStepsMin = 1 << 10;
  static constexpr size_t kStepsMax = 1 << 22;

  struct ByWords {
    const StateTable* table;
    size_t operator()(StateId state) const {
      uint64_t hash = 0x9e3779b97f4a7c15u;
      for (uint32_t word : table->WordsOf(state)) {
        hash = (hash ^ word) * 0xbf58476d1ce4e5b9u;
        hash ^= hash >> 29;
      }
      return hash;
    }
    bool operator()(StateId a, StateId b) const {
      const auto left = table->WordsOf(a);
      const auto right = table->WordsOf(b);
      return std::equal(left.begin(), left.end(), right.begin(), right.end());
    }
  };

  std::span<const uint32_t> WordsOf(StateId state) const {
    return {words_.data() + begins_[state], words_.data() + begins_[state + 1]};
  }

  Step& StepAt(StateId state, OperationId id) {
    const uint64_t hash = (uint64_t{state} << 32 | id) * 0x9e3779b97f4a7c15u;
    return steps_[(hash >> 32) & (steps_.size() - 1)];
  }

  // The number of the state in scratch_.
  StateId Intern() {
    const auto fresh = static_cast<StateId>(begins_.size() - 1);
    words_.insert(words_.end(), scratch_.begin(), scratch_.end());
    begins_.push_back(words_.size());
    MakeRoom(index_, *meter_);
    const auto [it, inserted] = index_.insert(fresh);
    const StateId state = *it;
    if (inserted) {
      RememberMore();
    } else {
      begins_.pop_back();
      words_.resize(begins_.back());
    }
    return state;
  }

  // More states make more steps. What was remembered is forgotten: it can be computed again.
  void RememberMore() {
    const size_t size = 2 * steps_.size();
    if (begins_.size() < steps_.size() / 4 || size > kStepsMax || !meter_->HasRoomFor(8 * size * sizeof(Step))) return;
    steps_ = MeteredVector<Step>(size, Step{}, meter_);
  }

  // What the model keeps for itself belongs to the same budget.
  void HoldModel() {
    const size_t bytes = model_->bytes();
    if (bytes == model_bytes_) return;
    meter_->Hold(bytes - model_bytes_);
    model_bytes_ = bytes;
    if (!meter_->HasRoomFor(0)) throw std::bad_alloc();
  }

  Model* model_;
  Meter* meter_;
  size_t model_bytes_ = 0;
  Model::State scratch_;
  MeteredVector<uint32_t> words_;
  MeteredVector<size_t> begins_;  // of each state's words, and their end
  MeteredSet<StateId, ByWords, ByWords> index_;
  MeteredVector<Step> steps_;
};

}  // namespace lockstep::linearizability

#endif  // LOCKSTEP_SPEC_LINEARIZABILITY_STATE_TABLE_H_
