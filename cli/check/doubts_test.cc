// Tests that cells stay texts, that doubts are plausible, that advice is safe, and that parts of a run are not judged
// alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/check/command.h"

namespace lockstep::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

struct Printed {
  int status;
  std::string text;
};

// Checks the files part1, part2 and so on, in which ' stands for a double quote.
Printed CheckTexts(const std::vector<std::string>& texts, std::vector<std::string> arguments = {}) {
  arguments.insert(arguments.begin(), "check");
  for (size_t i = 0; i < texts.size(); ++i) {
    arguments.push_back(absl::StrCat(testing::TempDir(), "/part", i + 1));
    std::ofstream(arguments.back(), std::ios::binary) << absl::StrReplaceAll(texts[i], {{"'", "\""}});
  }
  std::vector<char*> argv;
  argv.reserve(arguments.size());
  for (std::string& argument : arguments) argv.push_back(argument.data());
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  const int status = RunCheckCommand(static_cast<int>(argv.size()), argv.data());
  return {status, testing::internal::GetCapturedStdout() + testing::internal::GetCapturedStderr()};
}

int StatusOf(const std::vector<std::string>& texts, const std::vector<std::string>& arguments = {}) {
  return CheckTexts(texts, arguments).status;
}

std::string At(int time, const std::string& fields) {
  return absl::StrCat("{'start':", time, ",'end':", time + 1, ",", fields, "}\n");
}

std::string InTurn(const std::vector<std::string>& records) {
  std::string text;
  for (size_t i = 0; i < records.size(); ++i) text += At(static_cast<int>(10 * i + 10), records[i]);
  return text;
}

TEST(PartsTest, AreJoinedOrWithheld) {
  for (const char* client : {"'client':@,", "'client':0,", ""}) {
    const auto record = [&](int time, const char* who, const char* rest) {
      return At(time, absl::StrCat(absl::StrReplaceAll(client, {{"@", who}}), rest));
    };
    const int epoch = 1'767'607'200;
    const std::string first =
        record(epoch, "1", "'op':'put','value':4") + record(epoch + 20, "1", "'op':'get','value':4");
    const std::string late = record(epoch + 30, "2", "'op':'get','value':4");
    const std::string overwrites = record(epoch + 10, "2", "'op':'put','value':5");
    for (const std::string& second : {late, overwrites}) {
      const Printed alone = CheckTexts({first, second});
      EXPECT_EQ(alone.status, 3) << alone.text;
      EXPECT_THAT(alone.text, HasSubstr("pass --join"));
    }
    EXPECT_EQ(StatusOf({first, late, "[]", ""}, {"--join"}), 0);
    EXPECT_EQ(StatusOf({first, late}, {"--no-join"}), 1);
    const Printed stale = CheckTexts({first, overwrites}, {"--join"});
    EXPECT_EQ(stale.status, 1);
    EXPECT_THAT(stale.text, testing::AllOf(HasSubstr("part2:1)"), HasSubstr("part1:2)")));
  }
  EXPECT_EQ(StatusOf({At(1, "'client':1,'op':'add','value':2"), At(3, "'client':2,'op':'read','value':2")}), 3);
  EXPECT_THAT(CheckTexts({At(1, "'op':'get'"), "\n" + At(3, "'op':7")}, {"--join"}).text, HasSubstr("part2:2:"));
}

TEST(PartsTest, IndependentHistoriesAreJudgedAlone) {
  const auto run = [](int begin, const std::string& client, const char* read) {
    return At(begin, client + "1','op':'put','value':4") + At(begin + 2, client + "2','op':'get','value':" + read);
  };
  EXPECT_EQ(StatusOf({run(1, "'client':'", "4"), run(1, "'client':'", "4")}), 0);
  EXPECT_EQ(StatusOf({run(1, "'client':'", "4"), run(2, "'client':'", "5")}), 1);
  EXPECT_EQ(StatusOf({run(1000, "'client':'a", "4"), run(9000, "'client':'b", "4")}), 0);
}

TEST(PartsTest, EventsAreOrderedByTheirTimes) {
  // Each file calls its client 0.
  const auto events = [](const char* f, int value, int begin, int end) {
    const auto time = [](int at) { return at == 0 ? "" : absl::StrCat(",'time':", at); };
    return absl::StrCat("[{'process':0,'type':'invoke','f':'", f, "','value':", value, time(begin), "},",
                        "{'process':0,'type':'ok','f':'", f, "','value':", value, time(end), "}]\n");
  };
  for (const auto& [read, write, status] : {std::tuple(events("read", 4, 2, 3), events("write", 4, 1, 9), 0),
                                            std::tuple(events("read", 4, 2, 3), events("write", 4, 5, 9), 1),
                                            std::tuple(events("read", 4, 0, 0), events("write", 4, 0, 0), 3)}) {
    EXPECT_EQ(StatusOf({read, write}, {"--join"}), status) << read << write;
    EXPECT_EQ(StatusOf({absl::StrCat("[]\n", read, "// The second log.\n", write)}), status) << read << write;
  }
}

