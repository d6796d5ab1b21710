// CallAdmission decides when the calls on a client port start, so that a flood of calls neither outlasts their timeouts
// nor starves a quiet client. Each kind of call to each group has an AdmissionQueue, in which the clients take turns.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_CALL_ADMISSION_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_CALL_ADMISSION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "runtime/clock.h"
#include "runtime/driver/requests.h"
#include "runtime/group/clients/client_protocol.h"
#include "runtime/limits/admission_queue.h"
#include "runtime/limits/memory_budget.h"

namespace lockstep::runtime {

class CallAdmission {
 public:
  // Start passes a call to its replica. Unless it returns an error, it calls `done` later or destroys it.
  using Start = std::function<absl::Status(const ClientCall& call, AnswerDone done)>;

  // `clock` and `scheduler` must outlive this object.
  CallAdmission(const Clock& clock, Scheduler& scheduler, int64_t election_timeout_micros, Start start);
  ~CallAdmission();

  // Starts `call` now or later, or refuses it with ResourceExhausted once it can no longer succeed. `done` runs once,
  // possibly within this call, unless DropCalls comes first. A waiting call is charged to `holder`.
  void Submit(uint64_t client, const std::shared_ptr<MemoryHolder>& holder, const ClientCall& call, AnswerDone done);
  // Forgets the calls of `client` that have not started.
  void DropCalls(uint64_t client);
  // Returns the number of calls that wait or have started.
  size_t calls() const;
  // Frees the idle queues of `group`. Call it when the group may have left this process.
  void ForgetGroup(uint64_t group);

 private:
  struct Waiter;
  // A waiter is identified by its client and its number.
  using WaiterId = std::pair<uint64_t, uint64_t>;

  void StartAdmitted(const AdmissionQueue::Turn& turn, const ClientCall& call, AnswerDone done);
  // Starts a waiter, or refuses it if `turn` is null. Returns true if it has started.
  bool Resume(WaiterId id, const AdmissionQueue::Turn& turn);

  const Clock& clock_;
  Scheduler& scheduler_;
  const int64_t election_timeout_micros_;
  const Start start_;
  std::map<std::pair<uint64_t, ClientCallKind>, AdmissionQueue> queues_;
  std::map<WaiterId, std::unique_ptr<Waiter>> waiters_;
  uint64_t last_waiter_ = 0;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_CALL_ADMISSION_H_
