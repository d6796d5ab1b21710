#include "runtime/machine/file_machine.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "runtime/snapshot_source.h"

namespace lockstep::runtime {
namespace {

// A file consists of this magic number, a checksum of all that follows, the log position, the metadata rows (Note) and
// the serialized state.
constexpr std::string_view kMagic = "LKSTPST1";
constexpr size_t kFileHeadBytes = 12;
constexpr std::string_view kPrefix = "state-";
constexpr uint64_t kStateBytesMax = uint64_t{1} << 30;
constexpr const char* kCheckpointForm = "lockstep.FileMachine 1";

std::string PathOf(const std::string& directory, uint64_t number) {
  return absl::StrFormat("%s/%s%016x", directory, std::string(kPrefix), number);
}

// State files are named by sequence number. Returns the numbers of those in `directory` in ascending order, or an empty
// list if the directory does not exist.
absl::StatusOr<std::vector<uint64_t>> List(Files& files, const std::string& directory) {
  const auto names = files.List(directory);
  if (absl::IsNotFound(names.status())) return std::vector<uint64_t>();
  if (!names.ok()) return names.status();
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    uint64_t number = 0;
    if (!name.starts_with(kPrefix)) continue;
    const char* const end = name.data() + name.size();
    if (std::from_chars(name.data() + kPrefix.size(), end, number, 16).ptr == end) numbers.push_back(number);
  }
  return numbers;
}

void AppendText(std::string& bytes, std::string_view text) {
  AppendLittle(bytes, uint64_t{text.size()});
  bytes += text;
}

// The Take functions consume numbers and strings from the front of a file whose checksum has been verified.
uint64_t TakeNumber(std::string_view& in) {
  const auto number = LoadLittle<uint64_t>(in.data());
  in.remove_prefix(8);
  return number;
}
std::string TakeText(std::string_view& in) {
  const uint64_t bytes = TakeNumber(in);
  std::string text(in.substr(0, bytes));
  in.remove_prefix(bytes);
  return text;
}

class UnreadableSource final : public SnapshotSource {
 public:
  explicit UnreadableSource(absl::Status why) : why_(std::move(why)) {}
  absl::StatusOr<std::string> Read(size_t /*bytes_wanted*/) override { return why_; }

 private:
  const absl::Status why_;
};

// FileCopy is a checkpoint that holds the state's only file in memory.
class FileCopy final : public Checkpoint {
 public:
  explicit FileCopy(std::string bytes) : bytes_(std::move(bytes)), parts_{{"state", bytes_.size(), Crc32c(bytes_)}} {}
  const std::string& form() const override { return form_; }
  const std::vector<Part>& parts() const override { return parts_; }
  absl::StatusOr<size_t> Read(size_t /*part*/, uint64_t offset, std::span<char> out) const override {
    return offset < bytes_.size() ? bytes_.copy(out.data(), out.size(), offset) : 0;
  }

 private:
  const std::string form_ = kCheckpointForm;
  const std::string bytes_;
  const std::vector<Part> parts_;
};

struct Saved {
  LogPosition last;
  std::vector<Note> notes;
  std::string state;
};

// Returns nullopt if the file is incomplete or damaged.
std::optional<Saved> Decode(std::string_view in) {
  if (in.size() < kFileHeadBytes || !in.starts_with(kMagic)) return std::nullopt;
  const auto crc = LoadLittle<uint32_t>(in.data() + kMagic.size());
  in.remove_prefix(kFileHeadBytes);
  if (Crc32c(in) != crc) return std::nullopt;
  Saved saved;
  saved.last.index = TakeNumber(in);
  saved.last.term = TakeNumber(in);
  for (uint64_t count = TakeNumber(in); count > 0; --count) {
    std::string key = TakeText(in);
    saved.notes.push_back({std::move(key), TakeText(in)});
  }
  saved.state = in;
  return saved;
}

absl::StatusOr<Saved> FindNewest(Files& files, const std::string& directory, const std::vector<uint64_t>& numbers) {
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
    const auto bytes = ReadWholeFile(files, PathOf(directory, *number), kStateBytesMax);
    if (!bytes.ok()) return bytes.status();
    if (auto saved = Decode(*bytes); saved.has_value()) return *std::move(saved);
  }
  return Saved{};
}

absl::Status Write(Files& files, const std::string& path, std::string_view bytes, bool sync) {
  auto file = files.Open(path, OpenMode::kCreate);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->Write(0, bytes);
  return status.ok() && sync ? (*file)->Sync() : status;
}

