// A map of registers under client sessions.
//
// A value is the text "argument/command", padded to the size that the command shall have, so that what is read tells
// which operation wrote it.
#include "sim/full/map_application.h"

#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "runtime/machine/file_machine.h"
#include "runtime/machine/forwarding_machine.h"
#include "runtime/machine/map_machine.h"
#include "runtime/machine/sessions.h"
#include "runtime/memory/memory_files.h"
#include "sim/full/session_codec.h"
#include "sim/full/stored_state.h"

namespace lockstep::sim {
namespace {

uint64_t LeadingNumber(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string KeyText(uint32_t key) { return absl::StrCat("k", key); }

// The inner machine, which notes what reaches it.
class NotingMachine final : public runtime::ForwardingMachine {
 public:
  // In some lives it works in the background, as machines do whose commands take long.
  NotingMachine(runtime::StateMachine& map, const ReplicaHost& host)
      : ForwardingMachine(map), takes_long_((host.node.number + host.life) % 4 == 0), on_command_(host.on_command) {}
  bool takes_long() const override { return takes_long_; }
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    for (const runtime::Command& command : commands) {
      executed_.emplace_back(command.index, OperationOf(command.bytes));
      on_command_(command);
    }
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    Apply(commands, replies);
    return commands.size();
  }

  uint64_t TakeExecuted(Index index) {
    for (auto at = executed_.begin(); at != executed_.end() && at->first <= index; at = executed_.begin()) {
      const auto [executed, operation] = *at;
      executed_.erase(at);
      if (executed == index) return operation;
    }
    return 0;
  }

 private:
  static uint64_t OperationOf(std::string_view bytes) { return LeadingNumber(bytes.substr(bytes.rfind('/') + 1)); }

  const bool takes_long_;
  const std::function<void(const runtime::Command&)> on_command_;
  std::vector<std::pair<Index, uint64_t>> executed_;  // Not taken yet, ascending.
};

class MapReplica final : public Replica {
 public:
  // If `files` is not null, a FileMachine keeps the state of `map` there.
  MapReplica(std::unique_ptr<runtime::StateMachine> map, const ReplicaHost& host, runtime::Files* files)
      : map_(std::move(map)),
        inner_(*map_, host),
        on_disk_(files == nullptr ? nullptr : std::make_unique<runtime::FileMachine>(*files, kStateFolder, inner_)),
        sessions_(on_disk_ == nullptr ? static_cast<runtime::StateMachine&>(inner_) : *on_disk_,
                  static_cast<uint16_t>(host.supported_version)) {}
  runtime::StateMachine& machine() override { return sessions_; }
  uint64_t Executed(const runtime::Command& command, std::string_view) override {
    return inner_.TakeExecuted(command.index);
  }

 private:
  const std::unique_ptr<runtime::StateMachine> map_;
  NotingMachine inner_;
  const std::unique_ptr<runtime::FileMachine> on_disk_;
  runtime::SessionMachine sessions_;
};

struct FileMapParts {
  explicit FileMapParts(const ServerDisk& disk) : files(disk.disk, disk.scheduler, disk.faults) {}
  runtime::MemoryFiles files;
  runtime::MapMachine map;
  runtime::FileMachine on_disk{files, kStateFolder, map};
};

class FileMap final : private FileMapParts, public runtime::ForwardingMachine {
 public:
  explicit FileMap(const ServerDisk& disk) : FileMapParts(disk), ForwardingMachine(on_disk) {}
  void Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    inner_.Apply(commands, replies);
  }
  size_t ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) override {
    return inner_.ApplySome(commands, replies);
  }
};

class MapApplication final : public Application, private SessionCodec {
 public:
  MapApplication(const CommandTable& commands, int64_t ttl_millis, MapOpener open_map)
      : SessionCodec(ttl_millis), commands_(commands), open_map_(std::move(open_map)) {}

  std::unique_ptr<Replica> MakeReplica(const ReplicaHost& host) override {
    if (open_map_ != nullptr && host.disk.has_value()) {
      return std::make_unique<MapReplica>(open_map_(*host.disk), host, nullptr);
    }
    return std::make_unique<MapReplica>(std::make_unique<runtime::MapMachine>(), host, host.files);
  }
  std::unique_ptr<runtime::StateMachine> OpenStoredState(const ServerDisk& disk) override {
    return open_map_ == nullptr ? nullptr : WithSessions(open_map_(disk));
  }
  std::unique_ptr<runtime::StateMachine> MakePlainMachine(const ServerDisk* disk) override {
    return open_map_ != nullptr && disk != nullptr ? open_map_(*disk) : MakePlainMap(disk);
  }
  bool ComparesStateAt(Index index) const override { return open_map_ == nullptr || IsSampled(index); }
  OperationCodec* codec() override { return this; }

  std::string EncodePlain(Payload payload) override {
    const Command& command = commands_[payload];
    if (written_by_.size() <= command.argument) written_by_.resize(command.argument + 1);
    written_by_[command.argument] = payload;
    std::string text = KeyText(command.key);
    if (command.kind == OperationKind::kCompareAndSet) absl::StrAppend(&text, ":", ValueOf(command.expected));
    absl::StrAppend(&text, "=", ValueOf(command.argument));
    return text;
  }

  std::string EncodeQuery(uint32_t key) override { return KeyText(key); }

  uint64_t DecodePlain(Payload payload, std::string_view reply) override {
    const Command& command = commands_[payload];
    const bool compare = command.kind == OperationKind::kCompareAndSet;
    return !compare || LeadingNumber(reply) == command.expected ? 1 : 0;
  }

  uint64_t DecodeLookup(bool found, std::string_view reply) override { return found ? LeadingNumber(reply) : 0; }

 private:
  uint64_t SequenceOf(Payload payload) const override { return commands_[payload].sequence; }

  // The value that the operation with this argument writes; 0: of a register never written.
  std::string ValueOf(uint64_t argument) const {
    if (argument == 0) return "";
    const Payload payload = written_by_[argument];
    std::string text = absl::StrCat(argument);
    text.resize(std::max<size_t>(text.size(), commands_[payload].bytes), '.');
    absl::StrAppend(&text, "/", payload);
    return text;
  }

  const CommandTable& commands_;
  const MapOpener open_map_;
  std::vector<Payload> written_by_;  // By argument.
};

}  // namespace

std::unique_ptr<runtime::StateMachine> MakePlainMap(const ServerDisk* disk) {
  if (disk == nullptr) return std::make_unique<runtime::MapMachine>();
  return std::make_unique<FileMap>(*disk);
}

uint64_t Replica::Hash() { return HashOf(machine()); }

uint64_t Application::HashMachineState(runtime::StateMachine& machine) { return HashOf(machine); }

uint64_t HashOf(runtime::StateMachine& machine) {
  const std::unique_ptr<runtime::SnapshotSource> source = machine.Freeze();
  uint64_t bytes = 0;
  uint32_t crc = 0;
  while (true) {
    const auto piece = source->Read(1 << 16);
    if (!piece.ok() || piece->empty()) break;
    crc = ExtendCrc32c(crc, *piece);
    bytes += piece->size();
  }
  return bytes << 32 | crc;
}

std::unique_ptr<Application> MakeMapApplication(const CommandTable& commands, int64_t session_ttl_millis) {
  return MakeMapApplication(commands, session_ttl_millis, nullptr);
}

std::unique_ptr<Application> MakeMapApplication(const CommandTable& commands, int64_t session_ttl_millis,
                                                MapOpener open_map) {
  return std::make_unique<MapApplication>(commands, session_ttl_millis, std::move(open_map));
}

}  // namespace lockstep::sim
