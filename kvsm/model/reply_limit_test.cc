// Tests the limit on the bytes in a command's reply. The limit must never change what the command does to the state,
// and only replies that exceed it may be omitted.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "kvsm/fields.h"
#include "kvsm/image.h"
#include "kvsm/model/model.h"
#include "kvsm/model/tape.h"
#include "kvsm/query.h"
#include "kvsm/testing/engines.h"

namespace lockstep::kvsm::model {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

Tape TapeOf(uint32_t seed) {
  std::mt19937 random(seed);
  std::vector<uint8_t> bytes(20'000);
  for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(random());
  return Tape(bytes);
}

std::string ImageOf(const std::shared_ptr<Machine>& machine) {
  Image image(machine);
  std::string bytes;
  for (std::string piece = image.Read(1000); !piece.empty(); piece = image.Read(1000)) bytes += piece;
  return bytes;
}

// Returns true if the range read needs sorting. The memory for sorting counts against the limit on a reply's bytes,
// so such a read may fail although its response would fit.
bool Sorts(const RangeRequest& range) {
  return range.sort_target() != RangeRequest::KEY || range.sort_order() == RangeRequest::DESCEND;
}

bool Sorts(const TxnRequest& txn) {
  const auto sorts = [](const RequestOp& op) {
    return op.has_request_txn() ? Sorts(op.request_txn()) : Sorts(op.request_range());
  };
  return std::ranges::any_of(txn.success(), sorts) || std::ranges::any_of(txn.failure(), sorts);
}

// Returns the encoded `succeeded` or `deleted` field at the start of a reply's body, or an empty view if it has
// neither.
std::string_view SummaryOf(std::string_view body) {
  std::string_view rest = body;
  Field first;
  return TakeField(rest, first) && first.value != 0 ? body.substr(0, body.size() - rest.size()) : std::string_view();
}

class ReplyLimitTest : public testing::TestWithParam<EngineKind> {};

TEST_P(ReplyLimitTest, CommandsHaveTheSameEffectUnderEveryLimit) {
  int omitted = 0;
  for (uint32_t seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    Tape tape = TapeOf(seed);
    Model model;
    const auto unlimited = std::make_shared<Machine>(MakeEngine(EngineKind::kMemory));
    const auto machine = std::make_shared<Machine>(MakeEngine(GetParam()));
    machine->work().SetSlice(1 + seed % 5);
    for (int i = 0; i < 80; ++i) {
      const TxnRequest txn = tape.Txn(model.revision(), /*depth=*/2);
      const std::string command = i % 2 == 0 ? EncodeCommand(CommandKind::kTxn, 0, txn.SerializeAsString())
                                             : tape.Command(model.revision(), model.log_millis());
      const std::string whole = model.Apply(command);
      const Reply expected = DecodeReply(whole).value();
      const size_t size = expected.body.size();
      const size_t limits[] = {0, size / 2, size - std::min<size_t>(size, 1), size};
      const size_t limit = limits[tape.Draw(4)];
      std::string bytes;
      unlimited->Apply(command, bytes);
      bytes.clear();
      machine->SetReplyLimit(limit);
      while (machine->ApplySome(command, Slice(machine->work()), bytes)) {
      }
      ASSERT_TRUE(machine->EndTurn().ok());
      const Reply reply = DecodeReply(bytes).value();
      if (reply.error != Error::kResponseOmitted) {
        ASSERT_EQ(bytes, whole);
        ASSERT_TRUE(i % 2 != 0 || size <= limit);
        continue;
      }
      ++omitted;
      ASSERT_EQ(expected.error, Error::kNone);
      ASSERT_EQ(reply.revision, expected.revision);
      ASSERT_EQ(reply.body, SummaryOf(expected.body));
      const auto decoded = DecodeCommand(command).value();
      TxnRequest logged;
      const bool sorts =
          decoded.kind == CommandKind::kTxn && logged.ParseFromString(std::string(decoded.body)) && Sorts(logged);
      ASSERT_TRUE(limit == 0 || size > limit || sorts);
    }
    ASSERT_EQ(ImageOf(machine), ImageOf(unlimited));
    ASSERT_EQ(machine->bytes(), unlimited->bytes());
  }
  EXPECT_GT(omitted, 1000);
}

TEST_P(ReplyLimitTest, AReadFailsExactlyIfItsResponseExceedsTheLimit) {
  Tape tape = TapeOf(1);
  const auto machine = std::make_shared<Machine>(MakeEngine(GetParam()));
  for (int i = 0; i < 30; ++i) {
    std::string reply;
    machine->Apply(EncodeCommand(CommandKind::kPut, 0, tape.Put().SerializeAsString()), reply);
  }
  const auto expect_exact_limit = [&](const auto& request) {
    const auto ask = [&](size_t limit, size_t& size) {
      Query query(machine, request, Asker::Member(), /*holds=*/false, limit);
      query.Step(Slice::Whole(machine->work()));
      size = query.TakeResponse().size();
      return query.error();
    };
    size_t size = 0;
    size_t ignored = 0;
    ASSERT_EQ(ask(kUnlimitedBytes, size), Error::kNone);
    ASSERT_GT(size, 50U);
    EXPECT_EQ(ask(size, ignored), Error::kNone);
    for (size_t limit = 0; limit < size; ++limit) EXPECT_EQ(ask(limit, ignored), Error::kResponseTooLarge) << limit;
  };
  RangeRequest range;
  range.set_key("a");
  range.set_range_end("z");
  expect_exact_limit(range);
  TxnRequest txn;
  for (int i = 0; i < 3; ++i) *txn.add_success()->mutable_request_range() = range;
  expect_exact_limit(txn);
}

TEST_P(ReplyLimitTest, NothingIsReadForAReplyThatNobodyAwaits) {
  Machine machine(MakeEngine(GetParam()));
  TxnRequest puts;
  TxnRequest reads;
  for (int i = 0; i < 100; ++i) {
    puts.add_success()->mutable_request_put()->set_key("k" + std::to_string(i));
    RangeRequest& range = *reads.add_success()->mutable_request_txn()->add_success()->mutable_request_range();
    range.set_key("k");
    range.set_range_end("l");
  }
  reads.add_success()->mutable_request_put()->set_key("a");
  std::string reply;
  machine.Apply(EncodeCommand(CommandKind::kTxn, 0, puts.SerializeAsString()), reply);
  machine.SetReplyLimit(0);
  const uint64_t before = machine.work().done();
  machine.Apply(EncodeCommand(CommandKind::kTxn, 0, reads.SerializeAsString()), reply);
  EXPECT_LT(machine.work().done() - before, 100U);
  EXPECT_EQ(machine.key_count(), 101);
}

INSTANTIATE_TEST_SUITE_P(Engines, ReplyLimitTest, testing::ValuesIn(kAllEngines), kEngineName);

}  // namespace
}  // namespace lockstep::kvsm::model
