#include "extras/groups/host/transport/records.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "extras/groups/host/transport/replica_id.h"
#include "runtime/codec/message_codec.h"

namespace lockstep::runtime {
namespace {

// A record's prefix has these fields, with sizes in bytes: kind (1), group (8), source generation (2), destination
// generation (2), application version (4), header size (4) and payload size (4).
constexpr size_t kRecordPrefixBytes = 25;
// A heartbeat holds the term, the commit index and the heartbeat's round number, with 8 bytes each.
constexpr size_t kHeartbeatBytes = 24;
// A heartbeat reply holds the term and the heartbeat's round number, with 8 bytes each, followed by the name of
// the checkpoint format.
constexpr size_t kHeartbeatReplyBytes = 16;
// The header of a note (non-Raft message) holds the topic (1 byte) and the payload's checksum (4 bytes).
constexpr size_t kNoteHeaderBytes = 5;

// Returns the prefix of a record, in a string that has capacity reserved for `more_bytes` further bytes.
std::string RecordPrefix(TransportRecordKind kind, const RecordLabel& label, size_t header_bytes,
                         uint64_t payload_bytes, size_t more_bytes) {
  std::string head;
  head.reserve(kRecordPrefixBytes + more_bytes);
  head.resize(kRecordPrefixBytes);
  head[0] = static_cast<char>(kind);
  StoreLittle(&head[1], label.group);
  StoreLittle(&head[9], static_cast<uint16_t>(GenerationOf(label.source)));
  StoreLittle(&head[11], static_cast<uint16_t>(GenerationOf(label.dest)));
  StoreLittle(&head[13], label.application_version);
  StoreLittle(&head[17], static_cast<uint32_t>(header_bytes));
  StoreLittle(&head[21], static_cast<uint32_t>(payload_bytes));
  return head;
}

bool IsInline(size_t header_bytes, uint64_t payload_bytes, const FrameLimits& limits) {
  return payload_bytes <= kInlinePayloadBytesMax &&
         kRecordPrefixBytes + header_bytes + payload_bytes <= limits.header_bytes_max;
}

absl::Status MalformedRecord(std::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat("a malformed record: ", std::string(what)));
}

absl::StatusOr<Envelope> DecodeHeartbeatRecord(const TransportRecord& record) {
  const bool is_reply = record.kind == TransportRecordKind::kHeartbeatReply;
  const std::string_view header = record.header;
  if (!record.payload.empty() || (is_reply ? header.size() < kHeartbeatReplyBytes : header.size() != kHeartbeatBytes)) {
    return MalformedRecord("a heartbeat or its reply has the wrong size");
  }
  const auto number = [header](size_t position) { return LoadLittle<uint64_t>(header.data() + 8 * position); };
  Envelope envelope{record.label.group, {record.label.source, record.label.dest, number(0), {}}, {}, {}};
  if (is_reply) {
    envelope.message.body = HeartbeatReply{number(1)};
    envelope.checkpoint_form = header.substr(kHeartbeatReplyBytes);
  } else {
    envelope.message.body = Heartbeat{number(1), number(2)};
  }
  if (absl::Status status = ValidateMessage(envelope.message); !status.ok()) return status;
  return envelope;
}

}  // namespace

OutgoingRecord EncodeMessageRecord(const Envelope& envelope, uint32_t application_version, const FrameLimits& limits) {
  const Message& message = envelope.message;
  const RecordLabel label{envelope.group, message.source, message.dest, application_version};
  OutgoingRecord record;
  // A heartbeat or a reply that says more than usual takes the general form, which every release can read.
  const auto* heartbeat = std::get_if<Heartbeat>(&message.body);
  if (heartbeat != nullptr && !envelope.allows_early_election) {
    record.head = RecordPrefix(TransportRecordKind::kHeartbeat, label, kHeartbeatBytes, 0, kHeartbeatBytes);
    AppendLittle(record.head, message.term);
    AppendLittle(record.head, heartbeat->commit_index);
    AppendLittle(record.head, heartbeat->round);
    return record;
  }
  const auto* reply = std::get_if<HeartbeatReply>(&message.body);
  if (reply != nullptr && reply->promise_micros == 0 && !envelope.is_behind) {
    const size_t bytes = kHeartbeatReplyBytes + envelope.checkpoint_form.size();
    record.head = RecordPrefix(TransportRecordKind::kHeartbeatReply, label, bytes, 0, bytes);
    AppendLittle(record.head, message.term);
    AppendLittle(record.head, reply->round);
    record.head += envelope.checkpoint_form;
    return record;
  }
  std::vector<SharedBytes> parts = EncodeMessage(envelope);
  const std::string_view header = parts.front().view().substr(kFramePrefixBytes);
  uint64_t payload_bytes = 0;
  for (const Payload& payload : envelope.payloads) payload_bytes += payload.bytes.size();
  const bool is_inline = IsInline(header.size(), payload_bytes, limits);
  record.head = RecordPrefix(TransportRecordKind::kMessage, label, header.size(), payload_bytes,
                             header.size() + (is_inline ? payload_bytes : 0));
  record.head += header;
  if (is_inline) {
    for (const Payload& payload : envelope.payloads) record.head += payload.bytes.view();
  } else {
    parts.erase(parts.begin());
    record.payload = std::move(parts);
    record.payload_bytes = payload_bytes;
  }
  return record;
}

