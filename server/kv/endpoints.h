// Endpoints holds a client's channels, selects the one that new calls use, and detects servers that have gone silent.
#ifndef LOCKSTEP_SERVER_KV_ENDPOINTS_H_
#define LOCKSTEP_SERVER_KV_ENDPOINTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/clock.h"
#include "server/http/http2_client.h"
#include "server/rpc/rpc_channel.h"

namespace lockstep::kv::internal {

// Returns true if a server of this version never sends a watch progress report for a revision before it has sent the
// events up to that revision.
bool HasReliableProgress(std::string_view version);

class Endpoints {
 public:
  // A connection with open calls is closed after this many seconds without a byte from the server.
  static constexpr int kSilentSecondsMax = 5;

  // Creates a single endpoint for an in-process server that runs on the client's thread.
  explicit Endpoints(std::unique_ptr<server::RpcChannel> local);
  // Requires: `remotes` is not empty.
  Endpoints(runtime::Scheduler& scheduler, std::vector<std::unique_ptr<server::Http2Client>> remotes);
  ~Endpoints();

  // Opens a call on the current endpoint.
  std::unique_ptr<server::OpenRpc> Open(const server::RpcRequest& request, server::RpcHandler& handler);
  size_t current() const { return current_; }
  // Switches to the next endpoint, unless an earlier failure has already switched away from `endpoint`.
  void ReportFailure(size_t endpoint);

  size_t size() const { return local_ != nullptr ? 1 : remotes_.size(); }
  bool is_local() const { return local_ != nullptr; }
  bool can_fail_over() const { return remotes_.size() > 1; }
  // Returns true if a watch on this endpoint should request progress reports, to resume from them after a disconnect.
  bool reports_progress(size_t endpoint) const;

 private:
  class Remote;

  const std::unique_ptr<server::RpcChannel> local_;
  std::vector<std::unique_ptr<Remote>> remotes_;
  size_t current_ = 0;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_ENDPOINTS_H_
