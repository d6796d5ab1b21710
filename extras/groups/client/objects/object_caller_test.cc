// These tests run ObjectCaller against a model of an object group, which answers in random order and fails on demand.
#include "extras/groups/client/objects/object_caller.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"

namespace lockstep::client {
namespace {

namespace format = runtime::objects;
using format::ObjectRequest;
using format::RequestKind;
using Route = ObjectChannel::Route;

Answer Replied(std::string reply) { return {Outcome::kOk, absl::OkStatus(), std::move(reply)}; }
Answer Replied(const absl::Status& status) { return Replied(format::EncodeStatusReply(status)); }

class ModelGroup final : public ObjectChannel {
 public:
  struct Object {
    ObjectInfo info;
    std::string bytes;
  };

  ModelGroup(runtime::MemoryClock& clock, runtime::Entropy& entropy) : clock_(clock), entropy_(entropy) {}

  void Call(uint64_t, Route route, std::string request, int64_t, std::function<void(Answer)> done) override {
    if (is_closed) return;
    in_flight_max = std::max(in_flight_max, ++in_flight_);
    const int replica = route == Route::kReplicaRead ? replica_ : 0;
    clock_.RunAfter(entropy_.DrawBetween(1, 1000), [this, route, replica, request, done] {
      --in_flight_;
      if (is_closed) return done({Outcome::kUnknown, absl::CancelledError("closed"), ""});
      const ObjectRequest decoded = format::DecodeRequest(request).value();
      ++requests[decoded.kind];
      const std::optional<Answer> forced = intercept != nullptr ? intercept(decoded, route, replica) : std::nullopt;
      done(forced.has_value() ? *forced : Execute(decoded));
    });
  }
  void SwitchReplica(uint64_t) override { replica_ = (replica_ + 1) % 4; }
  format::UploadId DrawUploadId() override { return entropy_.Draw(); }

  Answer Execute(const ObjectRequest& request) {
    const std::string key(request.key);
    switch (request.kind) {
      case RequestKind::kChunk:
        EXPECT_EQ(Crc32c(request.bytes), request.crc32c);
        uploads[request.id][request.offset] = request.bytes;
        return Replied(absl::OkStatus());
      case RequestKind::kCommit:
        return Commit(request);
      case RequestKind::kPut:
        return Create(request, std::string(request.bytes));
      case RequestKind::kAbort:
        uploads.erase(request.id);
        return Replied(absl::OkStatus());
      case RequestKind::kDelete:
        return Replied(objects.erase(key) > 0 ? absl::OkStatus() : absl::NotFoundError("no object"));
      default:
        return Read(request);
    }
  }

  std::map<std::string, Object> objects;
  std::map<format::UploadId, std::map<uint64_t, std::string>> uploads;
  std::map<RequestKind, int> requests;
  size_t in_flight_max = 0;
  bool is_closed = false;
  // If this hook returns an answer, the fake group replies with it instead of its normal answer. Replica 0 is the
  // leader.
  std::function<std::optional<Answer>(const ObjectRequest&, Route, int replica)> intercept;

 private:
  Answer Create(const ObjectRequest& request, std::string bytes) {
    EXPECT_EQ(Crc32c(bytes), request.crc32c);
    const ObjectInfo info{std::string(request.key), ++last_version_, bytes.size(), request.crc32c};
    objects[info.key] = {info, std::move(bytes)};
    return Replied(format::EncodeInfoReply(info));
  }

  Answer Commit(const ObjectRequest& request) {
    if (!uploads.contains(request.id)) return Replied(absl::NotFoundError("no upload"));
    std::string bytes;
    for (const auto& [offset, chunk] : uploads[request.id]) bytes += chunk;
    if (bytes.size() != request.length) return Replied(absl::FailedPreconditionError("gaps"));
    uploads.erase(request.id);
    return Create(request, std::move(bytes));
  }

  Answer Read(const ObjectRequest& request) {
    const auto found = objects.find(std::string(request.key));
    if (found == objects.end()) return Replied(absl::NotFoundError("no object"));
    const auto& [info, bytes] = found->second;
    if (request.kind == RequestKind::kStat) return Replied(format::EncodeInfoReply(info));
    if (request.id != 0 && request.id != info.version) return Replied(absl::FailedPreconditionError("version"));
    if (request.offset > bytes.size()) return Replied(absl::OutOfRangeError("offset"));
    const std::string part = bytes.substr(request.offset, request.length);
    return Replied(format::EncodeReadReplyHeader(info, Crc32c(part)) + part);
  }

