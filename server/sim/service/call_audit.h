// A CallAudit follows one call where it enters and leaves a member, so it needs no knowledge of the client. It checks
// that the responses fit the requests, and says what the member still owes.
#ifndef LOCKSTEP_SERVER_SIM_SERVICE_CALL_AUDIT_H_
#define LOCKSTEP_SERVER_SIM_SERVICE_CALL_AUDIT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/sim/service/judge.h"

namespace lockstep::sim {

class CallAudit {
 public:
  virtual ~CallAudit() = default;

  // `revision` is the member's current one, here and in Debt.
  virtual void OnRequest(const std::string& bytes, int64_t revision) = 0;
  virtual void OnHalfClose() {}
  virtual void OnResponse(const std::string& bytes) = 0;
  // Reports that the member has ended the call without an error.
  virtual void OnSuccess() {}

  // Describes the next thing that the member must send, or returns an empty string. The text changes when it is sent.
  virtual std::string Debt(int64_t revision) = 0;
  // Returns true if the member can send all that it owes without the other members.
  virtual bool is_local() const { return false; }
};

// `judge` outlives the result of these two.
std::unique_ptr<CallAudit> MakeCallAudit(Judge& judge, std::string_view method, bool is_guest);
std::unique_ptr<CallAudit> MakeWatchAudit(Judge& judge, bool is_guest);

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SERVER_SIM_SERVICE_CALL_AUDIT_H_
