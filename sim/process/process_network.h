// ProcessNetwork is one simulated process's view of the network.
#ifndef LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_
#define LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "runtime/memory/memory_network.h"
#include "runtime/network.h"
#include "sim/process/stack_context.h"

namespace lockstep::sim {

class ProcessNetwork {
 public:
  // Nothing that the process writes is sent once `is_dead` is true. All arguments outlive this object.
  ProcessNetwork(StackContext& context, runtime::Scheduler& scheduler, uint32_t server, const bool& is_dead);

  // Tells this process from others on the same server (StackWires::held_until). Call it before Open.
  void SetName(const std::string& name);
  // Returns a handle to the network. The handle must not outlive this object.
  std::unique_ptr<runtime::Network> Open();
  // Hands `connection` to the listener at `address`. Requires: that listener exists.
  void Inject(const std::string& address, std::unique_ptr<runtime::Connection> connection);
  // Breaks all connections, as the end of a process does. Afterwards the handles from Open may only be destroyed.
  void Disconnect() { host_.reset(); }
  // Ends the half-open connections. TCP's keep-alive takes minutes to do that, which is longer than a run.
  void ExpireKeepAlives() {
    if (host_ != nullptr) host_->ExpireKeepAlives();
  }
  // Returns the peer addresses of the connections that the process has not closed yet.
  const std::multiset<std::string>& peers() const { return peers_; }

 private:
  class Handle;
  class FaultyConnection;

  StackContext& context_;
  runtime::Scheduler& scheduler_;
  const uint32_t server_;
  std::unique_ptr<runtime::MemoryHost> host_;
  const bool& is_dead_;
  std::multiset<std::string> peers_;
  std::map<std::string, runtime::Network::Accept> listeners_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_
