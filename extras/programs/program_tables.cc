#include "extras/programs/program_tables.h"

#include <dlfcn.h>
#include <execinfo.h>

#include <algorithm>
#include <array>
#include <memory>

#include "absl/strings/match.h"
#include "extras/programs/kernel.h"
#include "extras/programs/repeatable_heap.h"
#include "sim/rocks/disk_tables_options.h"
#include "sim/server_disk.h"

namespace lockstep::sim::app {

ProgramTables::ProgramTables(Kernel& kernel) : kernel_(kernel) {
  runtime::internal::SetTablesAdapter(
      [](runtime::DiskTablesOptions& options) { static_cast<Kernel*>(Kernel::Current())->tables().Adapt(options); });
}

ProgramTables::~ProgramTables() { runtime::internal::SetTablesAdapter(nullptr); }

bool ProgramTables::IsInRocksDb() const {
  if (!is_used_) return false;
  const RepeatableHeap::Scope elsewhere(false);
  std::array<void*, 12> frames{};
  const int count = backtrace(frames.data(), frames.size());
  return std::any_of(frames.begin(), frames.begin() + count, [this](const void* code) {
    const auto [known, is_new] = is_of_rocksdb_.try_emplace(code);
    if (Dl_info object{}; is_new && dladdr(code, &object) != 0)
      known->second = absl::StrContains(object.dli_fname, "librocksdb.so");
    return known->second;
  });
}

const runtime::DiskTablesOptions& ProgramTables::SharedOptions() {
  void*& slot = kernel_.LocalSlot(this);
  if (slot == nullptr) {
    member::Process& process = *kernel_.actor().process;
    const auto has_ended = std::make_shared<bool>(false);
    const auto kill = [&process, has_ended] {
      process.Kill();
      *has_ended = true;
    };
    const auto ended = [has_ended] { return *has_ended; };
    const auto shared = std::make_shared<runtime::DiskTablesOptions>(
        SimulatedTablesOptions({*kernel_.actor().life.disk, process, process.tasks(), process.id(), ended, kill}));
    kernel_.AtProcessEnd(shared.get(), [shared, has_ended] { *has_ended = true; });
    slot = shared.get();
  }
  return *static_cast<const runtime::DiskTablesOptions*>(slot);
}

void ProgramTables::Adapt(runtime::DiskTablesOptions& options) {
  kernel_.RequireThread();
  is_used_ = true;
  // Recovery cannot tell a damaged read from a torn write, so no read is damaged until the tables' node has started.
  kernel_.actor().process->BeginStartup();
  const runtime::DiskTablesOptions& shared = SharedOptions();
  options.folder = FullPath(options.folder);
  options.memory = nullptr;
  options.environment = shared.environment;
  options.iterator_steps = shared.iterator_steps;
  options.loaded_bytes_max = shared.loaded_bytes_max;
  options.thresholds = shared.thresholds;
  // An injected error is no fault of the program, however its callback ends the process.
  options.failed = [&kernel = kernel_, failed = options.failed](const absl::Status& why) {
    kernel.AllowAbort();
    if (failed != nullptr) failed(why);
    kernel.Abort(why.ToString());
  };
}

}  // namespace lockstep::sim::app
