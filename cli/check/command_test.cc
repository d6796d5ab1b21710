// The verb check as a user meets it: what it prints, what it writes, how it exits.

#include "cli/check/command.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace lockstep::cli {
namespace {

constexpr char kGood[] =
    "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}\n"
    "{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value 1}\n";
constexpr char kBad[] =
    "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}\n"
    "{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value 2}\n";

struct Outcome {
  int status;
  std::string out;
  std::string error;
};

class CheckTest : public testing::Test {
 protected:
  static std::string Path(const std::string& name) { return testing::TempDir() + "/" + name; }
  static std::string Save(const std::string& name, const std::string& text) {
    std::ofstream(Path(name), std::ios::binary) << text;
    return Path(name);
  }
  static std::string Load(const std::string& name) {
    std::ostringstream text;
    text << std::ifstream(Path(name), std::ios::binary).rdbuf();
    return text.str();
  }
  static Outcome Check(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "check");
    std::vector<char*> argv;
    for (std::string& argument : arguments) argv.push_back(argument.data());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int status = RunCheckCommand(static_cast<int>(argv.size()), argv.data());
    return {status, testing::internal::GetCapturedStdout(), testing::internal::GetCapturedStderr()};
  }
};

bool Has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

TEST_F(CheckTest, LinearizableIsZero) {
  const Outcome run = Check({Save("good.edn", kGood)});
  EXPECT_EQ(run.status, 0);
  EXPECT_TRUE(Has(run.out, "good.edn  linearizable      2 operations; zones ")) << run.out;
  EXPECT_TRUE(Has(run.out, "assumed: model register (inferred from read, write)")) << run.out;
  EXPECT_EQ(run.error, "");
}

TEST_F(CheckTest, WhereAFileCanBeMeantInTwoWaysBothAreTold) {
  const std::string file = Save("zero.edn",
                                "{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 0}\n"
                                "{:process 0 :type :invoke :f :write :value 1}");
  const Outcome run = Check({file});
  EXPECT_EQ(run.status, 3);
  EXPECT_TRUE(Has(run.out, "ambiguous")) << run.out;
  EXPECT_TRUE(Has(run.out,
                  "if keys begin as nil it is not linearizable, if they begin as 0, which is read and never "
                  "written it is linearizable: pass --initial=nil, or --initial=0"))
      << run.out;
  EXPECT_EQ(Check({file, "--initial=0"}).status, 0);
  EXPECT_EQ(Check({file, "--initial=nil"}).status, 1);
}

TEST_F(CheckTest, TimeEndsASearch) {
  // Thirty appends in any order, none of which explains the read.
  std::string text;
  for (int i = 10; i < 40; ++i) {
    const std::string event = " :f :append :key \"x\" :value \"w" + std::to_string(i) + "\"}\n";
    text = "{:type :invoke :process " + std::to_string(i) + event + text;
    text += "{:type :ok :process " + std::to_string(i) + event;
  }
  text = "{:type :invoke :process 0 :f :read :key \"x\"}\n" + text;
  text += "{:type :ok :process 0 :f :read :key \"x\" :value \"w10w10\"}\n";
  const Outcome run = Check({Save("hard.edn", text), "--seconds=0.05", "--budget=1000G"});
  EXPECT_EQ(run.status, 3) << run.out;
  EXPECT_TRUE(Has(run.out, "unknown (budget")) << run.out;
}

TEST_F(CheckTest, NotLinearizableIsOneAndSaysWhy) {
  const Outcome run = Check({Save("bad.edn", kBad)});
  EXPECT_EQ(run.status, 1);
  EXPECT_TRUE(Has(run.out, "bad.edn  not linearizable")) << run.out;
  EXPECT_TRUE(Has(run.out, "process 1: read = 2 (")) << run.out;
  EXPECT_TRUE(Has(run.out, "found 2, which nobody ever wrote")) << run.out;
}

TEST_F(CheckTest, WhatCannotBeUsedIsTwo) {
  Outcome run = Check({Save("malformed.edn", "[{:type :ok\n}")});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "malformed.edn:1:2: this event has no f; expected a function")) << run.error;
  run = Check({Path("there-is-none.edn")});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "there-is-none.edn: no such file")) << run.error;
  run = Check({testing::TempDir()});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "is a directory")) << run.error;
  run = Check({Save("add.edn", "{:type :invoke :f :add :value 1}")});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "fit several models; say --model=set or counter")) << run.error;
  EXPECT_EQ(Check({}).status, 2);
  EXPECT_EQ(Check({Save("good.edn", kGood), "--model=jump"}).status, 2);
  EXPECT_EQ(Check({Save("good.edn", kGood), "--initial-of=x"}).status, 2);
  EXPECT_EQ(Check({Save("good.edn", kGood), Save("bad.edn", kBad), "--html=" + Path("x.html")}).status, 2);
  EXPECT_EQ(Check({Save("good.edn", kGood), "--model=mutex"}).status, 2);
}

