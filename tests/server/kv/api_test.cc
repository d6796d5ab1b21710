// Tests every operation of the typed key-value API. The same tests run against an embedded server, lockstepd and etcd.
#include <gmock/gmock.h>

#include <filesystem>
#include <future>
#include <thread>

#include "tests/server/kv/support.h"

namespace lockstep::kv {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;

std::vector<std::string> KeysOf(const RangeResponse& range) {
  std::vector<std::string> keys;
  keys.reserve(range.records.size());
  for (const Record& record : range.records) keys.push_back(record.key);
  return keys;
}

class ApiTest : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    if (GetParam() == "memory" || GetParam() == "disk") {
      ServerOptions options = QuietOptions();
      if (GetParam() == "disk") options.storage_engine = StorageEngine::kDisk;
      server_ = Must(Server::Start(options));
    } else {
      daemon_ = std::make_unique<DaemonCluster>(GetParam() == "etcd" ? kEtcdPath : LockstepdPath(), 1);
      remote_ = Must(Client::Connect({.endpoints = daemon_->client_urls(), .default_timeout = kTimeout}));
    }
    Must(store().WaitUntilReady());
  }
  Client& store() { return server_ != nullptr ? server_->client() : *remote_; }

  std::unique_ptr<Server> server_;
  std::unique_ptr<DaemonCluster> daemon_;
  std::unique_ptr<Client> remote_;
};

TEST_P(ApiTest, ReadsAndWritesKeys) {
  const std::string binary("b\0\xff", 3);
  EXPECT_EQ(Must(store().Put("a", "1")).revision, 2);
  Must(store().Put(binary, binary));
  Must(store().Put("c", "0"));
  EXPECT_EQ(Must(store().Put("a", "2", {.return_previous = true})).previous->value, "1");
  EXPECT_EQ(Must(store().Get("a")).record, (Record{"a", "2", 2, 5, 2, 0}));
  EXPECT_EQ(Must(store().Get("a", {.revision = 4})).record->value, "1");
  EXPECT_EQ(ValueOf(store(), binary), binary);
  EXPECT_EQ(ValueOf(store(), "missing"), "(none)");

  // Test concurrent reads too, because the in-process client uses a different code path for them than for single reads.
  Future<GetResponse> reads[] = {store().GetAsync("a"), store().GetAsync("missing"), store().GetAsync("a")};
  EXPECT_EQ(Must(reads[2].Get()).record, (Record{"a", "2", 2, 5, 2, 0}));
  EXPECT_EQ(Must(reads[1].Get()).record, std::nullopt);
  EXPECT_EQ(Must(reads[0].Get()).revision, 5);

  const KeyRange all = KeyRange::Prefix("");
  const RangeResponse page = Must(store().Range(all, {.limit = 2}));
  EXPECT_THAT(KeysOf(page), ElementsAre("a", binary));
  EXPECT_TRUE(page.more);
  EXPECT_EQ(page.count, 3);
  EXPECT_THAT(KeysOf(Must(store().Range(all, {.sort_by = SortBy::kModRevision}))), ElementsAre(binary, "c", "a"));
  EXPECT_THAT(KeysOf(Must(store().Range(all, {.limit = 1, .descending = true}))), ElementsAre("c"));
  EXPECT_THAT(KeysOf(Must(store().Range(all, {.revision = 2}))), ElementsAre("a"));
  EXPECT_THAT(KeysOf(Must(store().Range(KeyRange::Prefix(binary)))), ElementsAre(binary));
  EXPECT_THAT(KeysOf(Must(store().Range(KeyRange::From("b")))), ElementsAre(binary, "c"));

  for (const KeyRange& empty : {KeyRange::Between("", ""), KeyRange::Between("a", ""), KeyRange::Between("c", "a"),
                                KeyRange::Between("a", std::string(1, '\0'))}) {
    EXPECT_EQ(Must(store().Delete(empty)).deleted, 0);
  }
  EXPECT_EQ(Must(store().Delete(KeyRange::Between("", "c"), {.return_previous = true})).previous.size(), 2u);

  for (const int64_t revision : {5, 5, 4}) Must(store().Compact(revision));
  EXPECT_TRUE(absl::IsOutOfRange(store().Get("a", {.revision = 4}).status()));

  const TxnResponse txn =
      Must(store().Txn({.when = {Compare::Value("c", Relation::kEqual, "0"), Compare::Missing("a")},
                        .then = {PutOp{"a", "3"}, Transaction{.then = {RangeOp{"a"}}}, DeleteOp{"c"}}}));
  ASSERT_TRUE(txn.succeeded);
  const auto& nested = std::get<TxnResponse>(txn.responses.at(1));
  EXPECT_EQ(std::get<RangeResponse>(nested.responses.at(0)).records.at(0).value, "3");
  EXPECT_EQ(std::get<DeleteResponse>(txn.responses.at(2)).deleted, 1);
  EXPECT_FALSE(Must(store().Txn({.when = {Compare::Exists("c")}, .otherwise = {PutOp{"d", "4"}}})).succeeded);
  EXPECT_EQ(ValueOf(store(), "d"), "4");

  // None of the following calls changes the store.
  EXPECT_EQ(store().Put("", "1").outcome(), Outcome::kRefused);
  EXPECT_EQ(store().Put("e", "1", {.lease = 12345}).outcome(), Outcome::kRefused);
  EXPECT_EQ(store().Put("e", std::string(3 << 20, 'x')).outcome(), Outcome::kRefused);
  EXPECT_EQ(store().Txn({.then = {PutOp{"e", "1"}, PutOp{"e", "2"}}}).outcome(), Outcome::kRefused);
  EXPECT_EQ(store().Put("e", "1", {}, milliseconds(0)).outcome(), Outcome::kRefused);
  EXPECT_EQ(ValueOf(store(), "e"), "(none)");

  EXPECT_EQ(Must(store().Members()).size(), 1u);
  const std::string backup = NewDirectory() + "/backup";
  const BackupInfo saved = Must(store().Backup(backup));
  EXPECT_EQ(saved.bytes, std::filesystem::file_size(backup));
  EXPECT_TRUE(absl::IsNotFound(store().Backup(backup + ".missing/backup").status()));
  const ServerOptions restored = QuietOptions();
  ASSERT_EQ(Server::Restore(backup, restored), absl::OkStatus());
  EXPECT_EQ(ValueOf(Must(Server::Start(restored))->client(), "d"), "4");
}

