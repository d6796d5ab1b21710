#include "runtime/group/clients/call_admission.h"

#include <algorithm>

namespace lockstep::runtime {
namespace {

// A call that names no timeout counts as having the client library's default.
constexpr uint64_t kDefaultTimeoutMicros = 10'000'000;
constexpr uint64_t kTimeoutMicrosMax = 3'600'000'000;
// A waiting call takes about this much memory in addition to its bytes.
constexpr size_t kWaiterBytes = 512;

Answer Overloaded() {
  return {.status = absl::ResourceExhaustedError("this node is overloaded, and has not executed the call")};
}

}  // namespace

struct CallAdmission::Waiter {
  ClientCall call;
  AnswerDone done;
  MemoryCharge charge;
};

CallAdmission::CallAdmission(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros, Start start)
    : clock_(clock),
      scheduler_(scheduler),
      election_timeout_micros_(election_timeout_micros),
      start_(std::move(start)) {}

CallAdmission::~CallAdmission() = default;

void CallAdmission::Submit(uint64_t client, const std::shared_ptr<MemoryHolder>& holder, const ClientCall& call,
                           AnswerDone done) {
  AdmissionQueue& queue =
      queues_.try_emplace({call.group, call.kind}, clock_, scheduler_, election_timeout_micros_).first->second;
  const auto timeout_micros = static_cast<int64_t>(
      call.timeout_micros != 0 ? std::min(call.timeout_micros, kTimeoutMicrosMax) : kDefaultTimeoutMicros);
  const AdmissionQueue::Request request{
      .source = client, .bytes = call.bytes.size(), .timeout_micros = timeout_micros, .is_ordered = true};
  if (const AdmissionQueue::Turn turn = queue.TryEnter(request)) return StartAdmitted(turn, call, std::move(done));

  // The port stops reading from a client whose waiting calls take too much.
  auto waiter = std::make_unique<Waiter>(Waiter{call, std::move(done), {holder, Account::kRequests}});
  waiter->charge.Set(kWaiterBytes + call.bytes.size());
  const WaiterId id(client, ++last_waiter_);
  waiters_.emplace(id, std::move(waiter));
  queue.Wait(request, [this, id](const AdmissionQueue::Turn& turn) { return Resume(id, turn); });
}

bool CallAdmission::Resume(WaiterId id, const AdmissionQueue::Turn& turn) {
  const auto node = waiters_.extract(id);
  if (node.empty()) return false;
  Waiter& waiter = *node.mapped();
  waiter.charge.Release();
  turn != nullptr ? StartAdmitted(turn, waiter.call, std::move(waiter.done)) : waiter.done(Overloaded());
  return turn != nullptr;
}

void CallAdmission::StartAdmitted(const AdmissionQueue::Turn& turn, const ClientCall& call, AnswerDone done) {
  const AnswerDone finish = [turn, done = std::move(done)](Answer answer) {
    // An error with an index is the state machine's own answer.
    turn->Finish(/*is_delivered=*/answer.ok() || answer.index != 0);
    done(std::move(answer));
  };
  if (absl::Status status = start_(call, finish); !status.ok()) finish({.status = std::move(status)});
}

void CallAdmission::DropCalls(uint64_t client) {
  waiters_.erase(waiters_.lower_bound({client, 0}), waiters_.lower_bound({client + 1, 0}));
}

size_t CallAdmission::calls() const {
  size_t count = 0;
  for (const auto& [key, queue] : queues_) count += queue.waiting() + queue.in_flight();
  return count;
}

void CallAdmission::ForgetGroup(uint64_t group) {
  for (auto at = queues_.lower_bound({group, {}}); at != queues_.end() && at->first.first == group;) {
    at = at->second.is_idle() ? queues_.erase(at) : std::next(at);
  }
}

}  // namespace lockstep::runtime
