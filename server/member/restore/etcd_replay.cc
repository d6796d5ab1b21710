#include "server/member/restore/etcd_replay.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/etcd/files/etcd_entry.h"
#include "server/etcd/files/etcd_log.h"
#include "server/etcd/restore/restored_image.h"
#include "server/etcd/service/passwords.h"
#include "server/store/kv_machine.h"

namespace lockstep::server {
namespace {

constexpr int kBcryptCost = 10;
constexpr int kWriteAttempts = 600;

// ReplayedImage is the state of a stopped etcd member.
class ReplayedImage final : public ForeignImage {
 public:
  explicit ReplayedImage(std::unique_ptr<runtime::SnapshotSource> image) : image_(std::move(image)) {}
  absl::StatusOr<std::string> Read(size_t bytes_wanted) override { return image_->Read(bytes_wanted); }
  bool is_complete() const override { return true; }
  // etcd only carries the znodes of a backup along.
  bool keeps_sessions() const override { return false; }

 private:
  const std::unique_ptr<runtime::SnapshotSource> image_;
};

// Returns the names of the WAL files that may have entries after `index`, in order.
absl::StatusOr<std::vector<std::string>> WalFiles(const EtcdReplay& replay, uint64_t index) {
  std::vector<std::string> names = replay.file_names;
  std::erase_if(names, [](const std::string& name) { return !EtcdLog::FirstIndexOf(name).has_value(); });
  if (names.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        replay.wal_directory,
        ": the member's WAL is missing, and the database may lack its last entries. If etcd had --wal-dir, put "
        "that directory here"));
  }
  std::sort(names.begin(), names.end());
  const auto first = std::find_if(names.rbegin(), names.rend(), [index](const std::string& name) {
    return *EtcdLog::FirstIndexOf(name) <= index + 1;
  });
  if (first != names.rend()) names.erase(names.begin(), first.base() - 1);
  return names;
}

absl::StatusOr<EtcdLog> ReadWal(const EtcdReplay& replay, uint64_t after) {
  const auto names = WalFiles(replay, after);
  if (!names.ok()) return names.status();
  EtcdLog wal(after);
  for (const std::string& name : *names) {
    const std::string path = absl::StrCat(replay.wal_directory, "/", name);
    const auto content = replay.read_file(path);
    if (!content.ok()) return content.status();
    if (absl::Status status = wal.Take(path, *content, name == names->back()); !status.ok()) return status;
  }
  return wal;
}

// Hashes a password that etcd 3.4 wrote to its WAL in plain text. The salt is the request's unique id rather than
// a random number, because all members that import the same entry must compute the same hash.
std::string HashLoggedPassword(const runtime::proto::EtcdEntry& entry, const std::string& password) {
  runtime::proto::EtcdCommand command;
  if (!CanBeHashed(password) || !command.ParseFromString(entry.data())) return "";
  return HashPassword(password, kBcryptCost, {command.header().id(), entry.index()});
}

// Writes the pending changes of `machine`, and waits while the engine applies backpressure.
absl::Status Flush(const EtcdReplay& replay, kvsm::Machine& machine) {
  absl::Status status = machine.EndTurn();
  for (int attempt = 1; absl::IsResourceExhausted(status) && attempt < kWriteAttempts; ++attempt) {
    replay.back_off();
    status = machine.EndTurn();
  }
  return status;
}

}  // namespace

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReplayEtcdWal(EtcdState& database, const EtcdReplay& replay,
                                                                       const LogLines& log) {
  const auto wal = ReadWal(replay, database.log_index());
  if (!wal.ok()) return wal.status();
  const uint64_t last_index = database.log_index() + wal->entries().size();
  if (absl::Status status = wal->CheckEnd(replay.wal_directory, replay.file_names); !status.ok()) return status;

  KvMachine machine(replay.scratch);
  if (absl::Status status = machine.Restore(database); !status.ok()) return status;
  machine.OnRestored();
  kvsm::Machine& state = *machine.state();
  if (absl::Status status = Flush(replay, state); !status.ok()) return status;
  for (const runtime::proto::EtcdEntry& entry : wal->entries()) {
    ApplyEtcdEntry(
        entry, [&entry](const std::string& password) { return HashLoggedPassword(entry, password); }, state);
    if (absl::Status status = Flush(replay, state); !status.ok()) return status;
  }

  log.Info("read the database of an etcd member and replayed its WAL",
           {{"last-index", absl::StrCat(last_index)}, {"entries-from-log", absl::StrCat(wal->entries().size())}});
  if (last_index > wal->commit_index()) {
    log.Warn(
        "the WAL ends with entries that are not marked as committed. They were applied, because etcd acknowledges a "
        "write before it records the commit. If this member was cut off from the others, import one of them instead",
        {{"commit-index", absl::StrCat(wal->commit_index())}, {"last-index", absl::StrCat(last_index)}});
  }
  // The snapshot may outlive `machine`: it shares ownership of the state, which shares ownership of the storage.
  return std::make_unique<ReplayedImage>(machine.Freeze());
}

}  // namespace lockstep::server
