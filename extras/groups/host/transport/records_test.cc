// Tests that records survive encoding and decoding, that large payloads are not copied, and that damage is refused.
#include "extras/groups/host/transport/records.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "extras/groups/host/transport/testing/transport_fixture.h"

namespace lockstep::runtime {
namespace {

constexpr NodeId kSourceProcess{1, 3};
constexpr NodeId kDestProcess{2, 0};
constexpr RecordLabel kLabel{uint64_t{1} << 63, ReplicaId(kSourceProcess, 5), ReplicaId(kDestProcess, 65535), 9};

Envelope Labelled(Envelope envelope) {
  envelope.group = kLabel.group;
  envelope.message = {kLabel.source, kLabel.dest, 1, std::move(envelope.message.body)};
  return envelope;
}

Envelope Labelled(MessageBody body, std::string form = "") {
  return Labelled(Envelope{0, {{}, {}, 0, std::move(body)}, {}, std::move(form)});
}

Frame FrameOf(const OutgoingRecord& record) {
  std::string payload;
  for (const SharedBytes& part : record.payload) payload += part.view();
  return {FrameKind::kMessage, SharedBytes(record.head), SharedBytes(std::move(payload))};
}

absl::StatusOr<Envelope> DecodeFirst(const Frame& frame) {
  const auto record = TransportRecordReader(frame, kSourceProcess, kDestProcess).Next();
  if (!record.ok()) return record.status();
  return DecodeMessageRecord(*record);
}

std::vector<Envelope> SmallMessages() {
  return {Labelled(Heartbeat{7, 8}),
          Labelled(Envelope{.message = {.body = Heartbeat{7, 8}}, .allows_early_election = true}),
          Labelled(Envelope{.message = {.body = TimeoutNow{}}, .former_lease_micros = 9}),
          Labelled(HeartbeatReply{8}),
          Labelled(HeartbeatReply{8, 400'000}),
          Labelled(HeartbeatReply{8}, "form"),
          Labelled(RequestVote{2, {5, 1}, true, false}),
          Labelled(AppendEntriesReply{false, 0, 9, {4, 1}}, "form"),
          Labelled(TestEntries(4, 0, 0)),
          Labelled(TestEntries(4, 3, 10)),
          Labelled(TestChunk(10, 20, 100))};
}

TEST(RecordsTest, ReplicaIdNamesItsProcess) {
  EXPECT_EQ(ProcessOf(kLabel.source), kSourceProcess);
  EXPECT_EQ(GenerationOf(kLabel.dest), kGenerationMax);
  EXPECT_LT(ReplicaId({1, 0}, kGenerationMax), ReplicaId({1, 1}, 0));
}

TEST(RecordsTest, RecordsShareAFrame) {
  std::string heads;
  for (const Envelope& message : SmallMessages()) heads += EncodeMessageRecord(message, 9, {}).head;
  const Frame frame{FrameKind::kMessage, SharedBytes(heads), {}};
  TransportRecordReader reader(frame, kSourceProcess, kDestProcess);
  for (const Envelope& message : SmallMessages()) {
    const auto record = reader.Next();
    ASSERT_TRUE(record.ok()) << record.status();
    EXPECT_EQ(record->label.application_version, 9U);
    const auto decoded = DecodeMessageRecord(*record);
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_TRUE(*decoded == message) << ToString(message.message);
    for (const Payload& payload : decoded->payloads) {
      const char* const data = payload.bytes.data();
      EXPECT_TRUE(std::less()(data, frame.header.data()) || std::less()(frame.header.data() + heads.size(), data))
          << "a small entry keeps the whole frame in memory";
    }
  }
  EXPECT_TRUE(reader.at_end());
}

TEST(RecordsTest, HeartbeatHasTheDocumentedBytes) {
  EXPECT_EQ(absl::BytesToHexString(EncodeMessageRecord(Labelled(Heartbeat{7, 8}), 9, {}).head),
            "02"
            "0000000000000080"
            "0500"
            "ffff"
            "09000000"
            "18000000"
            "00000000"
            "0100000000000000"
            "0700000000000000"
            "0800000000000000");
}

TEST(RecordsTest, LargePayloadIsCopiedByNeitherSide) {
  const Envelope message = Labelled(TestEntries(4, 1, 1 << 20));
  const OutgoingRecord record = EncodeMessageRecord(message, 0, {});
  const std::vector<SharedBytes> parts = EncodeRecordFrame(record);
  ASSERT_EQ(parts.size(), 2U);
  EXPECT_TRUE(parts[1].data() == message.payloads[0].bytes.data());
  const Frame frame = FrameOf(record);
  const auto decoded = DecodeFirst(frame);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_TRUE(*decoded == message);
  EXPECT_TRUE(decoded->payloads[0].bytes.data() == frame.payload.data());
}

TEST(RecordsTest, PayloadIsNotInlineIfTheHeaderLimitIsSmall) {
  EXPECT_EQ(EncodeMessageRecord(Labelled(TestEntries(4, 1, 1000)), 0, {.header_bytes_max = 500}).payload_bytes, 1000U);
}

TEST(RecordsTest, DamagedPayloadsAreRefused) {
  const SharedBytes other(std::string(100'000, '!'));
  Frame entries = FrameOf(EncodeMessageRecord(Labelled(TestEntries(4, 1, 100'000)), 0, {}));
  entries.payload = other;
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeFirst(entries).status()));
  Frame note = FrameOf(EncodeNoteRecord(kLabel, Topic::kMachine, std::string(100'000, 'n'), {}));
  note.payload = other;
  const auto record = TransportRecordReader(note, kSourceProcess, kDestProcess).Next();
  ASSERT_TRUE(record.ok());
  EXPECT_TRUE(absl::IsInvalidArgument(DecodeNoteRecord(*record).status()));
}

TEST(RecordsTest, TruncatedRecordsAreRefused) {
  for (const Envelope& message : SmallMessages()) {
    const std::string head = EncodeMessageRecord(message, 0, {}).head;
    for (size_t size = 0; size < head.size(); ++size) {
      EXPECT_FALSE(DecodeFirst({FrameKind::kMessage, SharedBytes(head.substr(0, size)), {}}).ok());
    }
  }
}

TEST(RecordsTest, ChangedRecordIsRefusedOrStaysWithinItsProcesses) {
  MemoryEntropy entropy(1);
  for (const Envelope& message : SmallMessages()) {
    for (int round = 0; round < 1000; ++round) {
      std::string head = EncodeMessageRecord(message, 0, {}).head;
      const size_t at = entropy.Draw() % head.size();
      head[at] = static_cast<char>(entropy.Draw());
      const auto decoded = DecodeFirst({FrameKind::kMessage, SharedBytes(head), {}});
      if (!decoded.ok()) continue;
      EXPECT_TRUE(ValidateMessage(decoded->message).ok());
      EXPECT_EQ(ProcessOf(decoded->message.source), kSourceProcess);
      EXPECT_EQ(ProcessOf(decoded->message.dest), kDestProcess);
      EXPECT_TRUE(decoded->payloads.empty() || decoded->payloads == message.payloads);
    }
  }
}

}  // namespace
}  // namespace lockstep::runtime
