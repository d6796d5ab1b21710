// Channel splits the bytes of one connection into frames, buffers its output, and charges both to the member's memory
// budget. It knows nothing about the meaning of a frame.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "runtime/half_close.h"
#include "runtime/limits/memory_budget.h"
#include "runtime/network.h"
#include "server/zookeeper/options.h"
#include "server/zookeeper/output_queue.h"

namespace lockstep::zookeeper {

// Returns how many bytes one connection may buffer while memory is plentiful.
inline size_t ShareBytes(const Options& options) {
  return std::clamp<size_t>(options.buffer_bytes_max / 16, 64 << 10, 16 << 20);
}

class Channel final : public runtime::ConnectionHandler, public runtime::HalfCloseHandler {
 public:
  // The methods of a Handler may call the channel, but must not destroy it.
  class Handler {
   public:
    virtual ~Handler() = default;
    // Called with the connection's first four bytes. Returns true if they are a four-letter word, such as "ruok";
    // no frames follow in that case.
    virtual bool OnFirstBytes(std::string_view bytes) = 0;
    // `frame` excludes the length prefix, and is valid only during the call.
    virtual void OnFrame(std::string_view frame) = 0;
    // Called after all frames of one socket read have been passed to OnFrame, and when output has been sent.
    virtual void OnTransfer() = 0;
    // Called after the last frame if the client has closed its sending half.
    virtual void OnInputEnded() = 0;
    // Called when the connection must be closed. `why` is OK if the client has closed it.
    virtual void OnBroken(const absl::Status& why) = 0;
  };

  // All channels of a server can share `read_space`. All references must outlive the channel.
  Channel(std::unique_ptr<runtime::Connection> connection, bool is_encrypted, std::span<char> read_space,
          const Options& options, const std::shared_ptr<runtime::MemoryBudget>& memory, Handler& handler);
  ~Channel() override;

  // Returns the buffer to which the owner appends its output. Flush sends it.
  std::string& output() { return output_.tail(); }
  OutputQueue& queue() { return output_; }
  // Passes the output on as far as the connection takes it, except for its last `held_bytes`.
  void Flush(size_t held_bytes = 0);
  // Returns the number of output bytes that have not been sent yet, including those that Flush has not passed on.
  size_t unsent_bytes() const { return output_.size() + (connection_ != nullptr ? connection_->unsent_bytes() : 0); }
  // Returns true if the owner should produce no more responses until the client has read some.
  bool is_backed_up() const;
  // Returns a number that no other connection of the member has.
  uint64_t number() const { return holder_->number(); }
  // Returns true if every connection should hold as little of `account` as it can.
  bool is_short(runtime::Account account) const { return holder_->budget().is_short(account); }
  size_t charged_bytes() const { return input_charge_.bytes() + output_charge_.bytes(); }
  // Returns true if the server has room for a large response. Otherwise OnTransfer is called when it may have.
  bool MayProduce() { return output_charge_.MayProduce(); }
  // Returns true if bytes have arrived since the last call.
  bool TakeProgress() { return std::exchange(has_received_, false); }

  // Charges the channel's buffers and the owner's `request_bytes` to the budget. It calls OnBroken and returns false if
  // the output exceeds the maximum response size plus one connection's share of the buffers.
  bool Charge(size_t request_bytes);
  // Updates the channel's part of the events that it shares.
  void Reapportion();
  // Reading also pauses while the server has no room for a large frame. OnTransfer is called when it may have.
  void SetReadPaused(bool paused);
  bool awaits_room() const { return input_charge_.is_waiting(); }
  // Discards all further input.
  void IgnoreInput() { ignores_input_ = true; }

 private:
  bool serves_client() const override { return true; }
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override;
  void OnBytes(size_t count) override;
  void OnProgress() override;
  void OnInputEnded() override { handler_.OnInputEnded(); }
  void OnClosed(const absl::Status& why) override;

  // Passes the complete frames at the front of `input` to the handler, and returns the rest.
  std::string_view TakeFrames(std::string_view input);
  // Returns the size of the incomplete frame, as far as it is known.
  size_t AnnouncedBytes() const;
  void Write(std::string output);
  void UpdateCharge();
  size_t InputBytes() const { return is_frame_admitted_ ? AnnouncedBytes() : partial_frame_.size(); }
  size_t ChargedOutputBytes() const { return unsent_bytes() - output_.size() + output_.charged_bytes(); }

  std::unique_ptr<runtime::Connection> connection_;  // The pointer is null after an eviction.
  const std::span<char> read_space_;
  const size_t frame_bytes_max_;
  const size_t unsent_bytes_max_;
  Handler& handler_;
  const std::shared_ptr<runtime::MemoryHolder> holder_;
  runtime::MemoryCharge state_charge_;
  runtime::MemoryCharge input_charge_;
  runtime::MemoryCharge output_charge_;
  std::string partial_frame_;
  bool is_frame_admitted_ = false;  // If true, all of the incomplete frame is charged.
  OutputQueue output_;
  size_t request_bytes_ = 0;  // Holds the argument of the last Charge.
  // Counts the bytes that were flushed to the connection but not yet sent by it, as of the last call of its
  // unsent_bytes().
  size_t flushed_bytes_ = 0;
  bool has_received_ = false;
  bool has_first_bytes_ = false;
  bool ignores_input_ = false;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_
