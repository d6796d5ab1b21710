// Tests deferred ranges: long range reads in a transaction that are executed afterwards, while later commands are
// applied. They must return what the reference model reads during the transaction itself.
#include "kvsm/deferred_ranges.h"

#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>
#include <vector>

#include "kvsm/model/model.h"
#include "kvsm/model/tape.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm::model {
namespace {

class DeferredRangesTest : public testing::TestWithParam<EngineKind> {};

TEST_P(DeferredRangesTest, TheResponseIsThatOfTheWholeTransaction) {
  int deferred = 0;
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::vector<uint8_t> bytes(20'000);
    for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(random());
    Tape tape(bytes);
    Model model;
    const auto machine = std::make_shared<Machine>(MakeEngine(GetParam()));
    machine->work().SetSlice(2);
    const auto apply_next = [&] {
      const std::string command = tape.Command(model.revision(), model.log_millis());
      std::string reply;
      machine->Apply(command, reply);
      EXPECT_EQ(reply, model.Apply(command));
      EXPECT_TRUE(machine->EndTurn().ok());
      machine->Collect(100);
    };
    for (int i = 0; i < 40; ++i) {
      apply_next();
      const etcdserverpb::TxnRequest request = tape.Txn(model.revision(), /*depth=*/2);
      const PinnedRevision pinned(machine, machine->revision());
      const std::string expected = model.Apply(EncodeCommand(CommandKind::kTxn, 0, request.SerializeAsString()));
      std::string logged;
      machine->Apply(EncodeCommand(CommandKind::kTxn, 0, WithCounts(request, machine->work()).SerializeAsString()),
                     logged);
      const Reply reply = DecodeReply(logged).value();
      WriteResponse response(reply.body, request, machine->work(), kUnlimitedBytes);
      do {
        apply_next();
      } while (response.Step(machine, Slice(machine->work())));
      std::string actual;
      EncodeReply(reply.error, reply.revision, actual);
      response.Take().AppendTo(actual);
      ASSERT_EQ(actual, expected) << "seed " << seed << ": " << request.ShortDebugString();
      if (logged != actual) ++deferred;
    }
  }
  EXPECT_GT(deferred, 200);
}

INSTANTIATE_TEST_SUITE_P(Engines, DeferredRangesTest, testing::ValuesIn(kAllEngines), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm::model
