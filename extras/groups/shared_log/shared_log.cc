#include "extras/groups/shared_log/shared_log.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "extras/groups/shared_log/committer.h"
#include "extras/groups/shared_log/format.h"
#include "extras/groups/shared_log/replica_log.h"
#include "runtime/storage/segments/segment_pool.h"
#include "runtime/storage/wal/newest_segment.h"

namespace lockstep::runtime {
namespace {

using GroupState = LoggedGroup::State;
using shared_log::GroupRecord;

constexpr uint64_t kUsualSegmentBytesMax = 128 << 20;

absl::Status ValidateOptions(const SharedLogOptions& options) {
  if (options.segment_bytes < shared_log::kBlockBytes || options.segment_bytes > kUsualSegmentBytesMax) {
    return absl::InvalidArgumentError("the shared log's `segment_bytes` must be between 4 KiB and 128 MiB");
  }
  if (options.directory.empty()) return absl::InvalidArgumentError("the shared log's `directory` must not be empty");
  if (options.mark_micros > 0 && options.retry_micros > 0) return absl::OkStatus();
  return absl::InvalidArgumentError("the shared log's `mark_micros` and `retry_micros` must be positive");
}

absl::Status AddMetadata(uint64_t group, const SharedLog::Metadata& metadata, std::vector<GroupRecord>& records) {
  for (const auto& [key, value] : metadata) {
    if (key.size() > SharedLog::kKeyBytesMax || value.size() > SharedLog::kValueBytesMax) {
      return absl::InvalidArgumentError(absl::StrCat(
          "group ", group, ": a metadata key of ", key.size(), " bytes with a value of ", value.size(),
          " bytes exceeds the limits of ", SharedLog::kKeyBytesMax, " and ", SharedLog::kValueBytesMax, " bytes"));
    }
    records.push_back(shared_log::MakeMetadataRecord(group, key, value));
  }
  return absl::OkStatus();
}

absl::Status NoReplica(uint64_t group) {
  return absl::NotFoundError(absl::StrCat("group ", group, " has no replica in this process"));
}

absl::Status StillOpen(uint64_t group) {
  return absl::FailedPreconditionError(absl::StrCat("the log of group ", group, " is open: stop its replica first"));
}

absl::Status GroupZero() { return absl::InvalidArgumentError("a group's number must be above 0"); }

}  // namespace

absl::Status SharedLog::Create(Files& files, Entropy& entropy, const SharedLogOptions& options) {
  if (absl::Status status = ValidateOptions(options); !status.ok()) return status;
  if (absl::Status status = files.MakeDirectory(options.directory); !status.ok()) return status;
  const auto names = files.List(options.directory);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (!shared_log::NumberInFileName(name, shared_log::kSegmentPrefix).has_value()) continue;
    return absl::AlreadyExistsError(absl::StrCat(options.directory, " already holds a shared log"));
  }
  if (absl::Status status = ForgetNewestSegment(files, options.directory); !status.ok()) return status;
  const auto salt = static_cast<uint32_t>(entropy.Draw());
  const uint64_t bytes = shared_log::RoundUpToBlock(options.segment_bytes);
  shared_log::GatheredBytes content{{},
                                    shared_log::EncodeFileHeader({salt, 1, options.cluster, options.process, bytes})};
  shared_log::FrameHeader frame{.first_segment = 1, .last_segment = 1};
  shared_log::EncodeFrame(salt, {1, shared_log::kFileHeaderBytes}, {}, frame, content);
  return CreateSegment(files, shared_log::PathsIn(options.directory), 1, bytes, content.last);
}

absl::StatusOr<std::unique_ptr<SharedLog>> SharedLog::Open(Files& files, Scheduler& scheduler,
                                                           const SharedLogOptions& options) {
  if (absl::Status status = ValidateOptions(options); !status.ok()) return status;
  auto committer = std::make_unique<shared_log::Committer>(files, scheduler, options);
  if (absl::Status status = committer->Open(); !status.ok()) return status;
  return std::unique_ptr<SharedLog>(new SharedLog(std::move(committer)));
}

SharedLog::SharedLog(std::unique_ptr<shared_log::Committer> committer) : committer_(std::move(committer)) {}

SharedLog::~SharedLog() { LOCKSTEP_CHECK(open_.empty()); }

// ---- Replicas ------------------------------------------------------------------------------------------

std::vector<uint64_t> SharedLog::LiveGroups() const { return committer_->index().LiveGroups(); }

LoggedGroup SharedLog::Find(uint64_t group) const { return committer_->index().Find(group); }

absl::Status SharedLog::CheckNotChanging(uint64_t group) const {
  if (!changing_.contains(group)) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("a replica of group ", group, " is being created or removed: try again"));
}

