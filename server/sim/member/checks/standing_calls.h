// StandingCalls keeps streams open at every member of a calm run, and checks them from both
// sides. At a surviving member they go on (NoCallFails) and deliver at once (StreamsDeliver). At a member that is cut
// off or cannot apply entries they end (StreamsEnd). The member's health check must say the same (HealthTruthful).
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STANDING_CALLS_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STANDING_CALLS_H_

#include <cstdint>
#include <map>
#include <string>

#include "server/sim/member/checks/dense_load.h"
#include "server/sim/member/clients/stream.h"

namespace lockstep::sim::member {

class StandingCalls {
 public:
  // The arguments outlive this object, which checks until Stop is called.
  StandingCalls(Context& context, Fleet& fleet, ClientComputer& computer, Api& api, DenseLoad& load);
  void Stop();

 private:
  // A Post has the calls at one member.
  struct Post {
    std::map<std::string, Stream> streams;  // The key is the method.
    int64_t revision = 0;                   // The watch has delivered the events up to this revision,
    int64_t version = 0;                    // and the last one had this version.
    int64_t owed_revision = 0;              // This revision had been acknowledged at `owed_micros`.
    int64_t owed_micros = 0;
    int64_t notified_micros = 0;  // The idle watch has last reported its progress at this time.
    // These watches began while the member was cut off. The key is the time of their beginning.
    std::map<int64_t, Stream> latecomers;
  };

  void Tick();
  void Open(const Host& host);
  void CheckDelivery(uint32_t server, Post& post);
  // Returns for how many election timeouts `server` has suffered alone from a disturbance of `kind`, or 0.
  int64_t TimeoutsOfSuffering(uint32_t server, Fault kind) const;
  void CheckDismissal(uint32_t server, const Post& post);
  void CheckLatecomers(const Host& host, Post& post);
  void CheckHealth(const Host& host);

  Context& context_;
  World& world_;
  Fleet& fleet_;
  ClientComputer& computer_;
  Api& api_;
  DenseLoad& load_;
  std::map<uint32_t, Post> posts_;  // The key is the server's number.
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_STANDING_CALLS_H_