OutgoingRecord EncodeNoteRecord(const RecordLabel& label, Topic topic, std::string_view bytes,
                                const FrameLimits& limits) {
  const bool is_inline = IsInline(kNoteHeaderBytes, bytes.size(), limits);
  OutgoingRecord record;
  record.head = RecordPrefix(TransportRecordKind::kNote, label, kNoteHeaderBytes, bytes.size(),
                             kNoteHeaderBytes + (is_inline ? bytes.size() : 0));
  record.head.push_back(static_cast<char>(topic));
  AppendLittle(record.head, Crc32c(bytes));
  if (is_inline) {
    record.head += bytes;
  } else {
    record.payload.emplace_back(std::string(bytes));
    record.payload_bytes = bytes.size();
  }
  return record;
}

OutgoingRecord EncodeControlRecord(TransportRecordKind kind, const RecordLabel& label, std::string_view header) {
  OutgoingRecord record;
  record.head = RecordPrefix(kind, label, header.size(), 0, header.size());
  record.head += header;
  return record;
}

std::vector<SharedBytes> EncodeRecordFrame(OutgoingRecord record) {
  record.payload.insert(record.payload.begin(),
                        EncodeFrameHead(FrameKind::kMessage, record.head, record.payload_bytes));
  return std::move(record.payload);
}

absl::StatusOr<TransportRecord> TransportRecordReader::Next() {
  if (unread_.size() < kRecordPrefixBytes) return MalformedRecord("its prefix is truncated");
  const char* const prefix = unread_.data();
  const auto kind = static_cast<TransportRecordKind>(prefix[0]);
  if (kind < TransportRecordKind::kMessage || kind > TransportRecordKind::kClientAddress) {
    return MalformedRecord(absl::StrCat("kind ", static_cast<int>(kind), " is unknown"));
  }
  TransportRecord record{.kind = kind};
  record.label = {LoadLittle<uint64_t>(prefix + 1), ReplicaId(source_, LoadLittle<uint16_t>(prefix + 9)),
                  ReplicaId(dest_, LoadLittle<uint16_t>(prefix + 11)), LoadLittle<uint32_t>(prefix + 13)};
  const uint64_t header_bytes = LoadLittle<uint32_t>(prefix + 17);
  const uint64_t payload_bytes = LoadLittle<uint32_t>(prefix + 21);
  record.bytes = kRecordPrefixBytes + header_bytes + payload_bytes;
  if (frame_.payload.empty()) {
    if (record.bytes > unread_.size()) return MalformedRecord("it is longer than its frame");
    record.payload = unread_.substr(kRecordPrefixBytes + header_bytes, payload_bytes);
  } else {
    if (kRecordPrefixBytes + header_bytes != unread_.size() || payload_bytes != frame_.payload.size()) {
      return MalformedRecord("a frame with a payload does not hold exactly one record");
    }
    record.payload = frame_.payload.view();
    record.frame_payload = &frame_.payload;
  }
  record.header = unread_.substr(kRecordPrefixBytes, header_bytes);
  unread_.remove_prefix(record.frame_payload == nullptr ? record.bytes : unread_.size());
  return record;
}

absl::StatusOr<Envelope> DecodeMessageRecord(const TransportRecord& record) {
  if (record.kind != TransportRecordKind::kMessage) return DecodeHeartbeatRecord(record);
  // The decoded message does not refer to the header's bytes, so those bytes need no owner.
  absl::StatusOr<Envelope> envelope = DecodeMessage(
      {FrameKind::kMessage, SharedBytes(nullptr, record.header.data(), record.header.size()),
       record.frame_payload != nullptr ? *record.frame_payload : SharedBytes(std::string(record.payload))});
  if (envelope.ok() && (envelope->group != record.label.group || envelope->message.source != record.label.source ||
                        envelope->message.dest != record.label.dest)) {
    return MalformedRecord("its message names another group or replica");
  }
  return envelope;
}

absl::StatusOr<DecodedNote> DecodeNoteRecord(const TransportRecord& record) {
  if (record.header.size() != kNoteHeaderBytes) return MalformedRecord("a note's header has the wrong size");
  if (LoadLittle<uint32_t>(record.header.data() + 1) != Crc32c(record.payload)) {
    return MalformedRecord("a note does not match its checksum");
  }
  return DecodedNote{static_cast<Topic>(record.header[0]), record.payload};
}

}  // namespace lockstep::runtime
