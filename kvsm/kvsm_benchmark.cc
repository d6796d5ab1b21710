// What the machine costs on each engine: commands, ranges, counts, images, at a million small keys. `./run bench kvsm`.
// The files of the engine on disk are below TMPDIR.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/check.h"
#include "kvsm/disk/database.h"
#include "kvsm/image.h"
#include "kvsm/machine.h"
#include "kvsm/memory/memory_engine.h"

namespace lockstep::kvsm {
namespace {

constexpr int kKeys = 1'000'000;

std::string KeyOf(int64_t n) {
  std::string digits = std::to_string(n);
  return "/registry/things/" + std::string(8 - digits.size(), '0') + digits;
}

// Jumps about among the keys.
int64_t Scatter(int64_t i) { return static_cast<int64_t>(static_cast<uint64_t>(i) * 2654435761u % kKeys); }

std::string PutCommand(int64_t key, size_t value_bytes) {
  etcdserverpb::PutRequest put;
  put.set_key(KeyOf(key));
  put.set_value(std::string(value_bytes, 'v'));
  return EncodeCommand(CommandKind::kPut, 0, put.SerializeAsString());
}

constexpr bool kMemory = false;
constexpr bool kDisk = true;

std::unique_ptr<Engine> NewEngine(bool on_disk) {
  if (!on_disk) return std::make_unique<MemoryEngine>();
  static const std::shared_ptr<DiskDatabase> database = [] {
    const char* const folder = std::getenv("TMPDIR");
    auto opened = DiskDatabase::Open(
        {.folder = std::string(folder == nullptr ? "/tmp" : folder) + "/kvsm_benchmark", .is_persistent = false});
    LOCKSTEP_CHECK(opened.ok());
    return *std::move(opened);
  }();
  return database->MakeEngine();
}

std::shared_ptr<Machine> NewMachine(bool on_disk) { return std::make_shared<Machine>(NewEngine(on_disk)); }

// As a node applies commands, some in each turn.
class Turns {
 public:
  explicit Turns(std::shared_ptr<Machine> machine) : machine_(std::move(machine)) {}
  ~Turns() { End(); }
  void Apply(const std::string& command) {
    reply_.clear();
    machine_->Apply(command, reply_);
    if (++applied_ % 50 == 0) End();
  }

 private:
  void End() { LOCKSTEP_CHECK(machine_->EndTurn().ok()); }

