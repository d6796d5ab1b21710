#include "extras/groups/host/process_directory.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "extras/groups/host/bulk_identity.h"
#include "extras/groups/host/component_options.h"
#include "runtime/group/data_directory.h"
#include "runtime/remedy.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kProcessIdentityName = "identity";
constexpr uint64_t kProcessIdentityBytesMax = 64 << 10;
constexpr DiskRole kDiskRoles[] = {DiskRole::kLog, DiskRole::kData};
constexpr const char* kRejoinAdvice = "give the process the next incarnation and empty directories";

const char* ParentDirectory(DiskRole disk) { return disk == DiskRole::kLog ? "groups" : "data"; }

std::string FormatLine() { return absl::StrCat(kProcessIdentityPrefix, "format 1\n"); }

std::string ChecksumLine(const std::string& text) { return absl::StrFormat("crc32c %08x\n", Crc32c(text)); }

std::string ProcessName(const GroupSetOptions& options) {
  return absl::StrFormat("cluster %016x\nprocess %d\nincarnation %d\n", options.cluster, options.id.number,
                         options.id.incarnation);
}

std::string ProcessIdentityText(const GroupSetOptions& options) {
  const std::string text = FormatLine() + ProcessName(options);
  return text + ChecksumLine(text);
}

std::string JoinLines(std::string text) {
  if (text.ends_with('\n')) text.pop_back();
  std::ranges::replace(text, '\n', ' ');
  return text;
}

absl::Status NodeDirectoryError() {
  return absl::FailedPreconditionError(
      "this is the directory of a node with a single group, and has not been changed: open it with Node, or give this "
      "process a directory of its own");
}

// Returns whether the root of `files` has an identity file, which must be this process's. Error messages refer to the
// file as `path`.
absl::StatusOr<bool> CheckProcessIdentity(Files& files, const char* path, const GroupSetOptions& options) {
  const auto text = ReadWholeFile(files, kProcessIdentityName, kProcessIdentityBytesMax);
  if (absl::IsNotFound(text.status())) return false;
  if (!text.ok()) return text.status();
  if (*text == ProcessIdentityText(options)) return true;
  if (text->starts_with("lockstep node, ")) return NodeDirectoryError();
  const std::string body = text->substr(0, text->rfind("crc32c "));
  if (!body.starts_with(FormatLine()) || *text != body + ChecksumLine(body)) {
    return absl::DataLossError(absl::StrCat("the file '", path,
                                            "' is damaged, or of a later version: start that version, restore the "
                                            "file from a copy, or ",
                                            kRejoinAdvice));
  }
  return WithRemedy(
      absl::FailedPreconditionError(absl::StrCat("the file '", path, "' says that these files belong to (",
                                                 JoinLines(body.substr(FormatLine().size())),
                                                 ") but this process is started as (", JoinLines(ProcessName(options)),
                                                 "): start it under the name in the file, or in empty directories")),
      {Remedy::Action::kRepairFiles});
}

absl::Status MissingLogError() {
  return absl::DataLossError(
      absl::StrCat("this process has run before but its shared log is gone, so it may have lost votes and entries that "
                   "it had acknowledged: restore the log from the same disk, or ",
                   kRejoinAdvice));
}

