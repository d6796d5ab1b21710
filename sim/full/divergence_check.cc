#include "sim/full/divergence_check.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/full/goals.h"

namespace lockstep::sim {

class DivergenceCheck::Source final : public runtime::SnapshotSource {
 public:
  Source(DivergenceCheck& check, std::unique_ptr<runtime::SnapshotSource> inner, std::function<bool()> must_be_true)
      : check_(check), inner_(std::move(inner)), must_be_true_(std::move(must_be_true)) {}

  bool Seek() override { return inner_->Seek(); }
  bool Await(std::function<void()> found) override { return inner_->Await(std::move(found)); }
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    absl::StatusOr<std::string> piece = inner_->Read(bytes_wanted);
    if (!piece.ok() || !piece->empty() || std::exchange(has_ended_, true)) return piece;
    const bool differs = check_.world_.MayStrike(Fault::kDivergence) && !must_be_true_();
    (differs ? check_.has_differed_ : check_.has_agreed_) = true;
    return differs ? "!" : "";
  }

 private:
  DivergenceCheck& check_;
  const std::unique_ptr<runtime::SnapshotSource> inner_;
  const std::function<bool()> must_be_true_;
  bool has_ended_ = false;
};

DivergenceCheck::DivergenceCheck(World& world) : world_(world) {
  if (world.scenario.fault_ppm[Fault::kDivergence] == 0 || world.choices.Below(2) == 0) return;
  server_ = 1 + static_cast<uint32_t>(world.choices.Below(world.scenario.servers));
}

std::unique_ptr<runtime::SnapshotSource> DivergenceCheck::Wrap(NodeId node,
                                                               std::unique_ptr<runtime::SnapshotSource> source,
                                                               std::function<bool()> must_be_true) {
  if (node.number != server_ || source == nullptr) return source;
  return std::make_unique<Source>(*this, std::move(source), std::move(must_be_true));
}

void DivergenceCheck::OnDiverged(const State& reporter, NodeId accused) {
  // If the server with the altered state is the only voter, its state counts as the majority's. It is then correct
  // for `reporter` to accuse a learner of having diverged, although the learner's state was not altered.
  const NodeSet& voters = reporter.configuration().voters;
  const bool is_majority = voters.size() == 1 && voters.begin()->number == server_;
  if (has_differed_ && (accused == kNoNode || accused.number == server_ || is_majority)) {
    return Reach(world_, NodeGoal::kDivergenceNoticed);
  }
  world_.Fail("DivergenceTrueProp", reporter.id,
              accused == kNoNode
                  ? "reports that the states differ, but they do not"
                  : absl::StrCat("reports that node ", ToString(accused), " has diverged, but it has not"));
}

void DivergenceCheck::OnCompared(NodeId leader, const NodeSet& members, const absl::Status& answer) {
  if (!answer.ok()) return;
  Reach(world_, NodeGoal::kStatesCompared);
  const bool takes_part =
      std::any_of(members.begin(), members.end(), [this](NodeId id) { return id.number == server_; });
  if (!takes_part || members.size() < 2 || has_agreed_) return;
  world_.Fail("DivergenceNoticedProp", leader,
              absl::StrCat("CompareStates succeeded, but server ", server_, " has never shown the others' state"));
}

}  // namespace lockstep::sim
