#include "server/kv/backup_stream.h"

#include <algorithm>
#include <utility>

#include "kvsm/api/maintenance.pb.h"
#include "server/kv/errors.h"

namespace lockstep::kv::internal {
namespace {

constexpr size_t kUnwrittenBytesMax = 4 << 20;

}  // namespace

BackupStream::BackupStream(Caller& caller, BackupWriter writer, int64_t deadline, Done<BackupInfo> done)
    : Activity(caller),
      writer_(std::move(writer)),
      deadline_(deadline),
      done_(std::move(done)),
      deadline_timer_(caller.scheduler()) {}

void BackupStream::Start() {
  deadline_timer_.Set(deadline_ - caller_.now(),
                      [this] { Abort(absl::DeadlineExceededError("the backup has timed out")); });
  Connect();
}

void BackupStream::Connect() {
  rpc_ = caller_.Open({.method = "/etcdserverpb.Maintenance/Snapshot", .has_leader = true}, attempts_, *this);
}

void BackupStream::OnMessage(std::string_view message) {
  etcdserverpb::SnapshotResponse response;
  if (!response.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return Abort(absl::InternalError("the server has sent a malformed part of the backup"));
  }
  const size_t bytes = response.blob().size();
  info_.revision = response.header().revision();
  info_.bytes += bytes;
  tail_ += response.blob();
  const size_t hashed = tail_.size() - std::min(tail_.size(), server::Sha256::kBytes);
  digest_.Add(std::string_view(tail_).substr(0, hashed));
  tail_.erase(0, hashed);
  unwritten_bytes_ += bytes;
  rpc_->SetPaused(unwritten_bytes_ >= kUnwrittenBytesMax);
  writer_(std::move(*response.mutable_blob()),
          lifetime_.Guard([this, bytes](const absl::Status& status) { OnWritten(bytes, status); }));
}

void BackupStream::OnWritten(size_t bytes, const absl::Status& status) {
  if (!status.ok()) return Abort(status);
  unwritten_bytes_ -= bytes;
  if (rpc_ != nullptr) rpc_->SetPaused(unwritten_bytes_ >= kUnwrittenBytesMax);
  FinishIfWritten();
}

void BackupStream::OnEnded(const server::RpcStatus& status) {
  rpc_.reset();
  if (!status.ok()) {
    const auto retry = lifetime_.Guard([this](const absl::Status& login) { login.ok() ? Connect() : Abort(login); });
    if (info_.bytes > 0 || !caller_.Recover(attempts_, status, retry)) Abort(ToStatus(status));
    return;
  }
  if (digest_.Finish() != tail_) return Abort(absl::DataLossError("the backup does not match its SHA-256"));
  is_verified_ = true;
  FinishIfWritten();
}

void BackupStream::FinishIfWritten() {
  if (!is_verified_ || unwritten_bytes_ > 0) return;
  Retire();
  deadline_timer_.Stop();
  done_(info_);
}

void BackupStream::OnAborted(const absl::Status& why) {
  rpc_.reset();
  deadline_timer_.Stop();
  done_(Failure{why});
}

}  // namespace lockstep::kv::internal
