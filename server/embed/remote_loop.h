// RemoteLoop is the event loop thread of a client that talks to a remote cluster. It runs the client's connections and
// its ClientCore.
#ifndef LOCKSTEP_SERVER_EMBED_REMOTE_LOOP_H_
#define LOCKSTEP_SERVER_EMBED_REMOTE_LOOP_H_

#include <memory>
#include <mutex>
#include <optional>

#include "absl/status/statusor.h"
#include "server/embed/client.h"
#include "server/embed/dispatcher.h"

namespace lockstep::kv::internal {

class RemoteLoop {
 public:
  // Starts the thread. `dispatcher` accepts calls by the time Start returns.
  static absl::StatusOr<std::unique_ptr<RemoteLoop>> Start(const ClientOptions& options,
                                                           std::shared_ptr<Dispatcher> dispatcher);
  // Shuts the client down, and waits for the thread.
  ~RemoteLoop();

 private:
  explicit RemoteLoop(std::shared_ptr<Dispatcher> dispatcher) : dispatcher_(std::move(dispatcher)) {}
  void Stop();
  void ReportStart(const absl::Status& status);

  const std::shared_ptr<Dispatcher> dispatcher_;
  Loop* loop_ = nullptr;  // Only the loop's thread uses it.
  threading::Thread thread_;
  std::shared_ptr<std::once_flag> stopped_;  // The flag exists if the exit of the process may also call Stop.

  std::mutex mutex_;
  threading::Condition started_;
  std::optional<absl::Status> start_status_;  // The mutex guards this field.
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_REMOTE_LOOP_H_
