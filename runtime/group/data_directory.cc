#include "runtime/group/data_directory.h"

#include <algorithm>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "runtime/group/new_cluster.h"
#include "runtime/storage/wal/replay.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kIdentityName = "identity";
constexpr uint64_t kIdentityBytesMax = 64 << 10;
constexpr const char* kRefusedName = "refused";  // Holds why.

// The identity file, line by line: whose files these are, what the node has recorded of its cluster's founding, and the
// checksum of all that. Format 1 had no such record: who has files of it takes part. Format 3 is format 2 for a log
// that may have epochs.
constexpr const char* kFormats[] = {"lockstep node, format 1\n", "lockstep node, format 2\n",
                                    "lockstep node, format 3\n"};

std::string NameText(const LogIdentity& identity) {
  return absl::StrFormat("cluster %016x\ngroup %d\nnode %d\nincarnation %d\n", identity.cluster, identity.group,
                         identity.node.number, identity.node.incarnation);
}

std::string IdentityText(const char* format, const std::string& name, const FoundingRecord& founding) {
  std::string text = absl::StrCat(format, name, ToText(founding));
  absl::StrAppendFormat(&text, "crc32c %08x\n", Crc32c(text));
  return text;
}

std::string OneLine(std::string text) {
  for (char& c : text) {
    if (c == '\n') c = ',';
  }
  return text;
}

struct Identity {
  std::string name;  // As NameText.
  FoundingRecord founding;
};

absl::StatusOr<Identity> ParseIdentity(const std::string& found) {
  if (found.starts_with(kProcessIdentityPrefix)) {
    return absl::FailedPreconditionError(
        "this is the directory of a process that hosts many groups, and has not been changed: open it with MultiNode, "
        "or give this node a directory of its own");
  }
  const size_t end = found.rfind("crc32c ");
  const size_t begin = std::string(kFormats[0]).size();
  const bool is_intact =
      end != std::string::npos && found.substr(end) == absl::StrFormat("crc32c %08x\n", Crc32c(found.substr(0, end)));
  const bool is_first = found.starts_with(kFormats[0]);
  if (!is_intact || (!is_first && !found.starts_with(kFormats[1]) && !found.starts_with(kFormats[2]))) {
    return absl::DataLossError(
        "the file 'identity' is damaged, or of a later version: start that version, restore the file from a copy, or "
        "remove this node's data and let it join again under a new incarnation");
  }
  if (is_first) return Identity{found.substr(begin, end - begin), {.formed = true}};
  const size_t founding = std::min(found.find("disk "), end);
  auto record = ParseFoundingRecord(found.substr(founding, end - founding));
  if (!record.ok()) return record.status();
  return Identity{found.substr(begin, founding - begin), *std::move(record)};
}

absl::Status CheckName(const std::string& found, const LogIdentity& identity) {
  const std::string wanted = NameText(identity);
  if (found == wanted) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("these files belong to (", OneLine(found),
                                                    ") but this node is started as (", OneLine(wanted),
                                                    "): start it under the name in the files; or, if it lost its disk "
                                                    "and has a new incarnation, in an empty folder"));
}

// Whether a folder that has no identity holds nothing that could matter: what an interrupted making leaves.
absl::Status CheckUnused(Files& files, const WriteAheadLogOptions& options) {
  const auto replayed = ReplayLog(files, options.directory, options.identity);
  if (replayed.status().code() == absl::StatusCode::kNotFound) return absl::OkStatus();
  if (replayed.ok() && replayed->index.term() == 0 && replayed->index.last().index == 0) return absl::OkStatus();
  return absl::DataLossError(
      "there is a log but no file 'identity': restore that file from a copy, or remove this node's data and let it "
      "join "
      "again under a new incarnation");
}

// Makes the files of a node that has none, and nothing to remember.
absl::StatusOr<FoundingRecord> Make(Files& files, Entropy& entropy, const DataDirectoryOptions& options,
                                    const WriteAheadLogOptions& log_options) {
  if (absl::Status status = CheckUnused(files, log_options); !status.ok()) return status;
  if (absl::Status status = CheckAwaitsNoRestore(files); !status.ok()) return status;
  ConfigurationEntry first;
  if (options.founding.has_value()) first.configuration = *options.founding;
  absl::Status status = WriteAheadLog::Create(files, entropy, log_options, first);
  if (status.code() == absl::StatusCode::kAlreadyExists) {
    // Of a making that was interrupted, maybe with another configuration: begin anew.
    status = files.Remove(absl::StrCat(log_options.directory, "/", SegmentName(1)));
    if (status.ok()) status = WriteAheadLog::Create(files, entropy, log_options, first);
  }
  if (!status.ok()) return status;
  FoundingRecord record = FirstRecord(options.identity.node, std::max<DiskId>(1, entropy.Draw()), first.configuration);
  status = SaveFounding(files, options.identity, record);
  if (!status.ok()) return status;
  return record;
}

absl::Status RemoveAll(Files& files, const std::string& directory) {
  const auto names = files.List(directory);
  if (!names.ok()) return names.status().code() == absl::StatusCode::kNotFound ? absl::OkStatus() : names.status();
  for (const std::string& name : *names) {
    if (absl::Status status = files.Remove(absl::StrCat(directory, "/", name)); !status.ok()) return status;
  }
  return files.SyncDirectory(directory);
}

// Whether these are the files of a founder that has recorded nobody's disk, and so has never taken part, and is now
// started with other founders: it begins anew, so that a command line can be put right until all have met.
bool BeginsAnew(const FoundingRecord& founding, const DataDirectoryOptions& options) {
  return !founding.formed && founding.disks.empty() && options.founding.has_value() &&
         *options.founding != founding.founders;
}

