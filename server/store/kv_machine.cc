#include "server/store/kv_machine.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "kvsm/cluster_version.h"
#include "kvsm/command.pb.h"
#include "kvsm/image.h"
#include "kvsm/keys_of.h"
#include "kvsm/memory/memory_engine.h"
#include "runtime/machine/position_row.h"
#include "server/store/image_source.h"

namespace lockstep::server {
namespace {

// Versions forgotten after a batch, and in a turn that does nothing else; fewer, where slices are smaller.
constexpr uint64_t kCollectedPerBatch = 64;
constexpr uint64_t kCollectedPerTurn = 128;
constexpr uint64_t kUnitsOfFewKeys = 3 * kvsm::kCollectedPerCommand;  // What each command forgets is enough for these.
constexpr size_t kPieceBytes = 1 << 20;
// The keys of so many commands are looked for side by side: each may cost a few waits for memory.
constexpr size_t kExpected = 16;

// Rows beside the machine's own: the entry that the state is after, and notes of others.
constexpr std::string_view kPositionRow = "P";
constexpr std::string_view kNoteRow = "N";

void ExpectKeys(const kvsm::Machine& machine, std::span<const runtime::Command> commands) {
  std::array<std::string_view, kExpected> keys;
  size_t count = 0;
  for (const runtime::Command& command : commands.first(std::min(commands.size(), kExpected))) {
    const std::string_view key = kvsm::KeyOfPut(command.bytes);
    if (!key.empty()) keys[count++] = key;
  }
  machine.Expect(std::span(keys).first(count));
}

bool AddsUserOrRole(const runtime::Command& command) {
  const auto kind = static_cast<kvsm::CommandKind>(command.bytes.empty() ? 0 : command.bytes[0]);
  if (kvsm::PlainKind(kind) != kvsm::CommandKind::kChangeAuth) return false;
  const std::optional<kvsm::Command> decoded = kvsm::DecodeCommand(command.bytes);
  kvsm::proto::ChangeAuth change;
  return decoded.has_value() && change.ParseFromArray(decoded->body.data(), static_cast<int>(decoded->body.size())) &&
         (change.has_add_user() || change.has_add_role());
}

// Returns work that runs `first` and then `second`, each of which may be null. It is null if both are.
std::function<void()> Chain(std::function<void()> first, std::function<void()> second) {
  if (first == nullptr || second == nullptr) return first == nullptr ? std::move(second) : std::move(first);
  return [first = std::move(first), second = std::move(second)] {
    first();
    second();
  };
}

}  // namespace

KvMachine::KvMachine(std::shared_ptr<kvsm::Storage> storage)
    : storage_(storage != nullptr ? std::move(storage) : std::make_shared<kvsm::MemoryStorage>()),
      state_(std::make_shared<kvsm::Machine>(storage_->MakeEngine())) {}

void KvMachine::SetSlice(uint64_t units) { state()->work().SetSlice(units); }

void KvMachine::SetZnodeObserver(znodes::Observer* observer, std::function<void()> replaced) {
  znode_observer_ = observer;
  replaced_ = std::move(replaced);
  state_->SetZnodeObserver(observer);
}

void KvMachine::Apply(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  for (size_t applied = 0; applied < commands.size();) {
    applied += ApplySome(commands.subspan(applied), replies);
    LOCKSTEP_CHECK(!is_halted_);  // This function cannot return without a reply to every command.
  }
}

bool KvMachine::HaltsAt(const runtime::Command& command) {
  // A command that is half applied has passed the check already.
  if (is_halted_ || unsupported_ == nullptr || state_->is_applying()) return is_halted_;
  const absl::Status status = kvsm::CheckSupportedCommand(command.bytes);
  if (status.ok()) return false;
  is_halted_ = true;
  unsupported_(absl::Status(status.code(), absl::StrCat("log index ", command.index, ": ", status.message())));
  return true;
}

void KvMachine::EnforceHistoryLimit() {
  kvsm::Machine& machine = *state();
  // Rounding makes replicas agree again even if one has restored a snapshot that was written without a limit.
  const int64_t step = std::max<int64_t>(1, history_limit_ / 10);
  const int64_t revision = (machine.revision() - history_limit_) / step * step;
  if (revision <= 0 || revision <= machine.compact_revision()) return;
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  kvsm::CommandKind kind = kvsm::CommandKind::kCompact;
  std::string body = request.SerializeAsString();
  kvsm::AddAsker(kvsm::Asker::Member(), kind, body);
  std::string reply;
  const bool has_more =
      machine.ApplySome(kvsm::EncodeCommand(kind, 0, body), kvsm::Slice::Whole(machine.work()), reply);
  LOCKSTEP_CHECK(!has_more);
}

size_t KvMachine::ApplySome(std::span<const runtime::Command> commands, std::vector<std::string>& replies) {
  OnRestored();  // A machine around this one may not have passed it on.
  kvsm::Machine& machine = *state();
  // If a load is still wanted although the last call has applied nothing, the caller does not use Prefetch.
  if (const std::function<void()> load = std::exchange(is_stuck_, false) ? misses_.TakeLoad() : nullptr) load();
  const kvsm::Slice slice(machine.work());
  const uint64_t begun = machine.work().done();
  size_t applied = 0;
  for (; applied < commands.size() && !slice.is_over() && !misses_.needs_load(); ++applied) {
    if (applied % kExpected == 0 && machine.is_in_memory()) ExpectKeys(machine, commands.subspan(applied));
    const std::string_view command = commands[applied].bytes;
    if (HaltsAt(commands[applied])) break;
    const kvsm::CommandKind kind = kvsm::PlainKind(static_cast<kvsm::CommandKind>(command.empty() ? 0 : command[0]));
    if (kind == kvsm::CommandKind::kCompact && compacting_ && !machine.is_applying()) compacting_();
    machine.SetReplyLimit(reply_limit_ ? reply_limit_(commands[applied]) : SIZE_MAX);
    if (ApplyFromCache(command, slice, replies.emplace_back())) {
      replies.pop_back();
      ++pauses_;
      break;
    }
    if (replied_) replied_(commands[applied], replies.back());
    const bool checks = kind == kvsm::CommandKind::kCheckState || kind == kvsm::CommandKind::kSetClusterVersion;
    if (checks && check_applied_) check_applied_(commands[applied].index);
    if (history_limit_ > 0) EnforceHistoryLimit();
  }
  if (machine.is_in_memory()) {
    machine.Collect(std::min(kCollectedPerBatch, machine.work().slice()));
  } else if (const uint64_t units = machine.work().done() - begun; applied > 0 && units > kUnitsOfFewKeys) {
    // On disk a version takes as long to forget as to write: the collector keeps pace with the commands, no more.
    const kvsm::CacheMisses::Scope scope(machine.work(), &misses_);
    machine.CollectWithCommands(std::min(units, machine.work().slice()));
  }
  if (applied > 0) misses_.OnAdvanced();
  is_stuck_ = applied == 0;
  // What waits for the disk goes with the next turn.
  if (!storage_->is_persistent()) machine.EndTurn().IgnoreError();
  if (!old_.empty()) EndOld();
  if (applied > 0 && applied_) applied_();
  return applied;
}

// The callbacks of ApplySome stay outside the scope, because their reads are not the command's.
bool KvMachine::ApplyFromCache(std::string_view command, const kvsm::Slice& slice, std::string& reply) {
  const kvsm::CacheMisses::Scope scope(state_->work(), state_->is_in_memory() ? nullptr : &misses_);
  return state_->ApplySome(command, slice, reply);
}

std::function<void()> KvMachine::Prefetch(std::span<const runtime::Command> commands) {
  OnRestored();
  std::function<void()> load = misses_.TakeLoad();
  if (is_stuck_) return load;
  const bool is_first_user =
      before_users_ != nullptr && !state()->auth().was_used() && std::ranges::any_of(commands, AddsUserOrRole);
  return Chain(is_first_user ? before_users_ : nullptr, Chain(std::move(load), PrefetchKeys(commands)));
}

std::function<void()> KvMachine::PrefetchKeys(std::span<const runtime::Command> commands) {
  if (state()->is_in_memory()) return nullptr;
  std::vector<kvsm::WantedKey> keys;
  for (const runtime::Command& command : commands) kvsm::AddKeysOfCommand(command.bytes, keys);
  for (kvsm::WantedKey& wanted : keys)
    wanted.wants_value = wanted.wants_value || (wants_previous_ && wants_previous_(wanted.key));
  return state()->PrefetchForCommands(std::move(keys));
}

bool KvMachine::Collect() {
  kvsm::Machine& machine = *state();
  const bool more = machine.Collect(std::min(kCollectedPerTurn, machine.work().slice()));
  return EndOld() || more;
}

bool KvMachine::EndOld() {
  const auto free = std::find_if(old_.begin(), old_.end(), [](const auto& old) { return old.use_count() == 1; });
  if (free != old_.end() && !(*free)->Dismantle(kvsm::Slice((*free)->work()))) old_.erase(free);
  return !old_.empty();
}

absl::StatusOr<std::string> KvMachine::Lookup(std::string_view query) {
  if (query.empty()) return std::string();
  etcdserverpb::RangeRequest request;
  if (!request.ParseFromArray(query.data(), static_cast<int>(query.size()))) {
    return absl::InvalidArgumentError("a question to the keys that is no RangeRequest");
  }
  OnRestored();
  const kvsm::Machine& machine = *state();
  etcdserverpb::RangeResponse response;
  const kvsm::Error error = machine.Range(request, response);
  std::string reply;
  kvsm::EncodeReply(error, machine.revision(), reply);
  if (error == kvsm::Error::kNone) response.AppendToString(&reply);
  return reply;
}

std::unique_ptr<runtime::SnapshotSource> KvMachine::Freeze() {
  OnRestored();
  return std::make_unique<ImageSource>(state(), kvsm::ZnodeReader::Source::kEngineIfPersistent);
}

absl::Status KvMachine::Restore(runtime::SnapshotSource& source) {
  kvsm::ImageReader reader(storage_->MakeEngine());
  for (uint64_t bytes = 0;;) {
    const absl::StatusOr<std::string> piece = source.Read(state_->work().Threshold(kPieceBytes));
    if (!piece.ok()) return piece.status();
    if (piece->empty()) break;
    absl::Status status = loading_ != nullptr ? loading_(bytes, bytes + piece->size()) : absl::OkStatus();
    bytes += piece->size();
    if (status.ok()) status = reader.Take(*piece);
    if (!status.ok()) return status;
  }
  absl::StatusOr<std::unique_ptr<kvsm::Machine>> machine = reader.Finish();
  if (!machine.ok()) return machine.status();
  if (absl::Status status = kvsm::CheckSupportedVersion((*machine)->cluster_version()); !status.ok()) return status;
  SetRestored(*std::move(machine));
  return absl::OkStatus();
}

void KvMachine::SetRestored(std::unique_ptr<kvsm::Machine> machine) {
  if (before_users_ != nullptr && machine->auth().was_used()) before_users_();
  restored_ = std::move(machine);
}

void KvMachine::OnRestored() {
  if (restored_ == nullptr) return;
  if (restored_storage_ != nullptr) retired_.Add(std::exchange(storage_, std::move(restored_storage_)));
  restored_->work().GoOnFrom(state_->work());
  misses_ = {};
  restored_->SetZnodeObserver(znode_observer_);
  old_.push_back(std::exchange(state_, std::exchange(restored_, nullptr)));
  ++restores_;
  if (replaced_) replaced_();
  if (applied_) applied_();
}

// ---- A state that lasts.

absl::StatusOr<LogPosition> KvMachine::Open(std::vector<runtime::Note>& notes) {
  auto last = Find(*storage_, notes);
  OnRestored();
  return last;
}

absl::StatusOr<LogPosition> KvMachine::Find(kvsm::Storage& storage, std::vector<runtime::Note>& notes) {
  auto engine = storage.OpenEngine();
  if (!engine.ok()) return engine.status();
  if (*engine == nullptr) return LogPosition{};
  auto machine = kvsm::Machine::Open(*std::move(engine));
  if (!machine.ok()) return machine.status();
  if (absl::Status status = kvsm::CheckSupportedVersion((*machine)->cluster_version()); !status.ok()) return status;
  std::optional<LogPosition> last;
  (*machine)->ScanRows(kPositionRow,
                       [&last](std::string_view, std::string_view row) { last = runtime::DecodePosition(row); });
  if (!last.has_value()) return absl::DataLossError("the state of the keys does not say which entry it is after");
  (*machine)->ScanRows(kNoteRow, [&notes](std::string_view name, std::string_view value) {
    notes.push_back({std::string(name.substr(kNoteRow.size())), std::string(value)});
  });
  SetRestored(*std::move(machine));
  return *last;
}

absl::Status KvMachine::Keep(kvsm::Machine& machine, LogPosition last, std::span<const runtime::Note> notes) {
  LOCKSTEP_CHECK(!machine.is_applying());
  machine.SetRow(kPositionRow, runtime::EncodePosition(last));
  for (const runtime::Note& note : notes) machine.SetRow(std::string(kNoteRow) + note.key, note.value);
  return machine.EndTurn();
}

absl::Status KvMachine::Commit(LogPosition last, std::span<const runtime::Note> notes) {
  OnRestored();
  return Keep(*state(), last, notes);
}

absl::Status KvMachine::Restore(LogPosition last, std::span<const runtime::Note> notes,
                                runtime::SnapshotSource& source) {
  absl::Status status = Restore(source);
  if (status.ok()) status = Keep(*restored_, last, notes);
  return status.ok() ? storage_->Sync()() : status;
}

std::function<absl::StatusOr<runtime::DurableMachine::Copied>()> KvMachine::Copy() {
  return [copy = storage_->Copy(std::string(kPositionRow))]() -> absl::StatusOr<Copied> {
    auto copied = copy();
    if (!copied.ok()) return copied.status();
    const auto last = runtime::DecodePosition(copied->row);
    if (!last.has_value()) return absl::DataLossError("the files of the keys do not say which entry they are after");
    return Copied{*last, std::move(copied->files)};
  };
}

absl::Status KvMachine::RestoreFiles(LogPosition last, const runtime::Checkpoint& files,
                                     std::vector<runtime::Note>& notes) {
  auto storage = storage_->Replace(files);
  if (!storage.ok()) return storage.status();
  const auto found = Find(**storage, notes);
  if (!found.ok()) return found.status();
  if (*found != last) {
    restored_ = nullptr;
    return absl::DataLossError("the files of the keys are of the state after " + ToString(*found) + ", and not " +
                               ToString(last));
  }
  restored_storage_ = *std::move(storage);
  return absl::OkStatus();
}

}  // namespace lockstep::server
