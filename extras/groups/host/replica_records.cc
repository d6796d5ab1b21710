#include "extras/groups/host/replica_records.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "core/check.h"
#include "runtime/group/bootstrap/roster.h"

namespace lockstep::runtime {
namespace {

constexpr const char* kFormatKey = "format";
constexpr const char* kKindKey = "kind";
constexpr const char* kMachineKey = "machine";
constexpr const char* kBootstrapKey = "bootstrap";
constexpr const char* kRestoringKey = "restoring";
constexpr const char* kPositionsKey = "positions";
constexpr const char* kRefusedKey = "refused";
constexpr const char* kForcedKey = "forced";
constexpr const char* kForcedTermKey = "forced_term";
constexpr const char* kSupersededKey = "superseded";
constexpr const char* kRecordsFormat = "1";
// Earlier releases refuse this format. They know no epochs, and would apply the replica's log differently.
constexpr const char* kRecordsFormatWithAncestry = "2";

// Adds a roster that has only `ancestry` to `metadata`.
SharedLog::Metadata WithAncestry(const Ancestry& ancestry, SharedLog::Metadata metadata) {
  LOCKSTEP_CHECK(!ancestry.empty() && ancestry.front() != 0);
  metadata[kFormatKey] = kRecordsFormatWithAncestry;
  metadata[kPositionsKey] = roster::Encode({.group = ancestry.front(), .ancestry = ancestry});
  return metadata;
}

roster::Roster ReadRoster(const SharedLog& log, GroupId group) {
  return roster::Decode(log.GetMetadata(group, kPositionsKey).value_or("")).value_or(roster::Roster());
}

}  // namespace

SharedLog::Metadata EncodeDescriptor(const ReplicaDescriptor& descriptor) {
  SharedLog::Metadata metadata = {{kFormatKey, kRecordsFormat},
                                  {kMachineKey, std::string(ToString(descriptor.machine))},
                                  {kBootstrapKey, ToText(descriptor.founding)}};
  if (!descriptor.kind.empty()) metadata[kKindKey] = descriptor.kind;
  if (descriptor.is_restoring) metadata[kRestoringKey] = "1";
  return metadata;
}

absl::StatusOr<ReplicaDescriptor> ReadDescriptor(const SharedLog& log, GroupId group) {
  const auto get = [&log, group](const char* key) { return log.GetMetadata(group, key).value_or(""); };
  const std::string machine = get(kMachineKey);
  const MachineKind kind = machine == ToString(MachineKind::kSessions) ? MachineKind::kSessions : MachineKind::kPlain;
  const std::string bootstrap = get(kBootstrapKey);
  auto founding = ParseFoundingRecord(bootstrap);
  uint64_t forced = 0;
  Term forced_term = 0;
  const auto parse = [&get](const char* key, auto* number) {
    return get(key).empty() || absl::SimpleAtoi(get(key), number);
  };
  const bool is_known = get(kFormatKey) == kRecordsFormat || get(kFormatKey) == kRecordsFormatWithAncestry;
  if (!is_known || machine != ToString(kind) || bootstrap.empty() || !founding.ok() || !parse(kForcedKey, &forced) ||
      !parse(kForcedTermKey, &forced_term)) {
    return absl::DataLossError(
        "the replica's records in the shared log are malformed, or of a later version: start that version, or remove "
        "the replica and add a new one");
  }
  return ReplicaDescriptor{get(kKindKey), kind, *std::move(founding), !get(kRestoringKey).empty(), forced, forced_term};
}

Ancestry ReadAncestry(const SharedLog& log, GroupId group) {
  return log.GetMetadata(group, kFormatKey) == kRecordsFormatWithAncestry ? ReadRoster(log, group).ancestry
                                                                          : Ancestry();
}

uint64_t ReadGroupIdentity(const SharedLog& log, GroupId group) {
  if (const uint64_t stored = ReadRoster(log, group).group; stored != 0) return stored;
  const auto descriptor = ReadDescriptor(log, group);
  return descriptor.ok() ? roster::GroupIdentityOf(descriptor->founding.disks) : 0;
}

bool IsSuperseded(const SharedLog& log, GroupId group) { return log.GetMetadata(group, kSupersededKey).has_value(); }

bool IsRefused(const SharedLog& log, GroupId group) { return log.GetMetadata(group, kRefusedKey).has_value(); }

bool HasUnfinishedRestart(SharedLog& log, GroupId group) {
  const auto descriptor = ReadDescriptor(log, group);
  if (!descriptor.ok() || descriptor->forced_term == 0 || IsSuperseded(log, group)) return false;
  const auto opened = log.OpenReplica(group);
  return opened.ok() && opened->stored.term < descriptor->forced_term;
}

absl::Status ReplicaRecords::CheckNotRefused() const {
  if (const auto why = log_.GetMetadata(group_, kSupersededKey)) return absl::FailedPreconditionError(*why);
  const auto why = log_.GetMetadata(group_, kRefusedKey);
  return why.has_value() ? absl::DataLossError(*why) : absl::OkStatus();
}

void ReplicaRecords::SaveRestored(uint64_t random, Completion done) {
  // A restore that release 0.2.0 began has given the group no identity.
  const uint64_t stored = ReadGroupIdentity(log_, group_);
  Save(WithAncestry({stored != 0 ? stored : ForcedIdentityOf(0, random)}, {{kRestoringKey, ""}}), std::move(done));
}

void ReplicaRecords::SaveForced(uint64_t random, Term term, Completion done) {
  const Ancestry ancestry = ForcedAncestryOf(ReadAncestry(log_, group_), ReadGroupIdentity(log_, group_), random);
  Save(WithAncestry(ancestry, {{kSupersededKey, ""},
                               {kRefusedKey, ""},
                               {kForcedKey, std::to_string(ancestry.front())},
                               {kForcedTermKey, std::to_string(term)}}),
       std::move(done));
}

bool ReplicaRecords::is_survivor() const { return log_.GetMetadata(group_, kForcedKey).has_value(); }

// If the write fails, the survivor stops this replica again after its next start.
void ReplicaRecords::SaveSuperseded(NodeId member) {
  const absl::Status why = absl::FailedPreconditionError(
      absl::StrCat("process ", member.number, " reports that the group was restarted by force, without this replica. ",
                   "It may hold writes that the group has lost: save what you need, and then remove the replica"));
  Save({{kSupersededKey, std::string(why.message())}}, [](const absl::Status&) {});
  superseded_(why);
}

void ReplicaRecords::SaveFounding(const FoundingRecord& record, Completion done) {
  Save({{kBootstrapKey, ToText(record)}}, std::move(done));
}

void ReplicaRecords::SaveRefusal(const absl::Status& why, std::function<void()> tried) {
  Save({{kRefusedKey, std::string(why.message())}}, [this, why, tried = std::move(tried)](const absl::Status& status) {
    if (!status.ok()) scheduler_.RunAfter(retry_micros_, lifetime_.Guard([this, why] { SaveRefusal(why, nullptr); }));
    if (tried != nullptr) tried();
  });
}

std::string ReplicaRecords::LoadPositions() const { return log_.GetMetadata(group_, kPositionsKey).value_or(""); }

void ReplicaRecords::SavePositions(std::string text, Completion done) {
  SharedLog::Metadata metadata;
  if (!roster::Decode(text).value_or(roster::Roster()).ancestry.empty())
    metadata[kFormatKey] = kRecordsFormatWithAncestry;
  metadata[kPositionsKey] = std::move(text);
  Save(metadata, std::move(done));
}

void ReplicaRecords::Save(const SharedLog::Metadata& metadata, Completion done) {
  const Completion guarded = lifetime_.Guard(std::move(done));
  const absl::Status status = log_.SetMetadata(group_, metadata, guarded);
  if (!status.ok()) scheduler_.RunAfter(0, [guarded, status] { guarded(status); });
}

}  // namespace lockstep::runtime