std::string Table(const std::string& first, const std::string& second, const std::string& read) {
  return absl::StrCat("start,end,op,value\n1,2,put,", first, "\n3,4,put,", second, "\n5,6,get,", read, "\n");
}

TEST(CellsTest, DifferentCellsAreNeverSilentlyEqual) {
  for (const auto& [a, b] : {std::pair("2.5", "2.50"),
                             {"'2.5'", "'2.50'"},
                             {"7", "7.0"},
                             {"1e3", "1000"},
                             {"0", "-0"},
                             {"true", "True"},
                             {"None", ""},
                             {"nil", "null"},
                             {"x", "x "},
                             {"[1]", "[ 1]"},
                             {"[2.5]", "[2.50]"}}) {
    for (const std::string& text : {Table(a, b, a), Table(b, a, b)}) {
      EXPECT_THAT(StatusOf({text}), testing::AnyOf(1, 3)) << text;
      EXPECT_EQ(StatusOf({text}, {"--value-types=distinct"}), 1) << text;
      EXPECT_EQ(StatusOf({text}, {"--value-types=merged"}), 0) << text;
    }
    EXPECT_EQ(StatusOf({Table(a, b, b)}), 0) << a;
  }
  EXPECT_EQ(StatusOf({Table("2.5", "2.50", "2.5")}), 1);
  EXPECT_EQ(StatusOf({Table("9", "2.50", "2.5")}), 3);
  for (const char* key : {"2.50", "2.5e0"}) {
    const std::string text = absl::StrCat("start,end,op,key,value\n1,2,put,2.5,a\n3,4,put,", key, ",b\n5,6,get,2.5,");
    EXPECT_EQ(StatusOf({text + "a"}), 0);
    EXPECT_EQ(StatusOf({text + "b"}), 1);
  }
}

TEST(CellsTest, TitlesAndCommentsAreNoRows) {
  for (const char* before : {"Nightly run\n", "Run 7: three nodes,,,\n,,,\n", "Results, first, second\n\n",
                             "# start, end, op, value\n", "sep=,\r\n", "\xEF\xBB\xBF# a\nTitle\n"}) {
    EXPECT_EQ(StatusOf({before + Table("1", "2", "2") + "# The end.\n"}), 0) << before;
    EXPECT_EQ(StatusOf({before + Table("1", "2", "1")}), 1) << before;
  }
  EXPECT_EQ(StatusOf({"sep=|\n" + absl::StrReplaceAll(Table("1", "2", "1"), {{",", "|"}})}), 1);
  EXPECT_EQ(StatusOf({"key,start,end,op,value\n#1,1,2,put,4\n#1,3,4,get,5\n"}), 1);
  EXPECT_EQ(StatusOf({"7,8,get,9\n" + Table("1", "2", "2")}), 2);
  EXPECT_EQ(StatusOf({Table("1", "2", "2") + "start,end,op,value\n7,8,get,1\n"}), 1);
}

TEST(DoubtsTest, NoResponseNeverMeansNotFound) {
  for (const char* error : {"ReadTimeout", "gave up: timed out after 5 s", "ECONNRESET", "Connection closed by peer"}) {
    const std::string why = absl::StrCat(",'error':'", error, "'");
    EXPECT_EQ(StatusOf({InTurn({"'op':'put','value':4", "'op':'get'" + why, "'op':'get','value':4"})}), 0) << error;
    EXPECT_EQ(StatusOf({InTurn({"'op':'put','value':4" + why, "'op':'get','value':4"})}), 0) << error;
  }
  EXPECT_EQ(StatusOf({InTurn({"'op':'put','value':4", "'op':'get','error':'session_timeout was not found'"})}), 3);
}

TEST(DoubtsTest, NoAdviceMakesTheCheckVacuous) {
  EXPECT_EQ(StatusOf({InTurn({"'id':'a','op':'put','value':4", "'id':'b','op':'get','value':null"})}), 1);
  const std::string lost = InTurn(
      {"'tag':'a','op':'put','value':4", "'tag':'b','op':'get','value':null", "'tag':'b','op':'get','value':null"});
  const Printed doubtful = CheckTexts({lost});
  EXPECT_EQ(doubtful.status, 3);
  EXPECT_THAT(doubtful.text, testing::AllOf(HasSubstr("pass --ignore-field=tag"), Not(HasSubstr("key=tag"))));
  EXPECT_THAT(doubtful.text, Not(HasSubstr("impossible")));
  EXPECT_THAT(CheckTexts({lost}, {"--map=key=tag"}).text, HasSubstr("no read could have failed"));
  EXPECT_THAT(CheckTexts({Table("1", "2", "2")}).text, Not(HasSubstr("no read could have failed")));
}

