#include "sim/full/survivor.h"

#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "runtime/driver/driver.h"
#include "runtime/group/data_directory.h"
#include "runtime/group/save_snapshot.h"
#include "runtime/machine/file_machine.h"
#include "runtime/memory/memory_clock.h"
#include "runtime/memory/memory_entropy.h"
#include "runtime/memory/memory_messages.h"
#include "runtime/snapshot_source.h"
#include "runtime/storage/blobs/file_data_store.h"
#include "sim/full/solo_node.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {
namespace {

constexpr uint64_t kOperationsMax = 64;
constexpr const char* kLast = "the last command";

// This state machine records the state that it is restored to, and every command after that.
class ReplayedMachine final : public runtime::StateMachine {
 public:
  explicit ReplayedMachine(runtime::Files& files) : store_(files, {"data", 1}) {}
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      applied.emplace_back(command.bytes);
      replies.emplace_back();
    }
  }
  absl::StatusOr<std::string> Lookup(std::string_view) override { return std::string(); }
  std::unique_ptr<runtime::SnapshotSource> Freeze() override { return std::make_unique<runtime::TextSource>(restored); }
  absl::Status Restore(runtime::SnapshotSource& source) override {
    while (true) {
      const auto piece = source.Read(4096);
      if (!piece.ok()) return piece.status();
      if (piece->empty()) return absl::OkStatus();
      restored += *piece;
    }
  }
  runtime::DataStore* data() override { return &store_; }

  std::string restored;
  std::vector<std::string> applied;

 private:
  runtime::FileDataStore store_;
};

// Held is the replicated state found on a disk: the snapshot's content, and the logged commands after it.
struct Held {
  std::string snapshot;
  std::vector<std::string> commands;
  Term term = 0;
};

absl::StatusOr<Held> Read(runtime::MemoryDisk& disk, const runtime::DataDirectoryOptions& options) {
  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy(1);
  runtime::DiskFaults none;
  runtime::MemoryFiles files(disk, clock, none);
  auto data = runtime::OpenDataDirectory(files, entropy, options);
  if (!data.ok()) return data.status();
  Held held;
  held.term = data->stored.term;
  LogPosition last;
  if (const auto& current = data->snapshots->current(); current.has_value()) {
    last = current->last_included;
    auto source = data->snapshots->OpenCurrent();
    auto content = source.ok() ? runtime::ReadToEnd(**source) : absl::StatusOr<std::string>(source.status());
    if (!content.ok()) return content.status();
    held.snapshot = *std::move(content);
  }
  const Log& log = data->stored.log;
  if (!log.Matches(last)) return held;  // The snapshot supersedes the log.
  runtime::FileDataStore store(files, {"data", 1});
  auto outside = data->stored.outside.begin();
  for (Index index = last.index + 1; index <= log.last_index(); ++index) {
    if (log.At(index).kind != EntryKind::kCommand) continue;
    while (outside != data->stored.outside.end() && outside->position.index < index) ++outside;
    if (outside != data->stored.outside.end() && outside->position.index == index) {
      const auto bytes = store.Load(*outside);
      if (!bytes.ok()) return bytes.status();
      held.commands.emplace_back(bytes->view());
    } else {
      const auto payloads = data->log->Read(index, index);
      if (!payloads.ok()) return payloads.status();
      held.commands.emplace_back(payloads->front().bytes.view());
    }
  }
  return held;
}

std::string Compare(const Held& held, const ReplayedMachine& replayed) {
  if (replayed.restored != held.snapshot) return "its initial state differs from the snapshot";
  const size_t count = held.commands.size();
  if (replayed.applied.size() != count + 1) {
    return absl::StrCat("it has applied ", replayed.applied.size(), " commands, and its disk held ", count,
                        " and the last");
  }
  for (size_t i = 0; i < count; ++i) {
    if (replayed.applied[i] != held.commands[i])
      return absl::StrCat("it has applied another command than the ", i, "th");
  }
  return replayed.applied.back() == kLast ? "" : "the last command is not the one that was given";
}

absl::Status SaveState(runtime::MemoryDisk& disk, const runtime::DataDirectoryOptions& options,
                       Application& application) {
  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy(1);
  runtime::DiskFaults none;
  runtime::MemoryFiles files(disk, clock, none);
  return WithStoredState(application, disk, [&](runtime::StateMachine* stored) {
    ReplayedMachine replayed(files);
    runtime::FileMachine machine(files, kStateFolder, replayed);
    return runtime::SaveSnapshot(files, entropy, options, stored != nullptr ? *stored : machine);
  });
}

}  // namespace

std::string CheckSurvivor(runtime::MemoryDisk disk, const runtime::LogIdentity& identity, uint64_t number,
                          Application& application) {
  runtime::DataDirectoryOptions options{.identity = identity};
  options.segment_bytes = 4096;
  if (const absl::Status saved = SaveState(disk, options, application); !saved.ok()) {
    return absl::StrCat("its state does not become a snapshot: ", std::string(saved.message()));
  }
  runtime::MemoryDisk copy = disk.Durable();
  const auto held = Read(copy, options);
  if (!held.ok()) return absl::StrCat("its disk cannot be read: ", std::string(held.status().message()));
  if (held->term == 0) return "";  // The node has never been contacted by another node.
  ++options.identity.cluster;
  options.former = {identity.cluster, {kLast}};
  runtime::MemoryClock clock;
  runtime::MemoryEntropy entropy(number);
  {
    EndingFaults ending(number % kOperationsMax);
    runtime::MemoryFiles files(disk, clock, ending);
    (void)runtime::OpenDataDirectory(files, entropy, options);
  }
  CutPower(disk, number);
  runtime::DiskFaults none;
  runtime::MemoryFiles files(disk, clock, none);
  auto data = runtime::OpenDataDirectory(files, entropy, options);
  if (!data.ok()) return absl::StrCat("it does not become a new cluster: ", std::string(data.status().message()));
  ReplayedMachine replayed(files);
  runtime::MemoryMessages nowhere(clock, 1);
  runtime::DriverOptions driver;
  driver.id = identity.node;
  const auto node = runtime::Driver::Start(
      {clock, clock, entropy, files, *data->log, *data->snapshots, replayed, nowhere}, driver, data->stored, nullptr);
  if (!node.ok()) return absl::StrCat("it does not start: ", std::string(node.status().message()));
  const State& state = (*node)->state();
  const bool is_done =
      clock.RunUntil([&state] { return state.role == Role::kLeader && state.applied_index == state.log.last_index(); });
  return is_done ? Compare(*held, replayed) : "as the only member, it does not become leader and apply its log";
}

}  // namespace lockstep::sim
