// Watches: ordered, unique, atomic, reliable, resumable.
#include <gtest/gtest.h>

#include "core/check.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/watch.pb.h"
#include "kvsm/cache_misses.h"
#include "kvsm/command.h"
#include "kvsm/memory/memory_engine.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchResponse;

class WatchServiceTest : public testing::Test {
 protected:
  void Begin(uint32_t founders = 1, const std::function<void(ServiceOptions&)>& change = nullptr) {
    cluster = std::make_unique<ServiceCluster>(founders);
    cluster->options.progress_notify_micros = 5'000'000;
    cluster->options.watch_unsent_bytes_max = 2000;
    cluster->options.watch_slice_bytes_max = 500;
    cluster->options.threshold_divisor = 1024;
    if (change != nullptr) change(cluster->options);
    cluster->StartAll();
    leader = cluster->cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    cluster->clock().Advance(1'000'000);  // A member creates no watch before it has caught up.
  }
  void Put(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value);
    etcdserverpb::PutResponse response;
    ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Put", put, &response).ok());
  }
  void Delete(const std::string& key, const std::string& end = "") {
    etcdserverpb::DeleteRangeRequest deletion;
    deletion.set_key(key);
    deletion.set_range_end(end);
    etcdserverpb::DeleteRangeResponse response;
    ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/DeleteRange", deletion, &response).ok());
  }
  void Compact(int64_t revision) {
    etcdserverpb::CompactionRequest compact;
    compact.set_revision(revision);
    etcdserverpb::CompactionResponse response;
    ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Compact", compact, &response).ok());
  }
  std::shared_ptr<MemoryRpc> Stream(uint32_t node) { return cluster->Begin(node, "/etcdserverpb.Watch/Watch"); }
  static void Write(MemoryRpc& stream, const WatchCreateRequest& create) {
    etcdserverpb::WatchRequest request;
    *request.mutable_create_request() = create;
    stream.Write(request.SerializeAsString());
  }
  static WatchCreateRequest All(int64_t start_revision) {
    WatchCreateRequest create;
    create.set_range_end(std::string(1, '\0'));
    create.set_start_revision(start_revision);
    return create;
  }
  // "2:a=1 3:a-" of the events up to and with revision `last`; every response must be of a higher revision than those
  // before it, and a revision's events in one response.
  std::string Events(MemoryRpc& stream, int64_t last) {
    std::string text;
    int64_t revision = 0;
    while (revision < last) {
      WatchResponse response;
      if (!cluster->Next(stream, &response)) return text + " (no more)";
      // That something is compacted is told without a revision.
      EXPECT_EQ(response.header().revision() == 0, response.compact_revision() != 0);
      if (response.compact_revision() == 0) {
        EXPECT_GE(response.header().revision(), header_revision);
      }
      header_revision = std::max(header_revision, response.header().revision());
      if (response.canceled()) return text + " canceled " + std::to_string(response.compact_revision());
      for (const auto& event : response.events()) {
        const auto& kv = event.kv();
        EXPECT_GE(kv.mod_revision(), revision);
        if (&event == &response.events(0)) {
          EXPECT_GT(kv.mod_revision(), revision);
        }
        revision = kv.mod_revision();
        text += (text.empty() ? "" : " ") + std::to_string(revision) + ":" + kv.key();
        text += event.type() == mvccpb::Event::PUT ? "=" + kv.value() : "-";
        if (event.has_prev_kv()) text += "(" + event.prev_kv().value() + ")";
      }
    }
    return text;
  }

  std::unique_ptr<ServiceCluster> cluster;
  uint32_t leader = 0;
  int64_t header_revision = 0;
};

TEST_F(WatchServiceTest, TellsWhatHappensAndWhatHasHappened) {
  Begin();
  Put("a", "1");
  Put("b", "2");
  const auto stream = Stream(leader);
  Write(*stream, All(2));
  Put("a", "3");
  Delete("a", "c");
  EXPECT_EQ(Events(*stream, 5), "2:a=1 3:b=2 4:a=3 5:a- 5:b-");
  Put("c", "4");
  EXPECT_EQ(Events(*stream, 6), "6:c=4");
}

