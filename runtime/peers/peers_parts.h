// This file defines the private types that the source files of Peers share.
#ifndef LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_
#define LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "runtime/peers/notice_buffer.h"
#include "runtime/peers/outgoing.h"
#include "runtime/peers/peers.h"

namespace lockstep::runtime {

// Returns true if `frame` is a note with the sender's roster (group/bootstrap/roster.h).
bool IsRosterNote(const Frame& frame);

struct Peers::Peer {
  // Returns the channel for a small frame that may overtake others: that of the messages, unless only it `is_slow`.
  Channel Detour(bool (Outgoing::*is_slow)() const) const {
    const auto holds = [&](Channel channel) {
      const std::unique_ptr<Outgoing>& outgoing = channels[static_cast<size_t>(channel)];
      return outgoing != nullptr && (*outgoing.*is_slow)();
    };
    return holds(Channel::kMessages) && !holds(Channel::kSnapshots) ? Channel::kSnapshots : Channel::kMessages;
  }
  void WithdrawEntries(uint64_t group) const {
    if (const auto& outgoing = channels[static_cast<size_t>(Channel::kMessages)]) outgoing->WithdrawEntries(group);
  }

  std::string address;
  bool is_set = false;  // By SetAddress, not by the peer's own hello.
  absl::Status trouble;
  std::unique_ptr<Outgoing> channels[2];
  std::string suggested;  // By SuggestAddress.
  LinkReport link = {};   // The backlogs of `channels` are not counted here.
  uint64_t received_bytes = 0;
  std::unique_ptr<NoticeBuffer> notices;   // The first message creates it.
  std::weak_ptr<const void> ordered_note;  // Holds the token of the last large note of SendNoteInOrder.
  std::optional<uint64_t> instance;        // This process has last answered at `address` (Hello::instance).
};

// An Incoming is a connection that another node has made to this one.
class Peers::Incoming final : public ConnectionHandler {
 public:
  Incoming(Peers& peers, uint64_t number, std::unique_ptr<Connection> connection);

  const std::optional<Hello>& hello() const { return hello_; }
  const Connection& connection() const { return *connection_; }
  bool is_established() const { return hello_.has_value() && !retired_; }
  bool is_from(NodeId peer) const { return is_established() && hello_->source == peer; }
  // Returns true if the caller has answered at the peer's address, or if the peer has none.
  bool is_believed() const;
  // Returns true if another process than the caller has last answered at that address.
  bool is_other_process() const;

  void Welcome(const Hello& hello);
  // Delivers the frames that have waited if the caller is believed. Otherwise it calls the peer's address, and refuses
  // the caller unless it answers there in time.
  void Review();
  // Does that in a task of its own, after some process has answered.
  void ReviewSoon();
  void Write(SharedBytes bytes) { connection_->Write({std::move(bytes)}); }
  // Stops receiving. The connection is destroyed once what was written has had time to leave.
  void Retire();

  void OnConnected() override {}
  std::span<char> SpaceForBytes() override { return reader_.Space(); }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override;
  void OnBytes(size_t count) override;

 private:
  // Returns null before the hello, and if the peer's address is unknown.
  Peer* FindPeer() const;
  void ReportProgress();
  // Sends the echo of a ping, or a progress report.
  void Answer(FrameKind kind);
  void Take(const Frame& frame);
  void Deliver(const Frame& frame);
  void Disbelieve();

  Peers& peers_;
  const uint64_t number_;
  const std::unique_ptr<Connection> connection_;
  FrameReader reader_;
  std::optional<Hello> hello_;
  bool is_stranger_ = false;
  bool retired_ = false;
  bool was_believed_ = false;
  std::deque<Frame> held_;  // These frames wait until the caller is believed.
  size_t held_bytes_ = 0;
  Timer timer_;        // Ends the wait for the hello, then sends each progress report, and finally ends the farewell.
  Timer doubt_timer_;  // This timer is set while the caller is not believed.
  Timer review_timer_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_
