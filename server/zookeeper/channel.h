// Channel splits the bytes of one connection into frames, buffers its output, and charges both to the server's buffer
// budget. It knows nothing about the meaning of a frame.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "runtime/buffer_budget.h"
#include "runtime/network.h"
#include "server/zookeeper/options.h"

namespace lockstep::zookeeper {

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
  Channel(std::unique_ptr<runtime::Connection> connection, std::span<char> read_space, const Options& options,
          runtime::BufferBudget& budget, Handler& handler);
  ~Channel() override;

  // Returns the buffer to which the owner appends its output. Flush sends it.
  std::string& output() { return output_; }
  void Flush();
  // Returns the number of output bytes that have not been sent yet, including those that Flush has not passed on.
  size_t unsent_bytes() const { return output_.size() + (connection_ != nullptr ? connection_->unsent_bytes() : 0); }
  // Returns true if the owner should produce no more responses until the client has read some.
  bool is_backed_up() const;
  // Returns true if the server's buffers are filling up, so that every connection should hold as little as it can.
  bool is_memory_short() const;
  // Returns true if the server has room for a large response. Otherwise OnTransfer is called when it may have.
  bool MayProduce() { return charge_.MayProduce(); }

  // Charges the channel's buffers and the owner's `request_bytes` to the server's buffer budget. It calls OnBroken
  // and returns false in two cases: the budget is exhausted, or the unsent output exceeds the maximum response size
  // plus one connection's share of the budget.
  bool Charge(size_t request_bytes);
  void SetReadPaused(bool paused) {
    if (connection_ != nullptr) connection_->SetReadPaused(paused);
  }
  // Discards all further input.
  void IgnoreInput() { ignores_input_ = true; }

 private:
  void OnConnected() override {}
  std::span<char> SpaceForBytes() override;
  void OnBytes(size_t count) override;
  void OnProgress() override;
  void OnInputEnded() override { handler_.OnInputEnded(); }
  void OnClosed(const absl::Status& why) override;

  // Passes the complete frames at the front of `input` to the handler, and returns the rest.
  std::string_view TakeFrames(std::string_view input);

  std::unique_ptr<runtime::Connection> connection_;  // The pointer is null after an eviction.
  const std::span<char> read_space_;
  const size_t frame_bytes_max_;
  const size_t unsent_bytes_max_;
  const runtime::BufferBudget& budget_;
  Handler& handler_;
  const std::shared_ptr<runtime::BufferAccount> account_;
  runtime::BufferCharge charge_;
  std::string partial_frame_;
  std::string output_;
  // Counts the bytes that were flushed to the connection but not yet sent by it, as of the last call of its
  // unsent_bytes().
  size_t flushed_bytes_ = 0;
  bool has_first_bytes_ = false;
  bool ignores_input_ = false;
};

}  // namespace lockstep::zookeeper

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_CHANNEL_H_
