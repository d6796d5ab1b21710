// What clients and operators ask of a node, and what they are answered.
#include <utility>

#include "absl/status/status.h"
#include "sim/full/goals.h"
#include "sim/full/node.h"
#include "sim/request_note.h"

namespace lockstep::sim {
namespace {

constexpr uint32_t kOperator = UINT32_MAX;

Answer AnswerOf(const absl::Status& status) {
  if (status.ok()) return Answer::kOk;
  return absl::IsUnknown(status) ? Answer::kUnknown : Answer::kFailed;
}

}  // namespace

absl::StatusOr<RequestId> StackNode::Read(std::string query, runtime::ReadLevel level, runtime::AnswerDone done) {
  if (level == runtime::ReadLevel::kStale) {
    return group_->Read(std::move(query), level, CheckedStaleAnswer(std::move(done)));
  }
  const auto number = std::make_shared<RequestId>(0);
  auto id = group_->Read(std::move(query), level, [this, number, done = std::move(done)](const auto& answer) {
    if (muted()) return;
    const bool told = answer.status.ok() || (absl::IsNotFound(answer.status) && answer.reason == effect::Reason::kNone);
    if (told && !world_.Check(world_.monitor.ReadServed(world_.step, id_, *number, answer.index, looked_up_at_))) {
      return;
    }
    done(answer);
  });
  if (id.ok()) *number = *id;
  return id;
}

void StackNode::TakeRequest(uint32_t slot) {
  const Request request = world_.requests.Take(slot);
  if (!runs()) return;  // Nobody listens: the client's patience ends it.
  if (!up()) Reach(world_, NodeGoal::kRefusedBeforeBootstrap);
  const uint64_t number = next_open_++;
  open_[number] = {request, 0};
  const auto done = [this, number](const runtime::Answer& answer) { Answered(number, answer); };
  const int64_t wall_millis = node_clock_.ReadWallMillis();
  absl::StatusOr<RequestId> id;
  if (request.opens_session) {
    id = group_->Propose(runtime::SharedBytes(application_.codec()->EncodeOpenSession(wall_millis)), done);
    if (id.ok() && world_.observer != nullptr) NoteRequest(world_, id_, *id, "a command that opens a session");
  } else if (request.payload != 0) {
    id = group_->Propose(
        runtime::SharedBytes(application_.codec()->EncodeCommand(request.payload, request.session, wall_millis)), done);
    if (id.ok() && world_.observer != nullptr) NoteRequest(world_, id_, *id, request.client, request.sequence);
  } else {
    last_key_ = request.key;
    // A stale read beside it, at any time at all. Its value is not checked, only that the node may give it.
    if (world_.scenario.requests_max > 2) {
      (void)Read(application_.codec()->EncodeQuery(request.key), runtime::ReadLevel::kStale,
                 [](const runtime::Answer&) {});
    }
    id = group_->Read(application_.codec()->EncodeQuery(request.key),
                      request.lease ? runtime::ReadLevel::kLease : runtime::ReadLevel::kLinearizable, done);
  }
  if (id.ok()) {
    open_[number].id = *id;
    return;
  }
  open_.erase(number);
  Reply(request, Answer::kFailed, 0, kNoNode, false);
}

void StackNode::Answered(uint64_t number, const runtime::Answer& answer) {
  if (muted()) return;
  const auto at = open_.find(number);
  if (at == open_.end()) return;
  const Open open = at->second;
  open_.erase(at);
  const Request& request = open.request;
  if (request.client == kOperator) return;
  const bool found = answer.status.ok();
  if (request.payload == 0 && !request.opens_session) {
    // A key that is not there is an answer like any other.
    const bool told = found || (absl::IsNotFound(answer.status) && answer.reason == effect::Reason::kNone);
    if (absl::IsInternal(answer.status) && answer.reason == effect::Reason::kNone)
      Reach(world_, NodeGoal::kLookupThrew);
    if (!told) return Reply(request, AnswerOf(answer.status), 0, answer.leader, false);
    if (!world_.Check(world_.monitor.ReadServed(world_.step, id_, open.id, answer.index, looked_up_at_))) return;
    return Reply(request, Answer::kOk, application_.codec()->DecodeLookup(found, answer.reply), kNoNode, false);
  }
  if (!found) return Reply(request, AnswerOf(answer.status), 0, answer.leader, false);
  // The codec takes a reply that it cannot read for an unknown outcome, which no later check would question.
  if (answer.index == 0 || answer.index > state().commit_index || answer.reply.empty()) {
    return world_.Fail("SuccessAppliedProp", id_, "a proposal has succeeded without a committed entry and its reply");
  }
  const OperationCodec::Meaning meaning = request.opens_session
                                              ? application_.codec()->DecodeOpenSession(answer.reply)
                                              : application_.codec()->DecodeReply(request.payload, answer.reply);
  Reply(request, meaning.answer, meaning.result, kNoNode, meaning.session_lost);
}

void StackNode::Reply(const Request& request, Answer answer, uint64_t result, NodeId leader, bool session_lost) {
  sim::Request reply = request;
  reply.answer = answer;
  reply.result = result;
  reply.node = id_;
  reply.leader = leader;
  reply.session_lost = session_lost;
  QueuedEvent event;
  event.kind = EventKind::kReply;
  event.argument = world_.requests.Put(reply);
  world_.After(world_.NetworkDelay(), event);
}

void StackNode::Operate(input::ProposeConfiguration change) {
  RunNodeCode([this, &change] {
    world_.scenario.by_members ? operator_->Change(change.change) : OperateRaw(change.change);
    // At once, so that whoever takes a disk away next sees the configuration that is coming into use.
    lanes_[static_cast<size_t>(Lane::kTimers)].RunSoon([this] { EndTurn(); });
  });
  Settle();
}

void StackNode::OperateRaw(const ConfigurationChange& change) {
  const uint64_t number = next_open_++;
  open_[number].request.client = kOperator;
  const auto id =
      group_->ChangeConfiguration(change, [this, number](const runtime::Answer& answer) { Answered(number, answer); });
  if (id.ok()) {
    open_[number].id = *id;
  } else {
    open_.erase(number);
  }
}

void StackNode::Operate(input::TransferLeadership transfer) {
  // Somebody reads by lease in the very turn in which that is given up.
  if (world_.scenario.options.lease_micros != 0 && last_key_.has_value()) {
    (void)Read(application_.codec()->EncodeQuery(*last_key_), runtime::ReadLevel::kLease,
               [](const runtime::Answer&) {});
  }
  // Some operators leave the choice of the successor to the node.
  if (transfer.target == kNoNode || (world_.faults_on && world_.choices.Below(4) == 0)) {
    return group_->HandOver([this, led = leads()](const runtime::Answer& answer) {
      if (!led || muted() || !answer.status.ok()) return;
      if (state().role == Role::kLeader)
        return world_.Fail("HandOverDoneProp", id_, "has handed over, and still leads");
      Reach(world_, NodeGoal::kHandedOver);
    });
  }
  const uint64_t number = next_open_++;
  open_[number].request.client = kOperator;
  const auto id = group_->TransferLeadership(
      transfer.target, [this, number](const runtime::Answer& answer) { Answered(number, answer); });
  if (id.ok()) {
    open_[number].id = *id;
  } else {
    open_.erase(number);
  }
}

RequestId StackNode::WithdrawAny() {
  if (open_.empty()) return 0;
  auto at = open_.begin();
  for (uint64_t skip = world_.choices.Below(open_.size()); skip > 0; --skip) ++at;
  const RequestId id = at->second.id;
  world_.Inject(Fault::kCancel, FaultPhase::kOnce, id_, kNoNode, static_cast<int64_t>(id));
  group_->Cancel(id);
  return id;
}

void StackNode::TakeSnapshot(Index) {
  RunNodeCode([this] {
    group_->TakeSnapshot();
    EndTurn();
  });
  if (stopped_ || faults_.dying()) Settle();
}

}  // namespace lockstep::sim
