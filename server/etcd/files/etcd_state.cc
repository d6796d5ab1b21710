#include "server/etcd/files/etcd_state.h"

#include <algorithm>
#include <limits>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/big_endian.h"
#include "kvsm/api/maintenance.pb.h"
#include "kvsm/api/permission.pb.h"
#include "kvsm/fields.h"
#include "kvsm/image.h"
#include "kvsm/varint.h"
#include "server/etcd/files/etcd_files.pb.h"
#include "server/etcd/files/etcd_form.h"

namespace lockstep::server {
namespace {

using kvsm::VersionView;

absl::Status Damaged(std::string_view bucket, std::string_view key) {
  return absl::DataLossError(absl::StrCat("bucket \"", std::string(bucket), "\": the entry ",
                                          absl::BytesToHexString(std::string(key)), " is malformed"));
}

// Calls `take` for each entry of a bucket until it returns false.
template <typename Take>
absl::Status ForEach(const BboltReader& file, std::string_view bucket, Take take) {
  BboltReader::Cursor cursor = file.Bucket(bucket);
  while (cursor.Next()) {
    if (!take(cursor.key(), cursor.value())) return Damaged(bucket, cursor.key());
  }
  return cursor.status();
}

template <typename Message>
bool Parse(std::string_view bytes, Message& message) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

// Parses an mvccpb.KeyValue without copying. The views in `version` point into `bytes`.
bool ParseKeyValue(std::string_view bytes, VersionView& version) {
  while (!bytes.empty()) {
    kvsm::Field field;
    if (!kvsm::TakeField(bytes, field)) return false;
    const auto value = static_cast<int64_t>(field.value);
    if (field.number == 1) version.key = field.bytes;
    if (field.number == 2) version.create_revision = value;
    if (field.number == 3) version.mod_revision = value;
    if (field.number == 4) version.version = value;
    if (field.number == 5) version.value = field.bytes;
    if (field.number == 6) version.lease = value;
  }
  return true;
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdState>> EtcdState::Open(std::string database) {
  std::unique_ptr<EtcdState> state(new EtcdState(SpillOptions()));
  state->database_ = std::move(database);
  if (absl::Status status = state->Load(FileInput::Of(state->database_)); !status.ok()) return status;
  return state;
}

absl::StatusOr<std::unique_ptr<EtcdState>> EtcdState::Open(FileInput database, SpillOptions spill) {
  std::unique_ptr<EtcdState> state(new EtcdState(std::move(spill)));
  if (absl::Status status = state->Load(std::move(database)); !status.ok()) return status;
  return state;
}

absl::Status EtcdState::Load(FileInput database) {
  auto file = BboltReader::Open(std::move(database));
  if (!file.ok()) return file.status();
  file_ = *std::move(file);
  head_.set_compact_revision(-1);
  for (const auto read : {&EtcdState::ReadMeta, &EtcdState::ReadLeases, &EtcdState::ReadAuth, &EtcdState::ReadAlarms,
                          &EtcdState::ReadKeys, &EtcdState::DetectZnodes}) {
    if (absl::Status status = (this->*read)(); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// ---- Reading etcd's metadata, lease, auth and alarm buckets.

absl::Status EtcdState::ReadMeta() {
  return ForEach(*file_, etcd::kMeta, [this](std::string_view key, std::string_view value) {
    if (key == etcd::kLogIndex) {
      if (value.size() != 8) return false;
      log_index_ = LoadBig<uint64_t>(value);
    }
    // Treat a scheduled compaction as finished, because etcd already refuses to read the versions that it will remove.
    if (key == etcd::kCompactionBegun || key == etcd::kCompactionEnded) {
      if (value.size() < 8) return false;
      const auto revision = static_cast<int64_t>(LoadBig<uint64_t>(value));
      if (revision < 0) return false;
      head_.set_compact_revision(std::max(head_.compact_revision(), revision));
    }
    return true;
  });
}

absl::Status EtcdState::ReadLeases() {
  return ForEach(*file_, etcd::kLeases, [this](std::string_view, std::string_view value) {
    runtime::proto::EtcdLease lease;
    const bool is_one =
        Parse(value, lease) && lease.id() != 0 && lease.ttl_seconds() >= 0 && lease.ttl_seconds() <= kvsm::kLeaseTtlMax;
    if (!is_one) return false;
    const int64_t left =
        lease.remaining_seconds() > 0 ? std::min(lease.remaining_seconds(), lease.ttl_seconds()) : lease.ttl_seconds();
    return leases_.emplace(lease.id(), std::pair(std::max<int64_t>(1, lease.ttl_seconds()), left)).second;
  });
}

absl::Status EtcdState::ReadAuth() {
  kvsm::proto::AuthState auth;
  auth.set_revision(1);
  absl::Status status = ForEach(*file_, etcd::kAuth, [&auth](std::string_view key, std::string_view value) {
    if (key == etcd::kAuthEnabled) auth.set_enabled(value == std::string_view("\1", 1));
    if (key == etcd::kAuthRevision) {
      if (value.size() != 8) return false;
      auth.set_revision(std::max<uint64_t>(1, LoadBig<uint64_t>(value)));
    }
    return true;
  });
  if (!status.ok()) return status;
  status = ForEach(*file_, etcd::kUsers, [&auth](std::string_view key, std::string_view value) {
    authpb::User user;
    if (!Parse(value, user) || user.name() != key) return false;
    kvsm::proto::AuthUser& added = *auth.add_users();
    added.set_name(user.name());
    if (!user.options().no_password()) added.set_password_hash(user.password());
    *added.mutable_roles() = user.roles();
    std::sort(added.mutable_roles()->begin(), added.mutable_roles()->end());
    // Invalidate the user's auth tokens from before this auth revision, because the cluster that was backed up issued
    // them.
    added.set_since(auth.revision());
    return true;
  });
  if (!status.ok()) return status;
  status = ForEach(*file_, etcd::kRoles, [&auth](std::string_view key, std::string_view value) {
    return Parse(value, *auth.add_roles()) && auth.roles().rbegin()->name() == key;
  });
  if (auth.enabled() || auth.revision() > 1) *head_.mutable_auth() = std::move(auth);
  return status;
}

absl::Status EtcdState::ReadAlarms() {
  return ForEach(*file_, etcd::kAlarms,
                 [this](std::string_view key, std::string_view) { return Parse(key, *head_.add_alarms()); });
}

// ---- Keys.

absl::Status EtcdState::ParseVersion(std::string_view place, std::string_view record, VersionView& version) const {
  const bool is_deletion = place.size() == etcd::kVersionPlaceBytes + 1 && place.back() == etcd::kDeletionMark;
  if (place.size() != etcd::kVersionPlaceBytes && !is_deletion) return Damaged(etcd::kKeys, place);
  const auto revision = static_cast<int64_t>(LoadBig<uint64_t>(place));
  const uint64_t sub = LoadBig<uint64_t>(place.substr(9));
  version = {};
  const bool is_one = revision > 0 && sub <= std::numeric_limits<uint32_t>::max() && ParseKeyValue(record, version);
  // `etcdutl snapshot restore --bump-revision` records the raised revision as a key-value record with an empty key.
  if (is_one && version.key.empty()) {
    version.mod_revision = revision;
    return absl::OkStatus();
  }
  if (!is_one) return Damaged(etcd::kKeys, place);
  if (is_deletion) version = {.key = version.key, .mod_revision = revision};
  version.sub = static_cast<uint32_t>(sub);
  const bool fits = is_deletion || (version.mod_revision == revision && version.version > 0 &&
                                    version.create_revision > 0 && version.create_revision <= revision);
  return fits ? absl::OkStatus() : Damaged(etcd::kKeys, place);
}

absl::Status EtcdState::ReadKeys() {
  const kvsm::Revision compacted = head_.compact_revision();
  kvsm::Revision last = std::max<kvsm::Revision>(1, compacted);
  BboltReader::Cursor cursor = file_->Bucket(etcd::kKeys);
  while (cursor.Next()) {
    VersionView version;
    if (absl::Status status = ParseVersion(cursor.key(), cursor.value(), version); !status.ok()) return status;
    last = std::max(last, version.mod_revision);
    if (version.key.empty()) continue;
    if (!leaseless_.empty()) leaseless_.erase(std::string(version.key));
    if (version.lease != 0 && !leases_.contains(version.lease)) {
      leaseless_[std::string(version.key)] = {version.mod_revision, version.sub};
    }
    if (version.mod_revision <= compacted) {
      if (absl::Status status = base_.Add(version); !status.ok()) return status;
    }
  }
  head_.set_revision(last);
  return cursor.status();
}

// ---- Znodes.

absl::Status EtcdState::DetectZnodes() {
  BboltReader::Cursor probe = file_->Bucket(etcd::kZnodes);
  head_.set_has_znodes(probe.Next());
  if (head_.has_znodes()) znodes_ = file_->Bucket(etcd::kZnodes);
  return probe.status();
}

absl::Status EtcdState::AppendZnodeRow(std::string& image) {
  if (!znodes_->Next()) {
    part_ = Part::kBase;
    return znodes_->status();
  }
  std::string_view name;
  std::string_view value = znodes_->value();
  if (znodes_->key().size() != 8 || LoadBig<uint64_t>(znodes_->key()) != znode_rows_++ ||
      !kvsm::TakeSized(value, name)) {
    return Damaged(etcd::kZnodes, znodes_->key());
  }
  kvsm::AppendImageZnodeRow(image, name, value);
  return absl::OkStatus();
}

// ---- Writing the snapshot image (kvsm/image.h).

void EtcdState::Append(VersionView version, bool is_base, std::string& image) const {
  if (version.lease != 0 && !leaseless_.empty()) {
    const auto found = leaseless_.find(version.key);
    if (found != leaseless_.end() && found->second == std::pair(version.mod_revision, version.sub)) version.lease = 0;
  }
  kvsm::AppendImageVersion(image, version, is_base);
}

absl::StatusOr<std::string> EtcdState::Read(size_t bytes_wanted) {
  std::string image;
  if (part_ == Part::kHead) {
    kvsm::AppendImageHead(image, head_);
    for (const auto& [id, seconds] : leases_) {
      kvsm::AppendImageLease(image, id, seconds.first, seconds.second * 1000);
    }
    part_ = head_.has_znodes() ? Part::kZnodes : Part::kBase;
  }
  while (part_ == Part::kZnodes && image.size() < bytes_wanted) {
    if (absl::Status status = AppendZnodeRow(image); !status.ok()) return status;
  }
  while (part_ == Part::kBase && image.size() < bytes_wanted) {
    VersionView version;
    const auto found = base_.Next(version);
    if (!found.ok()) return found.status();
    if (!*found) {
      changes_ = file_->Bucket(etcd::kKeys);
      part_ = Part::kChanges;
      break;
    }
    // Skip a version that was written exactly at the compacted revision. The next loop emits it with the later changes.
    if (!version.is_deletion() && version.mod_revision < head_.compact_revision()) Append(version, true, image);
  }
  while (part_ == Part::kChanges && image.size() < bytes_wanted) {
    if (!changes_->Next()) {
      if (!changes_->status().ok()) return changes_->status();
      kvsm::AppendImageEnd(image);
      part_ = Part::kEnd;
      break;
    }
    VersionView version;
    if (absl::Status status = ParseVersion(changes_->key(), changes_->value(), version); !status.ok()) return status;
    if (version.mod_revision < head_.compact_revision() || version.key.empty()) continue;
    Append(version, false, image);
  }
  return image;
}

}  // namespace lockstep::server
