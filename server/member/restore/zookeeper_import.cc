#include "server/member/restore/zookeeper_import.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "kvsm/image.h"
#include "server/etcd/restore/restored_image.h"
#include "server/member/settings.h"
#include "server/zookeeper/files/conversion.h"
#include "server/zookeeper/hashes.h"

namespace lockstep::server {
namespace {

// ZnodeImage streams a snapshot (kvsm/image.h) of a state that contains only znodes.
class ZnodeImage final : public ForeignImage {
 public:
  ZnodeImage(std::vector<std::pair<std::string, std::string>> rows, bool is_complete)
      : rows_(std::move(rows)), is_complete_(is_complete) {
    kvsm::proto::SnapshotHead head;
    head.set_revision(1);
    head.set_compact_revision(-1);
    head.set_has_znodes(true);
    kvsm::AppendImageHead(output_, head);
  }

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    while (next_ < rows_.size() && output_.size() <= bytes_wanted) {
      // The row is freed now to save memory, because the consumer of the snapshot builds its own copy of the state.
      const auto [name, value] = std::move(rows_[next_++]);
      kvsm::AppendImageZnodeRow(output_, name, value);
      if (next_ == rows_.size()) kvsm::AppendImageEnd(output_);
    }
    return std::exchange(output_, {});
  }

  bool is_complete() const override { return is_complete_; }

 private:
  std::vector<std::pair<std::string, std::string>> rows_;
  const bool is_complete_;
  size_t next_ = 0;
  std::string output_;
};

// Wraps `input` so that each read adds its size to `bytes` and reports the total to `progress`.
FileInput ReportingReads(FileInput input, uint64_t& bytes, RestoreProgress& progress) {
  input.read = [read = std::move(input.read), &bytes, &progress](uint64_t offset, std::span<char> out) {
    progress.Report("reading ZooKeeper's files", bytes);
    bytes += out.size();
    return read(offset, out);
  };
  return input;
}

zookeeper::files::ServingLimits ServingLimitsOf(const Settings* settings) {
  if (settings == nullptr) return {};
  const zookeeper::Options& options = settings->zookeeper.options;
  return {.digest_hash_bytes = zookeeper::HashOf(options.digest_algorithm, "").size(),
          .has_sasl = options.has_sasl(),
          .has_client_certificates = VerifiesZooKeeperCertificates(*settings),
          .skips_acls = options.skips_acls,
          .request_bytes_max = options.request_bytes_max,
          .session_timeout_millis_min = options.session_timeout_millis_min,
          .session_timeout_millis_max = options.session_timeout_millis_max,
          .quota_bytes = settings->quota_bytes};
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ImageOf(absl::StatusOr<zookeeper::files::Recovered> recovered,
                                                                 bool is_complete, const Settings* settings,
                                                                 const LogLines& log) {
  if (!recovered.ok()) return recovered.status();
  is_complete = is_complete && !recovered->lacks_writes;
  if (recovered->lacks_writes) {
    recovered->warnings.emplace_back("these files may lack transactions, so their import needs --skip-hash-check");
  }
  std::vector<LogLines::Field> fields = {
      {"snapshot", recovered->snapshot_path.empty() ? "none" : recovered->snapshot_path},
      {"transactions-from-log", absl::StrCat(recovered->replayed_transactions)},
      {"last-zxid", zookeeper::files::Hex(recovered->last_zxid)}};
  auto converted = zookeeper::files::Convert(*std::move(recovered), ServingLimitsOf(settings));
  if (!converted.ok()) return converted.status();
  for (const std::string& warning : converted->warnings) log.Warn(warning);
  fields.emplace_back("new-zxid", zookeeper::files::Hex(converted->zxid));
  // The operator compares this number with that of `srvr`, which counts the root twice.
  fields.emplace_back("nodes", absl::StrCat(converted->nodes + 1));
  fields.emplace_back("ephemerals", absl::StrCat(converted->ephemerals));
  fields.emplace_back("sessions", absl::StrCat(converted->sessions));
  log.Write(LogLevel::kInfo, "read ZooKeeper's data", fields);
  if (!is_complete && converted->sessions > 0) {
    log.Warn("the sessions cannot be resumed, because their clients may have seen writes that this import lacks");
  }
  return std::make_unique<ZnodeImage>(std::move(converted->rows), is_complete);
}

}  // namespace

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadZooKeeperDirectory(
    const zookeeper::files::FileSystem& file_system, const std::string& directory, bool skip_hash_check,
    const RestoreContext& context) {
  uint64_t bytes = 0;
  const auto open = [&](const std::string& path) -> absl::StatusOr<FileInput> {
    auto input = file_system.open(path);
    if (!input.ok()) return input;
    return ReportingReads(*std::move(input), bytes, context.progress);
  };
  const zookeeper::files::RecoveryOptions options{directory, context.zookeeper_data_log_dir, skip_hash_check};
  auto recovered = zookeeper::files::RecoverDirectory({file_system.list, open}, options);
  if (recovered.ok() && recovered->lacks_writes && !skip_hash_check) {
    for (const std::string& warning : recovered->warnings) context.log.Warn(warning);
    return absl::DataLossError(absl::StrCat(
        directory,
        ": these files may lack transactions; the warnings say which. Import the files of another ZooKeeper server, or "
        "accept the loss with --skip-hash-check"));
  }
  return ImageOf(std::move(recovered), /*is_complete=*/!skip_hash_check, context.settings, context.log);
}

absl::StatusOr<std::unique_ptr<runtime::SnapshotSource>> ReadZooKeeperSnapshot(const std::string& path, FileInput input,
                                                                               const RestoreContext& context) {
  uint64_t bytes = 0;
  return ImageOf(zookeeper::files::RecoverSnapshot(path, ReportingReads(std::move(input), bytes, context.progress)),
                 /*is_complete=*/false, context.settings, context.log);
}

absl::Status ReportZooKeeperImport(const ZooKeeperRecovery& recover, const Settings& settings, const LogLines& log) {
  auto recovered = recover();
  // A running ZooKeeper may purge, truncate or add a file while the directory is being read.
  for (int retries = 2; retries > 0 && !recovered.ok(); --retries) recovered = recover();
  return ImageOf(std::move(recovered), /*is_complete=*/true, &settings, log).status();
}

}  // namespace lockstep::server