  runtime::MemoryClock& clock_;
  runtime::Entropy& entropy_;
  size_t in_flight_ = 0;
  int replica_ = 0;
  uint64_t last_version_ = 0;
};

class ObjectCallerTest : public testing::Test {
 protected:
  ObjectCaller caller() const { return {group_, options_}; }

  std::string RandomBytes(size_t count) {
    std::string bytes(count, '\0');
    for (char& byte : bytes) byte = static_cast<char>(entropy_.Draw());
    return bytes;
  }

  // Runs `task` either at once or later, because a source or sink may complete synchronously or asynchronously.
  void NowOrLater(const std::function<void()>& task) {
    if (completes_at_once_ || entropy_.Draw() % 2 == 0) return task();
    clock_.RunAfter(entropy_.DrawBetween(1, 2000), task);
  }

  // Runs all pending tasks, and checks that the operation ends exactly once.
  template <typename Result>
  Result Await(const std::function<void(std::function<void(Result)>)>& start) {
    std::vector<Result> results;
    start([&results](Result result) { results.push_back(std::move(result)); });
    while (clock_.RunNext()) {
    }
    EXPECT_EQ(results.size(), 1u);
    return results.at(0);
  }

  // Puts `bytes` from a source that fails when it reaches the offset `fails_at`.
  ObjectWriteResult Put(const std::string& bytes, size_t fails_at = SIZE_MAX) {
    size_t offset = 0;
    progress_.clear();
    const ObjectCaller::Source source = [&](std::span<char> buffer, const auto& filled) {
      NowOrLater([&, buffer, filled] {
        if (offset >= fails_at) return filled(absl::InternalError("source"));
        const size_t count = bytes.copy(buffer.data(), buffer.size(), offset);
        offset += count;
        filled(count);
      });
    };
    return Await<ObjectWriteResult>([&](auto done) {
      caller().Put(
          1, "key", source, [this](uint64_t count) { progress_.push_back(count); }, done);
    });
  }

  absl::StatusOr<std::string> Get(const ObjectRange& range = {}, size_t fails_at = SIZE_MAX) {
    std::string all;
    progress_.clear();
    const ObjectCaller::Sink sink = [&](std::string_view bytes, const auto& consumed) {
      NowOrLater([&, bytes, consumed] {
        all += bytes;
        consumed(all.size() > fails_at ? absl::InternalError("sink") : absl::OkStatus());
      });
    };
    const auto object = Await<absl::StatusOr<ObjectInfo>>([&](auto done) {
      caller().Get(
          1, "key", range, sink, [this](uint64_t count) { progress_.push_back(count); }, done);
    });
    if (!object.ok()) return object.status();
    return all;
  }

  // Runs `action` on the `number`th request of `kind`, counted from now. If `action` returns an answer, that
  // answer replaces the fake group's normal one.
  void OnRequest(RequestKind kind, int number, std::function<std::optional<Answer>(const ObjectRequest&)> action) {
    group_->intercept = [kind, number, action](const ObjectRequest& request, Route, int) mutable {
      return request.kind == kind && --number == 0 ? action(request) : std::nullopt;
    };
  }

