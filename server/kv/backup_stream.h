// BackupStream receives a backup, verifies the SHA-256 at its end, and passes it to a writer with backpressure.
#ifndef LOCKSTEP_SERVER_KV_BACKUP_STREAM_H_
#define LOCKSTEP_SERVER_KV_BACKUP_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/common/sha256.h"
#include "server/kv/caller.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

// Appends `bytes` to the backup, and calls `written` in a later task of the scheduler.
using BackupWriter = std::function<void(std::string bytes, std::function<void(const absl::Status&)> written)>;

class BackupStream final : public Activity, private server::RpcHandler {
 public:
  // `done` reports success once the writer has confirmed every byte. If the stream breaks after data has begun to
  // arrive, the backup fails instead of being retried.
  BackupStream(Caller& caller, BackupWriter writer, int64_t deadline, Done<BackupInfo> done);

 private:
  void Start() override;
  void OnAborted(const absl::Status& why) override;
  void OnMessage(std::string_view message) override;
  void OnEnded(const server::RpcStatus& status) override;

  void Connect();
  void OnWritten(size_t bytes, const absl::Status& status);
  void FinishIfWritten();

  const BackupWriter writer_;
  const int64_t deadline_;
  const Done<BackupInfo> done_;
  Attempts attempts_;
  std::unique_ptr<server::OpenRpc> rpc_;
  BackupInfo info_;
  size_t unwritten_bytes_ = 0;
  server::Sha256 digest_;
  // Holds the last bytes received. They are not hashed yet, because they may be the trailing checksum.
  std::string tail_;
  bool is_verified_ = false;
  runtime::Timer deadline_timer_;
};

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_KV_BACKUP_STREAM_H_
