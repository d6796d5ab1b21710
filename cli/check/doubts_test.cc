// Tests that cells stay texts, that only names and maps give meanings, and that parts of a run are not judged alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/shell_word.h"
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
  EXPECT_THAT(CheckTexts({At(1, "'op':'get'"), "\n" + At(3, "'op':'put'")}, {"--join"}).text, HasSubstr("part2:2:"));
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

// Returns the option for a map file with this text.
std::vector<std::string> MapFile(const std::string& text) {
  const std::string path = testing::TempDir() + "/edited.map";
  std::ofstream(path, std::ios::binary) << text;
  return {"--map=" + path};
}

TEST(DoubtsTest, ACounterexampleHoldsUnderEveryReading) {
  // If the write of 5, which has no status, was lost, the first read is right. The last read is wrong in any case.
  const std::string put = "'op':'put','value':", ok = ",'status':'ok'", get = "'op':'get','value':4";
  const Printed common = CheckTexts({InTurn({put + "4" + ok, put + "5", get + ok, put + "6" + ok, get + ok})});
  EXPECT_EQ(common.status, 1);
  EXPECT_THAT(common.text, testing::AllOf(HasSubstr("write 6"), Not(HasSubstr("write 5"))));
  // One of the two exchanges is impossible, and only whether "4" equals 4 says which.
  const std::string cas = "'op':'cas','old':'4','new':4,'output':";
  const Printed none = CheckTexts({InTurn({put + "4", cas + "true", cas + "false", get})});
  EXPECT_EQ(none.status, 1);
  EXPECT_THAT(none.text, testing::AllOf(HasSubstr("not the same one"), Not(HasSubstr("impossible"))));
}

TEST(DoubtsTest, AMarkerOfAnAbsentKeyIsNoViolation) {
  for (const std::string marker : {"-1", "'(nil)'", "'NOT_FOUND'", "'-'"}) {
    const std::string put = "'op':'put','value':4", get = "'op':'get','value':" + marker;
    const Printed before = CheckTexts({InTurn({get, put, "'op':'get','value':4"})});
    EXPECT_EQ(before.status, 3) << before.text;
    EXPECT_THAT(before.text, HasSubstr("nil="));
    EXPECT_EQ(StatusOf({InTurn({get, put, "'op':'get','value':4"})}, {"--nil-read=value"}), 1) << marker;
    EXPECT_EQ(StatusOf({InTurn({put, get})}), 1) << marker;
  }
  EXPECT_EQ(StatusOf({InTurn({"'op':'get','value':7", "'op':'put','value':4"})}), 1);
}

TEST(DoubtsTest, ADurationMayHaveBeenRoundedDown) {
  const auto read_at = [](const char* start) {
    return absl::StrCat("op,value,start_us,duration_ms\nput,4,0,1\nput,5,3000,1\nget,4,", start, ",1\n");
  };
  EXPECT_THAT(CheckTexts({read_at("4900")}).text, HasSubstr("--duration=exact, or --duration=rounded-down"));
  EXPECT_EQ(StatusOf({read_at("4900")}), 3);
  EXPECT_EQ(StatusOf({read_at("4900")}, {"--duration=exact"}), 1);
  EXPECT_EQ(StatusOf({read_at("4900")}, {"--duration=rounded-down"}), 0);
  EXPECT_EQ(StatusOf({read_at("5100")}), 1);
}

TEST(DoubtsTest, AZeroOfATryLockIsNoToken) {
  const auto second_gets = [](const std::string& result) {
    return InTurn(
        {"'client':1,'op':'lock','result':1", "'client':2,'op':'lock','result':" + result, "'client':1,'op':'unlock'"});
  };
  EXPECT_THAT(CheckTexts({second_gets("0")}).text, HasSubstr("--map swapped=lock.result"));
  EXPECT_EQ(StatusOf({second_gets("0")}), 3);
  EXPECT_EQ(StatusOf({second_gets("0")}, {"--map=swapped=lock.result"}), 0);
  EXPECT_EQ(StatusOf({second_gets("1")}, {"--map=swapped=lock.result"}), 1);
}

