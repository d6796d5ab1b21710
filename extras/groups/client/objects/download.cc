#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "extras/groups/client/objects/transfers.h"

namespace lockstep::client {
namespace {

using Route = ObjectChannel::Route;

// A Piece is a verified reply to a read of one byte range of the object. `read.bytes` points into `reply`.
struct Piece {
  std::shared_ptr<const std::string> reply;
  format::ReadReply read;
};

absl::StatusOr<Piece> ToPiece(Answer& answer) {
  if (!answer.ok()) return answer.why;
  auto reply = std::make_shared<const std::string>(std::move(answer.reply));
  auto read = format::DecodeReadReply(*reply);
  if (!read.ok()) return read.status();
  return Piece{std::move(reply), *std::move(read)};
}

// Returns true if the state machine has answered that it does not have the requested version.
bool IsGone(const Answer& answer, const absl::Status& status) {
  return answer.ok() && (absl::IsNotFound(status) || absl::IsFailedPrecondition(status));
}

// Download reads one object. Its first read is linearizable and determines the object's version. A version is
// immutable, so any replica that has it can serve the remaining reads.
class Download : public std::enable_shared_from_this<Download> {
 public:
  Download(Target target, const ObjectRange& range, ObjectCaller::Sink sink, ObjectProgress progress,
           ObjectCaller::InfoDone done)
      : target_(std::move(target)),
        range_(range),
        sink_(std::move(sink)),
        progress_(std::move(progress)),
        done_(std::move(done)),
        requested_(range.offset),
        delivered_(range.offset) {}

  void Start() {
    const uint64_t length = PieceLength(range_.offset, range_.length);
    target_.Call(Route::kLeaderRead, format::EncodeRead(target_.key, range_.version, range_.offset, length),
                 [self = shared_from_this()](Answer answer) { self->OnFirstRead(std::move(answer)); });
  }

 private:
  struct Attempt {
    uint64_t offset = 0;
    uint64_t length = 0;
    Route route = Route::kLeaderRead;
    uint64_t switches = 0;
  };

  // Returns the length of the read at `offset`. Reads end at chunk boundaries, so that no chunk is read twice.
  uint64_t PieceLength(uint64_t offset, uint64_t remaining) const {
    const uint64_t chunk_bytes = target_.options.chunk_bytes;
    return std::min(remaining, chunk_bytes - offset % chunk_bytes);
  }

  void OnFirstRead(Answer answer) {
    auto piece = ToPiece(answer);
    if (piece.ok()) {
      if (!SetObject(piece->read.object)) return;
      const uint64_t length = PieceLength(requested_, end_ - requested_);
      if (length > 0) Accept(std::exchange(requested_, requested_ + length), length, *std::move(piece));
      return Pump();
    }
    const absl::Status& status = piece.status();
    const bool is_final =
        answer.ok() ? IsGone(answer, status) || absl::IsOutOfRange(status) : !absl::IsDataLoss(status);
    if (is_final || target_.options.read_attempts == 1) return done_(status);
    // The leader has the object's metadata but cannot read its data. Get the object's version from the leader with a
    // Stat request, and then read that version from the other replicas.
    route_ = Route::kReplicaRead;
    failures_ = 1;
    target_.Call(Route::kLeaderRead, format::EncodeStat(target_.key), [self = shared_from_this()](const Answer& stat) {
      const auto object = stat.ok() ? format::DecodeInfoReply(stat.reply) : stat.why;
      if (!object.ok()) return self->done_(object.status());
      if (self->SetObject(*object)) self->Pump();
    });
  }

  // Records the object's metadata. If the requested version or offset does not match the object, it fails the
  // download and returns false.
  bool SetObject(const ObjectInfo& object) {
    if (range_.version != 0 && object.version != range_.version) {
      done_(absl::FailedPreconditionError(
          absl::StrCat("the object has version ", object.version, ", not ", range_.version)));
      return false;
    }
    if (range_.offset > object.length) {
      done_(absl::OutOfRangeError(
          absl::StrCat("offset ", range_.offset, " is above the object's length of ", object.length, " bytes")));
      return false;
    }
    object_ = object;
    end_ = range_.offset + std::min(range_.length, object.length - range_.offset);
    return true;
  }

  void Request(uint64_t offset, uint64_t length) {
    target_.Call(route_, format::EncodeRead(target_.key, object_.version, offset, length),
                 [self = shared_from_this(), attempt = Attempt{offset, length, route_, switches_}](Answer answer) {
                   if (!self->failure_.ok()) return;
                   self->OnRead(attempt, std::move(answer));
                   self->Pump();
                 });
  }

