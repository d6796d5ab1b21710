// Measures the time to parse and check transaction histories in EDN, and the time to check parsed queue histories.
// `peak_MB` is the peak memory of the whole process and includes the EDN text. It is meaningful only if one benchmark
// is run at a time.

#include <fstream>
#include <string>

#include "benchmark/benchmark.h"
#include "spec/linearizability/format/read.h"
#include "spec/linearizability/testing/random_history.h"
#include "spec/linearizability/testing/random_transactions.h"
#include "spec/linearizability/transactions/transaction_check.h"

namespace lockstep::linearizability::transactions {
namespace {

void Report(benchmark::State& state) {
  state.SetItemsProcessed(state.iterations() * state.range(0));
  std::ifstream status("/proc/self/status");
  double kilobytes = 0;
  for (std::string word; status >> word;) {
    if (word == "VmHWM:" && status >> kilobytes) state.counters["peak_MB"] = kilobytes / 1024;
  }
}

// The arguments are the numbers of transactions and of clients.
void RunTransactions(benchmark::State& state, TransactionShape shape) {
  shape.transactions = static_cast<uint32_t>(state.range(0));
  shape.processes = static_cast<uint32_t>(state.range(1));
  shape.keys = 10;
  shape.unknown_percent = 1;
  const Consistency level =
      shape.snapshot_isolation ? Consistency::kSnapshotIsolation : Consistency::kStrictSerializable;
  const format::Source source = format::Source::FromText("random", MakeTransactions(shape, FromSeed(1)));
  for (auto _ : state) {
    const auto file = format::ReadHistory(source);
    const auto result =
        file.ok() ? CheckTransactions(file->history, {.semantics = file->semantics}, level) : file.status();
    if (!result.ok() || result->check.verdict != Verdict::kLinearizable) state.SkipWithError("wrong verdict");
  }
  Report(state);
}

void ListAppend(benchmark::State& state) { RunTransactions(state, {.lists = true}); }
BENCHMARK(ListAppend)->ArgsProduct({{10'000, 100'000, 1'000'000}, {10}})->Iterations(1)->Unit(benchmark::kMillisecond);

void Registers(benchmark::State& state) { RunTransactions(state, {.lists = false}); }
BENCHMARK(Registers)
    ->Args({1'000, 100})
    ->Args({10'000, 10})
    ->Args({100'000, 10})
    ->Iterations(1)
    ->Unit(benchmark::kMillisecond);

void Snapshots(benchmark::State& state) { RunTransactions(state, {.lists = false, .snapshot_isolation = true}); }
BENCHMARK(Snapshots)->Args({10'000, 10})->Iterations(1)->Unit(benchmark::kMillisecond);

void Queue(benchmark::State& state) {
  const HistoryShape shape{.model = ModelKind::kQueue,
                           .operations = static_cast<uint32_t>(state.range(0)),
                           .processes = 10,
                           .values = 0,
                           .unknown_percent = 1};
  const RandomHistory random = MakeHistory(shape, FromSeed(1));
  for (auto _ : state) {
    const auto result = Check(random.history, {.semantics = {.model = ModelKind::kQueue}});
    if (!result.ok() || result->verdict != Verdict::kLinearizable) state.SkipWithError("wrong verdict");
  }
  Report(state);
}
BENCHMARK(Queue)->Arg(1'000)->Arg(100'000)->Arg(1'000'000)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace lockstep::linearizability::transactions
