#include "sim/incident/order.h"

#include <variant>

#include "core/fingerprint.h"

namespace lockstep::sim {
namespace {

constexpr size_t kSentMax = 1 << 18;

uint64_t KeyOf(const Message& message) { return FingerprintOf(message).low; }

}  // namespace

const Member* Order::Find(NodeId id) const {
  for (const Member& member : members_) {
    if (member.id() == id) return &member;
  }
  return nullptr;
}

// Returns true if the event `recorded` receives a message whose send has not been replayed yet. Sets `*message` to
// the message's key, or to 0 if the event receives no message from a recorded member.
bool Order::IsEarly(const RecordedEvent& recorded, uint64_t* message) const {
  *message = 0;
  if (recorded.kind != RecordedEventKind::kStep) return false;
  const auto* receive = std::get_if<input::Receive>(&recorded.input.event);
  if (receive == nullptr) return false;
  const Member* sender = Find(receive->message.source);
  if (sender == nullptr) return false;
  *message = KeyOf(receive->message);
  if (sent_.contains(*message) || sent_before_.contains(*message)) return false;
  const RecordedEvent& next = sender->next();
  const bool is_known = next.kind == RecordedEventKind::kStep || next.kind == RecordedEventKind::kNote;
  const int64_t error_micros = recorded.input.now.micros == 0 ? kRoughMicros : error_micros_;
  return is_known && next.time_micros < recorded.time_micros + error_micros;
}

std::optional<size_t> Order::Next() {
  std::optional<size_t> earliest;
  for (size_t at = 0; at < members_.size(); ++at) {
    const RecordedEvent& recorded = members_[at].next();
    if (recorded.kind == RecordedEventKind::kEnd) continue;
    if (!earliest.has_value() || recorded.time_micros < members_[*earliest].next().time_micros) earliest = at;
  }
  if (!earliest.has_value()) return std::nullopt;
  // Only the members for which the earliest event waits go ahead of it, because its message may never be found.
  size_t first = *earliest;
  uint64_t received = 0;
  for (size_t links = 0; IsEarly(members_[first].next(), &received); ++links) {
    if (links == members_.size()) {
      ++unexplained_;
      return earliest;
    }
    const Message& message = std::get<input::Receive>(members_[first].next().input.event).message;
    first = static_cast<size_t>(Find(message.source) - members_.data());
  }
  if (received == 0) return first;
  for (auto* sent : {&sent_, &sent_before_}) {
    const auto known = sent->find(received);
    if (known == sent->end()) continue;
    if (--known->second == 0) sent->erase(known);
    return first;
  }
  ++unexplained_;
  return first;
}

void Order::Sent(size_t at) {
  auto& waiting = waiting_[at];
  if (members_[at].step() == 1) waiting.clear();  // The member has restarted.
  if (const auto* done = std::get_if<input::WriteDone>(&members_[at].taken().input.event)) {
    const auto [first, last] = waiting.equal_range(done->write_id);
    for (auto message = first; message != last; ++message) ++sent_[message->second];
    waiting.erase(first, last);
  }
  for (const Effect& effect : members_[at].effects()) {
    const auto* send = std::get_if<effect::Send>(&effect);
    if (send == nullptr) continue;
    if (send->after == 0) {
      ++sent_[KeyOf(send->message)];
    } else {
      waiting.emplace(send->after, KeyOf(send->message));
    }
  }
  if (sent_.size() < kSentMax) return;
  sent_before_ = std::move(sent_);
  sent_.clear();
}

}  // namespace lockstep::sim
