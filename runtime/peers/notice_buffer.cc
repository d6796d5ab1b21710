#include "runtime/peers/notice_buffer.h"

#include <variant>

namespace lockstep::runtime {
namespace {

// Returns true if the message `next` carries all the information of the delayed message `notice`, which can then be
// dropped.
bool Supersedes(const Envelope& next, const Envelope& notice) {
  if (next.group != notice.group || next.message.term != notice.message.term) return false;
  if (const auto* const held = std::get_if<AppendEntries>(&notice.message.body)) {
    const auto* const append = std::get_if<AppendEntries>(&next.message.body);
    return append != nullptr && append->previous.index >= held->previous.index &&
           append->commit_index >= held->commit_index;
  }
  const auto* const reply = std::get_if<AppendEntriesReply>(&next.message.body);
  return reply != nullptr && reply->accepted &&
         reply->match_index >= std::get<AppendEntriesReply>(notice.message.body).match_index;
}

}  // namespace

bool NoticeBuffer::Classify(const Envelope& envelope) {
  if (const auto* const append = std::get_if<AppendEntries>(&envelope.message.body)) return append->entries.empty();
  const auto* const reply = std::get_if<AppendEntriesReply>(&envelope.message.body);
  if (reply == nullptr || !reply->accepted) return false;
  const Acknowledgement acknowledgement{envelope.group, envelope.message.term, reply->match_index};
  return std::exchange(last_acknowledgement_, acknowledgement) == acknowledgement;
}

bool NoticeBuffer::Hold(Envelope& envelope) {
  const bool is_notice = Classify(envelope) && delay_micros_ > 0;
  if (held_.has_value() && !Supersedes(envelope, *held_)) Flush();
  if (!is_notice) {
    held_.reset();
    timer_.Stop();
    return false;
  }
  held_ = std::move(envelope);
  // A running timer is not restarted, so that delayed messages that keep replacing each other are still sent in time.
  if (!timer_.is_set()) timer_.Set(delay_micros_, [this] { Flush(); });
  return true;
}

void NoticeBuffer::Flush() {
  if (!held_.has_value()) return;
  timer_.Stop();
  const Envelope notice = *std::move(held_);
  held_.reset();
  send_(notice);
}

}  // namespace lockstep::runtime
