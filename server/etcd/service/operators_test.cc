// What operators ask: status, alarms, hashes, snapshots, leadership, members.
#include <gtest/gtest.h>

#include <ranges>
#include <vector>

#include "base/little_endian.h"
#include "kvsm/api/cluster.pb.h"
#include "kvsm/api/kv.pb.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/image.h"
#include "kvsm/memory/memory_engine.h"
#include "runtime/snapshot_source.h"
#include "server/etcd/files/bbolt_reader.h"
#include "server/etcd/files/etcd_state.h"
#include "server/etcd/service/member_id.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

class OperatorsTest : public testing::Test {
 protected:
  void SetUp() override {
    for (uint32_t number = 1; number <= 3; ++number) {
      const std::string n = std::to_string(number);
      cluster.options.founders.push_back({{number, 0}, "node" + n, {"http://127.0.0.1:238" + n}});
    }
    for (uint32_t number = 1; number <= 3; ++number) {
      cluster.options.name = "node" + std::to_string(number);
      cluster.options.client_urls = {"http://127.0.0.1:237" + std::to_string(number)};
      cluster.Start(number);
    }
    leader = cluster.cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    follower = cluster.Other(leader);
    cluster.clock().Advance(2'000'000);
  }
  void Put(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value);
    etcdserverpb::PutResponse response;
    ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/Put", put, &response).ok());
  }
  template <typename Response, typename Request>
  RpcStatus Ask(uint32_t node, const std::string& method, const Request& request, Response* response) {
    return cluster.Call(node, "/etcdserverpb." + method, request, response);
  }
  // "1:node1 2:node2 3:node3 4:(learner)".
  std::string Members(uint32_t node) {
    etcdserverpb::MemberListRequest list;
    list.set_linearizable(true);
    etcdserverpb::MemberListResponse response;
    EXPECT_TRUE(Ask(node, "Cluster/MemberList", list, &response).ok());
    std::string text;
    for (const auto& member : response.members()) {
      text += (text.empty() ? "" : " ") + std::to_string(member.id()) + ":" + member.name();
      if (member.islearner()) text += "(learner)";
    }
    return text;
  }

  etcdserverpb::MemberAddRequest Joining(const std::string& url) {
    etcdserverpb::MemberAddRequest add;
    add.add_peerurls(url);
    return add;
  }
  const Configuration& ConfigurationOf(uint32_t node) { return cluster.cluster().driver(node).state().configuration(); }
  // Ends the leader at the moment at which it has the change in its table and not in its log's configuration.
  template <typename Request>
  void KillBetween(const std::string& method, const Request& request, const std::function<bool()>& is_in_table) {
    const Configuration before = ConfigurationOf(leader);
    cluster.Begin(leader, "/etcdserverpb.Cluster/" + method)->Write(request.SerializeAsString());
    ASSERT_TRUE(cluster.clock().RunUntil(is_in_table, 5'000'000));
    ASSERT_EQ(ConfigurationOf(leader), before) << "too late";
    cluster.Stop(leader);
    leader = cluster.cluster().AwaitLeader();
    ASSERT_NE(leader, 0u);
    ASSERT_EQ(ConfigurationOf(leader), before);
  }
  bool AwaitConfiguration(const std::string& text) {
    cluster.clock().RunUntil([&] { return ToString(ConfigurationOf(leader)) == text; }, 5'000'000);
    EXPECT_EQ(ToString(ConfigurationOf(leader)), text);
    return ToString(ConfigurationOf(leader)) == text;
  }

  // The machine whose backup the stream yields, in whichever form.
  std::unique_ptr<kvsm::Machine> Backup(MemoryRpc& stream) {
    std::string backup;
    std::string last;
    etcdserverpb::SnapshotResponse piece;
    do {
      if (!cluster.Next(stream, &piece)) return nullptr;
      backup += last;
      last = piece.blob();
    } while (piece.remaining_bytes() > 0);
    EXPECT_EQ(last.size(), 32u) << "the sum";
    EXPECT_TRUE(stream.status()->ok());
    EXPECT_EQ(backup.size() % 512, 0u) << "etcd's clients want whole blocks";
    std::unique_ptr<runtime::SnapshotSource> source;
    if (BboltReader::IsOne(backup)) {
      source = *EtcdState::Open(std::move(backup));
    } else {
      backup.resize(LoadLittle<uint64_t>(backup.data() + backup.size() - sizeof(uint64_t)));
      source = std::make_unique<runtime::TextSource>(std::move(backup));
    }
    kvsm::ImageReader reader(std::make_unique<kvsm::MemoryEngine>());
    EXPECT_TRUE(reader.Take(*runtime::ReadToEnd(*source)).ok());
    auto restored = reader.Finish();
    EXPECT_TRUE(restored.ok()) << restored.status();
    return restored.ok() ? *std::move(restored) : nullptr;
  }

  ServiceCluster cluster{3};
  uint32_t leader = 0;
  uint32_t follower = 0;
};

