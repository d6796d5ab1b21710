// This file defines the private types that the source files of Peers share.
#ifndef LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_
#define LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_

#include <cstddef>
#include <cstdint>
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
  std::string suggested;  // Whatever its hello says.
  LinkReport link = {};   // The backlogs of `channels` are not counted here.
  uint64_t received_bytes = 0;
  std::unique_ptr<NoticeBuffer> notices;   // The first message creates it.
  std::weak_ptr<const void> ordered_note;  // Holds the token of the last large note of SendNoteInOrder.
};

// An Incoming is a connection that another node has made to this one.
class Peers::Incoming final : public ConnectionHandler {
 public:
  Incoming(Peers& peers, uint64_t number, std::unique_ptr<Connection> connection);

  const std::optional<Hello>& hello() const { return hello_; }
  const Connection& connection() const { return *connection_; }
  bool is_established() const { return hello_.has_value() && !retired_; }

  void Welcome(const Hello& hello);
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

  Peers& peers_;
  const uint64_t number_;
  const std::unique_ptr<Connection> connection_;
  FrameReader reader_;
  std::optional<Hello> hello_;
  bool is_stranger_ = false;
  bool retired_ = false;
  Timer timer_;  // Ends the wait for the hello, then sends each progress report, and finally ends the farewell.
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_PEERS_PEERS_PARTS_H_