TEST_P(ApiTest, WatchesKeys) {
  const int64_t first = Must(store().Put("w/a", "1")).revision;
  Watcher live = Must(store().Watch(KeyRange::Prefix("w/")));
  EXPECT_TRUE(absl::IsDeadlineExceeded(live.Next(milliseconds(10)).status()));
  Future<WatchResponse> withdrawn = live.NextAsync();
  withdrawn.Cancel();
  EXPECT_TRUE(absl::IsCancelled(withdrawn.Get().status()));
  Must(store().Put("other", "x"));
  Must(store().Put("w/b", "2"));
  const int64_t last = Must(store().Delete("w/a")).revision;
  EXPECT_THAT(TakeEvents(live, 2), ElementsAre("w/b=2", "-w/a"));

  std::promise<Event> deletion;
  Watcher past = Must(store().Watch("w/a", {.start_revision = first, .return_previous = true, .skip_puts = true}));
  past.Subscribe([&](Result<WatchResponse> response) { deletion.set_value(Must(std::move(response)).events.at(0)); });
  EXPECT_EQ(deletion.get_future().get().previous->value, "1");
  past.Cancel();

  Must(store().Compact(last));
  Watcher late = Must(store().Watch("w/a", {.start_revision = first}));
  EXPECT_TRUE(absl::IsOutOfRange(late.Next(kTimeout).status()));

  // These events exceed every buffer, so the stream is paused until the consumer takes them.
  const std::string large(256 << 10, 'x');
  for (int i = 0; i < 40; ++i) Must(store().Put("w/" + std::to_string(i), large));
  const std::vector<std::string> events = TakeEvents(live, 40);
  for (size_t i = 0; i < events.size(); ++i) EXPECT_TRUE(events[i] == "w/" + std::to_string(i) + "=" + large) << i;

  Future<WatchResponse> waiting = live.NextAsync();
  live.Cancel();
  EXPECT_TRUE(absl::IsCancelled(waiting.Get().status()));
}