TEST(MapTest, TheFirstMapHasAllQuestionsAboutCommandsAndEnds) {
  const Printed printed = CheckTexts({"start,end,cmd,reply\n1,2,SET k 4,OK\n3,-,SET k 5,(lost)\n"});
  EXPECT_EQ(printed.status, 3);
  EXPECT_THAT(printed.text, testing::AllOf(HasSubstr("op=cmd.0"), HasSubstr("  ?=(lost)\n"), HasSubstr("  ?=-\n")));
}

TEST(MapTest, ListsByClientAndCountersInQuotesAreReadAsTheirErrorsAdvise) {
  const std::pair<std::string, std::string> cases[] = {
      {"{'by':{'a':[{'op':'put','value':4,'start':1,'end':2},{'op':'get','value':@,'start':5,'end':6}],'none':[],"
       "'b':[{'op':'put','value':5,'start':3,'end':4}]},'seed':7}",
       "--map=records=by.*"},
      {InTurn({"'op':'incr','arg':'4'", "'op':'incr','arg':'1'", "'op':'get','result':'@'"}), "--value-types=merged"},
      {InTurn({"'op':'incr','arg':'4'", "'op':'incr','arg':'1'", "'op':'get','result':@"}), "--value-types=merged"}};
  for (const auto& [text, option] : cases) {
    for (const auto& [read, status] : {std::pair("5", 0), std::pair("4", 1)}) {
      const std::string file = absl::StrReplaceAll(text, {{"@", read}});
      EXPECT_THAT(CheckTexts({file}).text, HasSubstr(ShellWord(option.substr(option.find('=') + 1))));
      EXPECT_EQ(StatusOf({file}, {option}), status) << file;
    }
  }
}

TEST(MapTest, NoWordVanishesInAnOpenQuote) {
  const std::string text = InTurn({"'cmd':'put k 4 \\'NX'", "'cmd':'get k','res':4"});
  const Printed printed = CheckTexts({text}, {"--map=op=cmd.0,key=cmd.1,input=cmd.2"});
  EXPECT_EQ(printed.status, 3);
  EXPECT_THAT(printed.text, HasSubstr("unknown field \"cmd.3\""));
}

TEST(MapTest, APassSaysIfNoReadCouldFail) {
  const std::string lost = InTurn({"'tag':'a','op':'put','value':4", "'tag':'b','op':'get','value':null"});
  EXPECT_THAT(CheckTexts({lost}, {"--map=key=tag"}).text, HasSubstr("no read could have failed"));
  EXPECT_THAT(CheckTexts({Table("1", "2", "2")}).text, Not(HasSubstr("no read could have failed")));
}

TEST(MapTest, SitesThatSeeOnlyTheirOwnWritesAreNoKeys) {
  std::vector<std::string> records;
  records.reserve(40);
  for (int i = 0; i < 40; ++i)
    records.push_back(
        absl::StrCat("'db':", i % 2, ",'op':'", i % 4 < 2 ? "put" : "get", "','value':", 1 + i - (i & 2)));
  const std::string text = InTurn(records);
  EXPECT_THAT(CheckTexts({text}).text, testing::AllOf(HasSubstr("unknown field \"db\""), HasSubstr("\n?=db\n")));
  EXPECT_EQ(StatusOf({text}, {"--map=call=start,return=end,op=op,value=value"}), 3);
  EXPECT_EQ(StatusOf({text}, {"--map=ignore=db"}), 1);
  EXPECT_EQ(StatusOf({text}, {"--map=key=db"}), 0);
}

