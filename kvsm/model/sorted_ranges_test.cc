// Tests that sorted range reads over thousands of keys return the same results as the model, on every engine.
#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>

#include "kvsm/model/model.h"
#include "kvsm/query.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm::model {
namespace {

using etcdserverpb::RangeRequest;

class SortedRangesTest : public testing::TestWithParam<EngineKind> {
 protected:
  // Writes about 3,000 keys in random order. Many keys share a version, revision or value, so that sorting meets ties.
  SortedRangesTest() {
    std::mt19937 random(1);
    for (int txns = 0; txns < 60; ++txns) {
      etcdserverpb::TxnRequest txn;
      for (int i = 0; i < 100; ++i) {
        auto& put = *txn.add_success()->mutable_request_put();
        put.set_key("k" + std::to_string(random() % 40 * 100 + static_cast<unsigned>(i)));
        put.set_value(std::to_string(random() % 1000) + std::string(random() % 3 * 100, 'v'));
      }
      const std::string command = EncodeCommand(CommandKind::kTxn, 0, txn.SerializeAsString());
      std::string reply;
      machine->Apply(command, reply);
      EXPECT_EQ(reply, model.Apply(command));
    }
    request.set_key("k");
    request.set_range_end("l");
  }

  void ExpectAsTheModel(size_t bytes_max) {
    etcdserverpb::RangeResponse expected;
    ASSERT_EQ(model.Range(request, expected), Error::kNone);
    Query query(machine, request, Asker::Member(), /*holds=*/true, bytes_max);
    while (query.Step(Slice(machine->work()))) {
    }
    ASSERT_EQ(query.error(), Error::kNone) << request.ShortDebugString();
    std::string actual;
    query.TakeResponse().AppendTo(actual);
    EXPECT_TRUE(actual == expected.SerializeAsString()) << request.ShortDebugString();
  }

  const std::shared_ptr<Machine> machine = std::make_shared<Machine>(MakeEngine(GetParam()));
  Model model;
  RangeRequest request;
};

TEST_P(SortedRangesTest, EveryOrderAndLimit) {
  for (int target = 0; target < RangeRequest::SortTarget_ARRAYSIZE; ++target) {
    for (const auto order : {RangeRequest::ASCEND, RangeRequest::DESCEND}) {
      for (const int limit : {0, 30, 600}) {
        request.set_sort_target(static_cast<RangeRequest::SortTarget>(target));
        request.set_sort_order(order);
        request.set_limit(limit);
        request.set_keys_only(!request.keys_only());
        request.set_revision(target % 2 * 50);
        ExpectAsTheModel(kUnlimitedBytes);
      }
    }
  }
}

// The whole range holds about 300 KB, far more than the memory limit of these reads.
TEST_P(SortedRangesTest, APageNeedsMemoryOnlyForItself) {
  request.set_sort_order(RangeRequest::DESCEND);
  request.set_limit(10);
  for (int target = 0; target < RangeRequest::SortTarget_ARRAYSIZE; ++target) {
    request.set_sort_target(static_cast<RangeRequest::SortTarget>(target));
    ExpectAsTheModel(/*bytes_max=*/5000);
  }
}

TEST_P(SortedRangesTest, SortingStopsAtTheLimit) {
  request.set_sort_target(RangeRequest::VALUE);
  machine->work().SetSlice(1);
  Query query(machine, request, Asker::Member(), /*holds=*/true, /*bytes_max=*/5000);
  while (query.Step(Slice(machine->work()))) ASSERT_LE(query.bytes(), 5000U);
  EXPECT_EQ(query.error(), Error::kResponseTooLarge);
}

INSTANTIATE_TEST_SUITE_P(Engines, SortedRangesTest, testing::ValuesIn(kAllEngines), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm::model
