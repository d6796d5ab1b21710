// TestPort is a ClientPort whose node and connections are scripted, for tests and fuzzers.
#ifndef LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_TEST_PORT_H_
#define LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_TEST_PORT_H_

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/check.h"
#include "runtime/group/clients/client_port.h"
#include "runtime/memory/memory_clock.h"

namespace lockstep::runtime {

// TestPeer is the client's end of one connection.
struct TestPeer {
  // Delivers `bytes` until the port pauses or closes the connection. Returns how many it delivered.
  size_t Send(std::string_view bytes) {
    size_t sent = 0;
    while (sent < bytes.size() && handler != nullptr && !is_paused) {
      const std::span<char> space = handler->SpaceForBytes();
      const size_t count = bytes.copy(space.data(), space.size(), sent);
      sent += count;
      handler->OnBytes(count);
    }
    return sent;
  }
  // Reads everything that the port has written.
  void Drain() {
    unread_bytes = 0;
    if (handler != nullptr) handler->OnProgress();
  }

  ConnectionHandler* handler = nullptr;  // The handler is null once the port has closed the connection.
  size_t unread_bytes = 0;
  bool is_paused = false;
};

class TestPort final : private Network {
 public:
  // The scripted node behind the port answers every call with a reply of `reply_bytes` bytes.
  explicit TestPort(const ClientPortOptions& options, size_t reply_bytes = 0)
      : port_(clock_, *this,
              {.propose = [=, this](const SharedBytes&, AnswerDone done) { return Call(reply_bytes, std::move(done)); },
               .read = [=, this](const std::string&, ReadLevel,
                                 AnswerDone done) { return Call(reply_bytes, std::move(done)); },
               .state = [this]() -> const State& { return state_; }},
              options) {
    LOCKSTEP_CHECK(port_.Listen().ok());
  }

  std::shared_ptr<TestPeer> Open() {
    auto peer = std::make_shared<TestPeer>();
    accept_(std::make_unique<End>(peer));
    return peer;
  }
  MemoryClock& clock() { return clock_; }
  int calls() const { return calls_; }

  // Returns the bytes of `message` on the wire.
  static std::string Encode(const ClientMessage& message) {
    std::string bytes;
    for (const SharedBytes& part : EncodeClientMessage(message)) bytes += part.view();
    return bytes;
  }

 private:
  class End final : public Connection {
   public:
    explicit End(std::shared_ptr<TestPeer> peer) : peer_(std::move(peer)) {}
    ~End() override { peer_->handler = nullptr; }
    void SetHandler(ConnectionHandler& handler) override { peer_->handler = &handler; }
    void Write(std::vector<SharedBytes> parts) override {
      for (const SharedBytes& part : parts) peer_->unread_bytes += part.size();
    }
    size_t unsent_bytes() const override { return peer_->unread_bytes; }
    void SetReadPaused(bool paused) override { peer_->is_paused = paused; }
    std::string peer_name() const override { return ""; }

   private:
    const std::shared_ptr<TestPeer> peer_;
  };

  std::unique_ptr<Connection> Connect(const std::string& /*address*/, ConnectionHandler& /*handler*/) override {
    return nullptr;
  }
  absl::StatusOr<std::unique_ptr<Listener>> Listen(const std::string& /*address*/, Accept accept) override {
    accept_ = std::move(accept);
    return std::unique_ptr<Listener>();
  }
  absl::StatusOr<RequestId> Call(size_t reply_bytes, AnswerDone done) {
    ++calls_;
    clock_.RunAfter(0, [reply_bytes, done = std::move(done)] {
      Answer answer;
      answer.reply.resize(reply_bytes);
      done(std::move(answer));
    });
    return RequestId{};
  }

  MemoryClock clock_;
  State state_;
  Accept accept_;
  int calls_ = 0;
  ClientPort port_;
};

}  // namespace lockstep::runtime

#endif  // LOCKSTEP_RUNTIME_GROUP_CLIENTS_TESTING_TEST_PORT_H_
