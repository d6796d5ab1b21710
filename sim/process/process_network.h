// ProcessNetwork is one simulated process's view of the network.
#ifndef LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_
#define LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_

#include <map>
#include <memory>
#include <set>
#include <string>

#include "runtime/memory/memory_network.h"
#include "runtime/network.h"

namespace lockstep::sim {

class ProcessNetwork {
 public:
  // Nothing that the process writes is sent once `is_dead` is true. All arguments outlive this object.
  ProcessNetwork(runtime::MemoryNetwork& network, runtime::Scheduler& scheduler, std::string name, const bool& is_dead);

  // Returns a handle to the network. The handle must not outlive this object.
  std::unique_ptr<runtime::Network> Open();
  // Hands `connection` to the listener at `address`. Requires: that listener exists.
  void Inject(const std::string& address, std::unique_ptr<runtime::Connection> connection);
  // Breaks all connections, as the end of a process does. Afterwards the handles from Open may only be destroyed.
  void Disconnect() { host_.reset(); }
  // Returns the peer addresses of the connections that the process has not closed yet.
  const std::multiset<std::string>& peers() const { return peers_; }

 private:
  class Handle;

  std::unique_ptr<runtime::MemoryHost> host_;
  const bool& is_dead_;
  std::multiset<std::string> peers_;
  std::map<std::string, runtime::Network::Accept> listeners_;
};

}  // namespace lockstep::sim

#endif  // LOCKSTEP_SIM_PROCESS_PROCESS_NETWORK_H_