// Durably saves `bytes` as the state in file `number`, and removes all older files.
absl::Status Save(Files& files, const std::string& directory, uint64_t number, std::string_view bytes) {
  absl::Status status = Write(files, PathOf(directory, number), bytes, true);
  if (status.ok()) status = files.SyncDirectory(directory);
  if (!status.ok()) return status;
  const auto numbers = List(files, directory);
  if (!numbers.ok()) return numbers.status();
  for (const uint64_t older : *numbers) {
    if (older >= number) break;
    status = files.Remove(PathOf(directory, older));
    if (!status.ok() && !absl::IsNotFound(status)) return status;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<LogPosition> FileMachine::Find(Files& files, const std::string& directory) {
  const auto numbers = List(files, directory);
  if (!numbers.ok()) return numbers.status();
  const auto saved = FindNewest(files, directory, *numbers);
  if (!saved.ok()) return saved.status();
  return saved->last;
}

// Returns a copy of the serialized state, because the caller reads it while later commands are applied.
std::unique_ptr<SnapshotSource> FileMachine::Freeze() {
  auto state = ReadToEnd(*inner_.Freeze());
  if (!state.ok()) return std::make_unique<UnreadableSource>(state.status());
  return std::make_unique<TextSource>(*std::move(state));
}

absl::StatusOr<LogPosition> FileMachine::Open(std::vector<Note>& notes) {
  if (absl::Status status = files_.MakeDirectory(directory_); !status.ok()) return status;
  const auto numbers = List(files_, directory_);
  if (!numbers.ok()) return numbers.status();
  auto saved = FindNewest(files_, directory_, *numbers);
  if (!saved.ok()) return saved.status();
  if (!numbers->empty()) number_ = numbers->back();
  last_ = saved->last;
  if (last_.index == 0) return last_;
  Keep(saved->notes);
  notes = std::move(saved->notes);
  TextSource source(std::move(saved->state));
  if (absl::Status status = inner_.Restore(source); !status.ok()) return status;
  inner_.OnRestored();
  return last_;
}

void FileMachine::Keep(std::span<const Note> notes) {
  for (const Note& note : notes) {
    if (note.value.empty()) {
      notes_.erase(note.key);
    } else {
      notes_[note.key] = note.value;
    }
  }
}

absl::StatusOr<std::string> FileMachine::Encode() const {
  std::string body;
  AppendLittle(body, last_.index);
  AppendLittle(body, last_.term);
  AppendLittle(body, uint64_t{notes_.size()});
  for (const auto& [key, value] : notes_) {
    AppendText(body, key);
    AppendText(body, value);
  }
  const auto state = ReadToEnd(*inner_.Freeze());
  if (!state.ok()) return state.status();
  body += *state;
  std::string bytes(kMagic);
  AppendLittle(bytes, Crc32c(body));
  return bytes + body;
}

absl::Status FileMachine::Commit(LogPosition last, std::span<const Note> notes) {
  last_ = last;
  Keep(notes);
  const auto bytes = Encode();
  if (!bytes.ok()) return bytes.status();
  const uint64_t number = ++number_;
  if (absl::Status status = Write(files_, PathOf(directory_, number), *bytes, false); !status.ok()) return status;
  // The previously committed state file is now obsolete. If removing it fails, the next Sync removes it.
  if (committed_ != 0) (void)files_.Remove(PathOf(directory_, committed_));
  committed_ = number;
  return absl::OkStatus();
}

// Writes and syncs a new file instead of syncing the current one, because a file cannot be trusted after a failed sync.
std::function<absl::Status()> FileMachine::Sync() {
  return [&files = files_, directory = directory_, number = ++number_, bytes = Encode()] {
    return bytes.ok() ? Save(files, directory, number, *bytes) : bytes.status();
  };
}

std::string FileMachine::checkpoint_form() const { return kCheckpointForm; }

std::function<absl::StatusOr<DurableMachine::Copied>()> FileMachine::Copy() {
  return [&files = files_, directory = directory_, number = ++number_, last = last_,
          bytes = Encode()]() -> absl::StatusOr<Copied> {
    const absl::Status status = bytes.ok() ? Save(files, directory, number, *bytes) : bytes.status();
    if (!status.ok()) return status;
    return Copied{last, std::make_shared<FileCopy>(*bytes)};
  };
}

absl::Status FileMachine::RestoreFiles(LogPosition last, const Checkpoint& files, std::vector<Note>& notes) {
  std::string bytes(files.parts().size() == 1 ? files.parts()[0].bytes : 0, '\0');
  const auto read = files.Read(0, 0, bytes);
  if (!read.ok()) return read.status();
  auto saved = Decode(bytes);
  if (!saved.has_value() || saved->last != last) {
    return absl::DataLossError(absl::StrCat("the checkpoint does not hold the state after entry ", ToString(last)));
  }
  TextSource source(std::move(saved->state));
  if (absl::Status status = inner_.Restore(source); !status.ok()) return status;
  last_ = last;
  notes_.clear();
  Keep(saved->notes);
  notes = std::move(saved->notes);
  return Save(files_, directory_, ++number_, bytes);
}

absl::Status FileMachine::Restore(LogPosition last, std::span<const Note> notes, SnapshotSource& source) {
  if (absl::Status status = inner_.Restore(source); !status.ok()) return status;
  last_ = last;
  notes_.clear();
  Keep(notes);
  const auto bytes = Encode();
  if (!bytes.ok()) return bytes.status();
  return Save(files_, directory_, ++number_, *bytes);
}

}  // namespace lockstep::runtime
