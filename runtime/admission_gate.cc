#include "runtime/admission_gate.h"

#include <utility>

namespace lockstep::runtime {

void AdmissionGate::Place::Finish(bool is_delivered) {
  const std::shared_ptr<const bool> is_alive = std::exchange(is_alive_, nullptr);
  if (is_alive == nullptr || !*is_alive) return;
  const int64_t now = gate_.now();
  gate_.queue_.Finish(now, ticket_, is_delivered && now - ticket_.since_micros < ticket_.timeout_micros);
  gate_.ResumeWaitersSoon();
}

AdmissionGate::Turn AdmissionGate::TryEnter(const Ticket& ticket) {
  return queue_.TryStart(ticket) ? std::make_shared<Place>(*this, ticket) : nullptr;
}

void AdmissionGate::Wait(const Ticket& ticket, Resume resume) {
  ++waiting_;
  queue_.Wait(ticket, [this, resume = std::move(resume)](const Ticket* admitted) {
    --waiting_;
    const Turn turn = admitted != nullptr ? std::make_shared<Place>(*this, *admitted) : nullptr;
    const bool has_started = resume(turn);
    // The queue itself takes back the place of a request that has not started.
    if (turn != nullptr && !has_started) turn->is_alive_ = nullptr;
    return has_started;
  });
}

void AdmissionGate::ResumeWaitersSoon() {
  if (!queue_.can_resume() || resume_timer_.is_set()) return;
  resume_timer_.Set(0, [this] {
    queue_.ResumeWaiters(now());
    ResumeWaitersSoon();
  });
}

}  // namespace lockstep::runtime
