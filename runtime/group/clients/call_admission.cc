#include "runtime/group/clients/call_admission.h"

#include <algorithm>

namespace lockstep::runtime {
namespace {

// A call that names no timeout counts as having the client library's default.
constexpr uint64_t kDefaultTimeoutMicros = 10'000'000;
constexpr uint64_t kTimeoutMicrosMax = 3'600'000'000;
// A waiting call takes about this much memory in addition to its bytes.
constexpr size_t kWaiterBytes = 512;
// The gate of a stalled group also counts the calls that have timed out as waiting.
constexpr size_t kWaitingMax = 1 << 17;

Answer Overloaded() {
  return {.status = absl::ResourceExhaustedError("this node is overloaded, and has not executed the call")};
}

}  // namespace

struct CallAdmission::Waiter {
  Waiter(Scheduler& scheduler, std::shared_ptr<BufferAccount> account) : charge(std::move(account)), timer(scheduler) {}

  ClientCall call;
  AnswerDone done;
  BufferCharge charge;
  Timer timer;
};

CallAdmission::CallAdmission(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros, Start start)
    : clock_(clock),
      scheduler_(scheduler),
      election_timeout_micros_(election_timeout_micros),
      start_(std::move(start)) {}

CallAdmission::~CallAdmission() = default;

void CallAdmission::Submit(uint64_t client, const std::shared_ptr<BufferAccount>& account, const ClientCall& call,
                           AnswerDone done) {
  AdmissionGate& gate =
      gates_.try_emplace({call.group, call.kind}, clock_, scheduler_, election_timeout_micros_).first->second;
  const auto timeout_micros = static_cast<int64_t>(
      call.timeout_micros != 0 ? std::min(call.timeout_micros, kTimeoutMicrosMax) : kDefaultTimeoutMicros);
  const AdmissionGate::Ticket ticket = gate.MakeTicket(client, call.bytes.size(), timeout_micros);
  if (const AdmissionGate::Turn turn = gate.TryEnter(ticket)) return StartAdmitted(turn, call, std::move(done));

  auto waiter = std::make_unique<Waiter>(scheduler_, account);
  const size_t bytes = kWaiterBytes + call.bytes.size();
  if (gate.waiting() >= kWaitingMax || !gate.MayWait(ticket) || !waiter->charge.AdmitsRequest(bytes)) {
    return done(Overloaded());
  }
  const WaiterId id(client, ++last_waiter_);
  waiter->call = call;
  waiter->done = std::move(done);
  waiter->charge.Set(bytes);
  waiter->charge.SetPending(bytes);
  // The caller learns in time that its call had no effect, even if the group makes no progress.
  waiter->timer.Set(timeout_micros / 2, [this, id] { Resume(id, nullptr); });
  waiters_.emplace(id, std::move(waiter));
  gate.Wait(ticket, [this, id](const AdmissionGate::Turn& turn) { return Resume(id, turn); });
}

bool CallAdmission::Resume(WaiterId id, const AdmissionGate::Turn& turn) {
  const auto node = waiters_.extract(id);
  if (node.empty()) return false;
  Waiter& waiter = *node.mapped();
  turn != nullptr ? StartAdmitted(turn, waiter.call, std::move(waiter.done)) : waiter.done(Overloaded());
  return turn != nullptr;
}

void CallAdmission::StartAdmitted(const AdmissionGate::Turn& turn, const ClientCall& call, AnswerDone done) {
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

void CallAdmission::ForgetGroup(uint64_t group) {
  for (auto at = gates_.lower_bound({group, {}}); at != gates_.end() && at->first.first == group;) {
    at = at->second.is_idle() ? gates_.erase(at) : std::next(at);
  }
}

}  // namespace lockstep::runtime
