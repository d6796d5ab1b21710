// Pieces: sends messages of any size over a side channel that takes only short ones.
//
// A long message is sent in pieces, one in each turn, and put together again where it arrives, in whatever order the
// pieces come. If a piece is lost, the message never arrives. Unfinished messages are limited in size, and dropped
// once they have missed their turn for a while, or are old and others need their room.
#ifndef LOCKSTEP_SERVER_COMMON_PIECES_H_
#define LOCKSTEP_SERVER_COMMON_PIECES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

#include "runtime/bytes.h"
#include "runtime/clock.h"
#include "server/common/peer_request.pb.h"
#include "server/common/side_channel.h"

namespace lockstep::server {

class Pieces {
 public:
  static constexpr size_t kPieceBytes = 256 << 10;
  static constexpr uint64_t kUnfinishedBytesMax = 1 << 30;  // Of all that is being put together.

  struct Limits {
    size_t piece_bytes = 0;
    uint64_t unfinished_bytes = 0;
  };

  // An unfinished message is kept for at least `patience_micros` after its last piece.
  Pieces(runtime::Clock& clock, runtime::Scheduler& scheduler, int64_t patience_micros,
         Limits limits = {kPieceBytes, kUnfinishedBytesMax})
      : clock_(clock), patience_micros_(patience_micros), limits_(limits), next_piece_(scheduler) {}

  // `start` is drawn anew at each start of this node.
  void Attach(SideChannel& channel, uint64_t start);
  // An encoded PeerMessage: `head`, and then `rest`.
  void Send(NodeId dest, std::string head, runtime::SharedBytes rest = {});
  // Sends all pieces of an encoded PeerMessage at once, with SideChannel::SendInOrder.
  void SendInOrder(NodeId dest, std::string message);
  // Works like Send, but uses SideChannel::SendRepeatable for a message of one piece.
  void SendRepeatable(NodeId dest, std::string message);
  // Takes a piece in. Returns the message, if it is now whole.
  std::optional<runtime::SharedBytes> Take(NodeId source, const runtime::proto::Piece& piece);

  size_t piece_bytes() const { return limits_.piece_bytes; }
  uint64_t unfinished_bytes() const { return unfinished_bytes_; }

 private:
  struct Unsent {
    NodeId dest;
    uint64_t number = 0;
    std::string head;
    runtime::SharedBytes rest;
    size_t offset = 0;
  };
  struct Unfinished {
    std::shared_ptr<char[]> bytes;  // Not cleared: that would be long work.
    uint64_t total = 0;
    std::map<uint64_t, uint64_t> arrived;  // Where pieces end, and where they begin.
    uint64_t missing = 0;
    int64_t until_micros = 0;
    size_t overtaken = 0;  // Counts the pieces of other messages from its source since its last piece.
  };
  std::string EncodeNextPiece(Unsent& unsent) const;
  void SendNextPiece();
  void GiveUpOld(int64_t now_micros, NodeId source, bool needs_room);

  runtime::Clock& clock_;
  const int64_t patience_micros_;
  const Limits limits_;
  SideChannel* channel_ = nullptr;
  uint64_t start_ = 0;
  uint64_t sent_ = 0;
  std::deque<Unsent> unsent_;
  runtime::Timer next_piece_;
  std::map<std::tuple<NodeId, uint64_t, uint64_t>, Unfinished> unfinished_;  // By source, start, number.
  uint64_t unfinished_bytes_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_COMMON_PIECES_H_
