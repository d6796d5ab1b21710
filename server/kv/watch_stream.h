// WatchStream is one watch. After a disconnect it resumes at the first revision that it has not received, so its
// consumer sees every event exactly once. If that revision has been compacted, the watch fails instead.
#ifndef LOCKSTEP_SERVER_KV_WATCH_STREAM_H_
#define LOCKSTEP_SERVER_KV_WATCH_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

class WatchStream final : public Activity,
                          public std::enable_shared_from_this<WatchStream>,
                          private server::RpcHandler {
 public:
  // `created` is called when a server has registered the watch, or with an error at `deadline`. After a success, the
  // consumer must end the watch with Abort.
  WatchStream(Caller& caller, KeyRange keys, const WatchOptions& options, int64_t deadline,
              Done<std::weak_ptr<WatchStream>> created);

  // Passes all queued events to `done`, or waits for one if there is none. A timeout does not end the watch. If the
  // watch has failed, its error is reported after the last event has been delivered.
  void Next(int64_t deadline, Done<WatchResponse> done);
  // Fails a waiting Next with `why`. The watch continues.
  void StopWaiting(const absl::Status& why);

 private:
  void Start() override;
  void OnAborted(const absl::Status& why) override { Fail(why); }
  void OnMessage(std::string_view message) override;
  void OnEnded(const server::RpcStatus& status) override;

  void Connect();
  void OnCreated(uint64_t cluster_id, int64_t revision);
  void OnCancelled(std::string_view reason);
  void RequestProgress();
  void Fail(const absl::Status& why);
  void Deliver();

  const KeyRange keys_;
  // `options_.start_revision` is the first revision that has not been received, or zero while that is unknown.
  WatchOptions options_;
  const int64_t deadline_;
  Done<std::weak_ptr<WatchStream>> created_;
  Done<WatchResponse> consumer_;
  Attempts attempts_;
  std::unique_ptr<server::OpenRpc> rpc_;
  uint64_t cluster_id_ = 0;
  bool has_renewed_token_ = false;
  std::vector<Event> events_;
  size_t event_bytes_ = 0;
  absl::Status error_;
  runtime::Timer deadline_timer_;
  runtime::Timer progress_timer_;
  runtime::Timer leader_timer_;  // This timer runs while a watch that requires a leader tries to resume.
};

// Calls `done` at the first event, or with the error that ends the watch. In both cases, the caller must then call
// Abort on the returned stream.
std::shared_ptr<WatchStream> AwaitEvent(Caller& caller, KeyRange keys, const WatchOptions& options,
                                        std::function<void(const absl::Status&)> done);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_WATCH_STREAM_H_
