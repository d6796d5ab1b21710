// Loop is the event loop of a client or a server: an EventLoop in production, or one of a simulated process.
#ifndef LOCKSTEP_SERVER_EMBED_LOOP_H_
#define LOCKSTEP_SERVER_EMBED_LOOP_H_

#include <memory>

#include "absl/status/statusor.h"
#include "runtime/clock.h"
#include "runtime/network.h"

namespace lockstep::runtime {
class EventLoop;
class TlsContext;
}  // namespace lockstep::runtime

namespace lockstep::kv::internal {

class Loop {
 public:
  // Call this on the thread that will run the loop.
  static absl::StatusOr<std::unique_ptr<Loop>> Create();
  virtual ~Loop() = default;

  virtual runtime::Clock& clock() = 0;
  virtual runtime::Scheduler& scheduler() = 0;
  // `tls` may be null. The network must not outlive the loop.
  virtual std::unique_ptr<runtime::Network> OpenNetwork(std::shared_ptr<runtime::TlsContext> tls) = 0;
  // Returns a network without TLS whose connections last even if the other side does not read for long.
  virtual std::unique_ptr<runtime::Network> OpenPatientNetwork() { return OpenNetwork(nullptr); }
  // Returns null in the simulator.
  virtual runtime::EventLoop* real() = 0;

  // These three behave like EventLoop's.
  virtual void Post(runtime::Task task) = 0;
  virtual void Run() = 0;
  virtual void Stop() = 0;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_LOOP_H_