// The state from the member's own snapshot and that from the leader's have both counted one change.
TEST_F(OperatorsTest, AMemberThatComesWithASnapshotIsReported) {
  cluster.cluster().options.core.snapshot_trailing_entries = 0;
  for (const uint32_t number : {1U, 2U, 3U}) cluster.cluster().driver(number).TakeSnapshot();
  cluster.clock().Advance(1'000'000);
  for (const uint32_t number : {1U, 2U, 3U}) cluster.Stop(number);
  cluster.StartAll();
  leader = cluster.cluster().AwaitLeader();
  follower = cluster.Other(leader);
  cluster.Stop(follower);
  cluster.Start(follower);
  cluster.cluster().cut_off.insert(follower);
  size_t reported = 0;
  cluster.services(follower).SetMembersChanged([&] { reported = cluster.keys(follower).members().all().size(); });
  etcdserverpb::MemberAddRequest add = Joining("http://127.0.0.1:2384");
  add.set_islearner(true);
  etcdserverpb::MemberAddResponse added;
  ASSERT_TRUE(Ask(leader, "Cluster/MemberAdd", add, &added).ok());
  cluster.clock().Advance(1'000'000);
  cluster.cluster().driver(leader).TakeSnapshot();
  cluster.clock().Advance(1'000'000);
  cluster.cluster().cut_off.clear();
  cluster.clock().Advance(5'000'000);
  EXPECT_EQ(reported, 4U);
}

TEST_F(OperatorsTest, StatusIsThatOfTheNodeAsked) {
  Put("a", "1");
  ASSERT_TRUE(cluster.cluster().AwaitAllApplied());
  etcdserverpb::StatusResponse status;
  for (const uint32_t node : {leader, follower}) {
    EXPECT_TRUE(Ask(node, "Maintenance/Status", etcdserverpb::StatusRequest(), &status).ok());
    EXPECT_EQ(status.leader(), leader);
    EXPECT_EQ(status.header().member_id(), node);
    EXPECT_TRUE(status.version().starts_with("3.7."));
    EXPECT_GT(status.raftindex(), 0u);
    EXPECT_GT(status.dbsize(), 0);
    EXPECT_FALSE(status.islearner());
    EXPECT_EQ(status.errors_size(), 0);
  }
}

// etcdctl 3.6 divides by the size, and prints the other fields.
TEST_F(OperatorsTest, StatusOfANewMemberHasEveryField) {
  etcdserverpb::StatusResponse status;
  ASSERT_TRUE(Ask(leader, "Maintenance/Status", etcdserverpb::StatusRequest(), &status).ok());
  EXPECT_GT(status.dbsizeinuse(), 0);
  EXPECT_GE(status.dbsize(), status.dbsizeinuse());
  EXPECT_EQ(status.dbsizequota(), int64_t{2} << 30);
  EXPECT_EQ(status.storageversion(), "3.7.0");
  EXPECT_TRUE(status.has_downgradeinfo());
}

