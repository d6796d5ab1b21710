// SlowNetwork limits the rate at which each connection of a process sends.
//
// StackWires delivers a write in one piece, and all writes between two hosts in order. That is too coarse for a write
// that outlasts a timeout. Here its bytes arrive all the time, and the process's other connections do not wait for it.
#ifndef LOCKSTEP_SIM_MULTI_SLOW_NETWORK_H_
#define LOCKSTEP_SIM_MULTI_SLOW_NETWORK_H_

#include <memory>
#include <string>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "sim/multi/context.h"

namespace lockstep::sim::multi {

class SlowNetwork final : public runtime::Network {
 public:
  // The arguments outlive this object. The rate is Tuning::link_bytes.
  SlowNetwork(const Context& context, runtime::Scheduler& scheduler, runtime::Network& below)
      : context_(context), scheduler_(scheduler), below_(below) {}

  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override;
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  std::unique_ptr<runtime::Connection> Limit(std::unique_ptr<runtime::Connection> connection);

  const Context& context_;
  runtime::Scheduler& scheduler_;
  runtime::Network& below_;
};

}  // namespace lockstep::sim::multi

#endif  // LOCKSTEP_SIM_MULTI_SLOW_NETWORK_H_