TEST_F(WatchServiceTest, ProgressesAlthoughFindingAChangeTakesAWholeSlice) {
  Begin();
  Put("a", "1");
  Put("b", "2");
  // The time passes with the work, so that a slice is over after one unit.
  kvsm::Work& work = cluster->mutable_keys(leader).work();
  work.SetClock([&work] { return static_cast<int64_t>(work.done()) * kvsm::Work::kSliceMicros; });
  const auto stream = Stream(leader);
  Write(*stream, All(2));
  EXPECT_EQ(Events(*stream, 3), "2:a=1 3:b=2");
}

// A lookup in this storage misses a cache that can keep nothing, so it is repeated at once.
class UncachedStorage final : public kvsm::Storage {
 public:
  std::unique_ptr<kvsm::Engine> MakeEngine() override { return std::make_unique<Engine>(); }

 private:
  class Engine final : public kvsm::MemoryEngine {
    bool Find(std::string_view key, kvsm::Revision at, kvsm::VersionView& found) const override {
      if (kvsm::CacheMisses::IsAttempting(work())) throw kvsm::CacheMisses::Miss();
      return MemoryEngine::Find(key, at, found);
    }
  };
};

TEST_F(WatchServiceTest, ProgressesAlthoughAPreviousValueMissesTheCacheAtTheEndOfASlice) {
  Begin(1, [this](ServiceOptions& options) {
    cluster->storage = std::make_shared<UncachedStorage>();
    options.prefetch = [](const auto&, const auto&) { ADD_FAILURE() << "there is nothing to load"; };
  });
  Put("a", "1");
  Put("a", "2");
  kvsm::Work& work = cluster->mutable_keys(leader).work();
  const uint64_t until = work.done() + 1000;
  work.SetClock([&work, until] {
    LOCKSTEP_CHECK(work.done() < until);
    return static_cast<int64_t>(work.done()) * kvsm::Work::kSliceMicros;
  });
  const auto stream = Stream(leader);
  WatchCreateRequest create = All(3);
  create.set_prev_kv(true);
  Write(*stream, create);
  WatchResponse response;
  while (response.events().empty()) ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.events(0).prev_kv().value(), "1");
}

// What a node catches up with comes in one batch; the watch was up to date before.
TEST_F(WatchServiceTest, TellsWhatIsCompactedInTheSameBatch) {
  Begin(3);
  const uint32_t behind = cluster->Other(leader);
  Put("a", "1");
  const auto stream = Stream(behind);
  Write(*stream, All(2));
  EXPECT_EQ(Events(*stream, 2), "2:a=1");
  cluster->cluster().cut_off.insert(behind);
  Put("a", "2");
  Put("a", "3");
  Put("b", "4");
  Compact(5);
  cluster->cluster().cut_off.clear();
  EXPECT_EQ(Events(*stream, 5), "3:a=2 4:a=3 5:b=4");
}

TEST_F(WatchServiceTest, OnlyOfWhatWasAskedFor) {
  Begin();
  const struct {
    const char* what;
    void (*set)(WatchCreateRequest&);
    const char* events;
    int64_t last;
  } cases[] = {
      {"one key", [](auto& c) { c.set_key("b"); }, "3:b=2", 3},
      {"a range",
       [](auto& c) {
         c.set_key("b");
         c.set_range_end("d");
       },
       "3:b=2 6:c=5", 6},
      {"from a key on",
       [](auto& c) {
         c.set_key("b");
         c.set_range_end(std::string(1, '\0'));
       },
       "3:b=2 6:c=5", 6},
      {"no deletions",
       [](auto& c) {
         c.set_key("a");
         c.add_filters(WatchCreateRequest::NODELETE);
       },
       "2:a=1 4:a=3", 4},
      {"no puts",
       [](auto& c) {
         c.set_key("a");
         c.add_filters(WatchCreateRequest::NOPUT);
       },
       "5:a-", 5},
      {"what was before",
       [](auto& c) {
         c.set_key("a");
         c.set_prev_kv(true);
       },
       "2:a=1 4:a=3(1) 5:a-(3)", 5},
      {"from a later revision on",
       [](auto& c) {
         c.set_key("a");
         c.set_start_revision(4);
       },
       "4:a=3 5:a-", 5},
  };
  std::vector<std::shared_ptr<MemoryRpc>> early;
  const auto begin = [&](const auto& c) {
    WatchCreateRequest create;
    create.set_start_revision(2);
    c.set(create);
    early.push_back(Stream(leader));
    Write(*early.back(), create);
  };
  for (const auto& c : cases) begin(c);
  Put("a", "1");
  Put("b", "2");
  Put("a", "3");
  Delete("a");
  Put("c", "5");
  for (const auto& c : cases) begin(c);  // And once more, of the past.
  for (size_t i = 0; i < early.size(); ++i) {
    const auto& c = cases[i % std::size(cases)];
    header_revision = 0;
    EXPECT_EQ(Events(*early[i], c.last), c.events) << c.what << (i < std::size(cases) ? " as it happens" : " later");
  }
}

