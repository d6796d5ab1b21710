// Floods offers a member more than it can admit at once, after the faults. It checks that no call is refused or starved
// which the member could have served in time, and that the member's memory stays within its budget.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FLOODS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FLOODS_H_

#include <cstdint>
#include <list>
#include <string>

#include "server/http/http2_client.h"
#include "server/sim/member/clients/api.h"
#include "server/sim/member/operator/procedure.h"
#include "sim/process/client_computer.h"

namespace lockstep::sim::member {

class Floods {
 public:
  // The arguments outlive this object.
  Floods(Context& context, const Host& host);

  // Appends steps that flood the member in one of several ways, and wait until all calls have ended.
  void Plan(Procedure& recovery);

 private:
  // These bursts come over every protocol, and each of their calls must succeed.
  void SendSmallCalls();
  void SendLargeCalls();
  // Sends calls with short deadlines on `connections_`, for `rounds` more rounds. Now and then it adds a patient call.
  void SendLastingFlood(int64_t rounds);
  template <typename Response>
  void SendPatiently(Method method, const google::protobuf::Message& request);
  // Reads the key in the midst of the flood, now that its write of `revision` has been acknowledged.
  void ReadBack(int64_t revision);
  void EndPatientCall(const server::RpcStatus& status);
  void CheckMemory();

  Context& context_;
  const Host& host_;
  ClientComputer computer_;
  Api api_;
  std::list<server::Http2Client> connections_;
  uint64_t processes_ = 0;  // This many processes had started when the flood began.
  int64_t open_ = 0;
  int64_t acknowledged_ = 0;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_FLOODS_H_