TEST(DoubtsTest, ACounterexampleHoldsUnderEveryReading) {
  // If the write of 5 failed, the first read is right. The last read is wrong in any case.
  const std::string put = "'op':'put','value':", get = "'op':'get','rc':2,'value':";
  const Printed common =
      CheckTexts({InTurn({put + "4,'rc':2", put + "5,'rc':7", get + "4", put + "6,'rc':2", get + "4"})});
  EXPECT_EQ(common.status, 1);
  EXPECT_THAT(common.text, testing::AllOf(HasSubstr("write 6"), Not(HasSubstr("write 5"))));
  // One of the two exchanges is impossible, and only the meaning of the flag says which.
  const std::string cas = "'op':'cas','old':8,'new':5,'output':{'ok':true,'odd':";
  const Printed none = CheckTexts({InTurn({put + "4", cas + "true}", cas + "false}", "'op':'get','value':4"})});
  EXPECT_EQ(none.status, 1);
  EXPECT_THAT(none.text, testing::AllOf(HasSubstr("not the same one"), Not(HasSubstr("impossible"))));
}

TEST(DoubtsTest, RecordsThatAlternateAreNoCallsAndReturns) {
  const Printed printed =
      CheckTexts({"{'who':1,'cell':'a','op':'put','value':4,'t0':10,'t1':15}{'who':1,'cell':'b','op':'put','value':5,'"
                  "t0':20,'t1':25}"
                  "{'who':1,'cell':'a','op':'get','got':4,'t0':30,'t1':35}{'who':1,'cell':'b','op':'get','got':5,'t0':"
                  "40,'t1':45}"});
  EXPECT_THAT(printed.text, testing::AllOf(HasSubstr("4 operations"), HasSubstr("key=cell")));
}

TEST(DoubtsTest, ServersThatSeeOnlyTheirOwnWritesAreNoKeys) {
  std::vector<std::string> records;
  records.reserve(40);
  for (int i = 0; i < 40; ++i) {
    records.push_back(
        absl::StrCat("'node':", i % 2, ",'op':'", i % 4 < 2 ? "put" : "get", "','value':", 1 + i - (i & 2)));
  }
  EXPECT_EQ(StatusOf({InTurn(records)}), 3);
}

// Returns records that write to two tables, and then read both. The store keeps them apart unless it `is_confused`.
std::string TwoTables(const std::string& field, const std::string& key, bool is_confused) {
  std::vector<std::string> records;
  for (int i = 0; i < 40; ++i) {
    const bool writes = i % 4 < 2;
    const int written_by = writes ? i : is_confused ? (i - 2) | 1 : i - 2;
    records.push_back(absl::StrCat(key, "'", field, "':'t", i % 2, "','client':0,'op':'", writes ? "put" : "get",
                                   "','value':", 1 + written_by));
  }
  return InTurn(records);
}

TEST(DoubtsTest, AStoreThatConfusesTablesOrKeysDoesNotPass) {
  for (const char* field : {"table", "ns", "index", "tenant_id"}) {
    EXPECT_EQ(StatusOf({TwoTables(field, "'key':'a',", false)}), 0) << field;
    const std::string confused = TwoTables(field, "'key':'a',", true), option = absl::StrCat("scope=", field);
    const Printed printed = CheckTexts({confused});
    EXPECT_EQ(printed.status, 3) << field;
    EXPECT_THAT(printed.text, HasSubstr("pass --map " + option));
    EXPECT_EQ(StatusOf({confused}, {"--map=" + option}), 1) << field;
  }
  EXPECT_EQ(StatusOf({TwoTables("shelf", "'key':'a',", true)}), 3);
  EXPECT_EQ(StatusOf({TwoTables("shelf", "", true)}), 3);
  EXPECT_EQ(StatusOf({TwoTables("replica", "'key':'a',", true)}), 0);
  EXPECT_EQ(StatusOf({TwoTables("replica", "'key':'a',", false)}), 1);
}

TEST(DoubtsTest, ARefusalIsNoSuccess) {
  const auto run = [](const std::string& status) {
    const std::string other = ",'status':" + status;
    return InTurn({"'op':'put','value':4,'status':'ok'", "'op':'put','value':5" + other, "'op':'get'" + other,
                   "'op':'get','value':4,'status':'ok'"});
  };
  for (const char* status : {"'refused'", "'BUSY'", "429"}) EXPECT_EQ(StatusOf({run(status)}), 0) << status;
  EXPECT_THAT(CheckTexts({run("'shed'")}).text, HasSubstr("pass --map fail=shed"));
}

TEST(DoubtsTest, NoAdviceDropsAClient) {
  const Printed printed = CheckTexts(
      {absl::StrCat("{'c1':[", At(5, "'op':'get','value':4"), "],'c2':[", At(1, "'op':'put','value':4"), "]}")});
  EXPECT_EQ(printed.status, 2);
  EXPECT_THAT(printed.text, testing::AllOf(HasSubstr("--join"), Not(HasSubstr("--ignore-field"))));
}

TEST(CellsTest, AHeaderMayHaveUnitsInBrackets) {
  const std::string rows = "Start (s),Duration [ms],Op,Value\n1,500,put,4\n2,@,put,5\n3,500,get,4\n";
  EXPECT_EQ(StatusOf({absl::StrReplaceAll(rows, {{"@", "1500"}})}), 0);
  EXPECT_EQ(StatusOf({absl::StrReplaceAll(rows, {{"@", "500"}})}), 1);
}

}  // namespace
}  // namespace lockstep::cli
