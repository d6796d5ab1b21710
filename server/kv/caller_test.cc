// Tests the client's logic against scripted servers in virtual time, for responses that real servers rarely give.
#include "server/kv/caller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "kvsm/api/maintenance.pb.h"
#include "kvsm/api/watch.pb.h"
#include "kvsm/errors.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_network.h"
#include "server/http/http_server.h"
#include "server/kv/backup_stream.h"
#include "server/kv/operations.h"
#include "server/kv/watch_stream.h"

namespace lockstep::kv::internal {
namespace {

using server::RpcCall;
using server::RpcStatus;

RpcStatus StatusOf(kvsm::Error error) { return {kvsm::InfoOf(error).code, std::string(kvsm::InfoOf(error).text)}; }

class CallerTest : public testing::Test {
 protected:
  // Records the request messages that the server receives on a stream.
  class Recorder final : public server::RpcStream {
   public:
    explicit Recorder(std::vector<std::string>& requests) : requests_(requests) {}
    void OnMessage(std::string_view message) override { requests_.emplace_back(message); }
    void OnHalfClosed() override {}
    void OnEnded() override {}

   private:
    std::vector<std::string>& requests_;
  };

  // Sets up the scripted server. Nothing listens at the client's first endpoint, so the client has to fail over.
  CallerTest() {
    for (const char* name : {"/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range", "/etcdserverpb.Watch/Watch",
                             "/etcdserverpb.Maintenance/Snapshot"}) {
      methods_.Add(name, server::RpcBegin([this](std::shared_ptr<RpcCall> call) {
                     calls_.push_back(std::move(call));
                     return std::make_unique<Recorder>(requests_);
                   }));
    }
    methods_.Add("/etcdserverpb.Maintenance/Status",
                 server::RpcUnary([this](std::string_view, std::shared_ptr<RpcCall> call) {
                   etcdserverpb::StatusResponse status;
                   status.set_version(version_);
                   call->Reply(status.SerializeAsString());
                 }));
    EXPECT_TRUE(server_.Listen(host_, "server:2", false).ok());
    std::vector<std::unique_ptr<server::Http2Client>> channels;
    for (const char* address : {"server:1", "server:2"}) {
      channels.push_back(std::make_unique<server::Http2Client>(clock_, clock_, home_, address));
    }
    caller_.emplace(clock_, clock_, std::make_unique<Endpoints>(clock_, std::move(channels)), Credentials());
  }