TEST_F(CheckTest, AModelOfYourOwn) {
  const std::string model = "--model=" + Save("counter.model", "state n = 0\nbump -> ok m\n  n += 1\n  n == m\n");
  const std::string one = "{:type :invoke :f :bump} {:type :ok :f :bump :value 1}\n";
  const std::string good = Save("bumps.edn", one), bad = Save("same.edn", one + one);
  Outcome run = Check({model, good});
  EXPECT_EQ(run.status, 0) << run.error;
  EXPECT_TRUE(Has(run.out, "bumps.edn  linearizable  1 operation;")) << run.out;
  run = Check({model, good, bad});
  EXPECT_EQ(run.status, 1);
  EXPECT_TRUE(Has(run.out, "up to line 2 no order explains the answers")) << run.out;
  EXPECT_TRUE(Has(run.out, "2 files: 1 linearizable, 1 not linearizable")) << run.out;
  run = Check({"--model=" + Save("wrong.model", "bump -> ok m\n  n == m\n"), good});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "wrong.model:2:3: unknown name n; declare it in a line `state n = ...`")) << run.error;
  run = Check({model, Save("jump.edn", "{:type :invoke :f :jump}")});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "jump.edn:1:1: the model has no jump; it has bump")) << run.error;
  run = Check({"--model=no/such.model", good});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "no/such.model: no such file")) << run.error;
  run = Check({"--model=lock", good});
  EXPECT_EQ(run.status, 2);
  EXPECT_TRUE(Has(run.error, "lock is none of register, key-value")) << run.error;
  EXPECT_EQ(Check({model, good, "--certificate=" + Path("x.json")}).status, 2);
}

TEST_F(CheckTest, UnknownIsThree) {
  EXPECT_EQ(Check({Save("empty.edn", "")}).status, 3);
  EXPECT_EQ(Check({Save("empty.json", "[]")}).out,
            Path("empty.json") + "  empty: no operations, nothing was checked\n");
  const std::string again = "{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}\n";
  const Outcome run = Check({Save("repeated.edn", again + kGood), "--budget=1"});
  EXPECT_EQ(run.status, 3);
  EXPECT_TRUE(Has(run.out, "unknown (budget")) << run.out;
}

TEST_F(CheckTest, OfSeveralFilesTheGravestCounts) {
  const std::string good = Save("good.edn", kGood);
  const std::string bad = Save("bad.edn", kBad);
  const std::string empty = Save("empty.edn", "");
  EXPECT_EQ(Check({good, empty}).status, 3);
  EXPECT_EQ(Check({empty, Path("none"), good}).status, 2);
  const Outcome run = Check({good, bad, Path("none"), empty});
  EXPECT_EQ(run.status, 1);
  EXPECT_TRUE(Has(run.out, "good.edn") && Has(run.out, "bad.edn") && Has(run.error, "none")) << run.out;
}

TEST_F(CheckTest, FlagsChangeTheMeaning) {
  const std::string cas = Save("cas.edn", "{:type :invoke :f :cas :value [5 6]} {:type :fail :f :cas :value [5 6]}");
  EXPECT_EQ(Check({cas, "--initial=5"}).status, 3);
  EXPECT_EQ(Check({cas, "--initial=5", "--failed-cas=fact"}).status, 1);
  const std::string nil = Save("nil.edn", "{:type :invoke :f :read} {:type :ok :f :read :value nil}");
  EXPECT_EQ(Check({nil, "--initial=5"}).status, 3);  // The only read says nothing.
  EXPECT_EQ(Check({nil, "--initial=5", "--nil-read=value"}).status, 1);
  const std::string pair =
      Save("pair.edn", "{:type :invoke :f :read :value [1 nil]} {:type :ok :f :read :value [1 7]}");
  EXPECT_EQ(Check({pair, "--independent", "--initial-of=1=7"}).status, 0);
  EXPECT_EQ(Check({"--independent", "--initial-of", "1=7", "--initial-of", "2=8", pair}).status, 0);
}

