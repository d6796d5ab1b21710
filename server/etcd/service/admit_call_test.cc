#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "kvsm/api/kv.pb.h"
#include "server/etcd/service/testing/service_cluster.h"

namespace lockstep::server {
namespace {

TEST(AdmitCallTest, WritesWhoseCallersHaveGoneAreNotProposed) {
  ServiceCluster cluster(3);
  cluster.StartAll();
  const uint32_t leader = cluster.cluster().AwaitLeader();
  cluster.clock().Advance(1'000'000);
  for (int i = 0; i < 2; ++i) cluster.Stop(cluster.Other(leader));
  cluster.clock().Advance(10'000'000);
  etcdserverpb::PutRequest put;
  put.set_key("key");
  for (int i = 0; i < 2000; ++i) {
    // The first field of a lock request is the name of the lock.
    const auto call = cluster.Begin(leader, i % 2 == 0 ? "/etcdserverpb.KV/Put" : "/v3lockpb.Lock/Lock");
    call->Write(put.SerializeAsString());
    call->Cancel();
  }
  cluster.StartAll();
  etcdserverpb::PutResponse response;
  ASSERT_TRUE(cluster.Call(leader, "/etcdserverpb.KV/Put", put, &response).ok());
  EXPECT_EQ(response.header().revision(), 2);
  EXPECT_TRUE(cluster.keys(leader).leases().all().empty());
}

TEST(AdmitCallTest, ACompactionDoesNotWaitBehindTheWritesOfItsConnection) {
  ServiceCluster cluster(1);
  cluster.StartAll();
  cluster.cluster().AwaitLeader();
  etcdserverpb::PutRequest put;
  put.set_key("key");
  put.set_value(std::string(1'000'000, 'v'));
  std::vector<std::shared_ptr<MemoryRpc>> puts(50);
  for (auto& call : puts) {
    call = cluster.Begin(1, "/etcdserverpb.KV/Put");
    call->Write(put.SerializeAsString());
  }
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(1);
  etcdserverpb::CompactionResponse response;
  ASSERT_EQ(cluster.Call(1, "/etcdserverpb.KV/Compact", compaction, &response).text, "");
  EXPECT_LT(response.header().revision(), 25);
}

}  // namespace
}  // namespace lockstep::server