// In each case, @ is what a read returns after writes of 4 and then 5.
TEST(MapTest, DescribesTheShapesOfLogs) {
  const std::pair<std::string, const char*> cases[] = {
      {InTurn({"'op':'put','a':['k',4]", "'op':'cas','a':['k',4,5],'r':1", "'op':'get','a':['k'],'r':@"}),
       "key=a.0\ninput=put.a.1\nold=cas.a.1\nnew=cas.a.2\nswapped=cas.r\noutput=get.r\n"},
      {InTurn({"'op':{'Put':{'n':4}},'r':'Done'", "'op':{'Put':{'n':5}},'r':'Done'", "'op':'Get','r':@"}),
       "op=op\ninput=op.Put.n\noutput=r\n  ok=Done\n"},
      {InTurn({"'op':'put','t':'a/b','u':'c','value':4", "'op':'put','t':'a/b','u':'c','value':5",
               "'op':'put','t':'a','u':'b/c','value':4", "'op':'get','t':'a/b','u':'c','value':@"}),
       "key=t\nkey=u\n"},
      {"{'run':7}" +
           InTurn({"'op':'put','value':4", "'op':'kill','pid':3", "'op':'put','value':5", "'op':'get','value':@"}),
       "skip=run\nop=op\n  skip=kill\n"},
      {InTurn({"'op':'nx','value':4,'rc':0", "'op':'cas','old':4,'value':9,'rc':1", "'op':'nx','value':9,'rc':2",
               "'op':'put','value':5,'rc':0", "'op':'get','value':@,'rc':0"}),
       "cas=nx\noutcome=rc\n  ok=0\n  fail=1\n  mismatch=2\n"},
      {"{'q':1,'op':'put','value':4}{'a':1}{'q':2,'op':'put','value':5}{'a':2}{'q':3,'op':'get'}{'a':3,'value':@}",
       "pair=q\npair=a\n"},
      {"{'all':[{'a':1,'b':2,'c':'put','d':4},{'a':3,'b':4,'c':'put','d':5},{'a':5,'b':6,'c':'get','d':@}]}",
       "call=a\nreturn=b\nop=c\nvalue=d\n"},
      {"op,value,start_s,end_ms\nput,4,1,1500\nput,5,2,2500\nget,@,3,3500\n",
       "call=start_s\n  unit=s\nreturn=end_ms\n  unit=ms\n"},
      {"op,value,ts,took\nput,4,2,900\nput,5,4,900\nget,@,6,900\n", "return=ts\n  unit=s\nduration=took\n  unit=ms\n"},
      {InTurn({"'op':'put','value':4", "'op':'put','value':5,'ok':true,'error':'timeout'", "'op':'get','value':@"}),
       "ignore=error\n"},
      {InTurn({"'op':'put','value':4,'result':'kept'", "'op':'get','result':'busy'",
               "'op':'put','value':5,'result':'kept'", "'op':'put','value':6,'result':'busy'",
               "'op':'get','result':@"}),
       "output=result\n  ok=kept\n  fail=busy\n"},
      {InTurn({"'op':'get','good':false", "'op':'get','good':true,'value':'-'", "'op':'put','value':4,'good':true",
               "'op':'put','value':5,'good':true", "'op':'get','good':false", "'op':'get','good':true,'value':@"}),
       "nil=-\nsuccess=good\n  fail=false\n"},
      {"start\tend\tcmd\treply\n1\t2\tGET k\t(nil)\n3\t4\tSET k 4 NX\tOK\n5\t6\tSET k 9 NX\t(nil)\n7\t8\tSET k 5\tOK\n"
       "9\t10\tSET j 4\t(timeout)\n11\t12\tGET k\t@\n",
       "op=cmd\nop=cmd.0\nkey=cmd.1\ninput=cmd.2\nif-absent=cmd.3\noutput=reply\n  absent=(nil)\n  "
       "unknown=(timeout)\n"},
      {InTurn(
           {"'cmd':'put \\'a b\\' 4'", "'cmd':'put \\'a b\\' 5'", "'cmd':'put a 4'", "'cmd':'get \\'a b\\'','res':@"}),
       "op=cmd.0\nkey=cmd.1\ninput=cmd.2\n"},
      {"op,value,start,end\nput,4,1,2\nput,9,1,-\nput,5,3,4\nput,8,3,N/A\nget,@,5,6\n",
       "return=end\n  unknown=-\n  unknown=N/A\n"},
      {InTurn({"'op':'put','value':4,'r':'PutOk'", "'op':'put','value':5,'r':'PutOk'", "'op':'get','r':{'GetOk':@}"}),
       "outcome=r\n  ok=*Ok\noutput=r.GetOk\n"},
      // Release 0.4.0 printed this map.
      {"{'id':1,'s':'go','op':'put','value':4}{'id':1,'s':'bye'}{'id':2,'s':'go','op':'put','value':5}{'id':2,'s':'bye'"
       "}"
       "{'id':3,'s':'go','op':'get'}{'id':3,'s':'bye','value':@}",
       "invoke=go\npair=id\nphase=s\ncall=call\ninput=value\nop=op\nreturn=return\nignore=id\n"},
  };
  for (const auto& [text, map] : cases) {
    for (const auto& [read, status] : {std::pair("5", 0), std::pair("4", 1)}) {
      const std::string file = absl::StrReplaceAll(text, {{"@", read}});
      EXPECT_EQ(StatusOf({file}), 3) << file;
      const Printed printed = CheckTexts({file}, MapFile(map));
      EXPECT_EQ(printed.status, status) << file << printed.text;
      EXPECT_EQ(StatusOf({file}, MapFile(CheckTexts({file}, {MapFile(map)[0], "--print-map"}).text)), status) << file;
    }
  }
}