  runtime::MemoryClock clock_;
  runtime::MemoryEntropy entropy_{1};
  std::shared_ptr<ModelGroup> group_ = std::make_shared<ModelGroup>(clock_, entropy_);
  ObjectClientOptions options_{.chunk_bytes = 10, .window_chunks = 4};
  bool completes_at_once_ = false;
  std::vector<uint64_t> progress_;
};

TEST_F(ObjectCallerTest, EveryRangeOfEverySizeComesBackWithinTheWindow) {
  for (int run = 0; run < 2000; ++run) {
    options_.chunk_bytes = entropy_.DrawBetween(1, 12);
    options_.window_chunks = entropy_.DrawBetween(1, 5);
    group_->in_flight_max = 0;
    const std::string bytes = RandomBytes(entropy_.DrawBetween(0, 60));
    const ObjectWriteResult put = run % 2 == 0 ? Put(bytes) : Await<ObjectWriteResult>([&](auto done) {
      progress_ = {bytes.size()};
      caller().Put(1, "key", bytes, nullptr, done);
    });
    ASSERT_TRUE(put.ok()) << put.status;
    ASSERT_EQ(put.object, group_->objects["key"].info);
    ASSERT_TRUE(std::ranges::is_sorted(progress_));
    ASSERT_EQ(progress_.back(), bytes.size());
    ASSERT_EQ(Get().value(), bytes);
    options_.chunk_bytes = entropy_.DrawBetween(1, 12);
    const uint64_t offset = entropy_.DrawBetween(0, std::ssize(bytes));
    const uint64_t length = entropy_.DrawBetween(0, 70);
    const std::string part = bytes.substr(offset, length);
    ASSERT_EQ(Get({offset, length}).value(), part);
    ASSERT_EQ(progress_.empty() ? 0 : progress_.back(), part.size());
    ASSERT_LE(group_->in_flight_max, options_.window_chunks);
  }
  EXPECT_TRUE(group_->uploads.empty());
}

TEST_F(ObjectCallerTest, ASmallObjectTakesOneCommandAndOneRead) {
  ASSERT_TRUE(Put("small").ok());
  ASSERT_TRUE(Get().ok());
  EXPECT_EQ(group_->requests, (std::map<RequestKind, int>{{RequestKind::kPut, 1}, {RequestKind::kRead, 1}}));
}

TEST_F(ObjectCallerTest, TransfersFillTheWindowAndAStalledSinkStopsTheReads) {
  completes_at_once_ = true;
  ASSERT_TRUE(Put(RandomBytes(500)).ok());
  EXPECT_EQ(group_->in_flight_max, 4u);
  caller().Get(
      1, "key", {}, [](std::string_view, const auto&) {}, nullptr, [](const auto&) { ADD_FAILURE(); });
  clock_.Advance(1'000'000);
  EXPECT_EQ(group_->requests[RequestKind::kRead], 4);
}

TEST_F(ObjectCallerTest, InvalidArgumentsAreRefusedWithoutARequest) {
  const auto put = [this](const std::string& key, const std::string& bytes) {
    return Await<ObjectWriteResult>([&](auto done) { caller().Put(1, key, bytes, nullptr, done); }).status;
  };
  EXPECT_TRUE(absl::IsInvalidArgument(put("", "x")));
  EXPECT_TRUE(absl::IsInvalidArgument(put(std::string(1025, 'k'), "x")));
  EXPECT_TRUE(absl::IsInvalidArgument(put("key", std::string(10 * format::kChunksPerObjectMax + 1, 'x'))));
  EXPECT_TRUE(absl::IsInvalidArgument(
      Await<absl::StatusOr<ObjectPage>>([this](auto done) { caller().List(1, "", "", 0, done); }).status()));
  for (const ObjectClientOptions& invalid : std::vector<ObjectClientOptions>{
           {.chunk_bytes = 0}, {.chunk_bytes = (2 << 20) + 1}, {.window_chunks = 0}, {.read_attempts = 0}}) {
    options_ = invalid;
    EXPECT_TRUE(absl::IsInvalidArgument(Put("x").status));
    EXPECT_TRUE(absl::IsInvalidArgument(Get().status()));
  }
  EXPECT_TRUE(group_->requests.empty());
}

TEST_F(ObjectCallerTest, AFailedChunkOrSourceRefusesThePutAndAbortsTheUpload) {
  const std::vector<Answer> failures{Replied(absl::ResourceExhaustedError("disk full")),
                                     {Outcome::kUnknown, absl::DeadlineExceededError("timeout"), ""}};
  for (const Answer& failure : failures) {
    OnRequest(RequestKind::kChunk, 3, [&failure](const ObjectRequest&) { return failure; });
    const ObjectWriteResult result = Put(RandomBytes(200));
    EXPECT_EQ(result.outcome, Outcome::kRefused);
    EXPECT_TRUE(failure.ok() ? absl::IsResourceExhausted(result.status) : result.status == failure.why);
  }
  for (const size_t fails_at : {0, 50})
    EXPECT_EQ(Put(RandomBytes(200), fails_at).status, absl::InternalError("source"));
  EXPECT_EQ(group_->requests[RequestKind::kCommit], 0);
  EXPECT_TRUE(group_->uploads.empty());
}

TEST_F(ObjectCallerTest, AnUnansweredCommitOrSmallPutMayHaveHappened) {
  for (const RequestKind kind : {RequestKind::kCommit, RequestKind::kPut}) {
    OnRequest(kind, 1, [](const ObjectRequest&) {
      return Answer{Outcome::kUnknown, absl::DeadlineExceededError("timeout"), ""};
    });
    EXPECT_EQ(Put(RandomBytes(kind == RequestKind::kPut ? 5 : 50)).outcome, Outcome::kUnknown);
  }
}

TEST_F(ObjectCallerTest, AnExpiredUploadIsAborted) {
  for (const auto& [kind, number] : {std::pair(RequestKind::kChunk, 3), std::pair(RequestKind::kCommit, 1)}) {
    OnRequest(kind, number, [this](const ObjectRequest&) {
      group_->uploads.clear();
      return std::nullopt;
    });
    const ObjectWriteResult result = Put(RandomBytes(100));
    EXPECT_EQ(result.outcome, Outcome::kRefused);
    EXPECT_TRUE(absl::IsAborted(result.status)) << result.status;
    EXPECT_TRUE(group_->uploads.empty() && group_->objects.empty());
  }
}

TEST_F(ObjectCallerTest, ClosingEndsTransfersAtAnyPoint) {
  completes_at_once_ = true;
  const std::string bytes = RandomBytes(100);
  ASSERT_TRUE(Put(bytes).ok());
  for (int64_t micros = 0; micros < 4000; micros += 50) {
    group_->is_closed = false;
    clock_.RunAfter(micros, [this] { group_->is_closed = true; });
    const ObjectWriteResult put = Put(bytes);
    EXPECT_TRUE(put.ok() || absl::IsCancelled(put.status));
    group_->is_closed = false;
    clock_.RunAfter(micros, [this] { group_->is_closed = true; });
    const auto read = Get();
    EXPECT_TRUE(read.ok() || absl::IsCancelled(read.status()));
  }
}

TEST_F(ObjectCallerTest, ReadErrors) {
  EXPECT_TRUE(absl::IsNotFound(Get().status()));
  const uint64_t version = Put(RandomBytes(100)).object.version;
  EXPECT_TRUE(absl::IsOutOfRange(Get({.offset = 101}).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Get({.version = version + 1}).status()));
  EXPECT_TRUE(Get({.version = version}).ok());
  EXPECT_EQ(Get({}, 35).status(), absl::InternalError("sink"));
  group_->objects["key"].bytes[50] ^= 1;  // Each chunk's checksum is valid, but the object's is not.
  EXPECT_TRUE(absl::IsDataLoss(Get().status()));
  OnRequest(RequestKind::kRead, 4, [this](const ObjectRequest&) {
    ++group_->objects["key"].info.version;
    return std::nullopt;
  });
  EXPECT_TRUE(absl::IsAborted(Get().status()));
}

TEST_F(ObjectCallerTest, AReadFindsTheOnlyReplicaThatWorks) {
  const std::string bytes = RandomBytes(200);
  ASSERT_TRUE(Put(bytes).ok());
  options_.read_attempts = 5;
  for (int run = 0; run < 3000; ++run) {
    const int good = static_cast<int>(entropy_.DrawBetween(1, 4));  // Only replica `good` works. If it is 4, none does.
    const uint64_t intact_below = entropy_.DrawBetween(0, 100);
    group_->intercept = [&](const ObjectRequest& request, Route, int replica) -> std::optional<Answer> {
      if (request.kind != RequestKind::kRead || replica == good) return std::nullopt;
      if (replica == 0 && request.offset < intact_below) return std::nullopt;
      if (replica == 1 && good < 4 && run % 2 == 0) return Replied(absl::NotFoundError("this replica is behind"));
      if (replica == 2) return Replied(absl::DataLossError("damaged on disk"));
      Answer damaged = group_->Execute(request);
      damaged.reply.back() ^= 1;
      return damaged;
    };
    const auto read = Get();
    ASSERT_TRUE(good == 4 ? absl::IsDataLoss(read.status()) : read.ok() && *read == bytes) << run << read.status();
  }
}

TEST_F(ObjectCallerTest, StatAndDelete) {
  const ObjectInfo object = Put("value").object;
  EXPECT_EQ(Await<absl::StatusOr<ObjectInfo>>([this](auto done) { caller().Stat(1, "key", done); }).value(), object);
  const auto remove = [this](auto done) { caller().Delete(1, "key", done); };
  EXPECT_TRUE(Await<ObjectWriteResult>(remove).ok());
  const auto again = Await<ObjectWriteResult>(remove);
  EXPECT_EQ(again.outcome, Outcome::kRefused);
  EXPECT_TRUE(absl::IsNotFound(again.status));
}

}  // namespace
}  // namespace lockstep::client
