// TimedLeases grants and renews leases throughout a calm run, and checks that each ends on time (LeaseOnTime): not
// before its TTL has passed with a working majority, and not later than the outages explain.
#ifndef LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TIMED_LEASES_H_
#define LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TIMED_LEASES_H_

#include <cstdint>
#include <map>

#include "server/sim/member/clients/api.h"
#include "server/sim/member/fleet.h"

namespace lockstep::sim::member {

class TimedLeases {
 public:
  // The arguments outlive this object, which begins at once.
  TimedLeases(Context& context, Fleet& fleet, Api& api);

  // Grants and renews no more leases.
  void Stop() { is_stopped_ = true; }
  bool have_all_ended() const { return leases_.empty(); }

 private:
  struct Lease {
    int64_t ttl_seconds = 0;
    int64_t least_micros = 0;  // The lease must last for this much more time with a majority.
    int64_t most_micros = 0;   // It must end after this much more time outside outages.
    bool is_renewing = false;
  };

  void Tick();
  void Check(const Host& newest);
  void Grant(const Host& host);
  void Renew(const Host& host, int64_t id);
  // Returns Lease::most_micros for a TTL that begins now.
  int64_t MostMicrosOf(int64_t ttl_seconds) const;

  Context& context_;
  World& world_;
  Fleet& fleet_;
  Api& api_;
  std::map<int64_t, Lease> leases_;
  Index applied_index_ = 0;  // Some member has first applied this index at `applied_micros_`.
  int64_t applied_micros_ = 0;
  int64_t outages_ = 0;
  bool is_stopped_ = false;
  runtime::Timer timer_;
};

}  // namespace lockstep::sim::member

#endif  // LOCKSTEP_SERVER_SIM_MEMBER_CHECKS_TIMED_LEASES_H_