  const std::shared_ptr<Machine> machine_;
  std::string reply_;
  int64_t applied_ = 0;
};

void Fill(const std::shared_ptr<Machine>& machine) {
  Turns turns(machine);
  for (int64_t i = 0; i < kKeys; ++i) turns.Apply(PutCommand(Scatter(i), 8));
}

// A million keys of 8 bytes each; made once.
const std::shared_ptr<Machine>& Filled(bool on_disk) {
  static std::shared_ptr<Machine> machines[2];
  std::shared_ptr<Machine>& machine = machines[on_disk ? 1 : 0];
  if (machine == nullptr) Fill(machine = NewMachine(on_disk));
  return machine;
}

void BM_Put256(benchmark::State& state, bool on_disk) {
  const int64_t keys = state.range(0);
  std::vector<std::string> commands;
  for (int64_t i = 0; i < 100'000; ++i) commands.push_back(PutCommand(Scatter(i) % keys, 256));
  auto machine = NewMachine(on_disk);
  Turns turns(machine);
  size_t at = 0;
  for (auto _ : state) {
    turns.Apply(commands[at]);
    at = (at + 1) % commands.size();
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(BM_Put256, memory, kMemory)->Arg(1000)->Arg(100'000)->Iterations(500'000);
BENCHMARK_CAPTURE(BM_Put256, disk, kDisk)->Arg(1000)->Arg(100'000)->Iterations(500'000);

void BM_PutAmongAMillion(benchmark::State& state, bool on_disk) {
  const std::shared_ptr<Machine>& machine = Filled(on_disk);
  std::vector<std::string> commands;
  for (int64_t i = 0; i < 100'000; ++i) commands.push_back(PutCommand(Scatter(i * 7 + 3), 8));
  Turns turns(machine);
  size_t at = 0;
  for (auto _ : state) {
    turns.Apply(commands[at]);
    at = (at + 1) % commands.size();
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(BM_PutAmongAMillion, memory, kMemory)->Iterations(100'000);
BENCHMARK_CAPTURE(BM_PutAmongAMillion, disk, kDisk)->Iterations(100'000);

void BM_GetAmongAMillion(benchmark::State& state, bool on_disk) {
  const std::shared_ptr<Machine>& machine = Filled(on_disk);
  int64_t i = 0;
  for (auto _ : state) {
    etcdserverpb::RangeRequest request;
    request.set_key(KeyOf(Scatter(++i)));
    etcdserverpb::RangeResponse response;
    machine->Range(request, response);
    benchmark::DoNotOptimize(response.SerializeAsString());
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(BM_GetAmongAMillion, memory, kMemory);
BENCHMARK_CAPTURE(BM_GetAmongAMillion, disk, kDisk);

void BM_CountHalfAMillion(benchmark::State& state, bool on_disk) {
  const std::shared_ptr<Machine>& machine = Filled(on_disk);
  for (auto _ : state) {
    etcdserverpb::RangeRequest request;
    request.set_key(KeyOf(250'000));
    request.set_range_end(KeyOf(750'000));
    request.set_count_only(true);
    etcdserverpb::RangeResponse response;
    machine->Range(request, response);
    benchmark::DoNotOptimize(response.count());
  }
}
BENCHMARK_CAPTURE(BM_CountHalfAMillion, memory, kMemory);
BENCHMARK_CAPTURE(BM_CountHalfAMillion, disk, kDisk);

// Bytes of memory per key, of a million, as the allocator counts them.
void BM_MemoryOfAMillion(benchmark::State& state, bool on_disk) {
  for (auto _ : state) {
    const size_t before = mallinfo2().uordblks;
    auto machine = NewMachine(on_disk);
    Fill(machine);
    state.counters["bytes_per_key"] = static_cast<double>(mallinfo2().uordblks - before) / kKeys;
  }
}
BENCHMARK_CAPTURE(BM_MemoryOfAMillion, memory, kMemory)->Iterations(1)->Unit(benchmark::kMillisecond);

void BM_ImageOfAMillion(benchmark::State& state, bool on_disk) {
  const std::shared_ptr<Machine>& machine = Filled(on_disk);
  size_t bytes = 0;
  for (auto _ : state) {
    Image image(machine);
    for (std::string piece = image.Read(1 << 16); !piece.empty(); piece = image.Read(1 << 16)) bytes += piece.size();
  }
  state.SetBytesProcessed(static_cast<int64_t>(bytes));
}
BENCHMARK_CAPTURE(BM_ImageOfAMillion, memory, kMemory)->Unit(benchmark::kMillisecond);
BENCHMARK_CAPTURE(BM_ImageOfAMillion, disk, kDisk)->Unit(benchmark::kMillisecond);

void BM_RestoreAMillion(benchmark::State& state, bool on_disk) {
  Image image(Filled(on_disk));
  std::vector<std::string> pieces;
  for (std::string piece = image.Read(1 << 16); !piece.empty(); piece = image.Read(1 << 16)) pieces.push_back(piece);
  for (auto _ : state) {
    ImageReader reader(NewEngine(on_disk));
    for (const std::string& piece : pieces) {
      if (!reader.Take(piece).ok()) state.SkipWithError("refused");
    }
    benchmark::DoNotOptimize(reader.Finish());
  }
}
BENCHMARK_CAPTURE(BM_RestoreAMillion, memory, kMemory)->Unit(benchmark::kMillisecond)->Iterations(2);
BENCHMARK_CAPTURE(BM_RestoreAMillion, disk, kDisk)->Unit(benchmark::kMillisecond)->Iterations(2);

}  // namespace
}  // namespace lockstep::kvsm
