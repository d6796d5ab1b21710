// These tests cover the encoding of Jute values, of ZooKeeper requests, and of the request batches in the Raft log.
#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "kvsm/znodes/batch.h"
#include "kvsm/znodes/jute.h"
#include "kvsm/znodes/model/generator.h"
#include "kvsm/znodes/request.h"

namespace lockstep::znodes {
namespace {

using namespace std::string_view_literals;

TEST(Jute, WritesBigEndianWithLengths) {
  std::string bytes;
  JuteWriter(bytes).Bool(true).Int(0x01020304).Long(-2).String("ab").Buffer(std::nullopt).Buffer("");
  EXPECT_EQ(bytes, "\1\1\2\3\4\xff\xff\xff\xff\xff\xff\xff\xfe\0\0\0\2ab\xff\xff\xff\xff\0\0\0\0"sv);
}

TEST(Jute, ReadsWhatItWrote) {
  const Stat stat{1, 2, 3, 4, 5, 6, 7, std::numeric_limits<int64_t>::min(), 9, 10, 11};
  const std::vector<std::string_view> strings = {"", "a"};
  const std::vector<Id> ids = {{"ip", "::1"}};
  const std::vector<Acl> acl = {{kPermitAll, {"world", "anyone"}}, {-1, {"", ""}}};
  std::string bytes;
  JuteWriter(bytes).Int(0).NodeStat(stat).Strings(strings).Ids(ids).Acls(acl).Buffer(std::nullopt).PatchInt(0, -7);
  JuteReader in(bytes);
  EXPECT_EQ(in.Int(), -7);
  EXPECT_EQ(in.NodeStat(), stat);
  EXPECT_EQ(in.Strings(), strings);
  EXPECT_EQ(in.Ids(), ids);
  EXPECT_EQ(in.Acls(), acl);
  EXPECT_EQ(in.Buffer(), std::nullopt);
  EXPECT_TRUE(in.ok());
  EXPECT_EQ(in.rest(), "");
}

TEST(Jute, RefusesLengthsThatTheInputCannotHold) {
  for (const int32_t length : {-2, 9, std::numeric_limits<int32_t>::max()}) {
    std::string bytes;
    JuteWriter(bytes).Int(length).Long(1);
    JuteReader buffer(bytes);
    buffer.Buffer();
    EXPECT_FALSE(buffer.ok()) << length;
    EXPECT_EQ(buffer.Int(), 0);
    JuteReader vector(bytes);
    EXPECT_TRUE(vector.Acls().empty());
    EXPECT_FALSE(vector.ok()) << length;
  }
}

void ExpectRoundTrip(const Request& request) {
  std::string body;
  EncodeRequest(request, body);
  Request decoded;
  ASSERT_EQ(DecodeRequest(request.op, body, decoded), Error::kOk);
  ASSERT_EQ(decoded, request);
  for (size_t size = 0; size < body.size(); ++size) {
    ASSERT_EQ(DecodeRequest(request.op, std::string_view(body).substr(0, size), decoded), Error::kMarshallingError);
  }
  body += "extra";
  ASSERT_EQ(DecodeRequest(request.op, body, decoded), Error::kOk);
  ASSERT_EQ(decoded, request);
}

TEST(Requests, RandomOnesRoundTripAndTheirPrefixesAreRefused) {
  model::Generator generator(1, {.odd_percent = 30});
  for (int i = 0; i < 1000 && !HasFailure(); ++i) {
    Request write = generator.NextWrite();
    for (Operation& step : write.steps) {
      if (step.mode >= static_cast<int32_t>(CreateMode::kPersistentWithTtl)) step.op = OpCode::kCreateTtl;
    }
    ExpectRoundTrip(write);
    ExpectRoundTrip(generator.NextRead());
  }
}

TEST(Requests, ThoseOfTheConnectionRoundTrip) {
  ExpectRoundTrip({{.op = OpCode::kPing}});
  ExpectRoundTrip({{.op = OpCode::kAddWatch, .path = "/a", .mode = 1}});
  ExpectRoundTrip({{.op = OpCode::kAuth, .data = "ann:secret"}, {}, {}, "digest"});
  ExpectRoundTrip({{.op = OpCode::kSetWatches}, {}, {7, {"/a"}, {}, {"/b", "/c"}}});
  ExpectRoundTrip({{.op = OpCode::kSetWatches2}, {}, {7, {}, {"/a"}, {}, {"/b"}, {"/c"}}});
  ExpectRoundTrip({{.op = OpCode::kMultiRead}, {{.op = OpCode::kGetData, .path = "/a", .watch = true}}});
}

TEST(Requests, UnknownOpcodesAndMisplacedStepsAreRefused) {
  Request decoded;
  EXPECT_EQ(DecodeRequest(static_cast<OpCode>(999), "", decoded), Error::kUnimplemented);
  for (const auto& [multi, step] : {std::pair(OpCode::kMulti, OpCode::kGetData),
                                    {OpCode::kMulti, OpCode::kSetAcl},
                                    {OpCode::kMulti, OpCode::kMulti},
                                    {OpCode::kMultiRead, OpCode::kDelete}}) {
    std::string body;
    EncodeRequest({{.op = multi}, {{.op = step, .path = "/a"}}}, body);
    EXPECT_EQ(DecodeRequest(multi, body, decoded), Error::kMarshallingError);
  }
}

// Encodes `request`, replaces the string "null" in it with Jute's null string, and decodes the result.
Error DecodeWithNull(const Request& request) {
  constexpr std::string_view kPlaceholder = "\0\0\0\4null"sv;
  std::string body;
  EncodeRequest(request, body);
  body.replace(body.find(kPlaceholder), kPlaceholder.size(), "\xff\xff\xff\xff");
  Request decoded;
  return DecodeRequest(request.op, body, decoded);
}

TEST(Requests, MissingFieldsAreRefusedAsInZooKeeper) {
  EXPECT_EQ(DecodeWithNull({{.op = OpCode::kGetData, .path = "null"}}), Error::kMarshallingError);
  EXPECT_EQ(DecodeWithNull({{.op = OpCode::kGetEphemerals, .path = "null"}}), Error::kOk);
  const Operation set{.op = OpCode::kSetData, .path = "null"};
  EXPECT_EQ(DecodeWithNull({set}), Error::kOk);
  EXPECT_EQ(DecodeWithNull({{.op = OpCode::kMulti}, {set}}), Error::kMarshallingError);
  EXPECT_EQ(DecodeWithNull({{.op = OpCode::kSetAcl, .acl = {{1, {"digest", "null"}}}}}), Error::kMarshallingError);
  EXPECT_EQ(DecodeWithNull({{.op = OpCode::kSetAcl, .acl = {{1, {"auth", "null"}}}}}), Error::kOk);
  ExpectRoundTrip({{.op = OpCode::kCreate, .path = "", .acl = {{1, {"digest", ""}}}}});

  const Operation create{.op = OpCode::kCreate, .mode = static_cast<int32_t>(CreateMode::kPersistentWithTtl)};
  ExpectRoundTrip({create});
  std::string body;
  EncodeRequest({{.op = OpCode::kMulti}, {create}}, body);
  Request decoded;
  EXPECT_EQ(DecodeRequest(OpCode::kMulti, body, decoded), Error::kMarshallingError);
}

TEST(Batches, RoundTripAndEndOnlyBetweenRecords) {
  std::string batch;
  AppendBatchHeader({.owner = -1, .sequence = 2, .lease_millis = 3, .wall_millis = 4}, batch);
  std::vector<size_t> ends = {batch.size()};
  for (const Record& record : {Record(Open{5, true, 6, {'p'}, 7}), Record(Write{8, 9, 10, "ids", OpCode::kMulti, "b"}),
                               Record(Expire{11, 12}), Record(Note{"note"})}) {
    AppendRecord(record, batch);
    ends.push_back(batch.size());
  }
  std::vector<size_t> well_formed;
  for (size_t size = 0; size <= batch.size(); ++size) {
    if (IsWellFormedBatch(std::string_view(batch).substr(0, size))) well_formed.push_back(size);
  }
  EXPECT_EQ(well_formed, ends);

  const std::string marked = WithNoSpace(batch);
  JuteReader in(marked);
  BatchHeader header = TakeBatchHeader(in).value();
  EXPECT_TRUE(std::exchange(header.no_space, false));
  std::string copy;
  AppendBatchHeader(header, copy);
  while (!in.rest().empty()) AppendRecord(TakeRecord(in).value(), copy);
  EXPECT_EQ(copy, batch);
}

}  // namespace
}  // namespace lockstep::znodes
