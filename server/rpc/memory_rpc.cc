#include "server/rpc/memory_rpc.h"

#include <utility>

#include "core/check.h"
#include "server/rpc/congestion.h"

namespace lockstep::server {

std::shared_ptr<MemoryRpc> MemoryRpc::Begin(const RpcMethods& methods, std::string_view name, RpcMetadata metadata) {
  std::shared_ptr<MemoryRpc> call(new MemoryRpc(std::move(metadata)));
  const RpcMethod* method = methods.Find(name);
  if (method == nullptr) {
    call->Finish(UnknownMethod(name));
  } else if (const auto* unary = std::get_if<RpcUnary>(method)) {
    call->unary_ = unary;
  } else {
    call->stream_ = std::get<RpcBegin>(*method)(call);
  }
  return call;
}

MemoryRpc::~MemoryRpc() {
  if (holder_ != nullptr) holder_->Close();
}

void MemoryRpc::Write(std::string_view message) {
  if (ended()) return ReleaseStream();
  if (unary_ != nullptr) return (*std::exchange(unary_, nullptr))(message, shared_from_this());
  LOCKSTEP_CHECK(stream_ != nullptr);
  ++in_stream_;
  stream_->OnMessage(message);
  --in_stream_;
  ReleaseStream();
}

void MemoryRpc::HalfClose() {
  if (ended()) return ReleaseStream();
  if (unary_ != nullptr) return Finish({RpcCode::kInternal, "the call ended without a message"});
  if (stream_ == nullptr) return;
  ++in_stream_;
  stream_->OnHalfClosed();
  --in_stream_;
  ReleaseStream();
}

void MemoryRpc::Cancel() { ended() ? ReleaseStream() : Abort({RpcCode::kCancelled, "context canceled"}); }

void MemoryRpc::Evict() {
  const std::shared_ptr<MemoryRpc> self = shared_from_this();
  received_.clear();
  received_bytes_ = 0;
  charge_.Set(0);
  const RpcStatus why{RpcCode::kUnavailable, "the client did not read its responses, whose memory others needed"};
  if (ended()) {
    status_ = why;
  } else {
    Abort(why);
  }
  if (notify_) notify_();
}

void MemoryRpc::Abort(RpcStatus status) {
  status_ = std::move(status);
  charge_.StopWaiting();
  if (stream_ != nullptr) {
    ++in_stream_;
    stream_->OnEnded();
    --in_stream_;
  }
  ReleaseStream();
}

std::optional<std::string> MemoryRpc::Take() {
  std::optional<std::vector<std::string>> pieces = TakePieces();
  if (!pieces.has_value()) return std::nullopt;
  std::string message = std::move(pieces->front());
  for (size_t i = 1; i < pieces->size(); ++i) message += (*pieces)[i];
  return message;
}

std::optional<std::vector<std::string>> MemoryRpc::TakePieces() {
  ReleaseStream();
  if (received_.empty()) return std::nullopt;
  const size_t before = backlog_bytes();
  std::vector<std::string> pieces = std::move(received_.front());
  received_.pop_front();
  for (const std::string& piece : pieces) received_bytes_ -= piece.size();
  if (holder_ != nullptr) holder_->RecordTransfer(before - backlog_bytes());
  charge_.Set(backlog_bytes());
  if (before > 0 && backlog_bytes() == 0) ReportProgress();
  return pieces;
}

void MemoryRpc::ReportProgress() {
  if (stream_ == nullptr || ended()) return;
  const std::shared_ptr<MemoryRpc> self = shared_from_this();
  ++in_stream_;
  stream_->OnProgress();
  --in_stream_;
  ReleaseStream();
}

std::optional<RpcStatus> MemoryRpc::status() const { return received_.empty() ? status_ : std::nullopt; }

void MemoryRpc::Send(std::string message) {
  std::vector<std::string> pieces;
  pieces.push_back(std::move(message));
  SendPieces(std::move(pieces));
}

// Requires: there is one.
void MemoryRpc::SendPieces(std::vector<std::string> pieces) {
  if (ended()) return;
  for (const std::string& piece : pieces) received_bytes_ += piece.size();
  received_.push_back(std::move(pieces));
  if (notify_) notify_();
}

void MemoryRpc::Finish(RpcStatus status) {
  if (ended()) return;
  status_ = std::move(status);
  charge_.StopWaiting();
  if (notify_) notify_();
}

// A stream pauses only while its client has something to read, so that reading always resumes it.
size_t MemoryRpc::unsent_bytes() const {
  const size_t bytes = backlog_bytes();
  return bytes == 0 || ended() || charge_.MayProduce() ? bytes : bytes + kCongestedBytes;
}

bool MemoryRpc::HasRoomFor(size_t bytes) const { return backlog_bytes() == 0 || ended() || charge_.MayAdd(bytes); }

void MemoryRpc::ChargeTo(const std::shared_ptr<runtime::MemoryBudget>& budget) {
  if (holder_ == nullptr && backlog_bytes() > 0) {
    holder_ = std::make_shared<runtime::MemoryHolder>(budget, [this] { Evict(); });
    charge_ = runtime::MemoryCharge(holder_, runtime::Account::kResponses, [this] { ReportProgress(); });
  }
  charge_.Set(backlog_bytes());
}

// The stream's object ends once the call has, and nothing of it runs.
void MemoryRpc::ReleaseStream() {
  if (ended() && in_stream_ == 0) stream_.reset();
}

}  // namespace lockstep::server
