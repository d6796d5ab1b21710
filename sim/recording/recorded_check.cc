#include "sim/recording/recorded_check.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sim/history.h"
#include "traces/convert.h"
#include "traces/reader.h"

namespace lockstep::sim {
namespace {

namespace proto = traces::proto;

class Checker {
 public:
  void Take(const proto::Record& record) {
    if (record.has_start()) groups_[record.group()].before.erase(traces::FromProto(record.start().node()));
    if (record.has_operation()) TakeOperation(record.operation());
    if (!record.has_step()) return;
    ++result_.steps;
    TakeState(groups_[record.group()], traces::FromProto(record.step().node()), record.step().state());
  }

  RecordedCheck Finish() && {
    // A recorded operation does not name its group.
    if (has_registers_ && has_operations_ && groups_.size() == 1 && groups_.contains(0)) {
      history_.Finish();
      result_.history_is_checked = history_.verdict() == History::Verdict::kLinearizable;
      if (history_.verdict() == History::Verdict::kNotLinearizable) Fail("Linearizability", history_.Evidence());
    }
    return std::move(result_);
  }

 private:
  struct Group {
    std::map<NodeId, proto::NodeState> before;  // Holds each node's previous state. A restart resets it.
    std::map<uint64_t, NodeId> leaders;
    std::map<uint64_t, uint64_t> committed_terms;  // This maps each committed index to its term.
    // Maps each term to the highest commit index of any node in that term.
    std::map<uint64_t, uint64_t> committed_by_term;
  };

  void Fail(const char* property, std::string evidence) {
    if (!result_.violation) result_.violation = {property, result_.steps, std::move(evidence)};
  }

  void TakeState(Group& group, NodeId node, const proto::NodeState& state) {
    const std::string who = "node " + ToString(node);
    const auto [known, is_first] = group.before.try_emplace(node, state);
    const proto::NodeState before = std::exchange(known->second, state);
    if (state.term() < before.term() || state.commit_index() < before.commit_index()) {
      Fail("Monotonicity", who + " lowered its term or its commit index");
    }
    const NodeId vote = traces::FromProto(before.voted_for());
    if (state.term() == before.term() && vote != kNoNode && vote != traces::FromProto(state.voted_for())) {
      Fail("VoteOncePerTermInv", absl::StrCat(who, " changed its vote in term ", state.term()));
    }
    if (state.commit_index() > state.last_log().index()) Fail("CommitWithinLog", who + " committed beyond its log");
    for (const proto::LogPosition* position : {&state.base(), &state.snapshot(), &state.last_log()}) {
      if (position->index() <= state.commit_index() &&
          group.committed_terms.try_emplace(position->index(), position->term()).first->second != position->term()) {
        Fail("StateMachineSafety", absl::StrCat("entries of two terms are committed at index ", position->index()));
      }
    }
    uint64_t& committed = group.committed_by_term[state.term()];
    committed = std::max(committed, state.commit_index());
    if (state.role() != proto::ROLE_LEADER) return;
    const auto [leader, is_new] = group.leaders.try_emplace(state.term(), node);
    if (leader->second != node) Fail("ElectionSafety", absl::StrCat("term ", state.term(), " has two leaders"));
    for (auto earlier = group.committed_by_term.begin(); is_new && earlier->first < state.term(); ++earlier) {
      if (earlier->second <= state.last_log().index()) continue;
      Fail("LeaderCompleteness", absl::StrCat(who, " leads without the committed entry ", earlier->second));
    }
  }

  void TakeOperation(const proto::Operation& op) {
    constexpr uint32_t kNumberMax = 1'000'000;  // A scenario has at most this many clients and keys.
    const bool begins = op.answer() == proto::ANSWER_PENDING;
    const bool alternates = begins ? open_.insert(op.client()).second : open_.erase(op.client()) == 1;
    has_registers_ =
        has_registers_ && op.words().empty() && alternates && op.client() <= kNumberMax && op.key() <= kNumberMax;
    has_operations_ = true;
    if (!has_registers_) return;
    if (begins) {
      history_.Begin(op.client(), {op.client(), op.sequence(), static_cast<OperationKind>(op.kind()), op.key(),
                                   op.argument(), op.expected()});
    } else {
      history_.End(op.client(), static_cast<Answer>(op.answer()), op.result());
    }
  }

  std::map<uint64_t, Group> groups_;
  History history_{0};
  std::set<uint32_t> open_;  // These clients are waiting for a response.
  bool has_operations_ = false;
  bool has_registers_ = true;
  RecordedCheck result_;
};

}  // namespace

absl::StatusOr<RecordedCheck> CheckRecordedSteps(const std::string& path) {
  absl::StatusOr<traces::Reader> reader = traces::Reader::Open(path);
  if (!reader.ok()) return reader.status();
  Checker checker;
  for (proto::Record record;;) {
    const absl::StatusOr<bool> more = reader->Next(&record);
    if (!more.ok()) return more.status();
    if (!*more) return std::move(checker).Finish();
    checker.Take(record);
  }
}

}  // namespace lockstep::sim
