#include "server/zookeeper/files/recovery.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/zookeeper/files/log_reader.h"
#include "server/zookeeper/files/snapshot_reader.h"

namespace lockstep::zookeeper::files {
namespace {

using znodes::Zxid;

constexpr std::string_view kSnapshotPrefix = "snapshot.";
constexpr std::string_view kLogPrefix = "log.";
constexpr const char* kEpochFile = "currentEpoch";
constexpr const char* kSkipAdvice = " (--skip-hash-check accepts this)";
constexpr const char* kUseAnotherServer = ". Import the files of another ZooKeeper server";

// A snapshot's file name holds the last zxid before the snapshot began. A log's file name holds the log's first zxid.
struct NumberedFile {
  bool operator<(const NumberedFile& other) const { return std::tie(zxid, name) < std::tie(other.zxid, other.name); }

  Zxid zxid = 0;
  std::string name;
};

struct Listing {
  std::string PathOf(const std::string& name) const { return absl::StrCat(directory, "/", name); }

  std::string directory;
  std::vector<NumberedFile> snapshots;  // The snapshots and the logs are each sorted by ascending zxid.
  std::vector<NumberedFile> logs;
  std::vector<std::string> unknown_logs;
  bool has_epoch_file = false;
};

// Like ZooKeeper, this function ignores everything after a second dot.
std::optional<Zxid> ZxidInName(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return std::nullopt;
  Zxid zxid = 0;
  const char* const end = name.data() + name.size();
  const auto [next, error] = std::from_chars(name.data() + prefix.size(), end, zxid, 16);
  if (error != std::errc() || zxid < 0 || (next != end && *next != '.')) return std::nullopt;
  return zxid;
}

absl::StatusOr<Listing> List(const FileSystem& file_system, const std::string& directory) {
  Listing listing{.directory = directory};
  auto names = file_system.list(directory);
  if (names.ok() && std::ranges::contains(*names, "version-2")) {
    listing.directory += directory.ends_with('/') ? "version-2" : "/version-2";
    names = file_system.list(listing.directory);
  }
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (const auto zxid = ZxidInName(name, kSnapshotPrefix)) {
      listing.snapshots.push_back({*zxid, name});
    } else if (const auto first = ZxidInName(name, kLogPrefix)) {
      listing.logs.push_back({*first, name});
    } else if (name.starts_with(kLogPrefix)) {
      listing.unknown_logs.push_back(name);
    }
    listing.has_epoch_file |= name == kEpochFile;
  }
  std::ranges::sort(listing.snapshots, std::less());
  std::ranges::sort(listing.logs, std::less());
  return listing;
}

absl::Status CheckListings(const Listing& data, const Listing& log, bool names_log_directory) {
  // A server that has just received a snapshot from its leader has no log.
  if (log.logs.empty() && !names_log_directory) {
    return absl::FailedPreconditionError(
        absl::StrCat(log.directory,
                     " has no transaction log, so the latest writes would be missing. Give ZooKeeper's dataLogDir as "
                     "--zookeeper-data-log-dir, or its dataDir if the server really has no log"));
  }
  if (!std::ranges::includes(log.logs, data.logs, std::less())) {
    return absl::FailedPreconditionError(absl::StrCat("both ", data.directory, " and ", log.directory,
                                                      " have transaction logs. Put all of them in one directory"));
  }
  return absl::OkStatus();
}

// Returns DataLoss if the file is damaged, which a standalone ZooKeeper does not notice.
absl::StatusOr<int64_t> ReadCurrentEpoch(const FileSystem& file_system, const Listing& data) {
  if (!data.has_epoch_file) return 0;
  const std::string path = data.PathOf(kEpochFile);
  auto input = file_system.open(path);
  if (!input.ok()) return input.status();
  Stream stream = Stream::Plain(*std::move(input));
  const std::string text(stream.Take(64));
  if (!stream.status().ok()) return stream.status();
  int32_t epoch = 0;
  if (absl::SimpleAtoi(text, &epoch) && epoch >= 0) return epoch;
  return absl::DataLossError(absl::StrCat(path, ": this file does not hold an epoch"));
}

// Returns true if a file is damaged or is a dangling link. Other errors, such as a missing permission, can be repaired.
bool IsUnusable(const absl::Status& status) { return absl::IsDataLoss(status) || absl::IsNotFound(status); }

absl::Status DamageOf(const absl::StatusOr<LogEnd>& end) { return end.ok() ? end->damage : end.status(); }

// Recovery reads the snapshot and replays the log as ZooKeeper does, and reports the transactions that are missing.
class Recovery {
 public:
  Recovery(const FileSystem& file_system, const RecoveryOptions& options)
      : file_system_(file_system), options_(options) {}

