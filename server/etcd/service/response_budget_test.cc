// Tests, on a cluster of three nodes, the limit on the size in bytes of one response, and the memory budget that all of
// a member's unsent responses share.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/api/auth.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "kvsm/cache_misses.h"
#include "server/etcd/service/context.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using testing::HasSubstr;
using testing::StartsWith;

constexpr char kRange[] = "/etcdserverpb.KV/Range";
constexpr char kTxn[] = "/etcdserverpb.KV/Txn";
constexpr int kKeys = 100;
constexpr size_t kValueBytes = 10'000;
// At this limit in bytes, a response can hold all keys and values once, but not twice.
constexpr size_t kLimit = 1'500'000;

class ResponseBudgetTest : public testing::Test {
 protected:
  ResponseBudgetTest() {
    cluster.options.response_bytes_max = kLimit;
    cluster.options.slice = 100;
    all.set_key("k");
    all.set_range_end("l");
  }
  void Start() {
    cluster.StartAll();
    leader = cluster.cluster().AwaitLeader();
    follower = cluster.Other(leader);
    TxnRequest txn;
    for (int i = 0; i < kKeys; ++i) {
      auto& put = *txn.add_success()->mutable_request_put();
      put.set_key("k" + std::to_string(i));
      put.set_value(std::string(kValueBytes, 'v'));
    }
    ASSERT_TRUE(cluster.Call(leader, kTxn, txn, &txn_response).ok());
  }
  // Returns a transaction that puts one key and reads all others `times` times.
  TxnRequest PutAndRead(int times) const {
    TxnRequest txn;
    txn.add_success()->mutable_request_put()->set_key("a");
    for (int i = 0; i < times; ++i) *txn.add_success()->mutable_request_range() = all;
    return txn;
  }
  // Starts `count` reads of all keys. Their flow-control windows are closed, so the responses stay unsent.
  std::vector<std::shared_ptr<MemoryRpc>> BeginReads(int count) {
    std::vector<std::shared_ptr<MemoryRpc>> calls;
    for (int i = 0; i < count; ++i) {
      calls.push_back(cluster.Begin(leader, kRange));
      calls.back()->window_bytes = 0;
      calls.back()->Write(all.SerializeAsString());
    }
    cluster.clock().Advance(100'000);
    return calls;
  }
  // Sends transactions of `ranges` ranges at several times the rate that the leader can answer, on one connection, and
  // a few on another.
  void ExpectFloodServed(int ranges, int64_t micros_per_task) {
    Start();
    all.set_keys_only(true);
    TxnRequest txn;
    for (int i = 0; i < ranges; ++i) *txn.add_success()->mutable_request_range() = all;
    constexpr int64_t kTimeoutMicros = 100'000;
    std::deque<std::shared_ptr<MemoryRpc>> calls;
    std::map<RpcCode, int> codes;
    for (int tick = 0; tick < 2000; ++tick) {
      const int64_t end = cluster.clock().now_micros() + kTimeoutMicros / 1000;
      while (cluster.clock().now_micros() < end && cluster.clock().RunNext()) cluster.clock().Pass(micros_per_task);
      calls.push_back(
          cluster.Begin(leader, kTxn, {.timeout_micros = kTimeoutMicros, .connection = tick % 300 == 0 ? 2u : 1u}));
      calls.back()->Write(txn.SerializeAsString());
      if (tick < 1000) continue;
      calls.front()->Take();
      const RpcCode code = calls.front()->status().value_or(RpcStatus{RpcCode::kDeadlineExceeded, ""}).code;
      EXPECT_TRUE(code == RpcCode::kOk || calls.front()->metadata().connection == 1)
          << "tick " << tick - 1000 << ": " << static_cast<int>(code);
      ++codes[code];
      calls.pop_front();
    }
    EXPECT_GT(codes[RpcCode::kOk], 50);
    EXPECT_GT(codes[RpcCode::kDeadlineExceeded], 50);
    EXPECT_EQ(codes.size(), 2U);
  }

  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t follower = 0;
  RangeRequest all;
  RangeResponse range_response;
  TxnResponse txn_response;
};

TEST_F(ResponseBudgetTest, AWriteIsAppliedEverywhereAndItsErrorSaysSo) {
  Start();
  int64_t revision = 2;
  for (const uint32_t node : {leader, follower}) {
    EXPECT_TRUE(cluster.Call(node, kTxn, PutAndRead(1), &txn_response).ok());
    const RpcStatus status = cluster.Call(node, kTxn, PutAndRead(2), &txn_response);
    revision += 2;
    EXPECT_EQ(status.code, RpcCode::kOutOfRange);
    EXPECT_THAT(status.text, StartsWith("etcdserver: request was applied, but its response is too large: the "
                                        "transaction ran its success operations and left the store at revision " +
                                        std::to_string(revision)));
    EXPECT_EQ(cluster.services(node).memory()->responses_too_large(), 1U);
  }
  cluster.clock().Advance(1'000'000);
  for (const uint32_t node : {1U, 2U, 3U}) EXPECT_EQ(cluster.keys(node).revision(), revision);
}

TEST_F(ResponseBudgetTest, DeferredRangesCountAgainstTheLimit) {
  cluster.options.slice = kKeys / 2;
  Start();
  EXPECT_TRUE(cluster.Call(follower, kTxn, PutAndRead(1), &txn_response).ok());
  EXPECT_THAT(cluster.Call(follower, kTxn, PutAndRead(2), &txn_response).text,
              HasSubstr("ran its success operations and left the store at revision 4;"));
}

TEST_F(ResponseBudgetTest, FollowersAndReplayReadNothing) {
  constexpr int kRanges = 120;
  constexpr uint64_t kUnitsOfRanges = uint64_t{kRanges} * kKeys;
  const auto work_of = [this](uint32_t node) { return cluster.keys(node).work().done(); };
  Start();
  all.set_keys_only(true);
  cluster.clock().Advance(1'000'000);
  const uint64_t before = work_of(follower);
  ASSERT_TRUE(cluster.Call(leader, kTxn, PutAndRead(kRanges), &txn_response).ok());
  cluster.clock().Advance(1'000'000);
  EXPECT_GT(work_of(leader), kUnitsOfRanges);
  EXPECT_EQ(cluster.keys(follower).revision(), 3);
  EXPECT_LT(work_of(follower) - before, 50U);

  // After a restart, a node replays the puts and hashes them for the corruption check, but skips the range reads.
  for (const uint32_t node : {1U, 2U, 3U}) cluster.Stop(node);
  cluster.StartAll();
  cluster.clock().Advance(10'000'000);
  for (const uint32_t node : {1U, 2U, 3U}) {
    EXPECT_EQ(cluster.keys(node).revision(), 3);
    EXPECT_LT(work_of(node), kUnitsOfRanges / 2);
  }
}

TEST_F(ResponseBudgetTest, TheLeaderForwardsNoMoreThanTheFollowerAccepts) {
  Start();
  cluster.Stop(follower);
  cluster.options.response_bytes_max = 500'000;
  cluster.Start(follower);
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key("k");
  deletion.set_range_end("l");
  deletion.set_prev_kv(true);
  etcdserverpb::DeleteRangeResponse deleted;
  const RpcStatus status = cluster.Call(follower, "/etcdserverpb.KV/DeleteRange", deletion, &deleted);
  EXPECT_THAT(status.text, HasSubstr("100 keys were deleted and left the store at revision 3;"));
  EXPECT_THAT(status.text, HasSubstr("500000 bytes"));
}

TEST_F(ResponseBudgetTest, AReadPastTheLimitFailsButAStreamDoesNot) {
  cluster.options.response_bytes_max = 500'000;
  Start();
  const RpcStatus status = cluster.Call(follower, kRange, all, &range_response);
  EXPECT_EQ(status.code, RpcCode::kOutOfRange);
  EXPECT_THAT(status.text, StartsWith("etcdserver: response is too large: it needs more than 500000 bytes"));
  EXPECT_EQ(cluster.services(follower).memory()->responses_too_large(), 1U);

  const auto stream = cluster.Begin(follower, "/etcdserverpb.KV/RangeStream");
  stream->Write(all.SerializeAsString());
  int keys = 0;
  for (etcdserverpb::RangeStreamResponse part; keys < kKeys && cluster.Next(*stream, &part);) {
    keys += part.range_response().kvs_size();
  }
  EXPECT_EQ(keys, kKeys);
}

TEST_F(ResponseBudgetTest, ConcurrentReadsWaitForEachOtherAndAllSucceed) {
  Start();
  auto calls = BeginReads(20);
  for (int round = 0; round < 20 && !calls.empty(); ++round) {
    size_t unsent = 0;
    for (const auto& call : calls) unsent += call->unsent_bytes();
    EXPECT_LE(unsent, 2 * kLimit);
    std::erase_if(calls, [this](const auto& call) {
      if (!call->ended()) return false;
      EXPECT_TRUE(range_response.ParseFromString(call->Take().value_or("")));
      EXPECT_EQ(range_response.kvs_size(), kKeys);
      return true;
    });
    cluster.clock().Advance(100'000);
  }
  EXPECT_TRUE(calls.empty());
}

TEST_F(ResponseBudgetTest, ABurstOfTransactionsWaitsForRoomForItsReplies) {
  Start();
  TxnRequest txn = PutAndRead(0);
  for (int i = 0; i < 10; ++i) txn.add_success()->mutable_request_range()->set_key("k1");
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 100; ++i) {
    calls.push_back(cluster.Begin(leader, kTxn));
    calls.back()->window_bytes = 0;
    calls.back()->Write(txn.SerializeAsString());
  }
  for (int round = 0; round < 100 && !calls.empty(); ++round) {
    cluster.clock().Advance(200'000);
    std::erase_if(calls, [](const auto& call) {
      if (!call->ended()) return false;
      EXPECT_TRUE(call->Take().has_value());
      return true;
    });
  }
  EXPECT_TRUE(calls.empty());
}

TEST_F(ResponseBudgetTest, ATransactionThatWaitsBehindUnreadResponsesEndsAndFreesItsMemory) {
  Start();
  const std::shared_ptr<runtime::MemoryBudget> memory = cluster.services(leader).memory();
  runtime::MemoryCharge unread(std::make_shared<runtime::MemoryHolder>(memory, nullptr), runtime::Account::kResponses);
  unread.Set(kLimit);
  TxnRequest txn = PutAndRead(0);
  for (int i = 0; i < 40; ++i) txn.add_success()->mutable_request_range()->set_key("k1");
  const std::shared_ptr<MemoryRpc> call = cluster.Begin(leader, kTxn);
  call->Write(txn.SerializeAsString());
  cluster.clock().Advance(cluster.options.election_timeout_micros);
  ASSERT_GT(memory->used(runtime::Account::kWork), 0U);
  call->Cancel();
  cluster.clock().Advance(cluster.options.election_timeout_micros);
  EXPECT_EQ(memory->used(runtime::Account::kWork), 0U);
  EXPECT_EQ(memory->waiting(), 0U);
}

TEST_F(ResponseBudgetTest, ClientsThatNeverReadHoldUpOnlyLargeReads) {
  Start();
  auto stalled = BeginReads(2);
  RangeRequest page = all;
  page.set_limit(3);
  EXPECT_TRUE(cluster.Call(leader, kRange, page, &range_response, /*limit_micros=*/100'000).ok());
  EXPECT_TRUE(cluster.Call(leader, kTxn, PutAndRead(0), &txn_response, /*limit_micros=*/100'000).ok());
  EXPECT_FALSE(cluster.Call(leader, kRange, all, &range_response, /*limit_micros=*/1'000'000).ok());
  EXPECT_TRUE(cluster.Call(leader, kRange, all, &range_response).ok());
  EXPECT_EQ(cluster.Await(*stalled.front(), &range_response).code, RpcCode::kUnavailable);
}

TEST_F(ResponseBudgetTest, RangeStreamsTakeTurnsWithTheOtherLongReads) {
  Start();
  all.set_serializable(true);
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 100; ++i) {
    calls.push_back(cluster.Begin(leader, "/etcdserverpb.KV/RangeStream", {.connection = i < 99 ? 1U : 2U}));
    calls.back()->Write(all.SerializeAsString());
  }
  EXPECT_GT(cluster.services(leader).figures().calls_waiting, 50U);
  ASSERT_TRUE(cluster.clock().RunUntil([&calls] { return calls.back()->ended(); }, 1'000'000));
  EXPECT_LT(std::ranges::count_if(calls, &MemoryRpc::ended), 50);
  cluster.clock().Advance(1'000'000);
  EXPECT_TRUE(std::ranges::all_of(calls, &MemoryRpc::ended));
  EXPECT_EQ(cluster.services(leader).figures().calls_admitted, 0U);
}

TEST_F(ResponseBudgetTest, AShortReadOnACongestedConnectionDoesNotQueueBehindLongOnes) {
  Start();
  const auto lists = BeginReads(40);
  RangeRequest page = all;
  page.set_limit(3);
  const auto call = cluster.Begin(leader, kRange);
  call->window_bytes = 0;
  call->Send("This stands for the connection's other responses.");
  call->Write(page.SerializeAsString());
  cluster.clock().Advance(100'000);
  EXPECT_FALSE(call->ended());
  call->Take();
  cluster.clock().Advance(100'000);
  ASSERT_TRUE(range_response.ParseFromString(call->Take().value_or("")));
  EXPECT_EQ(range_response.kvs_size(), 3);
}

TEST_F(ResponseBudgetTest, AFloodOfLongReadsIsAnsweredInTimeOrExpiresAndAQuietConnectionIsServed) {
  cluster.options.slice = 10;
  ExpectFloodServed(/*ranges=*/20, /*micros_per_task=*/2);
}

TEST_F(ResponseBudgetTest, SoIsAFloodOfShortReads) {
  cluster.options.threshold_divisor = 16;
  cluster.options.slice = 1;
  all.set_limit(1);
  ExpectFloodServed(/*ranges=*/1, /*micros_per_task=*/50);
}

TEST_F(ResponseBudgetTest, OfHashesThatCannotAllFinishInTimeSomeDoAndNoneIsRefused) {
  Start();
  // Every task takes time below, so the cluster must have finished the work of its start.
  cluster.clock().Advance(2'000'000);
  // A hash needs about 15 tasks, so the timeout is enough for about ten.
  constexpr int64_t kTimeoutMicros = 100'000;
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (uint64_t connection = 1; connection <= 30; ++connection) {
    const RpcMetadata metadata{.timeout_micros = kTimeoutMicros, .connection = connection};
    calls.emplace_back(cluster.Begin(leader, "/etcdserverpb.Maintenance/HashKV", metadata))->Write("");
  }
  const int64_t end = cluster.clock().now_micros() + kTimeoutMicros;
  while (cluster.clock().now_micros() < end && cluster.clock().RunNext()) cluster.clock().Pass(600);
  std::map<RpcCode, int> codes;
  for (const auto& call : calls) {
    call->Take();
    ++codes[call->status().value_or(RpcStatus{RpcCode::kDeadlineExceeded, ""}).code];
  }
  EXPECT_GE(codes[RpcCode::kOk], 4);
  EXPECT_EQ(codes[RpcCode::kOk] + codes[RpcCode::kDeadlineExceeded], 30);
}

TEST_F(ResponseBudgetTest, ALateReadLeavesTheThreadIdleWhileAnOlderOneWaitsForTheDisk) {
  runtime::MemoryClock clock;
  KvMachine machine;
  std::vector<std::function<void()>> loads;
  cluster.options.prefetch = [&loads](const auto&, const auto& done) { loads.push_back(done); };
  ServiceContext context(clock, clock, machine, cluster.options);
  int finished = 0;
  const auto step = [&, has_loaded = false](const kvsm::Slice&, Draft&) mutable {
    if (!std::exchange(has_loaded, true)) {
      kvsm::CacheMisses::Request(machine.state()->work(), [](uint64_t) {});
      return true;
    }
    ++finished;
    return false;
  };
  RpcMethods methods;
  methods.Add(kRange, RpcUnary([&](std::string_view, const std::shared_ptr<RpcCall>& call) {
                context.responses.Build({machine.state(), call, step});
              }));
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 2; ++i) {
    calls.push_back(MemoryRpc::Begin(methods, kRange, {.timeout_micros = 1'000'000}));
    calls.back()->Write("");
  }
  clock.Advance(300'000);
  ASSERT_EQ(loads.size(), 2U);
  const int64_t begin = clock.now_micros();
  loads[1]();
  for (int tasks = 0; tasks < 50; ++tasks) clock.RunNext();
  ASSERT_GT(clock.now_micros() - begin, 50'000);
  EXPECT_EQ(finished, 0);
  loads[0]();
  clock.Advance(10'000);
  EXPECT_EQ(finished, 2);
}

TEST_F(ResponseBudgetTest, WritesThatReturnMuchAreAdmittedAFewAtATime) {
  Start();
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 100; ++i)
    calls.emplace_back(cluster.Begin(leader, kTxn))->Write(PutAndRead(1).SerializeAsString());
  EXPECT_LT(cluster.services(leader).figures().proposals_open, 10U);
  for (const auto& call : calls) EXPECT_TRUE(cluster.Await(*call, &txn_response).ok());
}

TEST_F(ResponseBudgetTest, WritesThatCompareManyKeysAreAdmittedAFewAtATime) {
  Start();
  TxnRequest txn = PutAndRead(0);
  for (int i = 0; i < 100; ++i) {
    etcdserverpb::Compare& compare = *txn.add_compare();
    compare.set_key(all.key());
    compare.set_range_end(all.range_end());
  }
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 100; ++i) calls.emplace_back(cluster.Begin(leader, kTxn))->Write(txn.SerializeAsString());
  EXPECT_LT(cluster.services(leader).figures().proposals_open, 10U);
  for (const auto& call : calls) EXPECT_TRUE(cluster.Await(*call, &txn_response).ok());
}

// Returns a transaction that writes and reads a key `depth` transactions further down.
TxnRequest Nested(int depth) {
  TxnRequest txn;
  TxnRequest* innermost = &txn;
  for (int i = 0; i < depth; ++i) innermost = innermost->add_success()->mutable_request_txn();
  innermost->add_success()->mutable_request_put()->set_key("a");
  innermost->add_success()->mutable_request_range()->set_key("a");
  return txn;
}

TEST_F(ResponseBudgetTest, TransactionsAreNestedAsDeeplyAsInEtcd) {
  cluster.options.txn_operations_max = 1000;
  Start();
  for (const int depth : {49, 50, 128}) {
    ASSERT_EQ(cluster.Call(leader, kTxn, Nested(depth), &txn_response).text, "");
    const etcdserverpb::TxnResponse* innermost = &txn_response;
    for (int i = 0; i < depth; ++i) innermost = &innermost->responses(0).response_txn();
    EXPECT_EQ(innermost->responses(1).response_range().kvs(0).mod_revision(), txn_response.header().revision());
  }
  for (const int depth : {129, 900}) {
    EXPECT_THAT(cluster.Call(leader, kTxn, Nested(depth), &txn_response).text, HasSubstr("nested at most 128 deep"));
  }
}

TEST_F(ResponseBudgetTest, DeepTransactionsWaitUntilEveryMemberCanParseThem) {
  cluster.options.cluster_version_max = kvsm::kClusterVersionDeepTransactions - 1;
  Start();
  EXPECT_EQ(cluster.Call(leader, kTxn, Nested(49), &txn_response).text, "");
  EXPECT_EQ(cluster.Call(leader, kTxn, Nested(50), &txn_response).code, RpcCode::kFailedPrecondition);
}

static_assert(!std::is_convertible_v<ServiceCall*, RpcCall*> &&
                  !std::is_constructible_v<Draft, std::shared_ptr<runtime::MemoryBudget>, size_t>,
              "a service must not be able to send a message without the budget");

TEST_F(ResponseBudgetTest, AServiceCannotSendMoreThanTheBudgetHasGivenIt) {
  KvMachine machine;
  cluster.options.request_bytes_max = 1000;
  ServiceContext context(cluster.clock(), cluster.clock(), machine, cluster.options);
  const std::string large(kLimit, 'x');
  const auto code_of = [&context](const std::function<void(ServiceCall&)>& reply) {
    ServiceMethods methods(context);
    methods.Add(kRange, ServiceUnary([&](std::string_view, const auto& call) { reply(*call); }));
    const auto call = MemoryRpc::Begin(methods.for_transport(), kRange);
    call->Write("");
    call->Take();
    return call->status().value().code;
  };
  const auto reply_in = [&large](Draft draft, ServiceCall& call) {
    draft.Append(large);
    call.Reply(1, std::move(draft));
  };
  ResponseBudget& budget = context.responses;
  EXPECT_EQ(code_of([&](ServiceCall& call) { call.Reply(1, large); }), RpcCode::kOutOfRange);
  EXPECT_EQ(code_of([&](ServiceCall& call) { reply_in(budget.DraftSmall(), call); }), RpcCode::kOutOfRange);
  EXPECT_EQ(code_of([&](ServiceCall& call) { reply_in(budget.DraftResult(), call); }), RpcCode::kOk);
  Draft other = budget.DraftStreamed();
  other.Append(large + large);
  EXPECT_EQ(code_of([&](ServiceCall& call) { reply_in(budget.DraftResult(), call); }), RpcCode::kOutOfRange);
}

TEST_F(ResponseBudgetTest, AListMayTakeHalfOfTheMemoryThatTheDataLeaves) {
  cluster.options.request_bytes_max = 1'100'000;
  cluster.options.response_bytes_max = 1 << 30;
  cluster.options.memory =
      std::make_shared<runtime::MemoryBudget>(cluster.clock(), runtime::MemoryLimits{.total_bytes = 12'000'000});
  Start();
  TxnRequest txn;
  for (int i = 0; i < 4; ++i) *txn.add_success()->mutable_request_range() = all;
  EXPECT_EQ(cluster.Call(leader, kTxn, txn, &txn_response).text, "");
  *txn.add_success()->mutable_request_range() = all;
  EXPECT_THAT(cluster.Call(leader, kTxn, txn, &txn_response).text, HasSubstr("response is too large"));
}

TEST_F(ResponseBudgetTest, RequestsReserveTheMemoryThatTheyTakeWhenParsed) {
  cluster.options.txn_operations_max = 1'000'000;
  Start();
  TxnRequest txn;
  const auto grow = [&txn](int operations) {
    while (txn.failure_size() < operations) txn.add_failure()->mutable_request_range()->set_key("k");
  };
  grow(50'000);
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 3; ++i) calls.emplace_back(cluster.Begin(leader, kTxn))->Write(txn.SerializeAsString());
  const runtime::MemoryBudget& memory = *cluster.services(leader).memory();
  EXPECT_EQ(memory.used(runtime::Account::kWork), 50'000U * 3 * 80) << "the other two wait";
  for (const auto& call : calls) EXPECT_TRUE(cluster.Await(*call, &txn_response).ok());
  EXPECT_EQ(memory.used(runtime::Account::kWork), 0U);
  grow(100'000);
  EXPECT_THAT(cluster.Call(leader, kTxn, txn, &txn_response).text, HasSubstr("more than 209715 fields"));
}

TEST_F(ResponseBudgetTest, WithoutAQuorumLargeRequestsDoNotTimeOutOneAfterTheOther) {
  cluster.options.txn_operations_max = 1'000'000;
  Start();
  cluster.Stop(leader);
  cluster.Stop(6 - leader - follower);
  TxnRequest txn = PutAndRead(0);
  while (txn.failure_size() < 50'000) txn.add_failure()->mutable_request_range()->set_key("k");
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 0; i < 8; ++i) calls.emplace_back(cluster.Begin(follower, kTxn))->Write(txn.SerializeAsString());
  cluster.clock().Advance(3 * cluster.options.request_timeout_micros);
  for (const auto& call : calls) EXPECT_FALSE(call->status().value_or(RpcStatus()).ok());
  EXPECT_THAT(calls.back()->status().value_or(RpcStatus()).text, HasSubstr("try another member"));
}

TEST_F(ResponseBudgetTest, ALongListWaitsForTheBudgetAndCountsAgainstIt) {
  constexpr char kRoleList[] = "/etcdserverpb.Auth/RoleList";
  Start();
  const auto add_roles = [&](std::string_view letters) {
    for (const char letter : letters) {
      for (int i = 0; i < 40; ++i) {
        etcdserverpb::AuthRoleAddRequest role;
        role.set_name(std::string(25'000, letter) + std::to_string(i));
        ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.Auth/RoleAdd", role, &txn_response).ok());
      }
    }
  };
  add_roles("ab");
  const auto list = cluster.Begin(leader, kRoleList);
  list->window_bytes = 0;
  list->Write("");
  cluster.clock().Advance(100'000);
  const auto read = BeginReads(1).front();
  const auto second_list = cluster.Begin(leader, kRoleList);
  second_list->Write("");
  cluster.clock().Advance(100'000);
  EXPECT_FALSE(read->ended());
  EXPECT_FALSE(second_list->ended());
  const std::optional<std::string> response = list->Take();
  cluster.clock().Advance(100'000);
  EXPECT_TRUE(read->Take().has_value());
  cluster.clock().Advance(100'000);
  EXPECT_GT(response.value().size(), 2'000'000U);
  EXPECT_TRUE(second_list->Take() == response);

  add_roles("cd");
  etcdserverpb::AuthRoleListResponse roles;
  EXPECT_THAT(cluster.Call(leader, kRoleList, etcdserverpb::AuthRoleListRequest(), &roles).text,
              HasSubstr("response is too large"));
}

TEST_F(ResponseBudgetTest, CountsALargeEventUntilItIsRead) {
  Start();
  etcdserverpb::PutRequest put;
  put.set_value(std::string(1'000'000, 'v'));
  for (const char* key : {"x1", "x2"}) {
    put.set_key(key);
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/Put", put, &txn_response).ok());
  }
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("x");
  request.mutable_create_request()->set_range_end("y");
  request.mutable_create_request()->set_prev_kv(true);
  const auto watch = cluster.Begin(leader, "/etcdserverpb.Watch/Watch");
  watch->window_bytes = 1000;
  watch->Write(request.SerializeAsString());
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key("x");
  deletion.set_range_end("y");
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/DeleteRange", deletion, &txn_response).ok());
  cluster.clock().Advance(100'000);
  const auto read = BeginReads(1).front();
  EXPECT_FALSE(read->ended());
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(watch->Take().has_value());
  cluster.clock().Advance(100'000);
  EXPECT_TRUE(read->Take().has_value());
}

}  // namespace
}  // namespace lockstep::server