  int64_t Deadline() const { return caller_->now() + 10'000'000; }
  void Settle() { clock_.Advance(500'000); }
  void SendWatchResponse(uint64_t cluster_id, int64_t revision, bool created) {
    etcdserverpb::WatchResponse response;
    response.mutable_header()->set_cluster_id(cluster_id);
    response.mutable_header()->set_revision(revision);
    response.set_created(created);
    calls_.back()->Send(response.SerializeAsString());
    Settle();
  }
  // Fails the watch stream on the server's side, and returns the revision at which the client resumes the watch.
  int64_t BreakWatch() {
    calls_.back()->Finish(StatusOf(kvsm::Error::kNoLeader));
    requests_.clear();
    Settle();
    etcdserverpb::WatchRequest request;
    EXPECT_TRUE(request.ParseFromString(requests_.at(0)));
    return request.create_request().start_revision();
  }
  std::shared_ptr<WatchStream> StartWatch() {
    auto watch = caller_->Spawn<WatchStream>(KeyRange("key"), WatchOptions(), Deadline(), [](const auto&) {});
    Settle();
    SendWatchResponse(1, 10, true);
    return watch;
  }

  runtime::MemoryClock clock_;
  runtime::LinkFaults faults_;
  runtime::MemoryNetwork network_{faults_};
  runtime::MemoryHost host_{network_, clock_, "server"};
  runtime::MemoryHost home_{network_, clock_, "home"};
  std::string version_ = "3.5.21";
  std::vector<std::shared_ptr<RpcCall>> calls_;
  std::vector<std::string> requests_;
  server::RpcMethods methods_;
  server::HttpService service_{.clock = clock_, .scheduler = clock_, .methods = methods_};
  server::HttpServer server_{service_};
  std::optional<Caller> caller_;
};

TEST_F(CallerTest, ACancelledWriteIsUnknownOnceItHasBeenSent) {
  std::vector<Outcome> outcomes;
  const auto put = [&] {
    Put(*caller_, {"key", "value"}, Deadline(), [&](const auto& result) { outcomes.push_back(result.outcome()); });
  };
  caller_->Cancel(caller_->Collect(put), absl::CancelledError(""));
  const Caller::Span sent = caller_->Collect(put);
  put();
  Settle();
  caller_->Cancel(sent, absl::CancelledError(""));
  EXPECT_EQ(outcomes, (std::vector{Outcome::kRefused, Outcome::kUnknown}));
  EXPECT_EQ(requests_.size(), 2u);
}

TEST_F(CallerTest, RepeatedStepsSucceedHoweverSlowlyTheServerResponds) {
  constexpr Method kSlow{"/etcdserverpb.KV/Txn", Method::Effect::kRepeatable};
  int64_t delay_micros = 0;
  int attempts = 0;
  methods_.Add(std::string(kSlow.name), server::RpcUnary([&](std::string_view, std::shared_ptr<RpcCall> call) {
                 ++attempts;
                 clock_.RunAfter(delay_micros, [call = std::move(call)] { call->Reply(""); });
               }));
  const auto step = [&] {
    bool is_ok = false;
    attempts = 0;
    caller_->Call(kSlow, "", caller_->StepDeadline(),
                  [&](const Failure& failure, std::string_view) { is_ok = failure.status.ok(); });
    clock_.Advance(100'000'000);
    return is_ok;
  };
  for (const int64_t micros : {3'000'000, 15'000'000, 1000}) {
    delay_micros = micros;
    for (int i = 0; i < 3; ++i) step();
    EXPECT_TRUE(step()) << micros;
    EXPECT_EQ(attempts, 1) << micros;
  }
  EXPECT_EQ(caller_->StepDeadline(), caller_->now() + kStepMicros);
}

TEST_F(CallerTest, AWriteIsSentAgainOnlyAfterARefusal) {
  using kvsm::Error;
  struct Case {
    RpcStatus status;
    Outcome outcome;
    size_t attempts;
  };
  const Case cases[] = {{StatusOf(Error::kNoLeader), Outcome::kOk, 2},
                        {StatusOf(Error::kTooManyRequests), Outcome::kOk, 2},
                        {StatusOf(Error::kPermissionDenied), Outcome::kRefused, 1},
                        {StatusOf(Error::kDiskFull), Outcome::kRefused, 1},
                        {StatusOf(Error::kLeaderChanged), Outcome::kUnknown, 1},
                        {StatusOf(Error::kTimeoutDueToLeaderFail), Outcome::kUnknown, 1},
                        {StatusOf(Error::kStopped), Outcome::kUnknown, 1},
                        {StatusOf(Error::kNoSpace), Outcome::kUnknown, 1},
                        {StatusOf(Error::kResponseOmitted), Outcome::kUnknown, 1},
                        {{RpcCode::kInvalidArgument, "an error of a proxy"}, Outcome::kUnknown, 1},
                        {{RpcCode::kOk, ""}, Outcome::kUnknown, 1}};
  for (const Case& each : cases) {
    calls_.clear();
    std::optional<Outcome> outcome;
    Put(*caller_, {"key", "value"}, Deadline(), [&](const Result<PutResponse>& result) { outcome = result.outcome(); });
    Settle();
    calls_.at(0)->Finish(each.status);
    Settle();
    calls_.back()->Reply("");
    Settle();
    EXPECT_EQ(calls_.size(), each.attempts) << each.status.text;
    EXPECT_EQ(outcome, each.outcome) << each.status.text;
  }
}

TEST_F(CallerTest, OnlyAReadMovesOnFromAServerThatHasIt) {
  std::optional<Outcome> written;
  Put(*caller_, {"key", "value"}, Deadline(), [&](const Result<PutResponse>& result) { written = result.outcome(); });
  clock_.Advance(11'000'000);
  EXPECT_EQ(calls_.size(), 1u);
  EXPECT_EQ(written, Outcome::kUnknown);
  std::optional<Outcome> read;
  Get(*caller_, "key", {}, Deadline(), [&](const Result<GetResponse>& result) { read = result.outcome(); });
  clock_.Advance(11'000'000);
  EXPECT_GT(calls_.size(), 3u);
  EXPECT_EQ(read, Outcome::kRefused);
}

TEST_F(CallerTest, AWatchResumesAfterItsProgressAndNotInAnotherCluster) {
  const auto watch = StartWatch();
  EXPECT_EQ(BreakWatch(), 11);
  SendWatchResponse(1, 20, true);
  EXPECT_EQ(BreakWatch(), 11) << "a created response promises nothing about earlier revisions";
  SendWatchResponse(1, 20, true);
  clock_.Advance(3'000'000);
  EXPECT_GT(requests_.size(), 1u) << "the client asks for progress";
  SendWatchResponse(1, 30, false);
  EXPECT_EQ(BreakWatch(), 31);
  SendWatchResponse(2, 5, true);
  absl::Status ended;
  watch->Next(kNever, [&](const Result<WatchResponse>& response) { ended = response.status(); });
  EXPECT_TRUE(absl::IsFailedPrecondition(ended));
}

TEST_F(CallerTest, AnOldEtcdIsNotAskedForProgress) {
  version_ = "3.4.23";
  StartWatch();
  clock_.Advance(20'000'000);
  EXPECT_EQ(requests_.size(), 1u);
  for (const char* version : {"3.4.31", "3.5.13", "3.6.0-rc.1", "4.0.0"}) EXPECT_TRUE(HasReliableProgress(version));
  for (const char* version : {"", "3.4.30", "3.5.12", "3", "garbage"}) EXPECT_FALSE(HasReliableProgress(version));
}

TEST_F(CallerTest, ABackupWithAWrongChecksumFails) {
  absl::Status status;
  const BackupWriter writer = [this](const std::string&, const auto& written) {
    clock_.RunAfter(0, [written] { written(absl::OkStatus()); });
  };
  caller_->Spawn<BackupStream>(writer, Deadline(), [&](const Result<BackupInfo>& result) { status = result.status(); });
  Settle();
  etcdserverpb::SnapshotResponse response;
  response.set_blob(std::string(100, 'x'));
  calls_.at(0)->Reply(response.SerializeAsString());
  Settle();
  EXPECT_TRUE(absl::IsDataLoss(status));
}

}  // namespace
}  // namespace lockstep::kv::internal