TEST_F(OperatorsTest, StatusShowsADowngradeUntilItIsCancelled) {
  using etcdserverpb::DowngradeRequest;
  // Several learners raise the cluster version to 6.
  cluster.options.learners_max = 2;
  for (uint32_t number = 1; number <= 3; ++number) cluster.Stop(number);
  for (uint32_t number = 1; number <= 3; ++number) cluster.Start(number);
  leader = cluster.cluster().AwaitLeader();
  ASSERT_NE(leader, 0u);
  cluster.clock().Advance(5'000'000);
  for (const bool is_enabled : {true, false}) {
    DowngradeRequest request;
    request.set_action(is_enabled ? DowngradeRequest::ENABLE : DowngradeRequest::CANCEL);
    request.set_version("5");
    etcdserverpb::DowngradeResponse response;
    ASSERT_EQ(Ask(leader, "Maintenance/Downgrade", request, &response), RpcStatus());
    etcdserverpb::StatusResponse status;
    ASSERT_TRUE(Ask(leader, "Maintenance/Status", etcdserverpb::StatusRequest(), &status).ok());
    EXPECT_EQ(status.downgradeinfo().enabled(), is_enabled);
    EXPECT_EQ(status.downgradeinfo().targetversion(), is_enabled ? "5" : "");
  }
}

TEST_F(OperatorsTest, ASnapshotNamesTheStorageVersion) {
  const auto stream = cluster.Begin(leader, "/etcdserverpb.Maintenance/Snapshot");
  stream->Write("");
  etcdserverpb::SnapshotResponse piece;
  ASSERT_TRUE(cluster.Next(*stream, &piece));
  EXPECT_EQ(piece.version(), "3.7.0");
}

TEST_F(OperatorsTest, AlarmsAreRaisedListedAndDisarmed) {
  etcdserverpb::AlarmRequest alarm;
  alarm.set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  alarm.set_memberid(2);
  alarm.set_alarm(etcdserverpb::AlarmType::NOSPACE);
  etcdserverpb::AlarmResponse response;
  EXPECT_TRUE(Ask(follower, "Maintenance/Alarm", alarm, &response).ok());
  etcdserverpb::AlarmRequest list;
  EXPECT_TRUE(Ask(leader, "Maintenance/Alarm", list, &response).ok());
  ASSERT_EQ(response.alarms_size(), 1);
  EXPECT_EQ(response.alarms(0).memberid(), 2u);
  etcdserverpb::StatusResponse status;
  EXPECT_TRUE(Ask(leader, "Maintenance/Status", etcdserverpb::StatusRequest(), &status).ok());
  ASSERT_EQ(status.errors_size(), 1);
  EXPECT_EQ(status.errors(0), "memberID:2 alarm:NOSPACE ");
  alarm.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  EXPECT_TRUE(Ask(follower, "Maintenance/Alarm", alarm, &response).ok());
  EXPECT_TRUE(Ask(leader, "Maintenance/Alarm", list, &response).ok());
  EXPECT_EQ(response.alarms_size(), 0);
}

TEST_F(OperatorsTest, HashesAreTheSameOnAllNodes) {
  for (int i = 0; i < 5000; ++i) Put("k" + std::to_string(i % 100), std::to_string(i));
  ASSERT_TRUE(cluster.cluster().AwaitAllApplied());
  etcdserverpb::HashKVRequest request;
  request.set_revision(4000);
  etcdserverpb::HashKVResponse one;
  etcdserverpb::HashKVResponse other;
  EXPECT_TRUE(Ask(leader, "Maintenance/HashKV", request, &one).ok());
  EXPECT_TRUE(Ask(follower, "Maintenance/HashKV", request, &other).ok());
  EXPECT_EQ(one.hash(), other.hash());
  EXPECT_EQ(one.hash_revision(), 4000);
  EXPECT_EQ(one.compact_revision(), -1);
  request.set_revision(4001);
  EXPECT_TRUE(Ask(follower, "Maintenance/HashKV", request, &other).ok());
  EXPECT_NE(one.hash(), other.hash());
  request.set_revision(6000);
  EXPECT_EQ(Ask(follower, "Maintenance/HashKV", request, &other).text,
            "etcdserver: mvcc: required revision is a future revision");
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(4500);
  etcdserverpb::CompactionResponse compacted;
  EXPECT_TRUE(Ask(leader, "KV/Compact", compact, &compacted).ok());
  ASSERT_TRUE(cluster.cluster().AwaitAllApplied());
  etcdserverpb::DefragmentResponse defragmented;
  EXPECT_TRUE(Ask(leader, "Maintenance/Defragment", etcdserverpb::DefragmentRequest(), &defragmented).ok());
  request.set_revision(0);
  EXPECT_TRUE(Ask(leader, "Maintenance/HashKV", request, &one).ok());
  EXPECT_TRUE(Ask(follower, "Maintenance/HashKV", request, &other).ok());
  EXPECT_EQ(one.hash(), other.hash()) << "whether what is compacted is gone already or not";
}

