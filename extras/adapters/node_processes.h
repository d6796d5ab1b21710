// NodeProcesses holds the processes of one run: at most one for each node, or with the feature `one-process`, one for
// all nodes.
#ifndef LOCKSTEP_EXTRAS_ADAPTERS_NODE_PROCESSES_H_
#define LOCKSTEP_EXTRAS_ADAPTERS_NODE_PROCESSES_H_

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "extras/adapters/adapter.h"
#include "sim/links.h"

namespace lockstep::sim::adapter {

// This says when a run starts processes although the adapter has the feature `reuse`.
enum class NewProcesses : uint8_t { kOnlyIfNeeded, kForTheRun, kForEachBoot };

class NodeProcesses {
 public:
  // A Response is valid until the next call.
  struct Response {
    absl::Status status;    // The errors are those of Adapter::Take and Child::Exchange.
    std::string_view text;  // After an error, this is what has arrived.
  };

  NodeProcesses(Adapter& adapter, NewProcesses wanted);
  // Returns the processes to the adapter.
  ~NodeProcesses();
  NodeProcesses(const NodeProcesses&) = delete;
  NodeProcesses& operator=(const NodeProcesses&) = delete;

  // Gives `input` to the process of `node`. The first input of a node, and the first after Stop, must be a boot.
  Response Exchange(uint32_t node, std::string_view input);
  // Notes that `node` has crashed. Its process ends, unless it may boot again.
  void Stop(uint32_t node);
  // Ends the process of `node` after a faulty response, and returns the end of its standard error.
  std::string Abandon(uint32_t node);

 private:
  std::unique_ptr<Child>& ChildOf(uint32_t node) { return children_[is_shared_ ? 0 : node - 1]; }

  Adapter& adapter_;
  const NewProcesses wanted_;
  const bool is_shared_;
  std::array<std::unique_ptr<Child>, kServersMax> children_;
};

}  // namespace lockstep::sim::adapter

#endif  // LOCKSTEP_EXTRAS_ADAPTERS_NODE_PROCESSES_H_
