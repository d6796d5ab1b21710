#include "server/etcd/restore/raised_image.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "kvsm/znodes/row_format.h"

namespace lockstep::server {

absl::StatusOr<int64_t> Raise::From(int64_t last, std::string_view name) const {
  // A clock that was never set still gives a large step, and one that is far ahead a number that is exact as a double.
  constexpr int64_t kWallMillisMin = 1'000'000'000'000;
  constexpr int64_t kWallMillisMax = 8'000'000'000'000;
  const int64_t micros = std::clamp(wall_millis, kWallMillisMin, kWallMillisMax) * 1000;
  if (bump <= 0 && last < micros) return micros;
  // If `last` is ahead of the clock, adding the time keeps a later recovery from the same state above an earlier one.
  const int64_t step = bump > 0 ? bump : micros;
  const int64_t limit = bump > 0 ? kBumpedMax : kBumpedMax + kBumpedMax / 2;
  if (last <= limit - step) return last + step;
  return absl::InvalidArgumentError(absl::StrCat(bump > 0 ? absl::StrCat("--bump-revision=", bump) : "the recovery",
                                                 " would raise ", std::string(name), " ", last, " above the limit of ",
                                                 limit));
}

absl::StatusOr<std::string> RaisedImage::Read(size_t bytes_wanted) {
  while (phase_ != Phase::kDone && output_.size() < std::max<size_t>(1, bytes_wanted)) {
    const absl::Status status = phase_ == Phase::kParsing ? ParsePiece(bytes_wanted) : MergeKey();
    if (!status.ok()) return status;
  }
  return std::exchange(output_, {});
}

absl::Status RaisedImage::ParsePiece(size_t bytes_wanted) {
  const auto piece = source_.Read(bytes_wanted);
  if (!piece.ok()) return piece.status();
  if (!piece->empty()) return parser_.Take(*piece);
  phase_ = Phase::kMerging;
  return parser_.Finish();
}

absl::Status RaisedImage::MergeKey() {
  kvsm::VersionView version;
  const auto found = latest_.Next(version);
  if (!found.ok()) return found.status();
  if (!*found) {
    kvsm::AppendImageEnd(output_);
    phase_ = Phase::kDone;
  } else if (!version.is_deletion()) {
    kvsm::AppendImageVersion(output_, version, /*is_base=*/true);
  }
  return absl::OkStatus();
}

absl::Status RaisedImage::OnHead(const kvsm::proto::SnapshotHead& old_head) {
  const auto revision = raise_.From(old_head.revision(), "revision");
  if (!revision.ok()) return revision.status();
  revision_ = *revision;
  log_millis_ = old_head.log_millis();
  kvsm::proto::SnapshotHead head = old_head;
  head.set_revision(revision_);
  head.set_compact_revision(revision_);
  kvsm::AppendImageHead(output_, head);
  return absl::OkStatus();
}

// A renewal may be among the lost writes, and its holder relies on a whole TTL.
absl::Status RaisedImage::OnLease(kvsm::LeaseId id, int64_t ttl_seconds, int64_t deadline_millis) {
  kvsm::AppendImageLease(output_, id, ttl_seconds, std::max(deadline_millis, log_millis_ + ttl_seconds * 1000));
  return absl::OkStatus();
}

absl::Status RaisedImage::OnZnodeRow(std::string_view name, std::string_view value) {
  const auto append = [this](std::string_view row_name, std::string_view row_value) {
    kvsm::AppendImageZnodeRow(output_, row_name, row_value);
  };
  std::optional<znodes::HeadRow> head = znodes::DecodeHeadRow(name, value);
  if (!head.has_value()) {
    append(name, value);
    return absl::OkStatus();
  }
  const auto zxid = raise_.From(head->zxid, "zxid");
  if (!zxid.ok()) return zxid.status();
  head->zxid = *zxid;
  znodes::EncodeRows(*head, append);
  return absl::OkStatus();
}

}  // namespace lockstep::server
