#include "spec/linearizability/check.h"

#include <algorithm>
#include <memory>
#include <new>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spec/linearizability/access.h"
#include "spec/linearizability/certificate_checker.h"
#include "spec/linearizability/conflict.h"
#include "spec/linearizability/contest.h"
#include "spec/linearizability/model.h"
#include "spec/linearizability/partition.h"
#include "spec/linearizability/queue.h"
#include "spec/linearizability/refute.h"
#include "spec/linearizability/set.h"
#include "spec/linearizability/validate.h"
#include "spec/linearizability/witness.h"
#include "spec/linearizability/zones.h"

namespace lockstep::linearizability {
namespace {

// All components advance together, so that a hard one does not hide what is wrong with the next.
class Checker {
 public:
  Checker(const History& history, const CheckOptions& options)
      : history_(history),
        options_(options),
        semantics_(options.semantics),
        meter_(options.budget, &options.expired),
        partition_(history, options.semantics) {}

  absl::StatusOr<CheckResult> Run() {
    result_.verdict = Verdict::kLinearizable;
    result_.components = partition_.size();
    result_.orders.resize(partition_.size());
    for (size_t component = 0; component < partition_.size() && !IsRefuted(); ++component) {
      if (absl::Status status = Begin(component); !status.ok()) return status;
    }
    for (uint64_t slice = uint64_t{1} << 14; !open_.empty() && !IsRefuted() && !meter_.exhausted(); slice *= 2) {
      std::erase_if(open_, [&](Open& open) {
        if (IsRefuted() || meter_.exhausted()) return false;
        return Advance(&open, slice);
      });
    }
    for (const Open& open : open_) GiveUp(open);
    if (result_.verdict == Verdict::kLinearizable) {
      const absl::Status verified = VerifyOrders(history_, semantics_, result_.orders);
      if (!verified.ok()) return RejectedWitness(verified);
    }
    if (result_.verdict != Verdict::kLinearizable || !options_.want_orders) result_.orders.clear();
    result_.steps = meter_.steps();
    return std::move(result_);
  }

 private:
  // A component that is not decided yet.
  struct Open {
    size_t component;
    std::unique_ptr<Contest> contest;
  };

  bool IsRefuted() const { return result_.verdict == Verdict::kNotLinearizable; }

  // What needs no search is decided at once.
  absl::Status Begin(size_t component) {
    const std::span<const OperationId> ids = partition_.ids(component);
    const bool is_register = partition_.is_register(component);
    std::unique_ptr<Model> model;
    if (history_.has_log_indices() || !is_register) {
      auto made = MakeModel(history_, semantics_, ids);
      if (!made.ok()) return made.status();
      model = *std::move(made);
    }
    if (history_.has_log_indices()) {
      WitnessResult witness = TryLogOrder(history_, semantics_, ids, *model);
      Note(component, &witness);
      if (witness.log_order == LogOrder::kFollowed) {
        Accept(component, Stage::kWitness, std::move(witness.order));
        return absl::OkStatus();
      }
    }
    if (semantics_.model == ModelKind::kQueue) {
      meter_.Spend(ids.size());
      Answer answer = CheckQueue(history_, ids, /*want_order=*/true);
      if (answer.decision == Decision::kLinearizable) Accept(component, Stage::kQueue, std::move(answer.order));
      if (answer.decision == Decision::kNotLinearizable) Refuse(Stage::kQueue, kNever, {std::move(answer.conflict)});
      if (answer.decision != Decision::kInapplicable) return absl::OkStatus();
    }
    if (!is_register) {
      meter_.Spend(ids.size());
      Answer answer = semantics_.model == ModelKind::kSet ? CheckSet(history_, ids)
                                                          : Answer{.conflict = Refute(history_, semantics_, ids)};
      if (answer.decision == Decision::kLinearizable) Accept(component, Stage::kZones, std::move(answer.order));
      if (!answer.conflict.empty()) Refuse(Stage::kZones, kNever, {answer.conflict, /*minimal=*/true});
      if (answer.decision == Decision::kLinearizable || IsRefuted()) return absl::OkStatus();
    }
    std::vector<Access> accesses;
    if (is_register) {
      accesses = AccessesOf(history_, semantics_, ids);
      DropUnread(&accesses);
      meter_.Spend(accesses.size());
      Answer answer = CheckZones(accesses, Initial(ids), /*want_order=*/true);
      if (answer.decision != Decision::kInapplicable) {
        Settle(component, Stage::kZones, std::move(answer));
        return absl::OkStatus();
      }
    }
    Open open{component, std::make_unique<Contest>(history_, semantics_, ids, std::move(model), accesses,
                                                   /*want_order=*/true, &meter_)};
    if (Advance(&open, 0)) return absl::OkStatus();
    if (Conflict hint = is_register ? RefuteRegister(accesses, Initial(ids)) : Conflict(); !hint.empty()) {
      Settle(component, Stage::kZones, {.decision = Decision::kNotLinearizable, .conflict = std::move(hint)});
    } else {
      open_.push_back(std::move(open));
    }
    return absl::OkStatus();
  }

