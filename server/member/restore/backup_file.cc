#include "server/member/restore/backup_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "server/common/sha256.h"
#include "server/etcd/files/etcd_state.h"
#include "server/etcd/restore/staging.h"

namespace lockstep::server {
namespace {

// A backup is either an etcd database, or a Lockstep snapshot (kvsm/image.h) followed by zero padding and the
// snapshot's size. Both forms consist of whole blocks of this size, followed by the SHA-256 of all blocks.
constexpr uint64_t kBlockBytes = 512;
constexpr size_t kPieceBytes = 1 << 20;

// Prefixes the message of an error with `path`.
absl::Status In(const std::string& path, const absl::Status& status) {
  return absl::Status(status.code(), absl::StrCat(path, ": ", std::string(status.message())));
}

// InputSource streams the whole of a FileInput as a snapshot.
class InputSource final : public runtime::SnapshotSource {
 public:
  explicit InputSource(FileInput input) : input_(std::move(input)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    std::string piece(std::min<uint64_t>(bytes_wanted, input_.size - offset_), '\0');
    if (absl::Status status = input_.read(offset_, piece); !status.ok()) return status;
    offset_ += piece.size();
    return piece;
  }

 private:
  const FileInput input_;
  uint64_t offset_ = 0;
};

// Wraps `input` so that its reads are reported to `progress` under the name `step`. The expected total is
// `passes` times the size of the input.
FileInput Reporting(FileInput input, std::string_view step, uint64_t passes, RestoreProgress& progress) {
  input.read = [read = std::move(input.read), total = input.size * passes, bytes = uint64_t{0}, step, &progress](
                   uint64_t offset, std::span<char> out) mutable {
    progress.Report(step, std::min(bytes, total), total);
    bytes += out.size();
    return read(offset, out);
  };
  return input;
}

absl::StatusOr<std::string> ReadRange(const FileInput& input, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  if (absl::Status status = input.read(offset, bytes); !status.ok()) return status;
  return bytes;
}

// Returns true if `input` ends with the SHA-256 of everything before.
absl::StatusOr<bool> HasValidDigest(FileInput input, RestoreProgress& progress) {
  if (input.size <= Sha256::kBytes) return false;
  const auto expected = ReadRange(input, input.size - Sha256::kBytes, Sha256::kBytes);
  if (!expected.ok()) return expected.status();
  input.size -= Sha256::kBytes;
  InputSource source(Reporting(std::move(input), "verifying the backup", 1, progress));
  Sha256 digest;
  while (true) {
    const auto piece = source.Read(kPieceBytes);
    if (!piece.ok()) return piece.status();
    if (piece->empty()) return digest.Finish() == *expected;
    digest.Add(*piece);
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdState>> ReadEtcdDatabase(const std::string& path, FileInput input,
                                                            const RestoreContext& context) {
  auto state = EtcdState::Open(Reporting(std::move(input), "reading the backup", 2, context.progress),
                               SpillToRestoreDirectory(context.files));
  if (absl::IsDataLoss(state.status())) return In(path, state.status());
  return state;
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadBackup(const std::string& path, FileInput input,
                                                                    bool skip_hash_check,
                                                                    const RestoreContext& context) {
  const auto front = ReadRange(input, 0, std::min<uint64_t>(input.size, BboltReader::kProbeBytes));
  if (!front.ok()) return front.status();
  const bool is_etcds = BboltReader::IsOne(*front);

  if (skip_hash_check) {
    context.log.Warn("--skip-hash-check: damage to keys and values in the backup will go unnoticed");
  } else if (const auto is_valid = HasValidDigest(input, context.progress); !is_valid.ok()) {
    return is_valid.status();
  } else if (!*is_valid) {
    // A database consists of whole blocks. In a file of any other size, the digest is wrong or has been cut off.
    return absl::DataLossError(absl::StrCat(
        path, is_etcds && input.size % kBlockBytes == 0
                  ? ": this is an etcd database without the SHA-256 that ends a complete backup. If it was copied out "
                    "of a data directory, restore that directory, or the file with --skip-hash-check. If it was saved "
                    "as a backup, it has been truncated: use another copy"
                  : ": the backup is incomplete or damaged: use another copy. If it is compressed, unpack it first"));
  }
  if (!skip_hash_check || input.size % kBlockBytes == Sha256::kBytes) input.size -= Sha256::kBytes;
  if (is_etcds) return ReadEtcdDatabase(path, std::move(input), context);

  const absl::Status unknown = absl::DataLossError(absl::StrCat(path, ": this is not a backup of etcd or lockstepd"));
  if (input.size <= sizeof(uint64_t)) return unknown;
  const uint64_t size_at = input.size - sizeof(uint64_t);
  const auto size = ReadRange(input, size_at, sizeof(uint64_t));
  if (!size.ok()) return size.status();
  input.size = LoadLittle<uint64_t>(size->data());
  if (input.size > size_at) return unknown;
  return std::make_unique<InputSource>(Reporting(std::move(input), "reading the backup", 1, context.progress));
}

}  // namespace lockstep::server