TEST_F(OperatorsTest, ASnapshotCanBeRestoredInEitherForm) {
  for (int i = 0; i < 2000; ++i) Put("k" + std::to_string(i), std::string(100, 'v'));
  for (const auto& [is_image, threshold_divisor] : {std::pair(false, 1), {true, 1}, {false, 1024}, {true, 1024}}) {
    cluster.options.backups_are_images = is_image;
    cluster.options.threshold_divisor = static_cast<uint64_t>(threshold_divisor);
    cluster.Stop(follower);
    cluster.Start(follower);
    const auto stream = cluster.Begin(follower, "/etcdserverpb.Maintenance/Snapshot");
    stream->Write("");
    const auto restored = Backup(*stream);
    ASSERT_NE(restored, nullptr);
    EXPECT_EQ(restored->key_count(), 2000);
    EXPECT_EQ(restored->revision(), 2001);
  }
}

TEST_F(OperatorsTest, AMemberThatIsCutOffSendsNoBackup) {
  for (int i = 0; i < 200; ++i) Put("k" + std::to_string(i), "v");
  cluster.clock().Advance(1'000'000);
  for (uint32_t number = 1; number <= 3; ++number) {
    if (number != follower) cluster.Stop(number);
  }
  const auto strict = cluster.Begin(follower, "/etcdserverpb.Maintenance/Snapshot", {.has_leader = true});
  strict->Write("");
  const auto alone = cluster.Begin(follower, "/etcdserverpb.Maintenance/Snapshot");
  alone->Write("");
  etcdserverpb::SnapshotResponse piece;
  const RpcStatus refused = cluster.Await(*alone, &piece);
  EXPECT_EQ(refused.code, RpcCode::kFailedPrecondition) << refused.text;
  EXPECT_NE(refused.text.find("--force-new-cluster"), std::string::npos) << refused.text;
  EXPECT_FALSE(cluster.Await(*strict, &piece).ok());
  EXPECT_TRUE(piece.blob().empty());
}

// What was acknowledged lies in the log of a restarted member, which has applied none of it.
TEST_F(OperatorsTest, AStateThatLacksTheLogIsNoSnapshot) {
  for (int i = 0; i < 200; ++i) Put("k" + std::to_string(i), "v");
  for (uint32_t number = 1; number <= 3; ++number) cluster.Stop(number);
  // The leader's last messages must not reach the restarted member, and tell it what is committed.
  cluster.clock().Advance(1'000'000);
  cluster.Start(follower);
  const auto alone = cluster.Begin(follower, "/etcdserverpb.Maintenance/Snapshot");
  alone->Write("");
  etcdserverpb::SnapshotResponse piece;
  const RpcStatus refused = cluster.Await(*alone, &piece);
  EXPECT_EQ(refused.code, RpcCode::kFailedPrecondition) << refused.text;
  EXPECT_NE(refused.text.find("--force-new-cluster"), std::string::npos) << refused.text;
  EXPECT_TRUE(piece.blob().empty());
  // Asked before there is a leader, a member answers once there is one, with all that was acknowledged.
  const auto early = cluster.Begin(follower, "/etcdserverpb.Maintenance/Snapshot");
  early->Write("");
  cluster.Start(leader);
  const auto restored = Backup(*early);
  ASSERT_NE(restored, nullptr);
  EXPECT_EQ(restored->key_count(), 200);
}

TEST_F(OperatorsTest, LeadershipMovesWhereItIsTold) {
  etcdserverpb::MoveLeaderRequest move;
  etcdserverpb::MoveLeaderResponse moved;
  move.set_targetid(follower);
  EXPECT_EQ(Ask(follower, "Maintenance/MoveLeader", move, &moved).text, "etcdserver: not leader");
  move.set_targetid(99);
  EXPECT_EQ(Ask(leader, "Maintenance/MoveLeader", move, &moved).text, "etcdserver: bad leader transferee");
  move.set_targetid(follower);
  EXPECT_TRUE(Ask(leader, "Maintenance/MoveLeader", move, &moved).ok());
  EXPECT_EQ(cluster.cluster().AwaitLeader(), follower);
}