absl::Status TakeOver(Files& files, Entropy& entropy, const DataDirectoryOptions& options, DataDirectory& data) {
  absl::Status status = FinishNewCluster(files);
  if (!status.ok() || !options.former.has_value()) return status;
  const auto cluster = FindCluster(files);
  if (absl::IsNotFound(cluster.status())) {
    return absl::FailedPreconditionError(
        "there are no files of a former cluster here: start the node that has its data, in that node's folder");
  }
  if (!cluster.ok()) return cluster.status();
  data.is_taken_over = *cluster == options.former->cluster;
  return data.is_taken_over ? MakeNewCluster(files, entropy, options) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<FoundingRecord> ReadFounding(Files& files) {
  const auto text = ReadWholeFile(files, kIdentityName, kIdentityBytesMax);
  if (!text.ok()) return text.status();
  auto identity = ParseIdentity(*text);
  if (!identity.ok()) return identity.status();
  return identity->founding;
}

absl::StatusOr<std::optional<LogIdentity>> FindUsedIdentity(Files& files) {
  const auto text = ReadWholeFile(files, kIdentityName, kIdentityBytesMax);
  if (absl::IsNotFound(text.status())) return std::optional<LogIdentity>();
  if (!text.ok()) return text.status();
  const auto found = ParseIdentity(*text);
  if (!found.ok()) return found.status();
  if (!found->founding.formed && found->founding.disks.empty()) return std::optional<LogIdentity>();
  LogIdentity identity;
  std::istringstream lines(found->name);
  std::string label;
  lines >> label >> std::hex >> identity.cluster >> std::dec >> label >> identity.group >> label >>
      identity.node.number >> label >> identity.node.incarnation;
  if (absl::Status status = CheckName(found->name, identity); !status.ok()) return status;
  return std::optional(identity);
}

absl::Status RefuseDirectory(Files& files, const absl::Status& why) {
  return ReplaceFile(files, "", kRefusedName, std::string(why.message()));
}

absl::Status RecordEpochs(Files& files) {
  const auto text = ReadWholeFile(files, kIdentityName, kIdentityBytesMax);
  if (!text.ok()) return text.status();
  const auto identity = ParseIdentity(*text);
  if (!identity.ok()) return identity.status();
  return ReplaceFile(files, "", kIdentityName, IdentityText(kFormats[2], identity->name, identity->founding));
}

absl::Status SaveFounding(Files& files, const LogIdentity& identity, const FoundingRecord& founding) {
  return ReplaceFile(files, "", kIdentityName, IdentityText(kFormats[1], NameText(identity), founding));
}

absl::StatusOr<DataDirectory> OpenDataDirectory(Files& files, Entropy& entropy, const DataDirectoryOptions& options) {
  WriteAheadLogOptions log_options;
  log_options.identity = options.identity;
  log_options.segment_bytes = options.segment_bytes;
  DataDirectory data;
  if (absl::Status status = TakeOver(files, entropy, options, data); !status.ok()) return status;
  const auto refused = ReadWholeFile(files, kRefusedName, kIdentityBytesMax);
  if (refused.ok() && !options.may_be_refused) {
    return absl::DataLossError(absl::StrCat(
        *refused, " (the file '", kRefusedName,
        "' records this. Replace the whole directory. If only 'testimonies' was an older copy, delete "
        "both of these files instead. If the newest copy has since overwritten the rest, delete only this one)"));
  }
  if (!refused.ok() && refused.status().code() != absl::StatusCode::kNotFound) return refused.status();
  const auto text = ReadWholeFile(files, kIdentityName, kIdentityBytesMax);
  data.is_new = text.status().code() == absl::StatusCode::kNotFound;
  if (!data.is_new) {
    if (!text.ok()) return text.status();
    auto identity = ParseIdentity(*text);
    if (!identity.ok()) return identity.status();
    if (absl::Status status = CheckName(identity->name, options.identity); !status.ok()) return status;
    data.founding = std::move(identity->founding);
    data.is_new = BeginsAnew(data.founding, options);
    if (data.is_new) {
      if (absl::Status status = RemoveAll(files, log_options.directory); !status.ok()) return status;
      if (absl::Status status = files.Remove(kIdentityName); !status.ok()) return status;
    }
    // The process that made it may have ended before its name was on the disk.
    if (absl::Status status = files.SyncDirectory(""); !status.ok()) return status;
  }
  if (data.is_new) {
    auto founding = Make(files, entropy, options, log_options);
    if (!founding.ok()) return founding.status();
    data.founding = *std::move(founding);
  }
  auto opened = WriteAheadLog::Open(files, log_options);
  if (opened.status().code() == absl::StatusCode::kNotFound) {
    return absl::DataLossError(
        "this node has an identity but its log is gone: it may have voted and acknowledged what it no longer knows; "
        "restore the log from the same disk, or remove this node's data and let it join again under a new incarnation");
  }
  if (!opened.ok()) return opened.status();
  if (const LogReport& report = opened->report; report.torn_bytes > 0 && options.on_torn_write != nullptr) {
    options.on_torn_write(absl::StrCat("discarded a torn write at the end of the log: ", report.torn_bytes,
                                       " bytes after offset ", report.end.offset, " of ", log_options.directory, "/",
                                       SegmentName(report.end.segment)));
  }
  auto snapshots =
      FileSnapshotStore::Open(files, {.cluster = options.identity.cluster, .group = options.identity.group});
  if (!snapshots.ok()) return snapshots.status();
  data.log = std::move(opened->log);
  data.snapshots = *std::move(snapshots);
  data.stored = std::move(opened->stored);
  data.report = std::move(opened->report);
  return data;
}

}  // namespace lockstep::runtime
