#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "extras/groups/client/objects/transfers.h"

namespace lockstep::client {
namespace {

// A failed put waits only this long for the reply to its Abort command, because the group eventually discards an
// abandoned upload anyway.
constexpr int64_t kAbortTimeoutMicros = 1'000'000;

// Converts the answer to a put's final command, which makes the object visible, into the result of the put.
ObjectWriteResult ToWriteResult(const Answer& answer) {
  if (!answer.ok()) return {answer.outcome, answer.why, {}};
  auto object = format::DecodeInfoReply(answer.reply);
  if (!object.ok()) return {Outcome::kRefused, object.status(), {}};
  return {Outcome::kOk, absl::OkStatus(), *std::move(object)};
}

// Converts the errors that an expired upload causes to Aborted. The group returns NotFound for an expired upload,
// or FailedPrecondition if a late chunk has reopened the upload and the earlier chunks are missing.
absl::Status ExplainExpiry(const absl::Status& reply) {
  if (!absl::IsNotFound(reply) && !absl::IsFailedPrecondition(reply)) return reply;
  return absl::AbortedError(absl::StrCat("the upload expired because it was idle for too long; put the object again (",
                                         reply.message(), ")"));
}

class Upload : public std::enable_shared_from_this<Upload> {
 public:
  Upload(Target target, ObjectCaller::Source source, ObjectProgress progress, ObjectCaller::WriteDone done)
      : target_(std::move(target)),
        source_(std::move(source)),
        progress_(std::move(progress)),
        done_(std::move(done)),
        id_(target_.channel->DrawUploadId()) {}

  // Sends chunks until `window_chunks` are in flight. Commits or aborts the upload once no chunk is pending.
  void Pump() {
    if (is_pumping_) return;  // This is a reentrant call from the source's completion callback.
    is_pumping_ = true;
    while (!is_reading_ && !is_at_end_ && failure_.ok() && in_flight_ < target_.options.window_chunks) ReadChunk();
    is_pumping_ = false;
    if (is_reading_ || in_flight_ > 0) return;
    if (!failure_.ok()) return Fail({Outcome::kRefused, failure_, {}});
    if (sent_bytes_ > 0) Commit();  // If no chunk was sent, the object is small and PutSmall is storing it.
  }

 private:
  // Reads the next chunk from the source directly into the command's buffer, after the space for the header. The
  // header's size is known in advance, because it does not depend on the chunk's checksum.
  void ReadChunk() {
    const size_t header_bytes = format::EncodeChunk(id_, sent_bytes_, 0, "").size();
    auto command = std::make_shared<std::string>(header_bytes + target_.options.chunk_bytes, '\0');
    is_reading_ = true;
    source_(std::span(*command).subspan(header_bytes),
            [self = shared_from_this(), command, header_bytes](const absl::StatusOr<size_t>& count) {
              self->is_reading_ = false;
              self->failure_.Update(count.status());
              if (self->failure_.ok()) self->SendChunk(std::move(*command), header_bytes, *count);
              self->Pump();
            });
  }

  void SendChunk(std::string command, size_t header_bytes, size_t count) {
    const size_t chunk_bytes = target_.options.chunk_bytes;
    if (count > chunk_bytes) {
      failure_ = absl::InvalidArgumentError("the source returned more bytes than its buffer holds");
      return;
    }
    is_at_end_ = count < chunk_bytes;
    const std::string_view data = std::string_view(command).substr(header_bytes, count);
    if (is_at_end_ && sent_bytes_ == 0) return PutSmall(target_, data, std::move(progress_), std::move(done_));
    if (count == 0) return;
    if (sent_bytes_ / chunk_bytes == format::kChunksPerObjectMax) {
      failure_ = absl::InvalidArgumentError(absl::StrCat("the object exceeds ", format::kChunksPerObjectMax,
                                                         " chunks of ", chunk_bytes, " bytes; raise `chunk_bytes`"));
      return;
    }
    const uint32_t crc32c = Crc32c(data);
    crc32c_ = format::CombineCrc32c(crc32c_, crc32c, count);
    command.resize(header_bytes + count);
    command.replace(0, header_bytes, format::EncodeChunk(id_, sent_bytes_, crc32c, ""));
    sent_bytes_ += count;
    ++in_flight_;
    target_.Call(ObjectChannel::Route::kCommand, std::move(command),
                 [self = shared_from_this(), count](const Answer& answer) { self->OnChunk(answer, count); });
  }

  // Handles the answer to a chunk's write. If that write's outcome is unknown, the put is still reported as having no
  // effect, because the client then never commits the upload.
  void OnChunk(const Answer& answer, size_t count) {
    --in_flight_;
    is_closed_ = is_closed_ || absl::IsCancelled(answer.why);
    failure_.Update(answer.ok() ? ExplainExpiry(format::DecodeStatusReply(answer.reply)) : answer.why);
    stored_bytes_ += count;
    if (failure_.ok() && progress_ != nullptr) progress_(stored_bytes_);
    Pump();
  }

  void Commit() {
    target_.Call(ObjectChannel::Route::kCommand, format::EncodeCommit(id_, target_.key, sent_bytes_, crc32c_),
                 [self = shared_from_this()](const Answer& answer) {
                   ObjectWriteResult result = ToWriteResult(answer);
                   if (result.ok()) return self->done_(std::move(result));
                   if (answer.ok()) result.status = ExplainExpiry(result.status);
                   self->is_closed_ = absl::IsCancelled(answer.why);
                   self->Fail(std::move(result));
                 });
  }

  // Aborts the upload, so that its space is reclaimed without waiting for it to expire.
  void Fail(ObjectWriteResult result) {
    if (sent_bytes_ == 0 || is_closed_) return done_(std::move(result));
    target_.channel->Call(target_.group, ObjectChannel::Route::kCommand, format::EncodeAbort(id_), kAbortTimeoutMicros,
                          [done = std::move(done_), result = std::move(result)](const Answer&) { done(result); });
  }

  const Target target_;
  const ObjectCaller::Source source_;
  ObjectProgress progress_;
  ObjectCaller::WriteDone done_;
  const format::UploadId id_;

  uint64_t sent_bytes_ = 0;
  uint64_t stored_bytes_ = 0;
  uint32_t crc32c_ = 0;  // The checksum covers the bytes that have been sent.
  size_t in_flight_ = 0;
  absl::Status failure_;
  bool is_pumping_ = false;
  bool is_reading_ = false;
  bool is_at_end_ = false;
  bool is_closed_ = false;  // The channel has closed, and would drop further requests.
};

}  // namespace

void PutSmall(const Target& target, std::string_view bytes, ObjectProgress progress, ObjectCaller::WriteDone done) {
  target.Call(ObjectChannel::Route::kCommand, format::EncodePut(target.key, Crc32c(bytes), bytes),
              [progress = std::move(progress), done = std::move(done)](const Answer& answer) {
                ObjectWriteResult result = ToWriteResult(answer);
                if (result.ok() && progress != nullptr) progress(result.object.length);
                done(std::move(result));
              });
}

void StartUpload(Target target, ObjectCaller::Source source, ObjectProgress progress, ObjectCaller::WriteDone done) {
  std::make_shared<Upload>(std::move(target), std::move(source), std::move(progress), std::move(done))->Pump();
}

}  // namespace lockstep::client
