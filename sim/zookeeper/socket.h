// Socket is a client's end of one connection, on a simulated host of its own.
#ifndef LOCKSTEP_SIM_ZOOKEEPER_SOCKET_H_
#define LOCKSTEP_SIM_ZOOKEEPER_SOCKET_H_

#include <array>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "runtime/memory/memory_network.h"
#include "sim/zookeeper/context.h"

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
  void Close() { connection_.reset(); }

  bool is_open() const { return connection_ != nullptr; }
  // Returns the bytes that have arrived. The caller removes those that it has used.
  std::string& input() { return input_; }

 private:
  void OnConnected() override { Write(std::move(first_bytes_)); }
  std::span<char> SpaceForBytes() override { return space_; }
  void OnBytes(size_t count) override {
    input_.append(space_.data(), count);
    changed_();
  }
  void OnProgress() override {}
  void OnClosed(const absl::Status& /*why*/) override {
    Close();
    changed_();
  }

  runtime::MemoryHost host_;
  std::string first_bytes_;
  const std::function<void()> changed_;
  std::array<char, 2048> space_;
  std::string input_;
  std::unique_ptr<runtime::Connection> connection_;
};

}  // namespace lockstep::sim::zk

#endif  // LOCKSTEP_SIM_ZOOKEEPER_SOCKET_H_
