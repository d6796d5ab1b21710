// Tests which keys and revisions are recorded for each kind of response.
#include "server/etcd/history/response_summary.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "kvsm/api/kv.pb.h"

namespace lockstep::server {
namespace {

using namespace etcdserverpb;  // NOLINT(google-build-using-namespace)

const SaltedHash kHash("salt");

std::string NameOf(uint64_t key) {
  for (const char* name : {"a", "b", "c"}) {
    if (key == kHash.OfKey(name)) return name;
  }
  return "?";
}

// Formats the summary of a response as text, such as "4 changes a=4v! b=0": the store's revision, then each key with
// its mod revision. "v" means that the key has the value "v", and "!" that the request changed the key.
template <typename Request, typename Response>
std::string Summarize(traces::proto::RequestKind kind, const Request& request, Response response, int64_t revision) {
  response.mutable_header()->set_revision(revision);
  traces::proto::Told summary;
  if (!ReadAnswer(kind, request.SerializeAsString(), response.SerializeAsString(), kHash, summary)) return "nothing";
  std::string text = std::to_string(summary.revision());
  if (summary.changes()) text += summary.changes_more() ? " changes more" : " changes";
  if (summary.may_be_old()) text += " old";
  for (const auto& fact : summary.facts()) {
    text += " " + NameOf(fact.key()) + "=" + std::to_string(fact.mod_revision());
    if (fact.value() == kHash.OfValue("v")) text += "v";
    if (fact.changed()) text += "!";
  }
  return text;
}

void Add(RangeResponse& response, const std::string& key, int64_t revision) {
  auto* pair = response.add_kvs();
  pair->set_key(key);
  pair->set_value("v");
  pair->set_mod_revision(revision);
  response.set_count(response.count() + 1);
}

TEST(ResponseSummaryTest, Reads) {
  RangeRequest request;
  request.set_key("a");
  RangeResponse response;
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, response, 7), "7 a=0");
  Add(response, "a", 5);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, response, 7), "7 a=5v");
  request.set_serializable(true);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, response, 7), "7 old a=5v");
  request.set_revision(6);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, response, 7), "7 old");
  // If a range read returns no keys, the summary records nothing about any single key.
  request = {};
  request.set_key("a");
  request.set_range_end("c");
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, RangeResponse(), 7), "7");
  Add(response, "b", 6);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, response, 7), "7 a=5v b=6v");
  // If a filter has excluded the requested key, the summary does not record the key as absent.
  request.clear_range_end();
  request.set_min_mod_revision(6);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_GET, request, RangeResponse(), 7), "7");
}

TEST(ResponseSummaryTest, APutNamesThePrefixRangesThatContainItsKey) {
  PutRequest put;
  put.set_key("/pods/web1");
  PutResponse done;
  done.mutable_header()->set_revision(2);
  traces::proto::Told written;
  ASSERT_TRUE(
      ReadAnswer(traces::proto::REQUEST_KIND_PUT, put.SerializeAsString(), done.SerializeAsString(), kHash, written));
  const auto contains = [&](const std::string& key, const std::string& end) {
    RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    RangeResponse response;
    response.mutable_header()->set_revision(2);
    traces::proto::Told read;
    EXPECT_TRUE(ReadAnswer(traces::proto::REQUEST_KIND_GET, request.SerializeAsString(), response.SerializeAsString(),
                           kHash, read));
    const auto& prefixes = written.facts(0).prefixes();
    return read.ranges_size() == 1 && std::count(prefixes.begin(), prefixes.end(), read.ranges(0).range()) == 1;
  };
  EXPECT_TRUE(contains("/pods/", "/pods0"));
  EXPECT_TRUE(contains("/pods/web", "/pods/wec"));
  EXPECT_TRUE(contains(std::string(1, '\0'), std::string(1, '\0')));
  EXPECT_FALSE(contains("/pods/", "/pods/a"));
  EXPECT_FALSE(contains("/nodes/", "/nodes0"));
}

TEST(ResponseSummaryTest, PutsAndDeletions) {
  PutRequest put;
  put.set_key("a");
  put.set_value("v");
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_PUT, put, PutResponse(), 8), "8 changes a=8v!");
  put.set_ignore_value(true);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_PUT, put, PutResponse(), 8), "8 changes a=8!");
  DeleteRangeRequest request;
  request.set_key("a");
  DeleteRangeResponse response;
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_DELETE, request, response, 8), "8 a=0");
  response.set_deleted(1);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_DELETE, request, response, 9), "9 changes a=0!");
  request.set_range_end("b");
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_DELETE, request, response, 9), "9 changes more");
}

TEST(ResponseSummaryTest, AKeyThatATransactionPutsAndThenDeletesIsAbsent) {
  TxnRequest request;
  TxnResponse response;
  response.set_succeeded(true);
  for (const char* key : {"a", "b"}) {
    request.add_success()->mutable_request_put()->set_key(key);
    response.add_responses();
  }
  DeleteRangeRequest& deletion = *request.add_success()->mutable_request_delete_range();
  deletion.set_key("b");
  deletion.set_range_end(std::string(1, '\0'));
  response.add_responses()->mutable_response_delete_range()->set_deleted(1);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_TRANSACTION, request, response, 7), "7 changes more a=7! b=0!");
}

TEST(ResponseSummaryTest, Transactions) {
  TxnRequest request;
  auto* compare = request.add_compare();
  compare->set_key("a");
  compare->set_target(Compare::MOD);
  compare->set_mod_revision(5);
  compare = request.add_compare();
  compare->set_key("b");
  compare->set_target(Compare::VERSION);
  auto* put = request.add_success()->mutable_request_put();
  put->set_key("a");
  put->set_value("v");
  request.add_success()->mutable_request_range()->set_key("a");
  request.add_failure()->mutable_request_range()->set_key("a");
  TxnResponse response;
  response.set_succeeded(true);
  response.add_responses()->mutable_response_put();
  Add(*response.add_responses()->mutable_response_range(), "a", 9);
  // The transaction read its own write.
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_TRANSACTION, request, response, 9), "9 changes a=5 b=0 a=9v!");
  response = {};
  Add(*response.add_responses()->mutable_response_range(), "a", 6);
  EXPECT_EQ(Summarize(traces::proto::REQUEST_KIND_TRANSACTION, request, response, 9), "9 a=6v");
}

TEST(ResponseSummaryTest, UnparsableMessagesAreNotRecorded) {
  traces::proto::Told summary;
  EXPECT_FALSE(ReadAnswer(traces::proto::REQUEST_KIND_GET, "\xff", "", kHash, summary));
  EXPECT_FALSE(ReadAnswer(traces::proto::REQUEST_KIND_GET, "", "", kHash, summary));
}

TEST(SaltedHashTest, TheHashDependsOnTheSalt) {
  EXPECT_EQ(kHash.OfKey("a"), SaltedHash("salt").OfKey("a"));
  EXPECT_NE(kHash.OfKey("a"), SaltedHash("pepper").OfKey("a"));
  EXPECT_NE(kHash.OfKey("a"), kHash.OfKey("b"));
  EXPECT_NE(kHash.OfValue(""), 0u);
}

}  // namespace
}  // namespace lockstep::server