TEST_F(OperatorsTest, MembersAreAddedPromotedAndRemoved) {
  EXPECT_EQ(Members(follower), "1:node1 2:node2 3:node3");
  etcdserverpb::MemberAddRequest add;
  etcdserverpb::MemberAddResponse added;
  add.set_islearner(true);
  EXPECT_EQ(Ask(follower, "Cluster/MemberAdd", add, &added).text, "etcdserver: given member URLs are invalid");
  add.add_peerurls("");
  for (const std::string port : {"65536", "02381", "2384/", "2384/path:80"}) {
    add.set_peerurls(0, "http://127.0.0.1:" + port);
    EXPECT_EQ(Ask(follower, "Cluster/MemberAdd", add, &added).text, "etcdserver: given member URLs are invalid");
  }
  add.set_peerurls(0, "http://user:password@127.0.0.1:2384");
  EXPECT_EQ(Ask(follower, "Cluster/MemberAdd", add, &added).text, "etcdserver: given member URLs are invalid");
  add.set_peerurls(0, "http://127.0.0.1:2381");
  EXPECT_EQ(Ask(follower, "Cluster/MemberAdd", add, &added).text, "etcdserver: Peer URLs already exists");
  add.set_peerurls(0, "http://127.0.0.1:2384");
  ASSERT_TRUE(Ask(follower, "Cluster/MemberAdd", add, &added).ok());
  EXPECT_EQ(added.member().id(), 4u);
  EXPECT_EQ(added.members_size(), 4);
  EXPECT_EQ(Members(leader), "1:node1 2:node2 3:node3 4:(learner)");
  add.set_peerurls(0, "http://127.0.0.1:2385");
  EXPECT_EQ(Ask(leader, "Cluster/MemberAdd", add, &added).text, "etcdserver: too many learner members in cluster");

  etcdserverpb::MemberPromoteRequest promote;
  etcdserverpb::MemberPromoteResponse promoted;
  promote.set_id(4);
  EXPECT_EQ(Ask(follower, "Cluster/MemberPromote", promote, &promoted).text,
            "etcdserver: can only promote a learner member which is in sync with leader");
  cluster.options.name = "node4";
  cluster.options.founders.clear();
  cluster.Start(4);
  cluster.clock().Advance(3'000'000);
  EXPECT_EQ(Members(4), "1:node1 2:node2 3:node3 4:node4(learner)");
  EXPECT_TRUE(Ask(follower, "Cluster/MemberPromote", promote, &promoted).ok());
  EXPECT_EQ(Members(4), "1:node1 2:node2 3:node3 4:node4");
  EXPECT_EQ(Ask(follower, "Cluster/MemberPromote", promote, &promoted).text,
            "etcdserver: can only promote a learner member");

  etcdserverpb::MemberRemoveRequest remove;
  etcdserverpb::MemberRemoveResponse removed;
  remove.set_id(77);
  EXPECT_EQ(Ask(follower, "Cluster/MemberRemove", remove, &removed).text, "etcdserver: member not found");
  remove.set_id(leader);
  EXPECT_TRUE(Ask(follower, "Cluster/MemberRemove", remove, &removed).ok()) << "the leader itself";
  cluster.Stop(leader);
  leader = cluster.cluster().AwaitLeader();
  ASSERT_NE(leader, 0u);
  EXPECT_EQ(cluster.cluster().driver(leader).state().configuration().voters.size(), 3u);
  EXPECT_EQ(removed.members_size(), 3);
  Put("a", "1");
}

