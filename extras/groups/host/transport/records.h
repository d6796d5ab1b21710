// Records are what processes that host many groups send each other. A frame of kind kMessage (codec/frame.h) holds
// one or more of them, and FORMAT.md describes their bytes.
//
//     frame header    record, record, ...    each with its payload inline
//     frame payload   empty
//
// A record with a large payload gets a frame of its own, and its payload becomes the frame's payload. Neither
// side copies such a payload. The receiver does copy an inline payload, so that an entry of an idle group does
// not keep a whole frame in memory.
#ifndef LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_RECORDS_H_
#define LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_RECORDS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "runtime/bytes.h"
#include "runtime/codec/frame.h"
#include "runtime/payload.h"
#include "runtime/peers/topic.h"

namespace lockstep::runtime {

// The numeric values are part of the wire format.
enum class TransportRecordKind : uint8_t {
  kMessage = 1,
  kHeartbeat = 2,  // Heartbeats and their replies avoid protobuf, because they are nearly all that idle groups send.
  kHeartbeatReply = 3,
  // A note is a non-Raft message. A note with group id 0 is addressed to a process, not to one of its replicas.
  kNote = 4,
  // A leader asks for permission to send a snapshot or old entries. The next three kinds are responses.
  kCatchUpRequest = 5,
  kCatchUpGranted = 6,
  kCatchUpDeferred = 7,
  kCatchUpEnded = 8,
  kClientAddress = 9,  // Carries the address at which a process serves clients. It has group 0.
};

struct RecordLabel {
  uint64_t group = 0;
  NodeId source;  // `source` and `dest` are the ids of replicas, not of processes.
  NodeId dest;
  uint32_t application_version = 0;  // Holds the application version of the sending replica.
};

struct OutgoingRecord {
  std::string head;                  // These bytes go into the header of a frame.
  std::vector<SharedBytes> payload;  // The vector is empty if the payload is inline in `head`.
  uint64_t payload_bytes = 0;        // Holds the total size of `payload`.
  TransitToken transit_token;

  uint64_t bytes() const { return head.size() + payload_bytes; }
};

// A TransportRecord is a received record. It refers to its frame, which must outlive it.
struct TransportRecord {
  TransportRecordKind kind = TransportRecordKind::kMessage;
  RecordLabel label;
  std::string_view header;
  std::string_view payload;
  const SharedBytes* frame_payload = nullptr;  // The pointer is null if the payload is inline.
  uint64_t bytes = 0;                          // Holds the record's size on the wire.
};

struct DecodedNote {
  Topic topic = Topic::kApplication;
  std::string_view bytes;
};

// A payload is stored inline in the frame header if it has at most this many bytes and the record fits there.
inline constexpr uint64_t kInlinePayloadBytesMax = 32 << 10;
// A note (non-Raft message) larger than this is sent on the bulk connection instead of the control connection.
inline constexpr size_t kControlNoteBytesMax = 64 << 10;

OutgoingRecord EncodeMessageRecord(const Envelope& envelope, uint32_t application_version, const FrameLimits& limits);
OutgoingRecord EncodeNoteRecord(const RecordLabel& label, Topic topic, std::string_view bytes,
                                const FrameLimits& limits);
// Encodes one of the transport's own control records, such as a catch-up request. They have no payload.
OutgoingRecord EncodeControlRecord(TransportRecordKind kind, const RecordLabel& label, std::string_view header = "");

// Returns a frame that holds only `record`.
std::vector<SharedBytes> EncodeRecordFrame(OutgoingRecord record);

// Reads the records of a frame that process `source` has sent to process `dest`.
class TransportRecordReader {
 public:
  TransportRecordReader(const Frame& frame, NodeId source, NodeId dest)
      : frame_(frame), source_(source), dest_(dest), unread_(frame.header.view()) {}

  bool at_end() const { return unread_.empty(); }
  // Errors: InvalidArgument if the record is malformed or of an unknown kind.
  absl::StatusOr<TransportRecord> Next();

 private:
  const Frame& frame_;
  const NodeId source_;
  const NodeId dest_;
  std::string_view unread_;
};

// These functions decode a record and verify the checksums of its payloads. They return InvalidArgument on failure.
absl::StatusOr<Envelope> DecodeMessageRecord(const TransportRecord& record);
absl::StatusOr<DecodedNote> DecodeNoteRecord(const TransportRecord& record);

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_EXTRAS_GROUPS_HOST_TRANSPORT_RECORDS_H_