TEST(MapTest, ContradictionsAreNamed) {
  const std::pair<std::string, const char*> cases[] = {
      {At(1, "'op':'put','value':4,'status':'ok','error':'timeout'"), R"(line 1 has "status": "ok" beside "error")"},
      {At(1, "'op':'put','value':4,'ok':1,'timeout':true"), R"("ok": 1 beside "timeout": true)"},
      {"{:type :invoke :f :write :value 4}{:type :ok :f :write :error :timeout}", R"("type": "ok" beside "error")"},
      {At(1, "'key':'a','input':{'op':'get','key':'b'}"), "only one can have the role key"},
      {"{'op':'get','start_us':1,'end_ns':2000}", "have different units"},
      {"op,startms,endns\nget,1,2000\n", "have different units"},
  };
  for (const auto& [text, says] : cases) {
    const Printed printed = CheckTexts({text});
    EXPECT_EQ(printed.status, 3) << text;
    EXPECT_THAT(printed.text, HasSubstr(says));
  }
}

TEST(MapTest, MayOverrideOnlyDefaults) {
  const std::string zero = InTurn({"'op':'get','value':7", "'op':'put','value':4", "'op':'get','value':4"});
  EXPECT_EQ(StatusOf({zero}, MapFile("--initial=7\n")), 0);
  EXPECT_EQ(StatusOf({zero}, {MapFile("--initial=7\n")[0], "--initial=8"}), 1);
  for (const char* map : {"--html=page\n", "--ties=never\n", "--initial\n", "call=start\n  unit=days\n"})
    EXPECT_EQ(StatusOf({zero}, MapFile(map)), 2) << map;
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

TEST(MapTest, ACasThatReturnsWhatItFoundNeedsThatRole) {
  const auto run = [](const char* found, const char* last) {
    return InTurn({"'op':'cas','new':'x','result':null", absl::StrCat("'op':'cas','new':'y','result':", found),
                   absl::StrCat("'op':'get','result':", last)});
  };
  const std::vector<std::string> map = {"--map", "previous=cas.result"};
  const Printed unmapped = CheckTexts({run("'x'", "'x'")});
  EXPECT_EQ(unmapped.status, 3);
  EXPECT_THAT(unmapped.text, HasSubstr("--map previous=cas.result"));
  EXPECT_EQ(StatusOf({run("'x'", "'x'")}, map), 0);
  EXPECT_EQ(StatusOf({run("'x'", "'y'")}, map), 1);
  EXPECT_EQ(StatusOf({run("'z'", "'x'")}, map), 1);
  EXPECT_EQ(StatusOf({run("null", "'y'")}, map), 1);
}

TEST(MapTest, AConditionMakesAWriteACas) {
  for (const auto& [condition, role] : {std::pair("9", "old=when"), {"true", "if-absent=when"}}) {
    const auto run = [condition](const char* status, int last) {
      return InTurn({"'op':'put','value':1,'when':null,'status':'ok'",
                     absl::StrCat("'op':'put','value':2,'when':", condition, ",'status':'", status, "'"),
                     absl::StrCat("'op':'get','status':'ok','value':", last)});
    };
    const std::vector<std::string> map = {"--map", absl::StrCat(role, ",mismatch=unmet")};
    EXPECT_EQ(StatusOf({run("unmet", 1)}, map), 0) << role;
    EXPECT_EQ(StatusOf({run("ok", 2)}, map), 1) << role;
  }
  EXPECT_EQ(StatusOf({InTurn({"'op':'put','value':1", "'op':'put','value':2,'old':null", "'op':'get','value':2"})}), 3);
}

TEST(MapTest, SilenceAmongAcknowledgementsProvesNoSuccess) {
  for (const auto& [loud, silent] : {std::pair("'status':'ok'", "'status':null"),
                                     {"'result':'OK'", "'result':null"},
                                     {"'result':1", "'result':0"}}) {
    const std::string run = InTurn({absl::StrCat("'op':'put','value':1,", loud),
                                    absl::StrCat("'op':'put','value':2,", silent), "'op':'get','value':1"});
    EXPECT_EQ(StatusOf({run}), 3) << run;
    EXPECT_EQ(StatusOf({run}, {"--missing-flag=true"}), 1) << run;
    EXPECT_EQ(StatusOf({run}, {"--missing-flag=false"}), 0) << run;
  }
  EXPECT_EQ(StatusOf({InTurn({"'op':'put','value':1", "'op':'get','result':'error'"})}), 3);
}

TEST(MapTest, AReturnWhosePhaseIsTheOpHasTheFunctionOfItsCall) {
  const auto run = [](int value) {
    return absl::StrCat("{'m':'write','n':1,'value':5}\n{'m':'write_ok','n':1}\n{'m':'write','n':2,'value':6}\n",
                        "{'m':'denied','n':2}\n{'m':'read','n':3}\n{'m':'read_ok','n':3,'value':", value, "}\n");
  };
  const std::vector<std::string> map = {"--map", "op=m,phase=m,pair=n,invoke=read,invoke=write,ok=*_ok,fail=denied"};
  EXPECT_EQ(StatusOf({run(5)}, map), 0);
  EXPECT_EQ(StatusOf({run(6)}, map), 1);
}

TEST(MapTest, RecordsMayBeGroupedByClientButNotByKey) {
  const auto run = [](int value) {
    return absl::StrCat("{'all':[{'id':1,'ops':[", At(10, "'op':'put','value':4"), "]},{'id':2,'ops':[",
                        At(20, absl::StrCat("'op':'get','value':", value)), "]}]}");
  };
  EXPECT_EQ(StatusOf({run(4)}), 3);
  EXPECT_EQ(StatusOf({run(4)}, {"--map", "records=ops,client=id"}), 0);
  EXPECT_EQ(StatusOf({run(5)}, {"--map", "records=all.ops,ignore=id"}), 1);
  EXPECT_THAT(CheckTexts({run(5)}, {"--map", "records=ops,key=id"}).text, HasSubstr("move it into the records"));
}

TEST(MapTest, ANullInAnotherFunctionsFieldIsNoQuestion) {
  const auto run = [](const char* of_put) {
    return InTurn({absl::StrCat("'op':'put','value':4,'got':", of_put), "'op':'get','got':4"});
  };
  EXPECT_EQ(StatusOf({run("null")}, {"--map", "output=get.got"}), 0);
  EXPECT_EQ(StatusOf({run("1")}, {"--map", "output=get.got"}), 3);
}

TEST(MapTest, WhatIsNotCheckedIsSaid) {
  EXPECT_THAT(CheckTexts({InTurn({"'op':'put','value':4", "'op':'get','value':4"})}, {"--map", "outcome=rc"}).text,
              HasSubstr("for which no record has a value"));
  EXPECT_THAT(CheckTexts({InTurn({"'op':'lock'", "'op':'unlock'", "'op':'lock','status':'fail'"})}).text,
              HasSubstr("refusal of an acquire"));
}

}  // namespace
}  // namespace lockstep::cli
