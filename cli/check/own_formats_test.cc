// Tests that the logs of ordinary test harnesses get the right verdict with a map and no wrong one without, as one
// file and as one for each client.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "cli/check/check_file.h"
#include "cli/check/run_parts.h"
#include "spec/linearizability/testing/random_history.h"

namespace lockstep::cli {
namespace {

namespace lin = linearizability;

// In the texts of a Harness, ' is a double quote, and these stand for the parts of an operation:
//   $F function   $A arguments   $R response   $K key   $V value   $O expected value   $C client   $I id   $N server
//   $B, $E nanoseconds   $b, $e seconds   $T, $U dates   $D duration in milliseconds
struct Harness {
  const char* name;
  const char* map;
  std::string record;                  // If it has a "|", that separates the call from the return.
  std::vector<std::string> functions;  // These are read, write and, if there is one, cas.
  std::vector<std::string> arguments;  // There is one for each function.
  std::vector<std::string> responses;  // These are found, absent, written, timed out, swapped and refused.
  std::string header = "";
};

const std::vector<Harness>& Harnesses() {
  static const auto* const harnesses = new std::vector<Harness>{
      {"Python, a dict",
       "client=thread,error=exception",
       "{'thread':'Thread-$C','op':'$F','key':'$K'$A,'t_start':$b,'t_end':$e,$R}",
       {"get", "put"},
       {"", ",'value':$V"},
       {"'result':$V,'ok':true", "'result':null,'ok':true", "'result':null,'ok':true",
        "'ok':false,'exception':'ReadTimeout: no answer in 5 s'"}},
      {"Python, short names",
       "client=who,call=t0,return=t1,key=cell,input=data,output=got,error=problem",
       "{'who':$C,'t0':$b,'t1':$e,'verb':'$F','cell':'$K'$A$R}",
       {"read", "write"},
       {"", ",'data':$V"},
       {",'got':$V", ",'got':null", "", ",'problem':'socket.timeout'"}},
      {"Python, a return value",
       "client=thread,call=t_begin,return=t_done,key=name,output=ret,error=exc",
       "{'thread':'Thread-$C','t_begin':$b,'t_done':$e,'action':'$F','name':'$K'$A,$R}",
       {"read", "write", "compare_and_swap"},
       {",'arg':null", ",'arg':$V", ",'arg':$V,'expect':$O"},
       {"'ret':$V,'exc':null", "'ret':null,'exc':null", "'ret':null,'exc':null", "'ret':null,'exc':'TimeoutError()'",
        "'ret':true,'exc':null", "'ret':false,'exc':null"}},
      {"Python, HTTP",
       "ignore=id,ignore=host,key=url,input=payload,call=sent,return=received,outcome=status_code,output=body,ok=200,"
       "ok=204,absent=404,unknown=504",
       "{'id':'req-$I','worker':$C,'method':'$F','url':'/kv/$K','host':'10.0.0.$N'$A,'sent':$b,'received':$e,$R}",
       {"GET", "PUT"},
       {"", ",'payload':$V"},
       {"'status_code':200,'body':$V", "'status_code':404,'body':null", "'status_code':204,'body':null",
        "'status_code':504,'body':null"}},
      {"Python, two lines for each call",
       "phase=event,invoke=start,pair=req,client=pid",
       "{'ts':$b,'event':'start','req':'r$I','pid':70$C,'op':'$F','key':'$K'$A}|{'ts':$e,'event':'end','req':'r$I',$R}",
       {"get", "set"},
       {"", ",'value':$V"},
       {"'result':$V", "'result':null", "'result':'OK'", "'error':'ConnectionResetError(104)'"}},
      {"Python, a table",
       "key=item,call=began,return=done,ignore=replica,value=content,error=note",
       "$C,$F,$K,$b,$e,n$N,$R",
       {"get", "put"},
       {"", ""},
       {"0.$V,", ",", "0.$V,", "0.$V,timed out after 2.0 s"},
       "# nightly run\nworker,action,item,began,done,replica,content,note\n"},
      {"Go, a struct",
       "old=Prev,ignore=Replica,swapped=Applied,unknown=rpc error: code = Unavailable*",
       "{'Client':$C,'Kind':'$F','Key':'$K',$A,'StartNs':$B,'EndNs':$E,'Replica':'r$N',$R}",
       {"Get", "Put", "CAS"},
       {"'Value':0,'Prev':0", "'Value':$V,'Prev':0", "'Value':$V,'Prev':$O"},
       {"'Out':$V,'Applied':false,'Err':''", "'Out':0,'Applied':false,'Err':''", "'Out':0,'Applied':false,'Err':''",
        "'Out':0,'Applied':false,'Err':'rpc error: code = Unavailable desc = transport is closing'",
        "'Out':0,'Applied':true,'Err':''", "'Out':0,'Applied':false,'Err':''"}},
      {"Go, a logger",
       "ignore=level,ignore=msg,return=ts,client=goroutine,duration=took_ms,scale=0.001,found=hit",
       "{'level':'info','ts':$e,'msg':'$F done','goroutine':$C,'op':'$F','key':'$K'$A,'took_ms':$D$R}",
       {"get", "put"},
       {"", ",'value':'v$V'"},
       {",'value':'v$V','hit':true", ",'value':'','hit':false", "", ",'error':'context deadline exceeded'"}},
      {"Go, nested",
       "ignore=id,call=timing.start,return=timing.end,ignore=revision,swapped=response.exchanged",
       "{'id':$I,'client':'c$C','timing':{'start':'$T','end':'$U'},'request':{'type':'$F','key':'$K'$A},"
       "'response':{$R}}",
       {"get", "put", "cas"},
       {"", ",'value':$V", ",'expected':$O,'value':$V"},
       {"'value':$V,'revision':$I", "'value':null,'revision':$I", "'revision':$I", "'error':'i/o timeout'",
        "'exchanged':true,'revision':$I", "'exchanged':false,'revision':$I"}},
      {"Go, gRPC",
       "client=conn,op=rpc,read=*/Get,write=*/Put,key=name,outcome=code",
       "{'conn':$C,'rpc':'/kv.Store/$F','name':'$K'$A,'start':'$T','duration':'$Dms',$R}",
       {"Get", "Put"},
       {"", ",'val':$V"},
       {"'code':'OK','val':$V", "'code':'NotFound'", "'code':'OK'", "'code':'DeadlineExceeded'"}},
      {"Go, one register",
       "client=proc,read=load,write=store,ignore=node",
       "{'proc':$C,'op':'$F'$A,'call':$B,'return':$E,'node':'n$N'$R}",
       {"load", "store"},
       {"", ",'arg':$V"},
       {",'result':$V", ",'result':null", "", ",'timeout':true"}},
      {"Java, a record",
       "client=threadName,new=update,error=exceptionClass",
       "{'threadName':'pool-1-thread-$C','operation':'$F','key':'$K'$A,'startNanos':$B,'endNanos':$E,$R}",
       {"READ", "WRITE", "COMPARE_AND_SET"},
       {"", ",'value':$V", ",'expectedValue':$O,'update':$V"},
       {"'returnValue':$V,'success':true", "'returnValue':null,'success':true", "'success':true",
        "'success':false,'exceptionClass':'java.util.concurrent.TimeoutException'", "'returnValue':true,'success':true",
        "'returnValue':false,'success':true"}},
      {"Java, statuses",
       "client=sessionId,read=GetRequest,write=SetRequest,cas=CasRequest,key=path,call=submittedAt,return=answeredAt,"
       "ok=DONE,mismatch=BAD_VERSION",
       "{'sessionId':'s$C','type':'$FRequest','path':'/$K'$A,'submittedAt':'$T','answeredAt':'$U','status':$R}",
       {"Get", "Set", "Cas"},
       {"", ",'value':$V", ",'from':$O,'to':$V"},
       {"'DONE','value':$V", "'DONE','value':null", "'DONE'", "'CONNECTION_LOSS'", "'DONE'", "'BAD_VERSION'"}},
      {"Java, a listener",
       "phase=phase,invoke=REQUEST,ok=RESPONSE,client=actor",
       "{'at':$B,'phase':'REQUEST','actor':'a$C','command':'$F','key':'$K'$A}|{'at':$E,'actor':'a$C','phase':$R}",
       {"GET", "PUT"},
       {"", ",'value':$V"},
       {"'RESPONSE','value':$V", "'RESPONSE','value':null", "'RESPONSE'", "'TIMEOUT'"}},
      {"Rust, calls and returns",
       "old=old,new=new,error=reason",
       "{'type':'invoke','client':$C,'op':'$F','key':'$K'$A,'time':$B}|{'type':'return','client':$C,'time':$E,$R}",
       {"read", "write", "cas"},
       {"", ",'value':$V", ",'old':$O,'new':$V"},
       {"'ok':true,'result':$V", "'ok':true,'result':null", "'ok':true", "'ok':false,'reason':'Elapsed: timeout'",
        "'ok':true,'swapped':true", "'ok':true,'swapped':false"}},
  };
  return *harnesses;
}

// Returns a correct run. With `is_stale`, its last read of a value returns the first value that was read from its key.
lin::History MakeRun(const Harness& harness, uint64_t seed, bool is_stale) {
  const lin::HistoryShape shape{.operations = 120,
                                .processes = 4,
                                .keys = harness.record.find("$K") == std::string::npos ? 1u : 3u,
                                .values = 0,
                                .cas_percent = harness.functions.size() == 3 ? 40u : 0u,
                                .unknown_percent = 8};
  const lin::History history = MakeHistory(shape, lin::FromSeed(seed)).history;
  std::vector<lin::OperationId> ids;
  std::map<lin::Key, lin::Value> first;
  lin::OperationId last = 0;
  for (const lin::Operation& op : history.operations()) {
    ids.push_back(static_cast<lin::OperationId>(ids.size()));
    if (op.kind != lin::OperationKind::kRead || op.result == lin::kNil) continue;
    first.try_emplace(op.key, op.result);
    last = ids.back();
  }
  return history.Restrict(ids, [&](lin::OperationId id, lin::Operation& op) {
    if (is_stale && id == last) op.result = first[op.key];
  });
}

// Returns the log of all clients, and then that of each.
std::vector<std::string> LogsOf(const Harness& harness, const lin::History& history) {
  const std::string nil = harness.responses[1].find("null") == std::string::npos ? "0" : "null";
  std::map<lin::Position, std::pair<uint32_t, std::string>> lines;
  for (lin::OperationId id = 0; id < history.size(); ++id) {
    const lin::Operation& op = history.operation(id);
    const lin::Position end = op.complete == lin::kNever ? history.told_unknown(id) : op.complete;
    const auto micros = [](lin::Position at) { return int64_t{at} * 1000 + at * 7919 % 300; };
    const auto nanos = [&](lin::Position at) { return absl::StrCat(1'767'607'200'000'000'000 + micros(at) * 1000); };
    const auto seconds = [&](lin::Position at) { return absl::StrFormat("1767607200.%06d", micros(at)); };
    const auto date = [&](lin::Position at) { return absl::StrFormat("2026-01-05T10:00:00.%06dZ", micros(at)); };
    const auto number = [&](lin::Value value) {
      const bool is_integer = history.values().TypeOf(value) == lin::ValuePool::Type::kInteger;
      return is_integer ? absl::StrCat(history.values().AsInteger(value) + 1000) : nil;
    };
    const auto function = static_cast<size_t>(op.kind);
    const size_t response = function == 0                          ? op.result == lin::kNil
                            : op.outcome == lin::Outcome::kUnknown ? 3
                            : function == 1                        ? 2
                                                                   : 4 + (op.outcome == lin::Outcome::kFail);
    std::string text =
        absl::StrReplaceAll(harness.record, {{"$A", harness.arguments[function]}, {"$R", harness.responses[response]}});
    text = absl::StrReplaceAll(
        text, {{"'", "\""},
               {"$F", harness.functions[function]},
               {"$K", history.key_name(op.key)},
               {"$V", number(function == 0 ? op.result : op.argument)},
               {"$O", number(op.expected)},
               {"$C", absl::StrCat(op.process)},
               {"$I", absl::StrCat(id + 1)},
               {"$N", absl::StrCat(id * id / 7 % 3)},
               {"$B", nanos(op.invoke)},
               {"$E", nanos(end)},
               {"$b", seconds(op.invoke)},
               {"$e", seconds(end)},
               {"$T", date(op.invoke)},
               {"$U", date(end)},
               {"$D", absl::StrFormat("%.3f", static_cast<double>(micros(end) - micros(op.invoke)) / 1000)}});
    const size_t bar = text.find('|');
    if (bar != std::string::npos) lines[op.invoke] = {op.process, text.substr(0, bar)};
    lines[end] = {op.process, text.substr(bar + 1)};
  }
  std::vector<std::string> logs(5, harness.header);
  for (const auto& [at, line] : lines) {
    for (const uint32_t log : {0u, line.first + 1}) logs[log] += line.second + "\n";
  }
  return logs;
}

TEST(OwnFormatsTest, AreDecidedWithTheirMaps) {
  using lin::format::Source;
  for (const Harness& harness : Harnesses()) {
    FileCheckOptions options;
    ASSERT_TRUE(options.read.map.Add(harness.map).ok()) << harness.name;
    for (uint64_t seed = 0; seed < 4; ++seed) {
      const lin::History history = MakeRun(harness, seed, /*is_stale=*/seed % 2 == 1);
      const bool holds = lin::Check(history, {})->verdict == lin::Verdict::kLinearizable;
      EXPECT_EQ(holds, seed % 2 == 0) << harness.name << ", seed " << seed;
      const std::vector<std::string> logs = LogsOf(harness, history);
      std::vector<Source> parts;
      for (size_t i = 1; i < logs.size(); ++i) parts.push_back(Source::FromText(absl::StrCat("part", i), logs[i]));
      for (const Source& source : {Source::FromText("whole", logs[0]), Source::Join(parts)}) {
        std::string write_error;
        EXPECT_NE(CheckSource(source.name(), source, {}, &write_error).map, "") << harness.name;
        const FileVerdict verdict = CheckSource(source.name(), source, options, &write_error);
        EXPECT_EQ(verdict.status, holds ? CheckStatus::kHolds : CheckStatus::kViolated)
            << harness.name << ", seed " << seed << "\n"
            << AsText(verdict, {});
        EXPECT_EQ(verdict.reason, "") << harness.name << ", seed " << seed;
      }
      const auto first = ReadSource(parts[0], options), second = ReadSource(parts[1], options);
      if (!first.ok() || !second.ok()) continue;
      EXPECT_NE(WhyOneRun(OutlineOf(*first, true), OutlineOf(*second, true)), "") << harness.name << ", seed " << seed;
    }
  }
}

}  // namespace
}  // namespace lockstep::cli