TEST_F(OperatorsTest, DrawnIdsNeverShareANumber) {
  cluster.options.draws_member_ids = true;
  cluster.options.learners_max = 3;
  cluster.cluster().options.core.stalled_checks_max = 1000;
  for (uint32_t node = 1; node <= 3; ++node) {
    cluster.Stop(node);
    cluster.Start(node);
  }
  cluster.clock().Advance(5'000'000);
  leader = cluster.cluster().AwaitLeader();
  const auto add = [this](int port) {
    etcdserverpb::MemberAddRequest request = Joining("http://127.0.0.1:" + std::to_string(port));
    request.set_islearner(true);
    auto call = cluster.Begin(leader, "/etcdserverpb.Cluster/MemberAdd");
    call->Write(request.SerializeAsString());
    return call;
  };
  etcdserverpb::MemberAddResponse added;
  EXPECT_EQ(cluster.Await(*add(2381), &added).text, "etcdserver: Peer URLs already exists");
  ASSERT_TRUE(cluster.Await(*add(2384), &added).ok());
  EXPECT_EQ(kvsm::NumberOf(added.member().id()), 4U) << "a refusal takes no number";
  EXPECT_NE(added.member().id(), NewMemberId(4, 0));

  // Both additions time out before the first is committed.
  for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = node == leader ? 200 : 30'000'000;
  for (const int port : {2385, 2386}) EXPECT_EQ(cluster.Await(*add(port), &added).code, RpcCode::kUnavailable);
  for (uint32_t node = 1; node <= 3; ++node) cluster.cluster().disk(node).delay = 200;
  cluster.clock().Advance(60'000'000);
  const auto numbers = cluster.keys(leader).members().all() | std::views::keys | std::views::transform(kvsm::NumberOf);
  EXPECT_EQ(std::ranges::to<std::vector>(numbers), (std::vector<uint32_t>{1, 2, 3, 4, 5, 6}));
}

TEST(MemberIdTest, ALaterMemberHasAHigherIdWhateverIsDrawn) {
  for (const uint32_t number : {1U, 2U, 4094U}) {
    EXPECT_LT(NewMemberId(number, UINT64_MAX), NewMemberId(number + 1, 0));
    EXPECT_LT(kvsm::MemberId(number, 0), NewMemberId(number + 1, 0));
  }
  EXPECT_EQ(NodeOf(NewMemberId(UINT32_MAX, UINT64_MAX)).number, UINT32_MAX);
}

// ---- A change is decided once it is in the table: whoever leads next carries it out.

TEST_F(OperatorsTest, AnAdditionWhoseLeaderDiesHalfwayIsFinishedByTheNext) {
  const uint32_t killed = leader;
  ASSERT_NO_FATAL_FAILURE(KillBetween("MemberAdd", Joining("http://127.0.0.1:2384"),
                                      [&] { return cluster.keys(killed).members().all().contains(4); }));
  EXPECT_TRUE(AwaitConfiguration("(1 2 3 4)"));
  cluster.options.name = "node" + std::to_string(killed);
  cluster.Start(killed);
  EXPECT_EQ(Members(leader), "1:node1 2:node2 3:node3 4:");
}

TEST_F(OperatorsTest, ARemovalWhoseLeaderDiesHalfwayIsFinishedByTheNext) {
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(leader);
  const uint32_t removed = leader;
  ASSERT_NO_FATAL_FAILURE(
      KillBetween("MemberRemove", remove, [&] { return !cluster.keys(removed).members().all().contains(removed); }));
  NodeSet rest{{1, 0}, {2, 0}, {3, 0}};
  rest.erase({removed, 0});
  EXPECT_TRUE(AwaitConfiguration(ToString(rest)));
}

TEST_F(OperatorsTest, APromotionWhoseLeaderDiesHalfwayIsFinishedByTheNext) {
  etcdserverpb::MemberAddRequest add = Joining("http://127.0.0.1:2384");
  add.set_islearner(true);
  etcdserverpb::MemberAddResponse added;
  ASSERT_TRUE(Ask(follower, "Cluster/MemberAdd", add, &added).ok());
  cluster.options.name = "node4";
  cluster.options.founders.clear();
  cluster.Start(4);
  cluster.clock().Advance(3'000'000);
  EXPECT_TRUE(AwaitConfiguration("(1 2 3) learners (4)"));
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(4);
  ASSERT_NO_FATAL_FAILURE(
      KillBetween("MemberPromote", promote, [&] { return !cluster.keys(leader).members().all().at(4).islearner(); }));
  EXPECT_TRUE(AwaitConfiguration("(1 2 3 4)"));
}