  void OnRead(const Attempt& attempt, Answer answer) {
    auto piece = ToPiece(answer);
    if (piece.ok()) return Accept(attempt.offset, attempt.length, *std::move(piece));
    const bool is_gone = IsGone(answer, piece.status());
    if (is_gone && attempt.route == Route::kLeaderRead) {
      failure_ = absl::AbortedError("the object was replaced or deleted while it was being read");
      return;
    }
    // Only the first failed read since the last switch of replica causes another switch and counts as a failure.
    // Other reads that were already in flight do not.
    if (attempt.switches == switches_) {
      ++switches_;
      if (attempt.route == Route::kReplicaRead) target_.channel->SwitchReplica(target_.group);
      // A replica that lacks the version may just be lagging, so the leader is asked next and no failure is counted.
      route_ = is_gone ? Route::kLeaderRead : Route::kReplicaRead;
      if (!is_gone) ++failures_;
    }
    if (failures_ >= target_.options.read_attempts || absl::IsCancelled(answer.why)) {
      failure_ = piece.status();
      return;
    }
    Request(attempt.offset, attempt.length);
  }

  void Accept(uint64_t offset, uint64_t length, Piece piece) {
    if (piece.read.object == object_ && piece.read.bytes.size() == length) {
      failures_ = 0;
      pieces_.emplace(offset, std::move(piece));
    } else {
      failure_ = absl::DataLossError(absl::StrCat("the reply for offset ", offset, " is not the requested range"));
    }
  }

  // Passes the received data to the sink in order, and sends reads until `window_chunks` are outstanding.
  // Completes the download when all data is delivered or an error has occurred.
  void Pump() {
    if (is_pumping_) return;  // This is a reentrant call from the sink's completion callback.
    is_pumping_ = true;
    while (failure_.ok() && !is_delivering_ && pieces_.contains(delivered_)) Deliver();
    is_pumping_ = false;
    while (failure_.ok() && requested_ < end_ && open_pieces() < target_.options.window_chunks) {
      const uint64_t length = PieceLength(requested_, end_ - requested_);
      Request(std::exchange(requested_, requested_ + length), length);
    }
    if (is_delivering_ || (failure_.ok() && delivered_ < end_)) return;
    if (failure_.ok() && end_ - range_.offset == object_.length && crc32c_ != object_.crc32c) {
      failure_ = absl::DataLossError("the chunks do not add up to the checksum that the object was written with");
    }
    if (!failure_.ok()) return done_(failure_);
    done_(object_);
  }

  // Returns the number of chunks that have been requested, but that the sink has not consumed yet.
  uint64_t open_pieces() const {
    const uint64_t chunk_bytes = target_.options.chunk_bytes;
    return requested_ / chunk_bytes - delivered_ / chunk_bytes;
  }

  void Deliver() {
    const Piece piece = std::move(pieces_.extract(delivered_).mapped());
    const size_t count = piece.read.bytes.size();
    crc32c_ = format::CombineCrc32c(crc32c_, piece.read.crc32c, count);
    is_delivering_ = true;
    sink_(piece.read.bytes, [self = shared_from_this(), reply = piece.reply, count](const absl::Status& status) {
      self->is_delivering_ = false;
      self->failure_.Update(status);
      self->delivered_ += count;
      if (status.ok() && self->progress_ != nullptr) self->progress_(self->delivered_ - self->range_.offset);
      self->Pump();
    });
  }

  const Target target_;
  const ObjectRange range_;
  const ObjectCaller::Sink sink_;
  const ObjectProgress progress_;
  const ObjectCaller::InfoDone done_;

  ObjectInfo object_;
  // The next three members are offsets in the object: delivered_ <= requested_ <= end_.
  uint64_t end_ = 0;
  uint64_t requested_;
  uint64_t delivered_;
  std::map<uint64_t, Piece> pieces_;  // Buffers the read replies that arrived out of order, by offset.
  uint32_t crc32c_ = 0;               // The checksum covers the bytes that the sink has received.
  Route route_ = Route::kLeaderRead;
  uint64_t switches_ = 0;  // Counts how often this download has switched to another replica.
  int failures_ = 0;       // Counts the replicas that have failed since a read last succeeded.
  absl::Status failure_;
  bool is_pumping_ = false;
  bool is_delivering_ = false;
};

}  // namespace

void StartDownload(Target target, const ObjectRange& range, ObjectCaller::Sink sink, ObjectProgress progress,
                   ObjectCaller::InfoDone done) {
  std::make_shared<Download>(std::move(target), range, std::move(sink), std::move(progress), std::move(done))->Start();
}

}  // namespace lockstep::client