Completion SharedLog::BeginChange(uint64_t group, Completion done) {
  changing_.insert(group);
  return [this, group, done = std::move(done)](const absl::Status& status) {
    changing_.erase(group);
    done(status);
  };
}

absl::Status SharedLog::CreateReplica(uint64_t group, NodeId replica, LogPosition base,
                                      const ConfigurationEntry& configuration, const Metadata& metadata,
                                      Completion done) {
  if (group == kProcess) return GroupZero();
  if (configuration.index > base.index) {
    return absl::InvalidArgumentError(absl::StrCat("group ", group, ": the configuration is later than the base"));
  }
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  const LoggedGroup found = Find(group);
  if (found.state == GroupState::kLive) {
    return absl::AlreadyExistsError(
        absl::StrCat("group ", group, " already has replica ", ToString(found.replica), " in this process"));
  }
  if (found.state == GroupState::kDestroyed) {
    return absl::FailedPreconditionError(absl::StrCat("group ", group, " was destroyed: first release its id"));
  }
  if (found.state == GroupState::kRemoved && replica.incarnation <= found.replica.incarnation) {
    return absl::FailedPreconditionError(absl::StrCat("replica ", ToString(found.replica), " of group ", group,
                                                      " was removed: a new one needs a higher incarnation"));
  }
  std::vector<GroupRecord> records = {shared_log::MakeReplicaRecord(group, GroupState::kLive, replica),
                                      shared_log::MakeBaseRecord(shared_log::Op::kReset, group, base, configuration)};
  if (absl::Status status = AddMetadata(group, metadata, records); !status.ok()) return status;
  committer_->Submit(0, std::move(records), BeginChange(group, std::move(done)));
  return absl::OkStatus();
}

absl::StatusOr<SharedLog::Replica> SharedLog::OpenReplica(uint64_t group) {
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  if (Find(group).state != GroupState::kLive) return NoReplica(group);
  if (open_.contains(group)) return StillOpen(group);
  if (committer_->IsCommitting(group)) {
    return absl::UnavailableError(absl::StrCat("the last commit of group ", group, " is still pending: try again"));
  }
  open_.insert(group);
  return Replica{std::make_unique<shared_log::ReplicaLog>(*committer_, group, [this, group] { open_.erase(group); }),
                 committer_->index().ToStoredLog(group)};
}

absl::Status SharedLog::RemoveReplica(uint64_t group, Completion done) {
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  if (Find(group).state != GroupState::kLive) return NoReplica(group);
  return WriteTombstone(group, GroupState::kRemoved, std::move(done));
}

absl::Status SharedLog::DestroyGroup(uint64_t group, Completion done) {
  if (group == kProcess) return GroupZero();
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  return WriteTombstone(group, GroupState::kDestroyed, std::move(done));
}

absl::Status SharedLog::ReleaseId(uint64_t group, Completion done) {
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  if (Find(group).state != GroupState::kDestroyed)
    return absl::NotFoundError(absl::StrCat("group ", group, " has not been destroyed"));
  return WriteTombstone(group, GroupState::kRemoved, std::move(done));
}

absl::Status SharedLog::WriteTombstone(uint64_t group, GroupState state, Completion done) {
  if (open_.contains(group)) return StillOpen(group);
  committer_->Submit(0, {shared_log::MakeReplicaRecord(group, state, Find(group).replica)},
                     BeginChange(group, std::move(done)));
  return absl::OkStatus();
}

// ---- Key-value metadata of a group or of the process ---------------------------------------------------

absl::Status SharedLog::SetMetadata(uint64_t group, const Metadata& metadata, Completion done) {
  if (absl::Status status = CheckNotChanging(group); !status.ok()) return status;
  if (group != kProcess && Find(group).state != GroupState::kLive) return NoReplica(group);
  std::vector<GroupRecord> records;
  if (absl::Status status = AddMetadata(group, metadata, records); !status.ok()) return status;
  committer_->Submit(0, std::move(records), std::move(done));
  return absl::OkStatus();
}

std::optional<std::string> SharedLog::GetMetadata(uint64_t group, std::string_view key) const {
  return committer_->index().GetMetadata(group, key);
}

// ---- The log as a whole --------------------------------------------------------------------------------

void SharedLog::AwaitPending(Completion done) { committer_->Submit(0, {}, std::move(done)); }

void SharedLog::Flush() { committer_->Flush(); }

absl::Status SharedLog::space(uint64_t pending_bytes) const { return committer_->space(pending_bytes); }

void SharedLog::RemoveSpares() { committer_->RemoveSpares(); }

SharedLogStats SharedLog::stats() const { return committer_->stats(); }

}  // namespace lockstep::runtime