  absl::Status LoadNewestValidSnapshot(const Listing& data) {
    for (auto file = data.snapshots.rbegin(); file != data.snapshots.rend(); ++file) {
      const std::string path = data.PathOf(file->name);
      auto input = file_system_.open(path);
      auto snapshot = input.ok() ? ReadSnapshot(path, *std::move(input)) : input.status();
      if (IsUnusable(snapshot.status())) {
        damaged_.push_back({file->zxid, std::string(snapshot.status().message())});
        continue;
      }
      if (!snapshot.ok()) return snapshot.status();
      result_.tree = std::move(snapshot->tree);
      result_.snapshot_path = path;
      result_.last_zxid = snapshot_zxid_ = file->zxid;
      newest_snapshot_zxid_ = snapshot->newest_zxid;
      matches_digest_ = snapshot->matches_digest;
      break;
    }
    if (result_.snapshot_path.empty()) {
      result_.tree.AddBuiltInNodes();
      matches_digest_ = true;
    }
    return absl::OkStatus();
  }

  absl::Status ReplayLogs(const Listing& log) {
    for (const std::string& name : log.unknown_logs) {
      result_.lacks_writes = true;
      Warn(log.PathOf(name) +
           ": this is not the name of a transaction log, so the file was not read. If it is a renamed log, give it its "
           "original name; if it is a copy, move it away. Then import again");
    }
    if (log.logs.empty()) {
      if (result_.snapshot_path.empty()) return RefuseOrWarn("there is neither a valid snapshot nor a transaction log");
      WarnOfShortLog(absl::StrCat(log.directory, " has no transaction log"));
    }
    size_t first = 0;
    while (first + 1 < log.logs.size() && log.logs[first + 1].zxid - 1 <= snapshot_zxid_) ++first;
    // Of several copies of a log, any one may be the longest.
    while (first > 0 && log.logs[first - 1].zxid == log.logs[first].zxid) --first;
    for (const NumberedFile& file : std::span(log.logs).subspan(first)) {
      const std::string path = log.PathOf(file.name);
      // Even an empty log file proves that all transactions before the zxid in its name existed.
      NoteGapBefore(file.zxid, path);
      last_logged_zxid_ = std::max(last_logged_zxid_.value_or(0), file.zxid - 1);
      auto input = file_system_.open(path);
      if (!input.ok()) return input.status();
      const auto end = ReadLog(path, *std::move(input), [&](const Transaction& transaction) {
        Replay(transaction, path);
        return absl::OkStatus();
      });
      if (options_.is_live && absl::IsDataLoss(DamageOf(end)) && !FailsAgain(path, DamageOf(end))) break;
      if (absl::IsDataLoss(end.status())) {
        if (absl::Status status = RefuseOrWarn(std::string(end.status().message())); !status.ok()) return status;
        continue;
      }
      if (!end.ok()) return end.status();
      if (!end->damage.ok()) WarnOfLostWrites(std::string(end->damage.message()));
      if (end->has_unknown_version) Warn(path + ": the format version is unknown, so the file was read as version 2");
      if (end->torn_record_offset.has_value()) {
        Warn(absl::StrCat(path, ", offset ", *end->torn_record_offset,
                          ": the last record is incomplete, and is ignored. This is normal if ZooKeeper ",
                          options_.is_live ? "is writing" : "was killed"));
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Recovered> Finish() && {
    if (missing_start_.has_value()) {
      if (absl::Status status = RefuseOrWarn(*missing_start_); !status.ok()) return status;
    }
    const Zxid last = result_.last_zxid;
    for (const DamagedSnapshot& snapshot : damaged_) {
      // A damaged snapshot can be ignored if the replayed log includes its zxid. A zxid with a counter of 0 marks the
      // start of an epoch and belongs to no transaction. For such a zxid, it is enough that a later one was recovered.
      const bool is_covered = snapshot.zxid == snapshot_zxid_ ||
                              (CounterOf(snapshot.zxid) == 0 ? last > snapshot.zxid : WasReplayed(snapshot.zxid));
      if (!is_covered) {
        WarnOfShortLog(absl::StrCat(snapshot.error, ". The log lacks transaction ", Hex(snapshot.zxid)));
        continue;
      }
      Warn(absl::StrCat(snapshot.error, ". This snapshot is ignored, because the log has its transactions"));
    }
    if (unexplained_gap_.has_value()) {
      WarnOfLostWrites(*unexplained_gap_);
    } else if (!gap_starts_.empty()) {
      Warn(absl::StrCat("the log skips zxids in ", gap_starts_.size(),
                        " places. ZooKeeper's digests show that no node is affected"));
    }
    if (newest_snapshot_zxid_ > last) {
      result_.current_epoch = EpochOf(newest_snapshot_zxid_) + 1;
      WarnOfShortLog(absl::StrCat(result_.snapshot_path, " has changes up to zxid ", Hex(newest_snapshot_zxid_),
                                  ", but the log ends at ", Hex(last)));
    }
    // A snapshot that is named after the start of an epoch shows only by its content how far the log must reach.
    const Zxid needed =
        CounterOf(snapshot_zxid_) != 0 ? snapshot_zxid_ : std::min(snapshot_zxid_, newest_snapshot_zxid_);
    if (result_.snapshot_path.empty()) {
      Warn("there is no valid snapshot, so the whole log was replayed");
    } else if (last_logged_zxid_.has_value() && *last_logged_zxid_ < needed && CounterOf(needed) != 0) {
      WarnOfShortLog(absl::StrCat("the log ends at zxid ", Hex(*last_logged_zxid_), ", before ", result_.snapshot_path,
                                  ". Log files may be missing, so check --zookeeper-data-log-dir"));
    }
    if (repeated_ > 0) Warn(absl::StrCat(repeated_, " transactions are in the log twice, and were applied once"));
    if (mismatch_since_.has_value()) {
      Warn(absl::StrCat("the nodes do not match the digests that ZooKeeper logged from zxid ", Hex(*mismatch_since_),
                        " on. This server may have diverged from its leader, so compare the imported data"));
    }
    return std::move(result_);
  }

 private:
  struct DamagedSnapshot {
    Zxid zxid = 0;
    std::string error;
  };

  void Warn(std::string warning) { result_.warnings.push_back(std::move(warning)); }

  // A server applies a transaction once a majority has logged it, so its snapshots can be ahead of its own log.
  // ZooKeeper starts from such files, and gets the rest from its leader.
  void WarnOfShortLog(const std::string& finding) {
    if (!options_.is_live) return WarnOfLostWrites(finding);
    result_.lacks_writes = true;
    Warn(finding + ". This is normal while ZooKeeper is writing");
  }

  void WarnOfLostWrites(const std::string& finding) {
    result_.lacks_writes = true;
    Warn(absl::StrCat(finding,
                      ". What ZooKeeper would recover from these files may lack committed writes or parts of them",
                      kUseAnotherServer, " if one gives no such warning"));
  }

  absl::Status RefuseOrWarn(const std::string& finding) {
    if (!options_.skip_digest_check) return Explain(finding + kSkipAdvice);
    result_.lacks_writes = true;
    Warn(finding);
    return absl::OkStatus();
  }

  // A record that was read while it was being written looks damaged only once.
  bool FailsAgain(const std::string& path, const absl::Status& error) const {
    auto input = file_system_.open(path);
    return !input.ok() ||
           DamageOf(ReadLog(path, *std::move(input), [](const Transaction&) { return absl::OkStatus(); })) == error;
  }

  absl::Status Explain(const std::string& error) const {
    const std::string cause =
        damaged_.empty() ? "" : absl::StrCat(" (the newest snapshot is damaged: ", damaged_.front().error, ")");
    return absl::DataLossError(absl::StrCat(error, cause, kUseAnotherServer));
  }

  bool WasReplayed(Zxid zxid) const {
    const auto next = replayed_.upper_bound(zxid);
    return next != replayed_.begin() && zxid <= std::prev(next)->second;
  }

  // A gap may be harmless, because ZooKeeper skips a zxid if a multi has a null path. It counts as a loss unless a
  // later digest matches.
  void NoteGapBefore(Zxid zxid, const std::string& path) {
    const Zxid last = result_.last_zxid;
    if (zxid - 1 <= last) return;
    if (last == 0 && result_.snapshot_path.empty()) {
      if (CounterOf(zxid) == 1 && EpochOf(zxid) == 1) return;
      missing_start_ = absl::StrCat(path, ": the log starts at zxid ", Hex(zxid),
                                    ", and ZooKeeper's dataDir has no valid snapshot of the earlier state");
      return;
    }
    if (CounterOf(zxid) == 1 && EpochOf(zxid) > EpochOf(last)) return;
    gap_starts_.insert(last);
    if (unexplained_gap_.has_value()) return;
    unexplained_gap_ =
        absl::StrCat(path, ": the transactions between zxids ", Hex(last), " and ", Hex(zxid), " are missing");
  }

  void Replay(const Transaction& transaction, const std::string& path) {
    const Zxid zxid = transaction.zxid;
    const Zxid previous = result_.last_zxid;
    last_logged_zxid_ = std::max(last_logged_zxid_.value_or(0), zxid);
    if (zxid <= snapshot_zxid_) return;
    // Some versions of ZooKeeper log the same transactions twice when a follower synchronizes with a new leader.
    if (WasReplayed(zxid) && !is_out_of_order_) {
      ++repeated_;
      return;
    }
    result_.tree.Apply(transaction);
    ++result_.replayed_transactions;
    if (zxid <= previous) {
      if (std::exchange(is_out_of_order_, true)) return;
      return WarnOfLostWrites(
          absl::StrCat(path, ": transaction ", Hex(zxid), " is out of order after ", Hex(previous)));
    }
    NoteGapBefore(zxid, path);
    result_.last_zxid = replayed_[WasReplayed(zxid - 1) ? replayed_.rbegin()->first : zxid] = zxid;
    if (zxid - 1 != previous && EpochOf(zxid) != EpochOf(previous)) epoch_start_ = zxid;
    CheckDigest(transaction, path);
  }

  // Compares the transaction's digest with the tree's. A digest that stops matching at the start of an epoch suggests a
  // gap: the end of the previous epoch is missing, which the zxids alone cannot show. A later match refutes that,
  // because mismatches are normal during the replay over a fuzzy snapshot. ZooKeeper only logs any other mismatch.
  void CheckDigest(const Transaction& transaction, const std::string& path) {
    if (!transaction.digest.has_value()) {
      if (!transaction.changes.empty() || transaction.closes_session) matches_digest_ = false;
      return;
    }
    const std::optional<Zxid> epoch_start = std::exchange(epoch_start_, std::nullopt);
    const bool matched = std::exchange(matches_digest_, *transaction.digest == result_.tree.digest());
    if (matches_digest_) {
      mismatch_since_.reset();
      unexplained_gap_.reset();
      return;
    }
    if (!mismatch_since_.has_value()) mismatch_since_ = transaction.zxid;
    if (matched && epoch_start.has_value() && !unexplained_gap_.has_value()) {
      unexplained_gap_ = absl::StrCat(path, ": ZooKeeper's digest shows that transactions before zxid ",
                                      Hex(*epoch_start), " are missing");
    }
  }

  const FileSystem& file_system_;
  const RecoveryOptions& options_;
  Recovered result_;
  std::vector<DamagedSnapshot> damaged_;  // The newest damaged snapshot comes first.
  Zxid snapshot_zxid_ = 0;
  Zxid newest_snapshot_zxid_ = 0;
  std::optional<Zxid> last_logged_zxid_;
  std::map<Zxid, Zxid> replayed_;  // Maps the first zxid of each consecutive run to its last.
  uint64_t repeated_ = 0;
  bool is_out_of_order_ = false;
  std::optional<std::string> missing_start_;
  std::set<Zxid> gap_starts_;
  std::optional<std::string> unexplained_gap_;  // Describes the first gap in the zxids after the last matching digest.
  bool matches_digest_ = false;
  // Holds a new epoch's first zxid until the next digest is checked. The zxids cannot reveal that the end of the
  // previous epoch is missing, but a mismatch of that digest can.
  std::optional<Zxid> epoch_start_;
  std::optional<Zxid> mismatch_since_;
};

}  // namespace

bool IsDataDirectory(const FileSystem& file_system, const std::string& directory) {
  const auto listing = List(file_system, directory);
  // A directory that exists but cannot be listed counts as a data directory, so that RecoverDirectory reports the
  // error.
  if (!listing.ok()) return !absl::IsNotFound(listing.status());
  return listing->directory.ends_with("version-2") || !listing->snapshots.empty() || !listing->logs.empty();
}

absl::StatusOr<Recovered> RecoverDirectory(const FileSystem& file_system, const RecoveryOptions& options) {
  const auto data = List(file_system, options.data_dir);
  if (!data.ok()) return data.status();
  const auto log = options.data_log_dir.empty() ? data : List(file_system, options.data_log_dir);
  if (!log.ok()) return log.status();
  if (absl::Status status = CheckListings(*data, *log, !options.data_log_dir.empty()); !status.ok()) return status;
  const auto current_epoch = ReadCurrentEpoch(file_system, *data);
  if (!current_epoch.ok() && !IsUnusable(current_epoch.status())) return current_epoch.status();

  Recovery recovery(file_system, options);
  if (absl::Status status = recovery.LoadNewestValidSnapshot(*data); !status.ok()) return status;
  if (absl::Status status = recovery.ReplayLogs(*log); !status.ok()) return status;
  auto result = std::move(recovery).Finish();
  if (!result.ok()) return result;
  result->current_epoch = std::max(result->current_epoch, current_epoch.value_or(0));
  if (!current_epoch.ok()) {
    result->warnings.push_back(absl::StrCat(
        current_epoch.status().message(),
        ". The file is ignored. If clients have seen a later epoch than new-zxid has, use --bump-revision"));
  }
  return result;
}

absl::StatusOr<Recovered> RecoverSnapshot(const std::string& path, FileInput input) {
  auto snapshot = ReadSnapshot(path, std::move(input));
  if (!snapshot.ok()) return snapshot.status();
  const Zxid named = ZxidInName(std::string_view(path).substr(path.rfind('/') + 1), kSnapshotPrefix).value_or(0);
  Recovered result{.tree = std::move(snapshot->tree),
                   .last_zxid = std::max(named, snapshot->newest_zxid),
                   .snapshot_path = path,
                   .warnings = {"a snapshot without the log lacks all later writes"}};
  if (!snapshot->matches_digest && snapshot->newest_zxid != named) {
    result.warnings.push_back(
        "ZooKeeper may have applied writes while it wrote this snapshot. The snapshot can then contain a write, or a "
        "part of a multi, without the earlier ones");
  }
  return result;
}

}  // namespace lockstep::zookeeper::files