TEST_F(WatchServiceTest, ManyShareAStreamUnderIdsOfTheirOwn) {
  Begin();
  const auto stream = Stream(leader);
  WatchCreateRequest create;
  create.set_key("a");
  Write(*stream, create);
  create.set_watch_id(7);
  Write(*stream, create);
  Write(*stream, create);
  create.set_watch_id(0);
  create.set_range_end("a");
  Write(*stream, create);
  WatchResponse response;
  const struct {
    int64_t id;
    bool canceled;
    const char* reason;
  } expected[] = {{0, false, ""},
                  {7, false, ""},
                  {-1, true, "mvcc: duplicate watch ID provided on the WatchStream"},
                  {-1, true, "mvcc: watcher range is empty"}};
  for (const auto& e : expected) {
    ASSERT_TRUE(cluster->Next(*stream, &response));
    EXPECT_TRUE(response.created());
    EXPECT_EQ(response.watch_id(), e.id);
    EXPECT_EQ(response.canceled(), e.canceled);
    EXPECT_EQ(response.cancel_reason(), e.reason);
  }
  Put("a", "1");
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.watch_id(), 0);
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.watch_id(), 7);
  etcdserverpb::WatchRequest cancel;
  cancel.mutable_cancel_request()->set_watch_id(0);
  stream->Write(cancel.SerializeAsString());
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_TRUE(response.canceled());
  EXPECT_EQ(response.watch_id(), 0);
  Put("a", "2");
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.watch_id(), 7);
  EXPECT_EQ(cluster->services(leader).figures().watches, 1u);
  stream->Cancel();
  cluster->clock().Advance(1000);
  EXPECT_EQ(cluster->services(leader).figures().watches, 0u);
}

TEST_F(WatchServiceTest, ProgressIsAPromise) {
  Begin();
  const auto stream = Stream(leader);
  WatchCreateRequest create;
  create.set_key("x");
  create.set_progress_notify(true);
  Write(*stream, create);
  Put("a", "1");
  etcdserverpb::WatchRequest progress;
  progress.mutable_progress_request();
  stream->Write(progress.SerializeAsString());
  WatchResponse response;
  ASSERT_TRUE(cluster->Next(*stream, &response));  // Created.
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.watch_id(), -1);
  EXPECT_EQ(response.header().revision(), 2);
  Put("a", "2");
  ASSERT_TRUE(cluster->Next(*stream, &response, 6'000'000));
  EXPECT_EQ(response.watch_id(), 0);
  EXPECT_EQ(response.events_size(), 0);
  EXPECT_EQ(response.header().revision(), 3);
}