TEST_F(OperatorsTest, ChangesThatComeTogetherAreMadeOneAfterTheOther) {
  std::vector<std::shared_ptr<MemoryRpc>> calls;
  for (int i = 4; i <= 6; ++i) {
    calls.push_back(cluster.Begin(leader, "/etcdserverpb.Cluster/MemberAdd"));
    calls.back()->Write(Joining("http://127.0.0.1:238" + std::to_string(i)).SerializeAsString());
  }
  // One that has not started counts as lost, and no voter is added while one is.
  std::string ends;
  for (const auto& call : calls) {
    etcdserverpb::MemberAddResponse response;
    ends += cluster.Await(*call, &response).text + "\n";
  }
  EXPECT_EQ(ends, "\netcdserver: unhealthy cluster\netcdserver: unhealthy cluster\n");
  EXPECT_EQ(ConfigurationOf(leader).voters.size(), 4u);
}

TEST_F(OperatorsTest, ASilentVoterIsNotRemovedIfTheOthersAreNoMajority) {
  // The service must stop waiting for the voters before the leader steps down.
  cluster.options.election_timeout_micros = 100'000;
  for (uint32_t node = 1; node <= 3; ++node) {
    cluster.Stop(node);
    cluster.Start(node);
  }
  cluster.clock().Advance(5'000'000);
  leader = cluster.cluster().AwaitLeader();
  follower = cluster.Other(leader);
  for (uint32_t node = 1; node <= 3; ++node) {
    if (node != leader) cluster.Stop(node);
  }
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(follower);
  etcdserverpb::MemberRemoveResponse removed;
  EXPECT_EQ(Ask(leader, "Cluster/MemberRemove", remove, &removed).text, "etcdserver: unhealthy cluster");
  cluster.Start(follower);
  cluster.clock().Advance(5'000'000);
  EXPECT_EQ(ConfigurationOf(leader).voters.size(), 3U);
}

// With four voters, one lost and one that has yet to start, nothing would be decided any more.
TEST_F(OperatorsTest, NoVoterIsAddedRightAfterOneIsLost) {
  cluster.Stop(follower);
  etcdserverpb::MemberAddResponse added;
  EXPECT_EQ(Ask(leader, "Cluster/MemberAdd", Joining("http://127.0.0.1:2384"), &added).text,
            "etcdserver: unhealthy cluster");
  etcdserverpb::MemberRemoveRequest remove;
  remove.set_id(follower);
  etcdserverpb::MemberRemoveResponse removed;
  EXPECT_TRUE(Ask(leader, "Cluster/MemberRemove", remove, &removed).ok()) << "what is lost may go";
  EXPECT_TRUE(Ask(leader, "Cluster/MemberAdd", Joining("http://127.0.0.1:2384"), &added).ok());
  Put("a", "1");
}

TEST_F(OperatorsTest, ASecondMemberThatStartsLateIsNotTakenBack) {
  etcdserverpb::MemberRemoveRequest remove;
  etcdserverpb::MemberRemoveResponse removed;
  for (const uint32_t node : {1u, 2u, 3u}) {
    if (node == leader) continue;
    remove.set_id(node);
    ASSERT_TRUE(Ask(leader, "Cluster/MemberRemove", remove, &removed).ok());
    cluster.Stop(node);
  }
  etcdserverpb::MemberAddResponse added;
  ASSERT_TRUE(Ask(leader, "Cluster/MemberAdd", Joining("http://127.0.0.1:2384"), &added).ok());
  // Leadership is lost meanwhile: of two voters one is not enough.
  cluster.clock().Advance(5'000'000);
  cluster.options.name = "node4";
  cluster.options.founders.clear();
  cluster.Start(4);
  leader = cluster.cluster().AwaitLeader();
  ASSERT_NE(leader, 0u);
  cluster.clock().Advance(3'000'000);
  EXPECT_EQ(ConfigurationOf(leader).voters.size(), 2u);
  EXPECT_TRUE(cluster.keys(4).members().all().contains(4));
  Put("a", "1");
}

}  // namespace
}  // namespace lockstep::server