// Returns an error if the process's directories hold the log of a single-group Node, or any replica directories.
// The caller has already found that they have no identity file and no shared log.
absl::Status CheckProcessIsNew(const GroupSetEnvironment& environment) {
  const auto node_log = environment.files.List("log");
  if (!node_log.ok() && !absl::IsNotFound(node_log.status())) return node_log.status();
  if (node_log.ok() && !node_log->empty()) return NodeDirectoryError();
  for (const DiskRole disk : kDiskRoles) {
    const auto names = environment.disks.ListDirectories(disk, ParentDirectory(disk));
    if (!names.ok()) return names.status();
    if (!names->empty()) return MissingLogError();
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<SharedLog>> OpenOrCreateLog(const GroupSetEnvironment& environment,
                                                           const SharedLogOptions& options, bool may_create) {
  auto log = SharedLog::Open(environment.files, environment.scheduler, options);
  if (const uint64_t torn = log.ok() ? (*log)->stats().torn_bytes : 0; torn > 0 && environment.hooks.torn_write) {
    environment.hooks.torn_write(
        absl::StrCat("discarded a torn write at the end of the log: ", torn, " bytes in ", options.directory));
  }
  if (!absl::IsNotFound(log.status())) return log;
  if (!may_create) return MissingLogError();
  absl::Status status = CheckProcessIsNew(environment);
  if (status.ok()) status = SharedLog::Create(environment.files, environment.entropy, options);
  if (!status.ok()) return status;
  return SharedLog::Open(environment.files, environment.scheduler, options);
}

bool WasRemoved(const LoggedGroup& logged, uint32_t incarnation) {
  if (logged.replica == kNoNode) return false;
  // The log remembers only a group's latest replica: creating one supersedes the removal record of the previous one. A
  // live replica therefore implies that all earlier incarnations were removed.
  if (logged.state == LoggedGroup::State::kLive) return incarnation < logged.replica.incarnation;
  return incarnation <= logged.replica.incarnation;
}

}  // namespace

// The identity file is written last, so a directory that has one must also have a shared log and `data/identity`.
absl::StatusOr<ProcessDirectory> OpenProcessDirectory(const GroupSetEnvironment& environment,
                                                      const GroupSetOptions& options) {
  const auto has_identity = CheckProcessIdentity(environment.files, "identity", options);
  if (!has_identity.ok()) return has_identity.status();
  const std::unique_ptr<Files> data = environment.disks.OpenView(DiskRole::kData, ParentDirectory(DiskRole::kData));
  const auto is_marked = CheckProcessIdentity(*data, "data/identity", options);
  if (!is_marked.ok()) return is_marked.status();
  // An unmarked directory is refused below, with better advice.
  const auto is_bound = CheckBulkIdentity(environment.files, *data, *has_identity && *is_marked);
  if (!is_bound.ok()) {
    // If the log's disk is missing, the error must say so instead of blaming the bulk directory.
    const absl::Status lost = *has_identity ? absl::OkStatus() : CheckProcessIsNew(environment);
    return lost.ok() ? is_bound.status() : lost;
  }
  auto log = OpenOrCreateLog(environment, MakeLogOptions(options), /*may_create=*/!*has_identity);
  if (absl::IsFailedPrecondition(log.status())) return WithRemedy(log.status(), {Remedy::Action::kRepairFiles});
  if (!log.ok()) return log.status();
  const bool is_new = !*has_identity && (*log)->LiveGroups().empty();
  if (!is_new && !*is_marked) {
    return WithRemedy(
        absl::FailedPreconditionError(absl::StrCat(
            "the directory for bulk data has no file 'data/identity', so it is not the one that this process has used: "
            "mount or name that one; if it is lost, ",
            kRejoinAdvice)),
        {Remedy::Action::kRepairFiles});
  }
  // Write each missing identity file. If the file exists, sync its directory, because an earlier process may have
  // crashed between creating the file and that sync.
  const std::string text = ProcessIdentityText(options);
  absl::Status status = *is_marked ? absl::OkStatus() : data->MakeDirectory("");
  if (status.ok()) status = *is_marked ? data->SyncDirectory("") : ReplaceFile(*data, "", kProcessIdentityName, text);
  if (status.ok() && (is_new || *is_bound)) status = BindBulkDirectory(environment.files, *data, environment.entropy);
  if (!status.ok()) return status;
  status = *has_identity ? environment.files.SyncDirectory("")
                         : ReplaceFile(environment.files, "", kProcessIdentityName, text);
  if (!status.ok()) return status;
  return ProcessDirectory{*std::move(log), is_new, is_new || *is_bound};
}

absl::StatusOr<GroupSetOptions> ReadProcessIdentity(Files& own, Files& bulk) {
  const auto text = ReadWholeFile(own, kProcessIdentityName, kProcessIdentityBytesMax);
  if (!text.ok()) return text.status();
  GroupSetOptions options;
  const auto parse = [&text](std::string_view label, auto& number, int base) {
    const size_t at = text->find(label);
    if (at != std::string::npos)
      std::from_chars(text->data() + at + label.size(), text->data() + text->size(), number, base);
  };
  parse("\ncluster ", options.cluster, 16);
  parse("\nprocess ", options.id.number, 10);
  parse("\nincarnation ", options.id.incarnation, 10);
  absl::Status status = CheckProcessIdentity(own, "identity", options).status();
  if (status.ok()) status = CheckProcessIdentity(bulk, "data/identity", options).status();
  if (status.ok()) status = CheckBulkIdentity(own, bulk, /*has_started=*/true).status();
  if (!status.ok()) return status;
  return options;
}

std::optional<ReplicaName> ParseReplicaName(DiskRole disk, const std::string& text) {
  const size_t dash = text.find('-');
  ReplicaName name;
  const bool is_valid = dash != std::string::npos && absl::SimpleAtoi(text.substr(0, dash), &name.group) &&
                        absl::SimpleAtoi(text.substr(dash + 1), &name.incarnation) && name.group != 0 &&
                        ReplicaDirectory(disk, name) == absl::StrCat(ParentDirectory(disk), "/", text);
  return is_valid ? std::optional(name) : std::nullopt;
}

std::string ReplicaDirectory(DiskRole disk, const ReplicaName& name) {
  return absl::StrCat(ParentDirectory(disk), "/", name.group, "-", name.incarnation);
}

absl::StatusOr<std::set<ReplicaName>> FindRemovedReplicas(ReplicaDisks& disks, const SharedLog& log) {
  std::set<ReplicaName> removed;
  for (const DiskRole disk : kDiskRoles) {
    const auto names = disks.ListDirectories(disk, ParentDirectory(disk));
    if (!names.ok()) return names.status();
    for (const std::string& text : *names) {
      const std::optional<ReplicaName> name = ParseReplicaName(disk, text);
      if (name.has_value() && WasRemoved(log.Find(name->group), name->incarnation)) removed.insert(*name);
    }
  }
  return removed;
}

absl::Status BindIfAccountedFor(const GroupSetEnvironment& environment, const SharedLog& log) {
  const auto names = environment.disks.ListDirectories(DiskRole::kData, ParentDirectory(DiskRole::kData));
  if (!names.ok()) return names.status();
  for (const std::string& text : *names) {
    const std::optional<ReplicaName> name = ParseReplicaName(DiskRole::kData, text);
    if (!name.has_value()) continue;
    const LoggedGroup logged = log.Find(name->group);
    if (logged.state == LoggedGroup::State::kLive && logged.replica.incarnation == name->incarnation) continue;
    return absl::FailedPreconditionError(absl::StrCat("data/", text, " belongs to no replica of this process"));
  }
  const std::unique_ptr<Files> data = environment.disks.OpenView(DiskRole::kData, ParentDirectory(DiskRole::kData));
  return BindBulkDirectory(environment.files, *data, environment.entropy);
}

absl::Status DeleteReplicaDirectories(ReplicaDisks& disks, const ReplicaName& name, bool with_bulk_data) {
  absl::Status status = disks.RemoveTree(DiskRole::kLog, ReplicaDirectory(DiskRole::kLog, name));
  if (with_bulk_data) status.Update(disks.RemoveTree(DiskRole::kData, ReplicaDirectory(DiskRole::kData, name)));
  return status;
}

}  // namespace lockstep::runtime
