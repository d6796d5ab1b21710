#include "server/common/pieces.h"

#include <algorithm>
#include <utility>

namespace lockstep::server {

void Pieces::Attach(SideChannel& channel, uint64_t start) {
  channel_ = &channel;
  start_ = start;
}

void Pieces::Send(NodeId dest, std::string head, runtime::SharedBytes rest) {
  if (head.size() + rest.size() <= piece_bytes()) return channel_->Send(dest, std::move(head.append(rest.view())));
  unsent_.push_back({dest, ++sent_, std::move(head), std::move(rest)});
  if (!next_piece_.is_set()) next_piece_.Set(0, [this] { SendNextPiece(); });
}

void Pieces::SendInOrder(NodeId dest, std::string message) {
  if (message.size() <= piece_bytes()) return channel_->SendInOrder(dest, std::move(message));
  Unsent unsent{dest, ++sent_, std::move(message)};
  while (unsent.offset < unsent.head.size()) channel_->SendInOrder(dest, EncodeNextPiece(unsent));
}

void Pieces::SendRepeatable(NodeId dest, std::string message) {
  if (message.size() <= piece_bytes()) return channel_->SendRepeatable(dest, std::move(message));
  Send(dest, std::move(message));
}

std::string Pieces::EncodeNextPiece(Unsent& unsent) const {
  const std::string_view head = unsent.head;
  const std::string_view left =
      unsent.offset < head.size() ? head.substr(unsent.offset) : unsent.rest.view().substr(unsent.offset - head.size());
  runtime::proto::PeerMessage part;
  runtime::proto::Piece& piece = *part.mutable_piece();
  piece.set_start(start_);
  piece.set_number(unsent.number);
  piece.set_total(head.size() + unsent.rest.size());
  piece.set_offset(unsent.offset);
  piece.set_bytes(left.data(), std::min(piece_bytes(), left.size()));
  unsent.offset += piece.bytes().size();
  return part.SerializeAsString();
}

// Messages take turns.
void Pieces::SendNextPiece() {
  Unsent unsent = std::move(unsent_.front());
  unsent_.pop_front();
  channel_->Send(unsent.dest, EncodeNextPiece(unsent));
  if (unsent.offset < unsent.head.size() + unsent.rest.size()) unsent_.push_back(std::move(unsent));
  if (!unsent_.empty()) next_piece_.Set(0, [this] { SendNextPiece(); });
}

std::optional<runtime::SharedBytes> Pieces::Take(NodeId source, const runtime::proto::Piece& piece) {
  const int64_t now = clock_.ReadMonotonic().micros;
  const std::string& bytes = piece.bytes();
  const bool fits = !bytes.empty() && piece.offset() <= piece.total() && bytes.size() <= piece.total() - piece.offset();
  if (!fits || piece.total() > limits_.unfinished_bytes) return std::nullopt;
  const auto id = std::make_tuple(source, piece.start(), piece.number());
  GiveUpOld(now, source, !unfinished_.contains(id) && piece.total() > limits_.unfinished_bytes - unfinished_bytes_);
  auto at = unfinished_.find(id);
  if (at == unfinished_.end()) {
    if (piece.total() > limits_.unfinished_bytes - unfinished_bytes_) return std::nullopt;
    unfinished_bytes_ += piece.total();
    Unfinished begun{.bytes = std::make_unique_for_overwrite<char[]>(piece.total()),
                     .total = piece.total(),
                     .missing = piece.total()};
    at = unfinished_.emplace(id, std::move(begun)).first;
  }
  Unfinished& unfinished = at->second;
  const uint64_t end = piece.offset() + bytes.size();
  const auto next = unfinished.arrived.upper_bound(piece.offset());
  const bool overlaps = next != unfinished.arrived.end() && next->second < end;
  if (piece.total() != unfinished.total || overlaps) return std::nullopt;
  unfinished.arrived.emplace(end, piece.offset());
  unfinished.until_micros = now + patience_micros_;
  unfinished.overtaken = 0;
  unfinished.missing -= bytes.size();
  std::copy(bytes.begin(), bytes.end(), unfinished.bytes.get() + piece.offset());
  if (unfinished.missing > 0) return std::nullopt;
  runtime::SharedBytes whole(unfinished.bytes, unfinished.bytes.get(), unfinished.total);
  unfinished_bytes_ -= unfinished.total;
  unfinished_.erase(at);
  return whole;
}

// On a slow link, the next piece of a message may take any time, but the sender's other messages pass it only once.
void Pieces::GiveUpOld(int64_t now_micros, NodeId source, bool needs_room) {
  const size_t messages = unfinished_.size();
  for (auto at = unfinished_.begin(); at != unfinished_.end();) {
    if (std::get<NodeId>(at->first) == source) ++at->second.overtaken;
    if (at->second.until_micros > now_micros || (!needs_room && at->second.overtaken <= 2 * messages)) {
      ++at;
      continue;
    }
    unfinished_bytes_ -= at->second.total;
    at = unfinished_.erase(at);
  }
}

}  // namespace lockstep::server
