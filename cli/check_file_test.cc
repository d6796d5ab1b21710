// Tests that `lockstep check` gives a verdict only on a history file that it understood, and that the verdict does not
// depend on the file's format.
#include "cli/check_file.h"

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
};

void Expect(const std::vector<Case>& cases) {
  for (const Case& c : cases) {
    const FileVerdict verdict = CheckText(c.text, {}, c.model);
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
      {write + Edn("cas", "[1 2]", ":fail :error :refused"), 0},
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
      {Write() + Read("{'val':7}"), 2, "--ignore-field=val"},
      {Write() + Read("{'val':7}"), 2, "matches no pattern after", "write x -> ok\nread -> ok x\n  x == 1\n"},
      {Write() + Read("{'value':1,'shard':3}"), 0, "output field \"shard\" (once)"},
      {Write("{'rejected':true}"), 2, "rejected"},
      {Write("{}", "'done':2"), 2, "--ignore-field=done"},
      {Write("{}", "'Return':'soon'"), 2, "when the operation ended"},
      {Write("{}", "'Return':0.5"), 2, "ends before it begins"},
      {Record("'op':'write','value':1,'register':'b'", "1", "{}", "'Return':2"), 2, "--ignore-field=register"},
      {Write() + Record(exchange, "3", "false", "'Return':4"), 1},
      {Write() + Record(exchange, "3", "{'applied':false}", "'Return':4"), 2, "applied"},
      {Write("{}", "'Return':2,'key':'a'") + Read("{'value':null}", "'Return':4,'key':'b'"), 0},
      {Edn("read", "nil", ":ok :result 7"), 2, "--ignore-field=result"},
      {Edn("read", "nil", ":ok :value nil :result 7"), 2, "--ignore-field=result"},
      {Edn("cas", "[nil 1]", ":ok :value [nil 1] :success false"), 2, "--ignore-field=success"},
      {Edn("write", "1", ":ok :shard 7"), 0, "field \"shard\" (once)"},
      {Edn("read", "nil", ":ok :value nil :value 7"), 2, "two fields named value"},
      {"{:process :a :type :invoke :f :store :value 1}", 2, "unknown function store"},
      {Edn("write", "1", ":ok") + "{:process :nemesis :type :info :f :kill}", 0, "event of the nemesis (once)"},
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
                               ",\"Output\":{\"status\":", field["type"], ",\"value\":", value, "}}\n", intervals);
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

}  // namespace
}  // namespace lockstep::cli
