// Tests that `lockstep check` gives a verdict only on a history file that it understood, and that the verdict does not
// depend on the file's format.
#include "cli/check/check_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <numeric>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "nlohmann/json.hpp"
#include "spec/linearizability/format/protobuf.h"
#include "spec/linearizability/format/write.h"
#include "spec/linearizability/testing/naive_checker.h"
#include "spec/linearizability/testing/random_history.h"

namespace lockstep::cli {
namespace {

namespace lin = linearizability;
namespace format = lin::format;
using lin::ModelKind;

FileVerdict CheckPath(const std::string& path, const FileCheckOptions& options = {}) {
  std::string write_error;
  return CheckFile(path, options, &write_error);
}

FileVerdict CheckText(const std::string& text, FileCheckOptions options = {}, const std::string& model = "") {
  const std::string path = testing::TempDir() + "/history";
  std::filesystem::remove(path);
  std::ofstream(path, std::ios::binary) << text;
  if (model.empty()) return CheckPath(path, options);
  const format::Source source = format::Source::FromText("model", model);
  const auto declared = lin::declared::DeclaredModel::Parse(source);
  EXPECT_TRUE(declared.ok()) << declared.status();
  options.model = &*declared;
  return CheckPath(path, options);
}

// Replaces single quotes with double quotes, so that the JSON in these tests needs no escapes.
std::string Json(const std::string& text) { return absl::StrReplaceAll(text, {{"'", "\""}}); }
std::string Record(const std::string& input, const std::string& call, const std::string& output,
                   const std::string& rest) {
  return Json("{'Input':{" + input + "},'Call':" + call + ",'Output':" + output + "," + rest + "}\n");
}
std::string Write(const std::string& output = "{}", const std::string& rest = "'Return':2") {
  return Record("'op':'write','value':1", "1", output, rest);
}
std::string Read(const std::string& output, const std::string& rest = "'Return':4") {
  return Record("'op':'read'", "3", output, rest);
}
std::string Edn(const std::string& f, const std::string& value, const std::string& end) {
  return "{:process 0 :type :invoke :f :" + f + " :value " + value + "}\n{:process 0 :f :" + f + " :type " + end +
         "}\n";
}
std::string EtcdPut(int call, int revision, const std::string& error = "") {
  return Record(
      "'Type':'txn','Txn':{'OperationsOnSuccess':[{'Type':'put-operation','Put':{'Key':'k','Value':{'Value':'" +
          absl::StrCat(call) + "'}}}]}",
      absl::StrCat(call), absl::StrCat("{'Txn':{'Results':[{}]},'Revision':", revision, ",'Error':'", error, "'}"),
      absl::StrCat("'Return':", call + 1));
}
std::string EtcdGet(int call, int at, int value, int mod_revision, int revision) {
  return Record(absl::StrCat("'Type':'range','Range':{'Start':'k','Revision':", at, "}"), absl::StrCat(call),
                absl::StrCat("{'Range':{'KVs':[{'Key':'k','Value':{'Value':'", value, "'},'ModRevision':", mod_revision,
                             "}],'Count':1},'Revision':", revision, "}"),
                absl::StrCat("'Return':", call + 1));
}

struct Case {
  std::string text;
  int status;
  std::string says = "";
  std::string model = "";
  std::string map = "";
};

void Expect(const std::vector<Case>& cases) {
  for (const Case& c : cases) {
    FileCheckOptions options;
    EXPECT_TRUE(c.map.empty() || options.read.map.Add(c.map).ok());
    const FileVerdict verdict = CheckText(c.text, options, c.model);
    const std::string output = verdict.reason + "\n" + AsText(verdict, {});
    EXPECT_EQ(static_cast<int>(verdict.status), c.status) << c.text << output;
    EXPECT_NE(output.find(c.says), std::string::npos) << c.text << output;
  }
}

TEST(CheckFileTest, TwoReadingsThatDisagreeNameTheOptionThatDecides) {
  const std::string write = Edn("write", "1", ":ok");
  Expect({
      {write + Edn("read", "nil", ":ok :value nil"), 3, "--nil-read=value"},
      {Edn("read", "nil", ":ok :value nil") + write, 0},
      {write + Edn("cas", "[1 2]", ":fail"), 3, "--failed-cas=fact"},
      {write + Edn("cas", "[1 2]", ":fail :error :refused") + Edn("read", "nil", ":ok :value 1"), 0},
      {write + Edn("read", "nil", ":ok :value 1") + Edn("read", "nil", ":ok"), 3, "--missing-result=nil"},
      {Edn("read", "nil", ":ok :value 0") + Edn("write", "0", ":ok"), 3, "--initial=0"},
      {Edn("read", "nil", ":ok :value \"\"") + Edn("write", "\"\"", ":ok"), 3, "--initial="},
      {Edn("txn", "[[:r :x nil]]", ":ok :value [[:r :x 0]]"), 3, "--initial=0"},
      {Edn("txn", "[[:w :x 1]]", ":ok") + Edn("txn", "[[:r :x nil]]", ":ok :value [[:r :x nil]]"), 1},
      {Write("{}", "'Return':3,'ClientId':5") + Read("{'value':null}", "'Return':4,'ClientId':5"), 3,
       "--ties=client-order"},
  });
}

TEST(CheckFileTest, APassMustRestOnSomething) {
  Expect({
      {Edn("write", "1", ":info"), 3, "no operation succeeded"},
      {Edn("write", "1", ":fail"), 3, "no operation succeeded"},
      {Edn("write", "1", ":ok") + Edn("read", "nil", ":fail"), 3, "no operation returned a result"},
      {Read("{}"), 3, "no successful read has a recorded result"},
      {Write() + Read("{'value':1}"), 0, "rests on 2 successful operations and 1 result"},
      {Edn("next", "nil", ":info"), 3, "no operation succeeded", "next -> ok\n"},
  });
}

TEST(CheckFileTest, EveryFieldIsUsedOrReported) {
  for (const char* known :
       {"'unknown':false", "'Err':'OK'", "'error':null", "'error':''", "'timeout':0", "'status':'ok'"}) {
    Expect({{Write() + Read(absl::StrCat("{'value':7,", known, "}")), 1}});
  }
  const std::string exchange = "'op':'cas','old':1,'new':2";
  Expect({
      {Write("{'Err':'timeout'}") + Read("{'value':null}"), 0, "the error \"timeout\""},
      {Write() + Read("{'Err':'ErrNoKey'}"), 1},
      {Write() + Read("{'exists':false,'value':0}"), 1},
      {Write() + Read("{'got':7}"), 3, "?output=Output.got"},
      {Write() + Read("{'got':7}"), 3, "?output=Output.got", "write x -> ok\nread -> ok x\n  x == 1\n"},
      {Write() + Read("{'value':1,'shard':3}"), 0, "field \"Output.shard\" (once)", "", "ignore=shard"},
      {Write("{'rejected':true}"), 3, "rejected"},
      {Write("{}", "'done':2"), 3, "?return=done"},
      {Write("{}", "'Return':'soon'"), 3, "unknown field \"Return\""},
      {Write("{}", "'Return':0.5"), 2, "ends before it begins"},
      {Record("'op':'write','value':1,'register':'b'", "1", "{}", "'Return':2"), 3, "?=Input.register"},
      {Write() + Record(exchange, "3", "false", "'Return':4"), 1},
      {Write() + Record(exchange, "3", "{'applied':false}", "'Return':4"), 3, "applied"},
      {Write("{}", "'Return':2,'key':'a'") + Read("{'value':null}", "'Return':4,'key':'b'"), 0},
      {Edn("read", "nil", ":ok :result 7"), 3, "?output=result"},
      {Edn("read", "nil", ":ok :value nil :result 7"), 3, "?output=result"},
      {Edn("cas", "[nil 1]", ":ok :value [nil 1] :success false"), 3, "?success=success"},
      {Edn("write", "1", ":ok :shard 7"), 3, "?=shard\n  ?=7"},
      {Edn("read", "nil", ":ok :value nil :value 7"), 2, "two fields named value"},
      {"{:process :a :type :invoke :f :store :value 1}", 3, "unknown function \"store\""},
      {Edn("cas", "[nil 1]", ":ok") + "{:process :nemesis :type :info :f :kill}", 0, "event of the nemesis (once)"},
  });
}

TEST(CheckFileTest, TimesAndShapesThatAreNoViolation) {
  const auto in_key = [](const std::string& key, const std::string& step) {
    return Edn("txn", "[" + key + " [" + step + "]]", ":ok :value [" + key + " [" + step + "]]");
  };
  Expect({
      {Record("'op':'read'", "0", "{'value':1}", "'Return':1") + Write(), 0},
      {Write("{}", "'Return':3,'ClientId':0") + Read("{'value':1}", "'Return':3,'ClientId':0"), 0},
      {Write("{}", "'Return':9") + Read("{'value':1}"), 0},
      {Write("{}", "'Return':3.5") + Read("{'value':null}"), 0},
      {Write("{}", "'Return':2.9999999") + Read("{'value':null}"), 1},
      {Record("'op':'write','value':1", "'2026-01-01T00:00:01Z'", "{}", "'Return':'2026-01-01T00:00:02Z'") +
           Record("'op':'read'", "'2026-01-01T01:00:03+01:00'", "{'value':null}", "'Return':'2026-01-01T00:00:04Z'"),
       1},
      {Json("{'process':0,'type':'invoke','f':'read','time':3}{'process':0,'type':'ok','f':'read','value':1,'time':4}"
            "{'process':1,'type':'invoke','f':'write','value':1,'time':1.5}{'process':1,'type':'ok','f':'write','time':"
            "2}"),
       0},
      {Edn("range", "[\"a\" \"c\"]", ":ok :value []"), 0},
      {in_key("1", "[:w :x 1]") + in_key("2", "[:r :x nil]"), 0},
  });
}

// Returns flat records that follow each other in time.
std::string Flat(const std::vector<std::string>& records, const char* separator = "\n") {
  std::string text;
  for (size_t i = 0; i < records.size(); ++i) {
    absl::StrAppend(&text, i == 0 ? "" : separator, "{'call_ns':", 10 * i + 10, ",'return_ns':", 10 * i + 15, ",",
                    records[i], "}");
  }
  return Json(text);
}

TEST(CheckFileTest, InputThatMayMatterIsUsedOrWithholdsTheVerdict) {
  const std::string put = "'op':'put','value':1", get = "'op':'get','value':1", found = "'op':'delete','found':true";
  const std::string store =
      "state v = nil\nput x -> ok\n  v = x\nget -> ok x\n  v == x\ndelete -> ok {found}\n  found == (v != nil)\n  v = "
      "nil\n";
  const std::string events = Edn("write", "1 :cell :a", ":ok") + Edn("read", "nil :cell :a", ":ok :value 1") +
                             Edn("read", "nil :cell :b", ":ok :value 1");
  const std::string read = Edn("write", "1", ":ok") + Edn("read", "nil", ":ok :value 1");
  Expect({
      {Flat({put, get, found}), 3, "--ignore-field=delete.found"},
      {Flat({put, get + ",'found':true", found}), 0, "", store},
      {Flat({put, get, found, found}), 1, "", store},
      {Flat({get, put, found}), 1},
      {Flat({put + ",'output':7", get}), 3, "--ignore-field=put.output"},
      {Flat({put + ",'output':{'prev':null}", get}), 3, "output.prev"},
      {Flat({"'op':'incr','value':1,'output':1", get}), 3, "--ignore-field=incr.output"},
      {Flat({put + ",'type':'fail'", get + ",'type':'ok'"}), 1},
      {Flat({put + ",'http':409", get + ",'http':200"}), 3, "?=http\n  ?=200\n  ?=409"},
      {Flat({put + ",'rc':9", get + ",'rc':2"}), 3, "outcome=rc"},
      {Flat({put + ",'http':409", get + ",'http':200"}), 1, "", "", "outcome=http,ok=200,fail=409"},
      {Flat({put + ",'run':'a','id':1", get + ",'run':'a','id':2"}), 3, "unknown fields \"run\", \"id\""},
      {Flat({put + ",'id':'a'", get + ",'id':'b'", get + ",'id':'b'"}), 3, "?=id"},
      {Flat({put, get, "'op':'get','error':'key does not exist'"}), 1},
      {Flat({put, get, "'op':'get','error':'leader not found'"}), 3, "?=leader not found"},
      {Flat({put, get, "'op':'get','error':'get: context deadline exceeded'"}), 0},
      {Flat({put, get, "'op':'get','error':'gone 7'"}), 1, "", "", "absent=gone *"},
      {Flat({put, get, "'op':'get','error':'gone'"}), 3, "?=gone"},
      {Flat({put, get, "'op':'get','error':'gone'"}), 1, "", "", "absent=gone"},
      {Flat({put + ",'swapped':false", get}), 1},
      {Flat({put, get, "'op':'cas','old':1,'new':2,'output':0"}), 3, "swapped=cas.output"},
      {Flat({put, get, "'op':'get','status':'error','error':'no such key'"}), 1},
      {Flat({put, get, "'op':'get','result':'timeout'"}), 3, "output=result\n  ?=timeout"},
      {Flat({put, get}) + Read("7", "'Return':null"), 3, "read.Output"},
      {events, 3, "?=cell"},
      {events, 1, "", "", "key=cell"},
      {read + Edn("cas", "[1 2]", ":ok :swapped false"), 3, "swapped"},
      {read + Edn("cas", "[5 2]", ":ok :swapped false"), 0, "", "", "outcome=swapped"},
      {read + Edn("cas", "[5 2]", ":ok :swapped true"), 1, "", "", "outcome=swapped"},
      {read + Edn("delete", "nil", ":ok :value false"), 3, "delete.value"},
      {read + Edn("read", "nil", ":fail :error :not-found"), 3, "--missing-result=nil"},
      {read + Edn("txn", "[[:delete :x]]", ":ok :value [[:delete :x 1]]"), 3, "txn.value"},
  });
  EXPECT_EQ(CheckText(Flat({put, get, found}), {.read = {.ignored_fields = {"delete.found"}}}).status,
            CheckStatus::kHolds);
}

TEST(CheckFileTest, FieldsThatContradictTheResultAreNotDropped) {
  const std::string put = "'op':'put','value':1", get = "'op':'get','value':1", wrong = "'op':'get','value':9";
  const std::string write = Edn("write", "1", ":ok");
  Expect({
      {Flat({put, wrong + ",'result':1"}), 3, "get.value"},
      {Flat({put, get + ",'result':0"}), 3, "get.value"},
      {Flat({put, get + ",'result':'ok'"}), 0},
      {Flat({put, wrong + ",'result':'ok'"}), 1},
      {Flat({put + ",'index':0", get + ",'index':1", get + ",'index':0"}), 3, "?=index"},
      {Flat({put, get, "'op':'get','error':{}"}), 3, "?={}"},
      {Flat({put, get, put + ",'error':{}", "'op':'get','error':{}"}), 0, "", "", "unknown={}"},
      {Flat({put, get, wrong + ",'error':{}"}), 3, "unknown outcome \"{}\""},
      {Flat({put, get, wrong + ",'error':{}"}), 1, "", "", "ok={}"},
      {Flat({put, get, wrong + ",'error':{'code':0}"}), 3},
      {Flat({"'op':'get','value':null,'found':true"}), 3, "get.found"},
      {write + Edn("read", ":b", ":ok :value 1"), 3, "--ignore-field=read.value"},
      {write + Edn("read", "1", ":ok :value 1"), 0},
      {Edn("write", "[1 1]", ":ok") + Edn("read", "nil", ":ok :value [2 1]"), 1, "--independent"},
  });
}

TEST(CheckFileTest, AFailureMayMeanSeveralThings) {
  const std::string first = "'op':'put','value':4", second = "'op':'put','value':5", get = "'op':'get','value':";
  const std::string refused = Flat({first, second + ",'status':'fail','error':'no leader'", get + "5"});
  const std::string flagged = Flat({first + ",'ok':true", second + ",'ok':false", get + "5,'ok':true"});
  const std::string cas = "'op':'cas','value':[4,5],";
  Expect({
      {refused, 3, "fail=no\\ leader"},
      {refused, 1, "", "", "fail=no leader"},
      {refused, 0, "", "", "unknown=no leader"},
      {Flat({first, second + ",'status':'fail','error':'no leader'", get + "4"}), 0},
      {Flat({first, second + ",'status':'fail'", get + "5"}), 1},
      {Flat({first, second + ",'status':'failure'", get + "5"}), 3, "or --map unknown=failure"},
      {flagged, 3, "pass --map fail=false, or --map unknown=false"},
      {flagged, 1, "", "", "fail=false"},
      {flagged, 0, "", "", "unknown=false"},
      {Flat({first, cas + "'status':'fail'", get + "4"}), 3, "--failed-cas=dropped"},
      {Flat({first, cas + "'status':'fail'", get + "5"}), 1},
      {Flat({first, cas + "'status':'fail','error':'no leader'", get + "4"}), 0},
      {Flat({first, cas + "'status':'fail','error':'no leader'", get + "5"}), 3, "fail=no\\ leader"},
      {Flat({first, cas + "'ok':false", get + "4"}), 1},
  });
}

TEST(CheckFileTest, TheUnitOfADurationComesFromNamesOrTheMap) {
  // The read is stale unless it overlaps the second write.
  const auto file = [](const std::vector<std::string>& starts, const std::string& duration) {
    return Json(absl::StrCat("{'op':'put','value':4,'start':", starts[0], ",", duration, "}",
                             "{'op':'put','value':5,'start':", starts[1], ",", duration, "}",
                             "{'op':'get','value':4,'start':", starts[2], ",", duration, "}"));
  };
  const std::vector<std::string> uptime = {"80.25", "82.25", "84.25"};
  const std::vector<std::string> dates = {"'2026-01-05T10:00:00Z'", "'2026-01-05T10:00:02Z'", "'2026-01-05T10:00:04Z'"};
  Expect({
      {file(uptime, "'elapsed_ms':7"), 3, "no certain unit for \"start\";"},
      {file(uptime, "'elapsed':7"), 3, "duration=elapsed\n  ?unit="},
      {file(uptime, "'elapsed':7"), 1, "", "", "scale=0.001"},
      {file(uptime, "'elapsed':7"), 0, "", "", "scale=1"},
      {file(dates, "'elapsed_ms':3"), 1},
      {file(dates, "'elapsed':'3s'"), 0},
  });
}

TEST(CheckFileTest, ValuesAsClientsReturnThem) {
  const std::string quoted = Flat({"'op':'put','value':4", "'op':'put','value':5", "'op':'get','value':'5'"});
  const auto set = [](const std::string& members) {
    return Flat({"'op':'add','value':4", "'op':'add','value':5", "'op':'read','value':" + members});
  };
  Expect({
      {quoted, 3, "--value-types=merged"},
      {Flat({"'op':'put','value':4", "'op':'put','value':5", "'op':'get','value':'4'"}), 1},
      {set("{'4':true,'5':true}"), 0},
      {set("{'4':{},'5':{}}"), 0},
      {set("{'4':true}"), 1},
      {set("{'4':true,'5':false}"), 2, "the elements of a set"},
      {Flat({"'op':'get','value':-1", "'op':'put','value':4", "'op':'get','value':4"}), 0, "", "", "nil=-1"},
      {Flat({"'op':'put','value':4", "'op':'get','value':-1"}), 1, "", "", "nil=-1"},
  });
  EXPECT_EQ(CheckText(quoted, {.read = {.value_types_differ = false}}).status, CheckStatus::kHolds);
  EXPECT_EQ(CheckText(quoted, {.read = {.value_types_differ = true}}).status, CheckStatus::kViolated);
}

TEST(CheckFileTest, TimesAsLanguagesPrintThem) {
  for (const char* time :
       {"'2026-01-05 10:00:0@.25 +0100 CET'", "'2026-01-05 10:00:0@ +0000 UTC m=+0.5'", "'2026-01-05 10:00:0@.25 UTC'",
        "'2026/01/05 10:00:0@'", "'2026-01-05T10:00:0@+01:00[Europe/Rome]'", "{'secs':@,'nanos':7}",
        "{'secs_since_epoch':1767607200,'nanos_since_epoch':@}"}) {
    const auto record = [&](const char* rest, const char* start, const char* end) {
      return Json(absl::StrCat("{", rest, ",'start':", absl::StrReplaceAll(time, {{"@", start}}),
                               ",'end':", absl::StrReplaceAll(time, {{"@", end}}), "}"));
    };
    const std::string get = record("'op':'get','value':null", "3", "4");
    Expect({{record("'op':'put','value':4", "1", "2") + get, 1}, {record("'op':'put','value':4", "1", "5") + get, 0}});
  }
}

TEST(CheckFileTest, OrdinaryFilesNeedNoOptions) {
  // Each file writes 1 and then reads @.
  const std::string files[] = {
      "client,start,end,op,key,value\r\n1,1,2,put,a,1\r\n2,3,4,get,a,@\r\n",
      "start,end,op,value,\n1,2,put,1,\n \n3,4,get,@,\n,,,,\n",
      "process;type;f;value\n1;invoke;write;1\n1;ok;write;1\n1;invoke;read;\n1;ok;read;@\n",
      Json("{'start':'2026-01-05 10:00:00','latency_ms':5,'op':'put','value':1}"
           "{'start':'2026-01-05 10:00:00.006','latency_ms':5,'op':'get','value':@}"),
      Json("[{'Kind':false,'Value':{'Op':'put','Value':1},'Id':0},{'Kind':true,'Value':{'Value':0},'Id':0},"
           "{'Kind':false,'Value':{'Op':'get','Value':0},'Id':1},{'Kind':true,'Value':{'Value':@},'Id':1}]"),
      "op,value,start,end,ok\nput,1,1,2,1\nput,7,1,2,0\nget,@,3,4,1\n",
      "op,value,start,end,ok\nput,1,1,2,1.0\nput,7,1,2,0.0\nget,@,3,4,1.0\n",
      Json("{'dir':'send','op':'put','value':1}{'dir':'recv','key':'a'}{'dir':'send','op':'put','value':0}"
           "{'dir':'recv','key':'b'}{'dir':'send','op':'get'}{'dir':'recv','key':'a','value':@}"),
      "{:op :put :value 1 :start 1 :end 2 :status :ok} {:op :get :value @ :start 3 :end 4 :status :ok}",
      Flat({"'op':'cas','value':1,'swapped':true", "'op':'get','value':@"}),
      Json("{'dir':'send','rid':7,'at':1,'verb':'put','val':1}{'dir':'recv','rid':7,'at':2}"
           "{'dir':'send','rid':8,'at':3,'verb':'get'}{'dir':'recv','rid':8,'at':4,'val':@}"),
      Record("'op':'add','value':1", "1", "{'value':0}", "'Return':2") + Read("{'value':@}"),
  };
  for (const std::string& text : files) {
    Expect({{absl::StrReplaceAll(text, {{"@", "1"}}), 0}, {absl::StrReplaceAll(text, {{"@", "0"}}), 1}});
  }
  Expect({{"start,end,op\n1,2,get\n3,4\n", 2, ":3:1: this row has 2 values"}});
  const std::string store = testing::TempDir() + "/store";
  std::filesystem::create_directories(store + "/test/run/independent");
  for (const char* name : {"/history.edn", "/jepsen.log", "/independent/history.edn"})
    std::ofstream(store + "/test/run" + name) << "";
  for (const char* below : {"", "/test", "/test/run"})
    EXPECT_EQ(JepsenHistoriesIn(store + below), std::vector{store + "/test/run/history.edn"});
}

TEST(CheckFileTest, OnlyJepsensOwnFieldsAreIgnoredByName) {
  for (const std::string name : {"node", "host", "term", "thread", "index", "seq", "ns", "debug"}) {
    // The history writes 1 to a and 2 to b, and then reads 2 from a.
    const std::string field = ",'" + name + "':'";
    const std::string records = Flat({"'op':'put','value':1" + field + "a'", "'op':'put','value':2" + field + "b'",
                                      "'op':'get','value':2" + field + "a'"});
    Expect({{records, 3, "unknown field \"" + name},
            {records, 1, "", "", "key=" + name},
            {records, 0, "", "", "ignore=" + name}});
  }
  Expect({
      {Flat({"'op':'put','value':1,'metadata':null", "'op':'get','value':1,'metadata':null"}), 0},
      {Flat({"'op':'put','value':1,'metadata':{'cell':1}"}), 3, "?=metadata.cell"},
      {Edn("write", "1 :node :a :index 0", ":ok") + Edn("read", "nil :node :b", ":ok :value 1 :final? true"), 0},
      {Edn("write", "1 :host :a", ":ok") + Edn("read", "nil :host :b", ":ok :value 1"), 3, "?ignore=host"},
      {Json("{'client':0,'type':'invoke','op':'get','node':'/a'}"), 3, "unknown field \"node\""},
  });
}

TEST(CheckFileTest, KeysOfTwoTypesWithholdTheVerdict) {
  const std::string put = "'op':'put','value':1", get = "'op':'get','value':1";
  const std::string mixed = Flat({put + ",'key':1", get + ",'key':'1'"});
  Expect({
      {mixed, 3, "--key-types=distinct"},
      {Edn("txn", "[[:w :x 1]]", ":ok") + Edn("txn", "[[:r x]]", ":ok :value [[:r x 1]]"), 3, "--key-types"},
      {Flat({put + ",'key':1", put + ",'key':'1'", get + ",'key':'1'"}), 0},
      {Flat({put, get}), 0, "", "", "key=typo"},
      {Flat({put, get}), 2, "--map records=", "", "records=typo"},
      {Edn("write", "1", ":ok") + Edn("read", "nil", ":ok :value 1 :hit false"), 3, "does not fit", "", "found=hit"},
  });
  EXPECT_EQ(CheckText(mixed, {.read = {.key_types_differ = false}}).status, CheckStatus::kHolds);
  EXPECT_EQ(CheckText(mixed, {.read = {.key_types_differ = true}}).status, CheckStatus::kViolated);
}

constexpr char kCellModel[] = "state cell = nil\nwrite v -> ok\n  cell = v\nread -> ok v\n  v == cell\n";
std::string WriteAndRead(const std::string& written, const std::string& read) {
  return Json(Edn("write", written, ":ok") + Edn("read", "nil", ":ok :value " + read));
}

TEST(CheckFileTest, ValuesOfTwoTypesAreNotSilentlyEqual) {
  for (const auto& [a, b] : {std::pair{"true", "'true'"},
                             {"[1.5]", "['1.5']"},
                             {":a", "':a'"},
                             {"#{1 2}", "[1 2]"},
                             {"{1 2}", "#{1 2}"},
                             {"#a{:id 1}", "#b{:id 1}"},
                             {"[#a #b 1]", "[#a 1]"}}) {
    const std::string text = WriteAndRead(a, b);
    Expect({{text, 3, "--value-types=distinct"},
            {text, 1, "", kCellModel},
            {WriteAndRead(a, a) + WriteAndRead(b, b), 0},
            {WriteAndRead(a, a), 0, "", kCellModel}});
    EXPECT_EQ(CheckText(text, {.read = {.value_types_differ = false}}).status, CheckStatus::kHolds);
    EXPECT_EQ(CheckText(text, {.read = {.value_types_differ = true}}).status, CheckStatus::kViolated);
  }
  Expect({{WriteAndRead("['a b']", "['a' 'b']"), 1, "", kCellModel},
          {WriteAndRead("{1 #{2 3} 4 5}", "{4 5 1 #{3 2}}"), 0, "", kCellModel},
          {WriteAndRead("1", "1.0"), 3, "--value-types"},
          {WriteAndRead("[1 2]", "[1 2]"), 0, "--independent"}});
  EXPECT_EQ(AsText(CheckText(WriteAndRead("{1 2}", "{1 2}")), {}).find("--independent"), std::string::npos);
}

TEST(CheckFileTest, NumbersAreComparedExactlyByValue) {
  const std::pair<std::string, std::string> numbers[] = {{"1", "1.0"},
                                                         {"1.5", "1.50"},
                                                         {"-1.5", "-15e-1"},
                                                         {"150", "1.5E+2"},
                                                         {"0.015", "15e-3"},
                                                         {"0", "-0.0"},
                                                         {"1e99", "10e98"},
                                                         {"9007199254740992", "9007199254740992.0"},
                                                         {"9007199254740993", "9007199254740993.0"}};
  for (const auto& a : numbers) {
    for (const auto& b : numbers) {
      const std::string text = Flat({"'op':'write','value':" + a.first, "'op':'read','value':" + b.second});
      Expect({{text, a == b ? 0 : 1},
              {WriteAndRead(a.first, b.second), a == b ? 0 : 1, "", kCellModel},
              {Flat({"'op':'put','value':1,'key':" + a.first, "'op':'get','value':1,'key':" + b.second}),
               a == b ? 0 : 1}});
    }
  }
}

TEST(CheckFileTest, AnOperationWithoutAKeyAmongOthersWithholdsTheVerdict) {
  const std::string text = Flat({"'op':'put','value':1,'key':0", "'op':'get','value':null"});
  Expect({{text, 3, "line 2: this operation has no key"}});
  EXPECT_EQ(CheckText(text, {.read = {.missing_key = "0"}}).status, CheckStatus::kViolated);
  EXPECT_EQ(CheckText(text, {.read = {.missing_key = "1"}}).status, CheckStatus::kHolds);
}

TEST(CheckFileTest, AFailureThatSaysEmptyMayBeAResult) {
  const std::string enqueue = Edn("enqueue", "1", ":ok"), dequeue = Edn("dequeue", "nil", ":ok :value 1");
  for (const char* why : {":error :empty", ":value :exhausted", ":error [:queue-empty 7]"}) {
    const std::string empty = Edn("dequeue", "nil", absl::StrCat(":fail ", why));
    Expect({{absl::StrCat(enqueue, empty, dequeue), 3, "--missing-result=nil"},
            {absl::StrCat(enqueue, dequeue, empty), 0}});
  }
  Expect({{"0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :fail :read nil :not-found\n", 3,
           "--missing-result"}});
}

TEST(CheckFileTest, NoOperationHidesInAMessageOrAComment) {
  const auto log = [](const std::string& last) {
    return absl::StrReplaceAll("@0 :invoke :read nil\n@0 :ok :read nil\n@0 :invoke :read nil\n@" + last,
                               {{"@", "INFO jepsen.util - "}});
  };
  for (const char* last : {"0 :OK :read 2", "0 ok read 2", "\033[32m0 :ok\033[0m :read 2",
                           "{:process 0 :type :ok :f :read :value 2}", ":nemesis :info :start nil@0 :ok :read 2"}) {
    Expect({{log(last), 3, "line 4: this text is unused"}});
    EXPECT_EQ(CheckText(log(last), {.read = {.ignored_fields = {"log.text"}}}).status, CheckStatus::kHolds);
  }
  Expect({{log("{:count 2 :ok 1 :op {:process 0 :type :ok}\n :last-op {:type :ok}}"), 0},
          {log("Waiting\r@0 :ok :read 2"), 1},
          {WriteAndRead("1", "1") + "; A comment.\r" + Edn("read", "nil", ":ok :value 2"), 1}});
  EXPECT_FALSE(
      lin::declared::DeclaredModel::Parse(format::Source::FromText("model", absl::StrCat(kCellModel, "#\r  false")))
          .ok());
}

TEST(CheckFileTest, AmountsNeitherVanishNorWrap) {
  const auto read = [](const std::string& value) { return Edn("read", "nil", ":ok :value " + value); };
  const std::string bank = read("{0 2 1 5}") + Edn("transfer", "{:from 0 :to 1 :amount 2}", ":ok");
  const std::string counter = Edn("add", absl::StrCat(INT64_MAX), ":ok") + Edn("add", "1", ":ok");
  Expect({
      {bank + read("{1 7}"), 0},
      {bank + read("{0 0}"), 1},
      {bank + read("{}"), 1},
      {counter + read(absl::StrCat(INT64_MIN)), 1},
      {counter + Edn("add", "-1", ":ok") + read(absl::StrCat(INT64_MAX)), 0},
  });
}

TEST(CheckFileTest, InitialValuesFindTheirKeys) {
  const auto check = [](const std::string& key) {
    return CheckText(Edn("txn", "[[:r :x nil]]", ":ok :value [[:r :x 5]]"), {.read = {.initial_by_key = {{key, "5"}}}});
  };
  for (const char* key : {"x", ":x", "\"x\""}) EXPECT_EQ(check(key).status, CheckStatus::kHolds) << key;
  EXPECT_NE(AsText(check("y"), {}).find("which no operation names"), std::string::npos);
}

TEST(CheckFileTest, AnAmbiguousFileIsNotConverted) {
  const std::string copy = testing::TempDir() + "/ambiguous.ndjson";
  const FileVerdict verdict =
      CheckText(Edn("write", "1", ":ok") + Edn("read", "nil", ":ok :value nil"), {.copy = copy});
  EXPECT_NE(verdict.reason.find("was not written"), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists(copy));
}

TEST(CheckFileTest, ConventionsOfGoProgramsAreNoViolation) {
  const std::string put = "'op':'put','value':1", get = "'op':'get','value':1", cas = "'op':'cas','old':1,'new':2";
  Expect({
      {Flat({put, "'op':'delete'", "'op':'get','value':'','Err':'ErrNoKey'"}), 0},
      {Flat({put, get + ",'found':true", "'op':'delete'", "'op':'get','value':''"}), 0},
      {Flat({put, cas + ",'ok':true", cas}), 0, "--missing-flag=false"},
      {Flat({put, cas, cas + ",'ok':true"}), 1},
      {Flat({cas, put + ",'ok':true", get}), 3, "--missing-flag=false"},
      {Flat({put + ",'ok':true,'swapped':false,'old':0", get + ",'ok':true,'swapped':false,'old':0"}), 0},
      {Flat({put + ",'ok':false,'exists':false", get + ",'ok':false,'exists':true"}), 0},
      {Flat({put + ",'ok':false,'exists':false", get + ",'ok':true,'exists':true"}), 3, "fail=false"},
      {Flat({put + ",'status':'fail','error':'timeout'", get}), 0},
      {Write() + Read("0", "'Return':9223372036854775807") + Flat({get}), 0},
      {Write() + Read("7", "'Return':9223372036854775807") + Flat({get}), 1},
      {Write() + Read("0", "'Return':16") + Flat({get}), 3, "--last-return=timeout"},
  });
}

TEST(CheckFileTest, RefusalsProposeAMap) {
  const std::string records = Flat({"'op':'put','value':1", "'op':'get','value':1"}, ",");
  Expect({
      {Json("{'t0':1,'t1':2,'do':{'verb':'put'}}"), 3, "no field is the op"},
      {Json("{'t0':1,'t1':2,'do':{'verb':'put'}}"), 3, "?op=do.verb"},
      {Flat({"'op':1,'value':1"}), 3, "op=op\n  ?=1"},
      {Json("{'initial':5,'ops':[" + records + "]}"), 2, "--initial"},
      {Json("{'a':[" + records + "],'b':[" + records + "]}"), 2, "--join"},
  });
  for (const char* map : {"", "key", "colour=x", "ok=1,fail=1", "read=0,write=0"})
    EXPECT_FALSE(format::FieldMap().Add(map).ok());
}

TEST(CheckFileTest, CompletionsOnlyAndShortReads) {
  const std::string write = "{:process 0 :type :ok :value [[:w :x 1]]}\n";
  const std::string stale = write + "{:process 1 :type :ok :value [[:r :x nil]]}";
  Expect({
      {stale, 0, "no real-time order"},
      {write + "{:process 0 :type :ok :value [[:r :x nil]]}", 1,
       "strongest levels that hold: serializable\n  weakest levels that fail: causal"},
      {"{:type :info :value [[:w :x 1]]}{:type :ok :value [[:r :x 1]]}", 0},
      {write + Edn("txn", "[[:r :x]]", ":ok"), 2, "record all or none"},
      {"{:type :invoke :value [[:r :x] [:w :x 1]]}{:type :ok :value [[:r :x nil] [:w :x 1]]}", 0},
      {Edn("txn", "[[:w :x 1] [:r :x] [:r :y]]", ":ok :value [[:w :x 1] [:r :x] [:r :y nil]]"), 3, "--missing-result"},
  });
  EXPECT_EQ(CheckText(stale, {.consistency = lin::transactions::Consistency::kStrictSerializable}).status,
            CheckStatus::kUnknown);
}

TEST(CheckFileTest, Drains) {
  const std::string three = Edn("enqueue", "1", ":ok") + Edn("enqueue", "2", ":ok") + Edn("enqueue", "3", ":ok");
  const auto both = [&](const std::string& first, const std::string& second) {
    return three + "{:process 1 :type :invoke :f :drain}" + Edn("drain", "nil", ":ok :value " + first) +
           "{:process 1 :type :ok :f :drain :value " + second + "}";
  };
  Expect({
      {three + Edn("drain", "nil", ":ok :value [1 2 3]"), 0},
      {three + Edn("drain", "nil", ":ok :value #{3 2 1}"), 0},
      {three + Edn("drain", "nil", ":ok :value [1 3 2]"), 1},
      {three + Edn("drain", "nil", ":ok :value [1 2]"), 1},
      {three + Edn("drain", "nil", ":ok :value :done"), 2},
      {three + Edn("drain", "nil", ":fail") + Edn("dequeue", "nil", ":ok :value 3"), 3, "a drain did not succeed"},
      {both("[1 3]", "[2]"), 0},
      {both("[2]", "[1 3]"), 3, "--drain=unordered"},
      {both("[1]", "[3]"), 1},
  });
}

TEST(CheckFileTest, OutputHasNoControlCharactersOfTheFile) {
  const FileVerdict verdict = CheckText(Flat({"'client':'\\u001b[2J\\r','key':'\\u009b\\u007f','op':'get','value':1"}));
  ASSERT_EQ(verdict.status, CheckStatus::kViolated);
  EXPECT_EQ((AsText(verdict, {}) + AsJson(verdict)).find_first_of("\033\r\x9b\x7f"), std::string::npos);
  EXPECT_EQ(nlohmann::json::parse(AsJson(verdict))["explanation"], verdict.explanation);
}

TEST(CheckFileTest, AFileCannotAddOrReorderLinesOfTheOutput) {
  for (const std::string& text :
       {Flat({"'client':@,'key':@,'op':'get','value':@"}), Flat({"'op':@"}), Flat({"'op':'put','value':1,@:true"}),
        Json("{@:1}"), Edn("txn", "[[:r @]]", ":ok :value [[:r @ @]]")}) {
    const FileVerdict verdict = CheckText(absl::StrReplaceAll(text, {{"@", R"("a\nb\u202e\udb40\udc41")"}}));
    EXPECT_NE(AsText(verdict, {}).find(R"(a\nb\u202e\udb40\udc41)"), std::string::npos) << AsText(verdict, {});
    EXPECT_EQ(AsText(verdict, {}).find("a\n"), std::string::npos) << AsText(verdict, {});
  }
}

TEST(CheckFileTest, JepsensLogsMayHoldFreeText) {
  const std::string info = "2026-01-05 10:00:00,000{GMT}\tINFO\t[main] ";
  std::string banner = info + "jepsen.core: Running test:\n";
  for (int i = 0; i < 2000; ++i) banner += " :option 1\n";
  const std::string read = info + "jepsen.print: 0\t:invoke\t:read\tnil\n" + info + "jepsen.util: 0\t:ok\t:read\t4\n";
  Expect({
      {banner + read + info + "jepsen.util: :nemesis\t:info\t:kill\t{n1 #object[a\nb]}\n", 1, "(2002 times)"},
      {banner + read + info + "other.logger: 0\t:ok\t:read\t4\n", 2},
      {"0\t:invoke\t:write\t3\n0\t:info\t:write\t3\tno answer: \"x {\n\tat "
       "a.b(c)\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t3\n",
       0},
      {"0 :invoke :write two words\n", 2},
  });
}

TEST(CheckFileTest, EtcdReports) {
  const std::string puts = EtcdPut(10, 2) + EtcdPut(20, 3);
  Expect({
      {puts + EtcdGet(30, 0, 20, 3, 3), 0},
      {puts + EtcdGet(30, 0, 10, 2, 2), 1, "history:3"},
      {puts + EtcdGet(30, 0, 20, 2, 3), 1},
      {puts + EtcdGet(30, 2, 10, 2, 3), 0},
      {puts + EtcdGet(30, 2, 20, 3, 3), 1},
      {puts + EtcdPut(5, 0, "timeout") + EtcdGet(30, 0, 5, 4, 4), 0},
      {puts + EtcdGet(30, 0, 20, 3, -1), 2, "a Revision of at least 1"},
      {EtcdPut(10, 0), 2, "a Revision of at least 1"},
      {EtcdPut(20, 3), 3, "name the report's directory"},
      {Record("'Type':'range','Range':{'Start':'k','CountOnly':true}", "1", "{}", "'Return':2"), 2, "CountOnly"},
  });
  const std::string report = testing::TempDir() + "/report";
  for (const int client : {2, 3}) {
    std::filesystem::create_directories(absl::StrCat(report, "/client-", client));
    std::ofstream(absl::StrCat(report, "/client-", client, "/operations.json")) << EtcdPut(10 * client, client);
  }
  EXPECT_EQ(CheckPath(EtcdReportOf(report + "/client-3/operations.json").value()).basis.succeeded, 2u);
  EXPECT_EQ(CheckPath(report).status, CheckStatus::kHolds);
}

TEST(CheckFileTest, DeclaredModelsUseTheReadingOptions) {
  const std::string cell = "state v = nil\nwrite x -> ok\n  v = x\nread -> ok x\n  v == x\n";
  const std::string back =
      Edn("read", "nil :time 30", ":ok :value 1 :time 40") + "{:process 1 :type :invoke :f :write :value 1 :time 10}";
  EXPECT_EQ(CheckText(back, {.read = {.order = format::EventOrder::kTime}}, cell).status, CheckStatus::kHolds);
  EXPECT_EQ(CheckText(back, {.read = {.order = format::EventOrder::kFile}}, cell).status, CheckStatus::kViolated);
  const std::string pairs =
      Edn("write", "[:a 1]", ":ok :value [:a 1]") + Edn("read", "[:b nil]", ":ok :value [:b nil]");
  EXPECT_EQ(CheckText(pairs, {.read = {.independent = true}}, cell).status, CheckStatus::kHolds);
  Expect({{pairs, 0, "values are pairs", cell},
          {Edn("add", "1", ":ok"), 2, "model:3:3", "state n = nil\nadd x -> ok\n  n += x\n"}});
}

// Splits a line of NDJSON that WriteNdjson wrote into the texts of its fields.
std::map<std::string, std::string> FieldsOf(const std::string& line) {
  std::map<std::string, std::string> fields;
  const nlohmann::json event = nlohmann::json::parse(line);
  for (const auto& item : event.items()) fields[item.key()] = item.value().dump();
  return fields;
}

// Returns the history in every format that can express it.
std::vector<std::string> Spellings(const format::HistoryFile& file) {
  const std::string ndjson = WriteNdjson(file);
  std::string array, text, log, old_log, intervals;
  std::map<std::string, std::string> open;  // Maps each process to the beginning of its unfinished record.
  bool has_guards = false;
  int time = 0;
  std::istringstream lines(ndjson.substr(ndjson.find('\n') + 1));
  for (std::string line; std::getline(lines, line); ++time) {
    std::map<std::string, std::string> field = FieldsOf(line);
    has_guards = has_guards || field.contains("guards") || field.contains("branch") || field.contains("else");
    array += (array.empty() ? "[" : ",") + line;
    const std::string value = field.contains("value") ? field["value"] : "null";
    const std::string pair = "[" + (field.contains("key") ? field["key"] : "\"\"") + " " + value + "]";
    const std::string columns =
        absl::StrReplaceAll(field["process"] + "\t:" + field["type"] + "\t:" + field["f"], {{"\"", ""}}) + "\t" +
        absl::StrReplaceAll(pair, {{"null", "nil"}, {"\"0\":", "0 "}, {"\"1\":", "1 "}, {"\":", "\" "}}) + "\n";
    text += columns;
    log += "2026-01-05 10:00:00,000{GMT}\tINFO\t[worker] jepsen.util: " + columns;
    old_log += "INFO  jepsen.util - " + columns;
    if (field["type"] == "\"invoke\"") {
      open[field["process"]] =
          absl::StrCat("{\"ClientId\":", field["process"], ",\"Call\":", time, ",\"Input\":{\"op\":", field["f"],
                       ",\"key\":", field.contains("key") ? field["key"] : "null", ",\"value\":", value, "}");
    } else {
      intervals = absl::StrCat(open.extract(field["process"]).mapped(), ",\"Return\":", time,
                               ",\"Output\":{\"status\":", field["type"],
                               ",\"value\":", field["f"] == "\"add\"" ? "null" : value, "}}\n", intervals);
    }
  }
  for (const auto& [process, record] : open) intervals += record + "}\n";
  std::vector<std::string> spellings = {WriteEdn(file), ndjson, WriteProtobuf(file), array + "]"};
  if (!has_guards) spellings.insert(spellings.end(), {intervals, text, log, old_log});
  return spellings;
}

// Gives each client a new process id after every operation of unknown outcome, as Jepsen's formats require.
lin::History WithFreshProcesses(const lin::History& history) {
  std::vector<lin::OperationId> ids(history.size());
  std::iota(ids.begin(), ids.end(), 0u);
  std::map<uint32_t, uint32_t> generations;
  return history.Restrict(ids, [&](lin::OperationId, lin::Operation& op) {
    uint32_t& generation = generations[op.process];
    op.process += 100 * generation;
    if (op.outcome == lin::Outcome::kUnknown) ++generation;
  });
}

// Converts a counter history into a bank history with the same verdict. The counter becomes the balance of account
// 1, and each addition becomes a transfer from account 0.
lin::History AsBank(lin::History counter) {
  lin::ValuePool& values = counter.mutable_values();
  std::vector<lin::Operation> edited(counter.operations().begin(), counter.operations().end());
  std::vector<lin::OperationId> ids;
  for (lin::Operation& op : edited) {
    ids.push_back(static_cast<lin::OperationId>(ids.size()));
    if (op.kind == lin::OperationKind::kAdd) {
      op.kind = lin::OperationKind::kTransfer;
      op.argument = values.List(std::vector{values.Integer(0), values.Integer(1), op.argument});
    } else if (op.result != lin::kUnknownValue) {
      const lin::Value rest = values.Integer(1'000'000 - values.AsInteger(op.result));
      op.result = values.List(std::vector{values.Integer(0), rest, values.Integer(1), op.result});
    }
  }
  return counter.Restrict(ids, [&](lin::OperationId id, lin::Operation& op) { op = edited[id]; });
}

TEST(CheckFileTest, EveryModelInEveryFormatAgreesWithBruteForce) {
  // These texts define some built-in models again as user-defined models. The queue is a ring buffer, and its dequeue
  // has two rules.
  const std::map<ModelKind, std::string> declared = {
      {ModelKind::kRegister,
       "state v = nil\nwrite x -> ok\n  v = x\nread -> ok x\n  v == x\ncas [a b] -> ok\n  v == a\n  v = b\ncas [a b] "
       "-> fail\n  v != a\n"},
      {ModelKind::kMutex,
       "state held[k] = false\nacquire -> ok\n  not held[key]\n  held[key] = true\nrelease -> ok\n  held[key]\n  "
       "held[key] = false\n"},
      {ModelKind::kCounter, "state n = 0\nadd x -> ok\n  n += x\nread -> ok x\n  x == n\n"},
      {ModelKind::kQueue,
       "state cell[i] = nil, head = 0, tail = 0\nenqueue x -> ok\n  cell[tail] = x\n  tail += 1\n"
       "dequeue -> ok nil\n  head == tail\ndequeue -> ok x\n  head < tail and x == cell[head]\n  head += 1\n"},
  };
  for (const ModelKind model :
       {ModelKind::kRegister, ModelKind::kKeyValue, ModelKind::kListAppend, ModelKind::kMutex, ModelKind::kLease,
        ModelKind::kSet, ModelKind::kQueue, ModelKind::kCounter, ModelKind::kBank}) {
    std::map<bool, int> verdicts;
    for (uint32_t seed = 0; seed < 60; ++seed) {
      const lin::HistoryShape shape{.model = model == ModelKind::kBank ? ModelKind::kCounter : model,
                                    .operations = 7,
                                    .keys = model == ModelKind::kBank ? 1 : 1 + seed % 2,
                                    .values = seed / 2 % 2 * 3,
                                    .cas_percent = 20,
                                    .transactions_percent = 30,
                                    .unknown_percent = 20,
                                    .lies_percent = 20};
      format::HistoryFile file{.history = MakeHistory(shape, lin::FromSeed(seed)).history};
      file.history = WithFreshProcesses(file.history);
      file.semantics = {.model = model, .failed_cas = lin::Semantics::FailedCompareAndSet::kFact};
      FileCheckOptions options{
          .read = {.model = model, .nil_read = file.semantics.nil_read, .failed_cas = file.semantics.failed_cas}};
      if (model == ModelKind::kRegister || model == ModelKind::kKeyValue) options.read.initial = "nil";
      lin::Semantics oracle = file.semantics;
      oracle.model = shape.model;
      const bool holds = NaivelyLinearizable(file.history, oracle);
      if (model == ModelKind::kBank) {
        file.history = AsBank(std::move(file.history));
        options.read.initial = "[0 1000000 1 0]";
      }
      ++verdicts[holds];
      const bool is_vacuous = !WhyVacuous(lin::report::BasisOf(file.history, file.semantics)).empty();
      const CheckStatus expected = !holds       ? CheckStatus::kViolated
                                   : is_vacuous ? CheckStatus::kUnknown
                                                : CheckStatus::kHolds;
      const std::vector<std::string> spellings = Spellings(file);
      for (size_t i = 0; i < spellings.size(); ++i) {
        options.read.independent = i >= 5;  // Jepsen's text has no column for the key.
        const FileVerdict verdict = CheckText(spellings[i], options);
        ASSERT_EQ(verdict.status, expected) << Name(model) << " " << seed << "\n" << spellings[i] << verdict.reason;
        if (!declared.contains(model)) continue;
        const FileVerdict own = CheckText(spellings[i], {.read = {.independent = i >= 5}}, declared.at(model));
        ASSERT_EQ(own.status, expected) << "declared " << Name(model) << " " << seed << "\n"
                                        << spellings[i] << own.reason;
      }
    }
    EXPECT_GT(verdicts[true], 5) << Name(model);
    EXPECT_GT(verdicts[false], 5) << Name(model);
  }
}

// The property: if each write is read, then changing any one result or any one write's outcome ends the pass.
TEST(CheckFileTest, EveryFormatNoticesOneChangedResultOrOutcome) {
  struct Shape {
    std::string record, map = "", head = "";
  };
  const Shape shapes[] = {
      {"{'client_id':0,'op':'$F','key':'$K','value':$V,'call_ns':$B,'return_ns':$E,'ok':$Y}"},
      {"{'input':{'kind':'$F','k':'$K','val':$I},'output':{'val':$O},'startTime':$B,'endTime':$E,'type':'$S'}"},
      {"{'op':{'type':'$F','key':'$K','value':$I},'result':$O,'invoked_at':$B,'completed_at':$E,'outcome':'$S'}"},
      {"{'operation':{'kind':'$F','key':'$K','input':$I,'output':$O,'call':$B,'ret':$E,'success':$Y}}"},
      {"{'op':'$F','key':'$K','value':$V,'result':'$S','start_us':$B,'end_us':$E}", "", "{'rate':0.5,'history':["},
      {"{'op':'$F','key':'$K','value':$V,'status':'$S','invoke':$B,'response':$E}"},
      {"{'t':{'a':$B,'b':$E},'do':$N,'on':'$K','x':$I,'y':{'z':$O,'ok':$Y}}",
       "call=t.a,return=t.b,op=do,key=on,input=x,output=y.z,read=0,write=1"},
      {"{'a':$B,'b':$E,'op':'$F','key':'$K','x':$V,'good':$Y}", "call=a,return=b,input=x,outcome=good", "{'log':["},
      {"{'who':1,'is':'go','do':$N,'on':'$K','x':$I}{'who':1,'is':'$S','y':$V}",
       "client=who,outcome=is,invoke=go,op=do,key=on,input=x,output=y,read=0,write=1"},
      {"{'client_id':1,'event':'call','op':'$F','k':'$K','value':$I}{'client_id':1,'event':'$S','value':$V}"},
  };
  constexpr int kOperations = 6;
  for (uint32_t seed = 0; seed < 5 * (kOperations + 1); ++seed) {
    const lin::Choose choose = lin::FromSeed(seed);
    const int changed = static_cast<int>(seed) % (kOperations + 1);
    const int expected = changed == kOperations ? 0 : 1;
    lin::HistoryBuilder builder;
    std::vector<std::string> texts(std::size(shapes));
    std::string key, etcd;
    for (int i = 0; i < kOperations; ++i) {
      const bool writes = i % 2 == 0, is_ok = !writes || i != changed;
      if (writes) key = absl::StrCat("k", choose(2));
      const int revision = 2 + i / 2;
      const int number = 10 * (1 + (i / 2 + (!writes && i == changed ? 1 + static_cast<int>(choose(2)) : 0)) % 3);
      const lin::Value value = builder.values().Integer(number);
      ASSERT_TRUE(builder
                      .Invoke(0, {writes ? lin::OperationKind::kWrite : lin::OperationKind::kRead,
                                  builder.InternKey(key), writes ? value : lin::kNil})
                      .ok());
      ASSERT_TRUE(
          builder.Complete(0, {is_ok ? lin::Outcome::kOk : lin::Outcome::kFail, writes ? lin::kUnknownValue : value})
              .ok());
      etcd += writes ? EtcdPut(number, is_ok ? revision : revision - 1)
                     : EtcdGet(5 * i + 10, 0, number, revision, revision);
      const std::string text = absl::StrCat(number);
      const std::map<std::string, std::string> parts = {{"$F", writes ? "Put" : "Get"},
                                                        {"$N", writes ? "1" : "0"},
                                                        {"$K", key},
                                                        {"$V", text},
                                                        {"$I", writes ? text : "0"},
                                                        {"$O", writes ? "0" : text},
                                                        {"$B", absl::StrCat(2 * i)},
                                                        {"$E", absl::StrCat(2 * i + 1)},
                                                        {"$Y", is_ok ? "true" : "false"},
                                                        {"$S", is_ok ? "ok" : "fail"}};
      for (size_t s = 0; s < texts.size(); ++s) {
        texts[s] += i == 0 ? shapes[s].head : shapes[s].head.empty() ? "\n" : ",";
        texts[s] += absl::StrReplaceAll(shapes[s].record, parts);
      }
    }
    for (size_t s = 0; s < texts.size(); ++s) {
      // A false flag may be a timeout, until the user says that it is none.
      const std::string text = Json(texts[s] + (shapes[s].head.empty() ? "" : "]}")), map = shapes[s].map;
      const bool is_in_doubt =
          changed < kOperations && changed % 2 == 0 && shapes[s].record.find("$Y") != std::string::npos;
      Expect({{text, is_in_doubt ? 3 : expected, "", "", map},
              {text, expected, "", "", map + (map.empty() ? "" : ",") + "fail=false"}});
    }
    for (const std::string& text : Spellings({.history = std::move(builder).Finish()})) Expect({{text, expected}});
    Expect({{etcd, expected}});
  }
}

}  // namespace
}  // namespace lockstep::cli