TEST_F(WatchServiceTest, ANotificationThatFindsTheHubBehindFollowsOnceItHasCaughtUp) {
  Begin();
  const auto stream = Stream(leader);
  WatchCreateRequest create;
  create.set_key("idle");
  create.set_progress_notify(true);
  Write(*stream, create);
  WatchResponse response;
  ASSERT_TRUE(cluster->Next(*stream, &response));  // Created.
  cluster->clock().Advance(4'999'000);
  // The hub hears of this write only with the next one, so it is behind when the notification is due.
  etcdserverpb::PutRequest put;
  put.set_key("a");
  std::string body = put.SerializeAsString(), reply;
  kvsm::CommandKind kind = kvsm::CommandKind::kPut;
  kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
  cluster->mutable_keys(leader).Apply(kvsm::EncodeCommand(kind, 0, body), reply);
  ASSERT_FALSE(cluster->Next(*stream, &response, 5'000));
  Put("a", "2");
  ASSERT_TRUE(cluster->Next(*stream, &response, 1'000'000));
  EXPECT_EQ(response.header().revision(), 3);
}

TEST_F(WatchServiceTest, NothingIsToldOfWhatComesBeforeTheFirstRevision) {
  Begin();
  const auto stream = Stream(leader);
  WatchCreateRequest create = All(4);
  create.set_progress_notify(true);
  Write(*stream, create);
  WatchResponse response;
  ASSERT_TRUE(cluster->Next(*stream, &response));  // Created.
  Put("a", "1");
  etcdserverpb::WatchRequest progress;
  progress.mutable_progress_request();
  stream->Write(progress.SerializeAsString());
  EXPECT_FALSE(cluster->Next(*stream, &response, 12'000'000)) << response.ShortDebugString();
  Put("a", "2");
  Put("a", "3");
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.events(0).kv().value(), "3");
  stream->Write(progress.SerializeAsString());
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_EQ(response.header().revision(), 4);
}

TEST_F(WatchServiceTest, NoWatchBeginsBeforeTheBeginning) {
  Begin();
  const auto stream = Stream(leader);
  Write(*stream, All(-1));
  WatchResponse response;
  ASSERT_TRUE(cluster->Next(*stream, &response));
  EXPECT_TRUE(response.created() && response.canceled());
  EXPECT_EQ(response.watch_id(), -1);
  EXPECT_EQ(response.cancel_reason(), "etcdserver: mvcc: required revision has been compacted");
}

TEST_F(WatchServiceTest, ASlowClientHoldsUpNobodyAndMissesNothing) {
  Begin();
  const auto slow = Stream(leader);
  slow->window_bytes = 0;
  const auto fast = Stream(leader);
  Write(*slow, All(0));
  Write(*fast, All(0));
  std::string expected;
  for (int i = 0; i < 100; ++i) {
    Put("key", std::string(100, 'v') + std::to_string(i));
    expected += (i == 0 ? "" : " ") + std::to_string(i + 2) + ":key=" + std::string(100, 'v') + std::to_string(i);
  }
  EXPECT_EQ(Events(*fast, 101), expected);
  EXPECT_LT(slow->unsent_bytes(), 5000u);
  EXPECT_EQ(cluster->services(leader).figures().watches_behind, 1u);
  // Now it reads, as fast as it gets something.
  header_revision = 0;
  EXPECT_EQ(Events(*slow, 101), expected);
  EXPECT_EQ(cluster->services(leader).figures().watches_behind, 0u);
}

TEST_F(WatchServiceTest, WhatIsCompactedCannotBeWatched) {
  Begin();
  for (int i = 0; i < 5; ++i) Put("a", std::to_string(i));
  Delete("a");
  Compact(7);
  const auto past = Stream(leader);
  Write(*past, All(6));
  EXPECT_EQ(Events(*past, 7), " canceled 7");
  const auto edge = Stream(leader);
  Write(*edge, All(7));
  header_revision = 0;
  EXPECT_EQ(Events(*edge, 7), "7:a-") << "the deletion at the compacted revision is still told";
}

TEST_F(WatchServiceTest, ACompactedWatchReportsNoProgress) {
  Begin(1, [](ServiceOptions& options) { options.progress_notify_micros = 0; });
  for (int i = 0; i < 5; ++i) Put("a", "v");
  Compact(6);
  const auto stream = Stream(leader);
  WatchCreateRequest create = All(2);
  create.set_progress_notify(true);
  Write(*stream, create);
  int tasks = 0;
  cluster->clock().RunUntil([&] { return ++tasks > 50; }, 1'000'000);
  WatchResponse last;
  while (const auto bytes = stream->Take()) ASSERT_TRUE(last.ParseFromString(*bytes));
  EXPECT_EQ(last.compact_revision(), 6);
}

TEST_F(WatchServiceTest, ANewWatchMayTakeTheIdOfACompactedOneAtOnce) {
  Begin();
  for (int i = 0; i < 5; ++i) Put("a", "v");
  Compact(6);
  const auto stream = Stream(leader);
  WatchCreateRequest create = All(2);
  create.set_watch_id(9);
  Write(*stream, create);
  int responses = 0;
  ASSERT_TRUE(cluster->clock().RunUntil([&] {
    while (stream->Take().has_value()) ++responses;
    return responses == 2;
  }));
  etcdserverpb::WatchRequest cancel;
  cancel.mutable_cancel_request()->set_watch_id(9);
  stream->Write(cancel.SerializeAsString());
  create.set_start_revision(7);
  Write(*stream, create);
  Put("b", "new");
  int events = 0;
  for (WatchResponse response; cluster->Next(*stream, &response, 1'000'000);) events += response.events_size();
  EXPECT_EQ(events, 1);
}

TEST_F(WatchServiceTest, LargeAnswersAreCutWhereTheClientAllowsIt) {
  Begin();
  etcdserverpb::TxnRequest txn;
  for (const char* const key : {"a", "b"}) {
    auto& put = *txn.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(std::string(700 << 10, 'v'));
  }
  etcdserverpb::TxnResponse done;
  ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Txn", txn, &done).ok());
  WatchCreateRequest create = All(2);
  create.set_prev_kv(true);
  for (const bool fragment : {false, true}) {
    // With what was before, the next change of both is twice as large.
    const auto stream = Stream(leader);
    create.set_start_revision(0);
    create.set_fragment(fragment);
    Write(*stream, create);
    ASSERT_TRUE(cluster->Call(leader, "/etcdserverpb.KV/Txn", txn, &done).ok());
    WatchResponse response;
    ASSERT_TRUE(cluster->Next(*stream, &response));  // Created.
    ASSERT_TRUE(cluster->Next(*stream, &response));
    EXPECT_EQ(response.fragment(), fragment);
    EXPECT_EQ(response.events_size(), fragment ? 1 : 2);
    if (!fragment) continue;
    ASSERT_TRUE(cluster->Next(*stream, &response));
    EXPECT_FALSE(response.fragment());
    EXPECT_EQ(response.events_size(), 1);
  }
}

TEST_F(WatchServiceTest, GoesOnAtAnotherNodeAfterTheLeaderIsGone) {
  Begin(3);
  const uint32_t follower = cluster->Other(leader);
  const auto stream = Stream(follower);
  Write(*stream, All(0));
  const auto lost = Stream(leader);
  Write(*lost, All(0));
  Put("a", "1");
  EXPECT_EQ(Events(*stream, 2), "2:a=1");
  header_revision = 0;
  EXPECT_EQ(Events(*lost, 2), "2:a=1");
  cluster->Stop(leader);
  leader = cluster->cluster().AwaitLeader();
  Put("a", "2");
  EXPECT_EQ(Events(*stream, 3), "3:a=2") << "a follower's watches do not mind";
  const auto resumed = Stream(leader);
  Write(*resumed, All(3));
  header_revision = 0;
  EXPECT_EQ(Events(*resumed, 3), "3:a=2");
}

TEST_F(WatchServiceTest, GoesOnAfterItsNodesStateCameFromASnapshot) {
  Begin(3);
  const uint32_t follower = cluster->Other(leader);
  const auto stream = Stream(follower);
  Write(*stream, All(0));
  Put("a", "0");
  EXPECT_EQ(Events(*stream, 2), "2:a=0");
  cluster->cluster().cut_off.insert(follower);
  std::string expected;
  for (int i = 3; i < 20; ++i) {
    Put("a", std::to_string(i));
    expected += (i == 3 ? "" : " ") + std::to_string(i) + ":a=" + std::to_string(i);
  }
  for (uint32_t node = 1; node <= 3; ++node) {
    if (node != follower) cluster->cluster().driver(node).TakeSnapshot();
  }
  cluster->clock().Advance(2'000'000);
  cluster->cluster().cut_off.clear();
  EXPECT_EQ(Events(*stream, 19), expected);
}

TEST_F(WatchServiceTest, RequestsThatWaitedForTheStartAreReplayedInSlicesAndInOrder) {
  constexpr int kWatches = 300;
  cluster = std::make_unique<ServiceCluster>(1);
  cluster->options.slice = 20;
  cluster->StartAll();
  const auto stream = Stream(1);
  const auto create = [&stream](int id) {
    WatchCreateRequest request = All(0);
    request.set_watch_id(id);
    Write(*stream, request);
  };
  for (int id = 1; id < kWatches; ++id) create(id);

  size_t watches = 0;
  ASSERT_TRUE(cluster->clock().RunUntil([&] {
    const size_t before = std::exchange(watches, cluster->services(1).figures().watches);
    EXPECT_LE(watches - before, 20u);
    // This request arrives during the replay, and must not overtake it.
    if (before == 0 && watches > 0) create(kWatches);
    return watches == kWatches;
  }));
  for (int id = 1; id <= kWatches; ++id) {
    WatchResponse response;
    ASSERT_TRUE(cluster->Next(*stream, &response));
    ASSERT_EQ(response.watch_id(), id);
  }
}

TEST_F(WatchServiceTest, OnlyARevisionThatFitsNoResponseEndsItsWatch) {
  Begin(1, [](ServiceOptions& options) { options.watch_bytes_max = options.response_bytes_max = 20'000; });
  const std::string value(1000, 'v');
  for (int i = 100; i < 180; ++i) Put(std::to_string(i), value);
  for (int i = 100; i < 140; ++i) Delete(std::to_string(i));
  Delete("1", "2");
  Put("0", "later");
  WatchCreateRequest create = All(82);
  create.set_prev_kv(true);
  const auto wide = Stream(leader), narrow = Stream(leader);
  Write(*wide, create);
  create.set_key("179");
  Write(*narrow, create);
  int events = 0;
  WatchResponse response;
  while (cluster->Next(*wide, &response) && !response.canceled()) events += response.events_size();
  EXPECT_EQ(events, 40);
  EXPECT_EQ(response.compact_revision(), 123);
  EXPECT_NE(response.cancel_reason().find("--max-watch-bytes"), std::string::npos);
  EXPECT_EQ(Events(*narrow, 122), "122:179-(" + value + ")");
}

TEST_F(WatchServiceTest, NoMessageIsSoLargeThatSmallBuffersEndItsStream) {
  Begin(1, [](ServiceOptions& options) { options.response_bytes_max = 2000; });
  for (int i = 100; i < 180; ++i) Put(std::to_string(i), std::string(1000, 'v'));
  Delete("1", "2");
  WatchCreateRequest create = All(2);
  create.set_prev_kv(true);
  const auto stream = Stream(leader);
  stream->window_bytes = 0;
  Write(*stream, create);
  int events = 0;
  WatchResponse response;
  while (cluster->Next(*stream, &response) && !response.canceled()) {
    events += response.events_size();
    cluster->clock().Advance(1000);
  }
  EXPECT_EQ(events, 80);
  EXPECT_EQ(response.compact_revision(), 83) << "the deletion fits into no message";
}

TEST_F(WatchServiceTest, ACompactionDuringTheCatchUpLeavesNoGap) {
  Begin(1, [](ServiceOptions& options) {
    options.slice = 4;
    options.watch_slice_bytes_max = 1 << 20;
  });
  for (int i = 0; i < 100; ++i) Put("key", "value");
  const auto stream = Stream(leader);
  Write(*stream, All(2));
  int tasks = 0;
  cluster->clock().RunUntil([&] { return ++tasks > 5; }, 1'000'000);
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(101);
  kvsm::Machine& keys = cluster->mutable_keys(leader);
  std::string reply;
  keys.Apply(kvsm::EncodeCommand(kvsm::CommandKind::kCompact, keys.log_millis(), compact.SerializeAsString()), reply);
  keys.Collect(1000);
  WatchResponse response;
  int events = 0;
  while (cluster->Next(*stream, &response, 1'000'000)) events += response.events_size();
  EXPECT_EQ(events, 100);
}

TEST_F(WatchServiceTest, FragmentsWaitForASlowClientAndNothingComesBetweenThem) {
  Begin(1, [](ServiceOptions& options) {
    options.watch_bytes_max = options.response_bytes_max = 20'000;
    options.request_bytes_max = options.watch_overhead_bytes = 1500;
    options.slice = 4;
  });
  for (int i = 100; i < 200; ++i) Put(std::to_string(i), std::string(1000, 'v'));
  WatchCreateRequest create = All(0);
  create.set_prev_kv(true);
  create.set_fragment(true);
  const auto slow = Stream(leader), other = Stream(leader);
  slow->window_bytes = 0;
  Write(*slow, create);
  Write(*slow, create);
  Write(*other, All(103));
  Delete("1", "2");
  Put("0", "later");
  EXPECT_EQ(Events(*other, 103), "103:0=later");
  Write(*slow, All(0));
  std::map<int64_t, int> events;
  for (WatchResponse previous, response; cluster->Next(*slow, &response, 1'000'000); previous = response) {
    EXPECT_FALSE(response.canceled());
    EXPECT_TRUE(!previous.fragment() || previous.watch_id() == response.watch_id());
    events[response.watch_id()] += response.events_size();
    cluster->clock().Advance(10'000);
    EXPECT_LT(slow->unsent_bytes(), 15'000u);
  }
  EXPECT_EQ(events, (std::map<int64_t, int>{{0, 101}, {1, 101}, {2, 0}}));
}

}  // namespace
}  // namespace lockstep::server
