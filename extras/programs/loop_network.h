// LoopNetwork gives one event loop of a program its process's links. It calls handlers only in tasks of that loop.
#ifndef LOCKSTEP_EXTRAS_PROGRAMS_LOOP_NETWORK_H_
#define LOCKSTEP_EXTRAS_PROGRAMS_LOOP_NETWORK_H_

#include <memory>
#include <string>

#include "runtime/clock.h"
#include "runtime/network.h"
#include "server/embed/simulator.h"

namespace lockstep::sim::app {

class LoopNetwork final : public runtime::Network {
 public:
  // `below` runs its tasks on `loop`. `simulator` and `loop` outlive this object and its connections.
  LoopNetwork(kv::internal::Simulator& simulator, runtime::Scheduler& loop, std::unique_ptr<runtime::Network> below);

  std::unique_ptr<runtime::Connection> Connect(const std::string& address,
                                               runtime::ConnectionHandler& handler) override;
  absl::StatusOr<std::unique_ptr<runtime::Listener>> Listen(const std::string& address, Accept accept) override;

 private:
  kv::internal::Simulator& simulator_;
  runtime::Scheduler& loop_;
  const std::unique_ptr<runtime::Network> below_;
};

}  // namespace lockstep::sim::app

#endif  // LOCKSTEP_EXTRAS_PROGRAMS_LOOP_NETWORK_H_