TEST_P(ApiTest, KeepsLeasesAndLocks) {
  const LeaseId kept = Must(store().GrantLease(seconds(4))).id;
  LeaseHandle keeper = Must(store().KeepAlive(kept));
  Must(store().Put("kept", "1", {.lease = kept}));
  Watcher expiry = Must(store().Watch("dropped"));
  Must(store().Put("dropped", "1", {.lease = Must(store().GrantLease(seconds(5))).id}));

  LockHandle first = Must(store().Campaign("election", "first"));
  EXPECT_TRUE(absl::IsFailedPrecondition(store().Lock("election", {.wait = false}).status()));
  EXPECT_TRUE(absl::IsDeadlineExceeded(store().Lock("election", {}, milliseconds(200)).status()));
  Future<LockHandle> withdrawn = store().LockAsync("election");
  withdrawn.Cancel();
  EXPECT_TRUE(absl::IsCancelled(withdrawn.Get().status()));
  Future<LockHandle> candidacy = store().CampaignAsync("election", "second");
  Must(first.Proclaim("still first"));
  const Record leader = *Must(store().Leader("election")).record;
  EXPECT_EQ(leader.value, "still first");
  EXPECT_EQ(leader.create_revision, first.fencing_token());
  Future<Record> successor = store().WaitForLeaderAsync("election", leader.mod_revision, kTimeout);
  EXPECT_FALSE(candidacy.is_ready());
  EXPECT_TRUE(first.is_held());
  Must(first.Unlock());
  EXPECT_FALSE(first.is_held());
  LockHandle second = Must(candidacy.Get());
  EXPECT_GT(second.fencing_token(), first.fencing_token());
  EXPECT_EQ(Must(successor.Get()).value, "second");
  EXPECT_TRUE(absl::IsFailedPrecondition(first.Proclaim("late").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(first.Unlock().status()));
  std::promise<absl::Status> lock_lost;
  second.OnLost([&](const absl::Status& why) { lock_lost.set_value(why); });
  Must(store().Delete(second.key()));
  EXPECT_TRUE(absl::IsNotFound(lock_lost.get_future().get()));
  // The first lock handle is destroyed at once, which releases the lock, so the second Lock call succeeds.
  Must(store().Lock("lock", {.ttl = seconds(600)}));
  Must(store().Lock("lock", {}, kTimeout));

  // The lease that is kept alive survives, while a lease with a longer TTL and no keep-alive expires.
  EXPECT_THAT(TakeEvents(expiry, 2), ElementsAre("dropped=1", "-dropped"));
  EXPECT_TRUE(keeper.is_alive());
  EXPECT_THAT(Must(store().InspectLease(kept)).keys, ElementsAre("kept"));
  std::promise<absl::Status> lease_lost;
  keeper.OnLost([&](const absl::Status& why) { lease_lost.set_value(why); });
  Must(store().RevokeLease(kept));
  EXPECT_TRUE(absl::IsNotFound(lease_lost.get_future().get()));
  EXPECT_FALSE(keeper.is_alive());
  EXPECT_EQ(ValueOf(store(), "kept"), "(none)");
  EXPECT_TRUE(absl::IsNotFound(store().RenewLease(kept).status()));
  EXPECT_TRUE(absl::IsNotFound(store().InspectLease(kept).status()));
}

TEST_P(ApiTest, HoldsSeveralLocksOnOneLease) {
  const LeaseId id = Must(store().GrantLease(seconds(600))).id;
  EXPECT_TRUE(absl::IsFailedPrecondition(store().Lock("a", {.lease = id}).status()));
  std::optional<LeaseHandle> keeper = Must(store().KeepAlive(id));
  LockHandle a = Must(store().Lock("a", {.lease = id}));
  LockHandle b = Must(store().Lock("b", {.lease = id}));
  EXPECT_THAT(Must(store().InspectLease(id)).keys, testing::UnorderedElementsAre(a.key(), b.key()));
  EXPECT_TRUE(absl::IsFailedPrecondition(store().Lock("a", {.wait = false, .lease = id}).status()));
  Future<LockHandle> waiting = store().LockAsync("a", {.lease = id}, kTimeout);
  EXPECT_FALSE(a.Unlock(milliseconds(0)).ok()) << "the release continues in the background";
  LockHandle next = Must(waiting.Get());
  EXPECT_GT(next.fencing_token(), a.fencing_token());
  Must(next.Unlock());
  Must(b.Proclaim("value"));
  EXPECT_TRUE(b.is_held());
  keeper.reset();
  Must(store().Lock("b", {}, kTimeout));
  EXPECT_FALSE(b.is_held());
}

TEST_P(ApiTest, AdministersTheCluster) {
  const MemberStatus status = Must(store().Status());
  EXPECT_EQ(status.member_id, Must(store().Members()).at(0).id);
  EXPECT_EQ(status.leader_id, status.member_id);
  Must(store().TransferLeadership(status.member_id));
  EXPECT_EQ(store().TransferLeadership(12345).outcome(), Outcome::kRefused);
  EXPECT_TRUE(Must(store().Alarms()).empty());
  Must(store().Defragment());

  Must(store().AddUser("app", "old"));
  EXPECT_EQ(store().AddUser("app", "").outcome(), Outcome::kRefused);
  Must(store().ChangePassword("app", "new"));
  Must(store().AddRole("reader"));
  Must(store().GrantRole("app", "reader"));
  const Permission permission{KeyRange::Prefix("app/"), Access::kReadWrite};
  Must(store().GrantPermission("reader", permission.keys, permission.access));
  EXPECT_THAT(Must(store().RolesOf("app")), ElementsAre("reader"));
  EXPECT_THAT(Must(store().PermissionsOf("reader")), ElementsAre(permission));
  Must(store().RevokePermission("reader", permission.keys));
  Must(store().RevokeRole("app", "reader"));
  EXPECT_TRUE(Must(store().PermissionsOf("reader")).empty());
  EXPECT_TRUE(Must(store().RolesOf("app")).empty());
  Must(store().DeleteUser("app"));
  Must(store().DeleteRole("reader"));

  Must(store().AddUser("root", ""));
  Must(store().AddRole("root"));
  Must(store().GrantRole("root", "root"));
  EXPECT_THAT(Must(store().Users()), ElementsAre("root"));
  EXPECT_THAT(Must(store().Roles()), ElementsAre("root"));
  Must(store().SetAuthEnabled(false));
  Must(store().SetAuthEnabled(true));
  EXPECT_FALSE(store().Put("key", "value").ok());
}

INSTANTIATE_TEST_SUITE_P(Backends, ApiTest, testing::Values("memory", "disk", "lockstepd", "etcd"),
                         [](const auto& backend) { return backend.param; });

}  // namespace
}  // namespace lockstep::kv
