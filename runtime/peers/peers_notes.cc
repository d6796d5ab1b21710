// This file implements the notes of Peers, which are opaque messages outside Raft.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/little_endian.h"
#include "runtime/peers/peers_parts.h"

namespace lockstep::runtime {
namespace {

// A larger note overtakes nothing.
constexpr size_t kUrgentNoteBytesMax = 64 << 10;

// A note's label is its group and its topic (topic.h).
constexpr size_t kNoteLabelBytes = sizeof(uint64_t) + sizeof(Topic);

}  // namespace

bool IsRosterNote(const Frame& frame) {
  if (frame.kind != FrameKind::kNote || frame.header.size() < sizeof(uint64_t)) return false;
  const std::string_view label = frame.payload.view();
  const uint64_t group = label.size() < kNoteLabelBytes ? 0 : LoadLittle<uint64_t>(label.data());
  return LoadLittle<uint64_t>(frame.header.view().data()) == NoteKey(group, Topic::kAcknowledgedPositions);
}

void Peers::SetNoteReceiver(uint64_t group, ReceiveNote receive) {
  SetNoteReceiver(group, Topic::kApplication, std::move(receive));
}

void Peers::SetNoteReceiver(uint64_t group, Topic topic, ReceiveNote receive) {
  if (receive == nullptr) {
    note_receivers_.erase({group, topic});
  } else {
    note_receivers_[{group, topic}] = std::move(receive);
  }
}

void Peers::SendNote(uint64_t group, NodeId dest, std::string_view bytes) {
  SendNote(group, Topic::kApplication, dest, bytes);
}

void Peers::SendNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes) {
  QueueNote(group, topic, dest, bytes, NoteMode::kPlain);
}

void Peers::SendNoteInOrder(uint64_t group, NodeId dest, std::string_view bytes) {
  QueueNote(group, Topic::kApplication, dest, bytes, NoteMode::kInOrder);
}

void Peers::SendRepeatableNote(uint64_t group, NodeId dest, std::string_view bytes) {
  QueueNote(group, Topic::kApplication, dest, bytes, NoteMode::kRepeatable);
}

void Peers::QueueNote(uint64_t group, Topic topic, NodeId dest, std::string_view bytes, NoteMode mode) {
  const bool keeps_order = mode == NoteMode::kInOrder;
  const auto at = peers_.find(dest);
  std::string header;
  AppendLittle(header, NoteKey(group, topic));
  header.append(bytes);
  if (header.size() > options_.frames.header_bytes_max) {
    return Trouble("node " + ToString(dest), absl::InvalidArgumentError(absl::StrCat(
                                                 "a note of ", bytes.size(), " bytes is not sent, at most ",
                                                 options_.frames.header_bytes_max - sizeof group, " can be")));
  }
  if (at == peers_.end()) return;
  // A note may answer a forwarded write, whose commit the follower should know before it answers its client.
  if (at->second->notices != nullptr) at->second->notices->Flush();
  std::vector<SharedBytes> parts = {EncodeFrameHead(FrameKind::kNote, header, group == 0 ? 0 : kNoteLabelBytes)};
  if (group != 0) {
    std::string label;
    AppendLittle(label, group);
    label.push_back(static_cast<char>(topic));
    parts.emplace_back(std::move(label));
  }
  const bool is_large = bytes.size() > kUrgentNoteBytesMax;
  const bool is_urgent = !is_large && (!keeps_order || at->second->ordered_note.expired());
  TransitToken token;
  if (is_large && keeps_order) at->second->ordered_note = token = std::make_shared<char>();
  // On a slow link, the answer to a forwarded renewal would otherwise wait for entries that the socket has taken.
  const bool may_detour = is_urgent && topic == Topic::kApplication;
  const Channel channel = may_detour ? at->second->Detour(&Outgoing::lags) : Channel::kMessages;
  Outgoing& outgoing = ChannelTo(dest, *at->second, channel);
  if (mode == NoteMode::kRepeatable) return outgoing.SendRepeatable(std::move(parts), is_urgent);
  outgoing.Send(std::move(parts), is_urgent, std::move(token));
}

void Peers::DeliverNote(NodeId source, const Frame& frame) {
  const std::string_view header = frame.header.view();
  const std::string_view label = frame.payload.view();
  if (header.size() < sizeof(uint64_t) || (!label.empty() && label.size() < kNoteLabelBytes)) {
    return Trouble("node " + ToString(source), absl::InvalidArgumentError("a truncated note is dropped"));
  }
  const auto key = LoadLittle<uint64_t>(header.data());
  const std::string_view note = header.substr(sizeof key);
  if (label.empty()) {
    const auto topic = std::ranges::find(kTopics, key, [](Topic each) { return NoteKey(0, each); });
    const auto at = topic == kTopics.end() ? note_receivers_.end() : note_receivers_.find({0, *topic});
    if (at != note_receivers_.end()) at->second(source, note);
    return;
  }
  const auto group = LoadLittle<uint64_t>(label.data());
  const auto topic = static_cast<Topic>(label[sizeof group]);
  const auto at = note_receivers_.find({group, topic});
  if (at == note_receivers_.end()) return;
  // A frame's checksum covers the key but not the label.
  if (NoteKey(group, topic) != key) {
    return Trouble("node " + ToString(source), absl::InvalidArgumentError("a note with a damaged label is dropped"));
  }
  at->second(source, note);
}

}  // namespace lockstep::runtime
