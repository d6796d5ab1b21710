#include "server/etcd/restore/restored_image.h"

#include <algorithm>

#include "kvsm/cluster_version.h"
#include "kvsm/members.h"
#include "kvsm/znodes/recovered_sessions.h"
#include "kvsm/znodes/row_format.h"
#include "server/common/sha256.h"

namespace lockstep::server {
namespace {

bool KeepsSessions(const runtime::SnapshotSource& backup) {
  const auto* const foreign = dynamic_cast<const ForeignImage*>(&backup);
  return foreign != nullptr && foreign->keeps_sessions();
}

// The new password is a hash of the old one, because all restored members must compute the same state.
znodes::SessionRow Disowned(znodes::SessionRow session) {
  Sha256 hash;
  hash.Add({session.password.data(), session.password.size()});
  std::copy_n(hash.Finish().begin(), session.password.size(), session.password.begin());
  session.epoch = std::max(session.epoch, znodes::kDisownedEpoch);
  return session;
}

}  // namespace

absl::StatusOr<std::string> RestoredImage::Read(size_t bytes_wanted) {
  while (!has_ended_ && output_.size() < std::max<size_t>(1, bytes_wanted)) {
    if (absl::Status status = ParsePiece(bytes_wanted); !status.ok()) return status;
  }
  return std::exchange(output_, {});
}

absl::Status RestoredImage::ParsePiece(size_t bytes_wanted) {
  const auto piece = backup_.Read(bytes_wanted);
  if (!piece.ok()) return piece.status();
  if (!piece->empty()) return parser_.Take(*piece);
  has_ended_ = true;
  kvsm::AppendImageEnd(output_);
  absl::Status status = parser_.Finish();
  if (status.ok() && znodes_.has_value()) status = znodes_->Finish().status();
  znodes_.reset();
  return status;
}

absl::Status RestoredImage::OnHead(const kvsm::proto::SnapshotHead& old_head) {
  if (absl::Status status = kvsm::CheckSupportedVersion(old_head.cluster_version()); !status.ok()) return status;
  kvsm::proto::SnapshotHead head = old_head;
  head.clear_is_downgraded();
  if (head.has_znodes()) znodes_.emplace(work_);
  revision_ = head.revision();

  head.clear_members();
  uint32_t number = 0;
  for (const RestoredMember& member : members_) {
    auto& added = *head.add_members();
    added.set_id(kvsm::MemberId(++number, 0));
    added.set_name(member.name);
    for (const std::string& url : member.peer_urls) added.add_peerurls(url);
  }
  head.set_last_member_number(std::max(head.last_member_number(), number));

  if (head.has_auth()) {
    kvsm::proto::AuthState& auth = *head.mutable_auth();
    auth.clear_tokens();
    // etcd's files do not record the auth revision at which a password changed, so use the current auth revision for
    // every user. The result is then the same whether a change was read from etcd's database or replayed from its WAL.
    for (kvsm::proto::AuthUser& user : *auth.mutable_users()) user.set_since(auth.revision());
  }
  kvsm::AppendImageHead(output_, head);
  return absl::OkStatus();
}

absl::Status RestoredImage::OnLease(kvsm::LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) {
  kvsm::AppendImageLease(output_, id, ttl_seconds, deadline_millis);
  return absl::OkStatus();
}

absl::Status RestoredImage::OnZnodeRow(std::string_view name, std::string_view value) {
  if (absl::Status status = znodes_->Add(name, value); !status.ok()) return status;
  const auto append = [this](std::string_view row_name, std::string_view row_value) {
    kvsm::AppendImageZnodeRow(output_, row_name, row_value);
  };
  if (const auto id = znodes::ParseIdRowName(znodes::kSessionTag, name); id.has_value() && !KeepsSessions(backup_)) {
    has_stand_in_ = *id == znodes::kStandIn.id;
    znodes::EncodeRows(Disowned(*znodes::ParseSessionValue(*id, value)), append);
    return absl::OkStatus();
  }
  // The row of the stand-in is the last one before the tree.
  if (name.starts_with(znodes::kTreeTag) && !std::exchange(has_stand_in_, true) && !KeepsSessions(backup_)) {
    znodes::EncodeRows(znodes::kStandIn, append);
  }
  append(name, value);
  return absl::OkStatus();
}

absl::Status RestoredImage::OnVersion(const kvsm::VersionView& version, bool is_base) {
  kvsm::AppendImageVersion(output_, version, is_base);
  return absl::OkStatus();
}

}  // namespace lockstep::server