TEST_F(CheckTest, JsonAndJunitCarryEveryVerdict) {
  const std::string odd = Save("a<&\"\x01\xff.edn", kBad);
  const Outcome run =
      Check({Save("good.edn", kGood), odd, Path("none"), Save("empty.edn", ""), "--json", "--junit=" + Path("j.xml")});
  EXPECT_EQ(run.status, 1);
  EXPECT_EQ(std::count(run.out.begin(), run.out.end(), '\n'), 4);
  for (const char* part :
       {R"("status":0,"verdict":"linearizable")", R"("operations":2,"succeeded":2,"failed":0,"unknown":0,"results":1)",
        R"("status":1,"verdict":"not linearizable")", R"("status":2,"verdict":"error")",
        R"("status":3,"verdict":"empty")"}) {
    EXPECT_TRUE(Has(run.out, part)) << part << run.out;
  }
  const std::string xml = Load("j.xml");
  EXPECT_TRUE(Has(xml, R"(tests="4" failures="1" errors="2")")) << xml;
  EXPECT_TRUE(Has(xml, "a&lt;&amp;&quot;?\xEF\xBF\xBD.edn")) << xml;
  EXPECT_EQ(Check({Save("good.edn", kGood), "--junit=" + Path("no/such/j.xml")}).status, 2);
}

TEST_F(CheckTest, TransactionsShowTheirCycleInTextAndOnThePage) {
  const std::string skew = Save("skew.edn",
                                "{:process 0 :type :invoke :value [[:r 1 nil] [:w 2 1]]}\n"
                                "{:process 1 :type :invoke :value [[:r 2 nil] [:w 1 1]]}\n"
                                "{:process 0 :type :ok :value [[:r 1 nil] [:w 2 1]]}\n"
                                "{:process 1 :type :ok :value [[:r 2 nil] [:w 1 1]]}\n");
  const Outcome run = Check({skew, "--html=" + Path("p.html"), "--certificate=" + Path("c.json")});
  EXPECT_EQ(run.status, 1);
  EXPECT_EQ(run.error, "");
  EXPECT_TRUE(Has(run.out, "G2-item: a shortest cycle of 2 transactions")) << run.out;
  EXPECT_TRUE(Has(run.out, "T1 -rw-> T2: T1 read key 1 before T2's write of 1 (it read nil)")) << run.out;
  EXPECT_TRUE(Has(Load("p.html"), "G2-item") && Has(Load("p.html"), R"("cycle":[0,1])"));
  EXPECT_EQ(Check({skew, "--consistency=serializable"}).status, 1);
  EXPECT_EQ(Check({skew, "--consistency=snapshot-isolation"}).status, 0);
}

TEST_F(CheckTest, QuietPrintsNothing) {
  const Outcome run = Check({Save("bad.edn", kBad), "--quiet"});
  EXPECT_EQ(run.status, 1);
  EXPECT_EQ(run.out + run.error, "");
}

TEST_F(CheckTest, WritesPageCertificateAndCopy) {
  const Outcome run = Check({Save("bad.edn", kBad), "--html=" + Path("p.html"), "--certificate=" + Path("c.json"),
                             "--write=" + Path("copy.ndjson"), "--report"});
  EXPECT_EQ(run.status, 1);
  EXPECT_EQ(run.error, "");
  EXPECT_TRUE(Has(run.out, "It can show:")) << run.out;
  EXPECT_TRUE(Has(Load("p.html"), "not linearizable"));
  EXPECT_TRUE(Has(Load("c.json"), "\"conflict\":[{\"operation\":"));
  EXPECT_EQ(Check({Path("copy.ndjson")}).status, 1);
  EXPECT_EQ(Check({Path("copy.ndjson"), "--write=" + Path("copy.pb"), "-q"}).status, 1);
  EXPECT_EQ(Check({Path("copy.pb")}).status, 1);
  EXPECT_EQ(Check({Path("copy.pb"), "--write=" + Path("copy.txt")}).status, 1);  // the violation counts before the name
  EXPECT_EQ(Check({Save("good.edn", kGood), "--write=" + Path("copy.txt")}).status, 2);
}

TEST_F(CheckTest, ExplainsAndDrawsADeclaredModel) {
  const std::string model = "--model=" + Save("cell.model", "state v = nil\nwrite x -> ok\n  v = x\nread -> ok x\n  v == x\n");
  const Outcome run = Check({model, Save("bad.edn", kBad), "--html=" + Path("cell.html")});
  EXPECT_EQ(run.status, 1);
  EXPECT_TRUE(Has(run.out, "line 1: process 0: write 1 -> ok, which leaves v = 1")) << run.out;
  EXPECT_TRUE(Has(Load("cell.html"), R"("steps":[{"operation":0,"state":"v = 1"}])"));
  for (const std::string& text : {run.out, Load("cell.html")}) {
    EXPECT_TRUE(Has(text, "line 2: process 1: read -> ok 2")) << text;
    EXPECT_TRUE(Has(text, "cell.model:5: `v == x` does not hold")) << text;
  }
  EXPECT_EQ(Check({model, Save("good.edn", kGood), "--html=" + Path("cell.html")}).status, 0);
  EXPECT_TRUE(Has(Load("cell.html"), "\"points\":true"));
}

}  // namespace
}  // namespace lockstep::cli
