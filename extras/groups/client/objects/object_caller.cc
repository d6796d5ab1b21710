#include "extras/groups/client/objects/object_caller.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/client/objects/transfers.h"

namespace lockstep::client {
namespace {

constexpr size_t kWindowChunksMax = 1024;

absl::Status CheckBetween(const char* what, size_t value, size_t low, size_t high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(what, " is ", value, ", but must be between ", low, " and ", high));
}

absl::Status CheckOptions(const ObjectClientOptions& options) {
  if (options.request_timeout_micros < 0) return absl::InvalidArgumentError("`request_timeout_micros` is negative");
  if (options.read_attempts < 1) return absl::InvalidArgumentError("`read_attempts` is not positive");
  absl::Status status = CheckBetween("`chunk_bytes`", options.chunk_bytes, 1, format::kChunkBytesMax);
  status.Update(CheckBetween("`window_chunks`", options.window_chunks, 1, kWindowChunksMax));
  return status;
}

absl::Status CheckCall(const ObjectClientOptions& options, std::string_view key) {
  absl::Status status = CheckOptions(options);
  status.Update(CheckBetween("the size of the key", key.size(), 1, format::kKeyBytesMax));
  return status;
}

}  // namespace

ObjectCaller::ObjectCaller(MultiCaller& caller, const ObjectClientOptions& options)
    : ObjectCaller(std::make_shared<MultiCallerChannel>(caller), options) {}

ObjectCaller::ObjectCaller(std::shared_ptr<ObjectChannel> channel, const ObjectClientOptions& options)
    : channel_(std::move(channel)), options_(options) {}

void ObjectCaller::Put(uint64_t group, std::string key, Source source, ObjectProgress progress, WriteDone done) const {
  if (absl::Status status = CheckCall(options_, key); !status.ok()) return done({Outcome::kRefused, status, {}});
  StartUpload({channel_, options_, group, std::move(key)}, std::move(source), std::move(progress), std::move(done));
}

void ObjectCaller::Put(uint64_t group, std::string key, std::string bytes, ObjectProgress progress,
                       WriteDone done) const {
  absl::Status status = CheckCall(options_, key);
  status.Update(CheckBetween("the object's size", bytes.size(), 0, options_.chunk_bytes * format::kChunksPerObjectMax));
  if (!status.ok()) return done({Outcome::kRefused, status, {}});
  Target target{channel_, options_, group, std::move(key)};
  if (bytes.size() <= options_.chunk_bytes) return PutSmall(target, bytes, std::move(progress), std::move(done));
  Source source = [bytes = std::move(bytes), offset = size_t{0}](std::span<char> buffer, const auto& filled) mutable {
    const size_t count = bytes.copy(buffer.data(), buffer.size(), offset);
    offset += count;
    filled(count);
  };
  StartUpload(std::move(target), std::move(source), std::move(progress), std::move(done));
}

void ObjectCaller::Get(uint64_t group, std::string key, const ObjectRange& range, Sink sink, ObjectProgress progress,
                       InfoDone done) const {
  if (absl::Status status = CheckCall(options_, key); !status.ok()) return done(status);
  StartDownload({channel_, options_, group, std::move(key)}, range, std::move(sink), std::move(progress),
                std::move(done));
}

void ObjectCaller::Stat(uint64_t group, std::string_view key, InfoDone done) const {
  if (absl::Status status = CheckCall(options_, key); !status.ok()) return done(status);
  channel_->Call(group, ObjectChannel::Route::kLeaderRead, format::EncodeStat(key), options_.request_timeout_micros,
                 [done = std::move(done)](const Answer& answer) {
                   done(answer.ok() ? format::DecodeInfoReply(answer.reply) : answer.why);
                 });
}

void ObjectCaller::List(uint64_t group, std::string_view prefix, std::string_view after, size_t limit,
                        ListDone done) const {
  absl::Status status = CheckOptions(options_);
  status.Update(CheckBetween("the size of the prefix", prefix.size(), 0, format::kKeyBytesMax));
  status.Update(CheckBetween("the size of `after`", after.size(), 0, format::kKeyBytesMax));
  status.Update(CheckBetween("`limit`", limit, 1, format::kListObjectsMax));
  if (!status.ok()) return done(status);
  channel_->Call(group, ObjectChannel::Route::kLeaderRead, format::EncodeList(prefix, after, limit),
                 options_.request_timeout_micros, [done = std::move(done)](const Answer& answer) {
                   done(answer.ok() ? format::DecodeListReply(answer.reply) : answer.why);
                 });
}

void ObjectCaller::Delete(uint64_t group, std::string_view key, WriteDone done) const {
  if (absl::Status status = CheckCall(options_, key); !status.ok()) return done({Outcome::kRefused, status, {}});
  channel_->Call(group, ObjectChannel::Route::kCommand, format::EncodeDelete(key), options_.request_timeout_micros,
                 [done = std::move(done)](const Answer& answer) {
                   if (!answer.ok()) return done({answer.outcome, answer.why, {}});
                   const absl::Status status = format::DecodeStatusReply(answer.reply);
                   done({status.ok() ? Outcome::kOk : Outcome::kRefused, status, {}});
                 });
}

}  // namespace lockstep::client