  // True when nothing more will come of it.
  bool Advance(Open* open, uint64_t slice) {
    Contest& contest = *open->contest;
    if (!contest.Advance(slice)) return false;
    if (contest.answer().decision == Decision::kExhausted) {
      GiveUp(*open);
    } else {
      Settle(open->component, StageOf(contest.engine()), contest.answer());
    }
    return true;
  }

  static Stage StageOf(Contest::Engine engine) {
    switch (engine) {
      case Contest::Engine::kFrontier:
        return Stage::kFrontier;
      case Contest::Engine::kStateFrontier:
        return Stage::kStateFrontier;
      case Contest::Engine::kSearch:
        break;
    }
    return Stage::kSearch;
  }

  // One violation anywhere is a violation; otherwise the least that every component shows.
  void Note(size_t component, WitnessResult* witness) {
    if (component == 0) {
      result_.log_order = witness->log_order;
    } else if (witness->log_order == LogOrder::kViolated) {
      if (result_.log_order == LogOrder::kViolated) return;
      result_.log_order = LogOrder::kViolated;
    } else if (result_.log_order == LogOrder::kFollowed) {
      result_.log_order = witness->log_order;
    }
    if (witness->log_order == LogOrder::kViolated) result_.log_order_evidence = std::move(witness->evidence);
  }

  Value Initial(std::span<const OperationId> ids) const {
    return InitialOf(semantics_, history_.operation(ids[0]).key);
  }

  void Settle(size_t component, Stage stage, Answer answer) {
    if (answer.decision == Decision::kLinearizable) return Accept(component, stage, std::move(answer.order));
    const std::span<const OperationId> ids = partition_.ids(component);
    SmallConflict small{std::move(answer.conflict), false};
    if (options_.want_minimal_conflict) {
      small = partition_.is_register(component)
                  ? ReduceRegisterConflict(AccessesOf(history_, semantics_, ids), Initial(ids), small.conflict,
                                           answer.event, options_.budget, &options_.expired)
                  : ReduceConflict(history_, semantics_, ids, answer.event, options_.budget, &options_.expired);
    }
    Refuse(stage, answer.event, std::move(small));
  }

  void Accept(size_t component, Stage stage, Order order) {
    if (result_.verdict == Verdict::kLinearizable) result_.stage = stage;
    result_.orders[component] = std::move(order);
  }

  void GiveUp(const Open& open) {
    if (result_.verdict != Verdict::kLinearizable) return;
    result_.verdict = Verdict::kUnknown;
    result_.stage = StageOf(open.contest->engine());
    result_.event = open.contest->answer().event;
  }

  void Refuse(Stage stage, Position event, SmallConflict small) {
    result_.verdict = Verdict::kNotLinearizable;
    result_.stage = stage;
    result_.conflict = std::move(small.conflict);
    result_.conflict_minimal = small.minimal;
    // The conflict is complete when the last of its operations that end has ended.
    Position last = 0;
    for (const ConflictItem& item : result_.conflict) {
      const Position end = history_.operation(item.id).complete;
      const bool counts = item.part == ConflictItem::Part::kWhole && end != kNever;
      if (counts) last = std::max(last, end);
    }
    result_.event = event != kNever || result_.conflict.empty() ? event : last;
  }

  const History& history_;
  const CheckOptions& options_;
  const Semantics& semantics_;
  Meter meter_;
  Partition partition_;
  std::vector<Open> open_;
  CheckResult result_;
};

}  // namespace

absl::StatusOr<CheckResult> Check(const History& history, const CheckOptions& options) {
  if (absl::Status status = Validate(history, options.semantics); !status.ok()) return status;
  try {
    return Checker(history, options).Run();
  } catch (const std::bad_alloc&) {
    return CheckResult();  // Unknown: not even the beginning fits into the memory there is.
  }
}

std::string Describe(const CheckResult& result) {
  switch (result.verdict) {
    case Verdict::kLinearizable:
      return result.log_order == LogOrder::kViolated ? "linearizable, but not in log order" : "linearizable";
    case Verdict::kNotLinearizable:
      return "not linearizable";
    case Verdict::kUnknown:
      break;
  }
  return absl::StrCat("unknown (budget, at event ", result.event, ")");
}

}  // namespace lockstep::linearizability
