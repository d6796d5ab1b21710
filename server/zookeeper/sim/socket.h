// Socket is a client's end of one connection, on a simulated host of its own.
#ifndef LOCKSTEP_SERVER_ZOOKEEPER_SIM_SOCKET_H_
#define LOCKSTEP_SERVER_ZOOKEEPER_SIM_SOCKET_H_

#include <array>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "runtime/half_close.h"
#include "runtime/memory/memory_network.h"
#include "server/zookeeper/sim/context.h"

namespace lockstep::sim::zk {

class Socket final : private runtime::ConnectionHandler {
 public:
  // Connects from `own_address` to `target`, and then sends `first_bytes`. `changed` is called when input has arrived
  // or the other side has closed the connection. It may call Close, but must not destroy the socket.
  Socket(Context& context, std::string own_address, const Target& target, std::string first_bytes,
         std::function<void()> changed)
      : host_(context.network, context.tasks, std::move(own_address)),
        first_bytes_(std::move(first_bytes)),
        changed_(std::move(changed)),
        connection_(host_.Connect(target.address, *this)) {}

  // Requires: is_open().
  void Write(std::string bytes) { connection_->Write({runtime::SharedBytes(std::move(bytes))}); }
  // Closes the sending half, after the first bytes. Requires: is_open().
  void EndOutput() {
    has_output_ended_ = true;
    if (first_bytes_.empty()) dynamic_cast<runtime::HalfClosable&>(*connection_).EndOutput();
  }
  // Returns true if the other side has closed the connection, and false if it is open or the network has broken it.
  bool was_closed_by_peer() const { return was_closed_by_peer_; }
  void Close() { connection_.reset(); }

  bool is_open() const { return connection_ != nullptr; }
  // Returns the bytes that have arrived. The caller removes those that it has used.
  std::string& input() { return input_; }

 private:
  void OnConnected() override {
    Write(std::exchange(first_bytes_, {}));
    if (has_output_ended_) EndOutput();
  }
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override {
    input_.append(space_.data(), count);
    changed_();
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& why) override {
    was_closed_by_peer_ = why.message() == "the other side closed the connection";
    Close();
    changed_();
  }

  runtime::MemoryHost host_;
  std::string first_bytes_;
  const std::function<void()> changed_;
  std::array<char, 2048> space_;
  std::string input_;
  bool has_output_ended_ = false;
  bool was_closed_by_peer_ = false;
  std::unique_ptr<runtime::Connection> connection_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SERVER_ZOOKEEPER_SIM_SOCKET_H_
