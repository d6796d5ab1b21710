// ChannelPool runs many gRPC connections on one thread with epoll. A channel is a Connection with a socket to one
// endpoint. After a GOAWAY, it reconnects as soon as its open calls have ended. After an error, its calls fail, and it
// reconnects 100 ms later.
#ifndef LOCKSTEP_TESTS_LOAD_LEAN_CHANNEL_POOL_H_
#define LOCKSTEP_TESTS_LOAD_LEAN_CHANNEL_POOL_H_

#include <sys/socket.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/load/lean/connection.h"
#include "tests/load/lean/tls_client.h"

namespace lockstep::lean_load {

inline constexpr int64_t kNanosPerSecond = 1'000'000'000;

// Returns the time of the monotonic clock.
int64_t NowNanos();

class ChannelPool {
 public:
  // Uses TLS unless `tls_directory` is empty. See LoadCredentials.
  explicit ChannelPool(const std::string& tls_directory);
  ~ChannelPool();
  ChannelPool(const ChannelPool&) = delete;
  ChannelPool& operator=(const ChannelPool&) = delete;

  // Adds a channel to `endpoint`, which has the form [http://]HOST:PORT. Channels are numbered from 0. A name's IPv4
  // address is preferred. Throws std::runtime_error if the endpoint does not resolve.
  void Add(std::string_view endpoint, size_t slots, Connection::OnDone on_done);
  void SetMethod(std::string_view path, std::string_view timeout = "");
  // Queues a call. See Connection::Start.
  void Start(size_t channel, size_t slot, std::string_view message);
  void Cancel(size_t channel, size_t slot, std::string_view error);
  bool has_free_stream(size_t channel) const { return channels_[channel].connection.has_free_stream(); }
  // Writes once to each socket that has output, waits for at most `wait_millis`, reads once from each ready socket, and
  // runs the callbacks.
  void Poll(int wait_millis = 100);
  void FailAll(std::string_view error);

  // Returns a cached time, which is refreshed after each socket read, idle poll and disconnect. Callbacks use it
  // instead of reading the clock for each call.
  int64_t now_nanos() const { return now_nanos_; }

 private:
  struct Channel {
    Connection connection;
    std::unique_ptr<TlsClient> tls;
    sockaddr_storage address{};
    socklen_t address_bytes = 0;
    int fd = -1;
    bool is_dirty = false;    // The channel is in `dirty_`.
    bool is_blocked = false;  // The socket is full or still connecting, so epoll watches it for writing.
    int64_t connect_at_nanos = 0;
  };

  void MarkDirty(Channel& channel);
  void Connect(Channel& channel);
  void Watch(Channel& channel, int operation);
  void Flush(Channel& channel);
  void Read(Channel& channel);
  // Closes the socket. Unless `error` is empty, the channel's calls fail with it.
  void Disconnect(Channel& channel, std::string_view error);

  const std::shared_ptr<SSL_CTX> credentials_;
  const int epoll_;
  std::deque<Channel> channels_;
  std::vector<Channel*> dirty_;  // These channels may have output, or wait to connect.
  std::vector<Channel*> flushing_;
  std::vector<char> input_;
  int64_t now_nanos_ = NowNanos();
};

}  // namespace lockstep::lean_load

#endif  // LOCKSTEP_TESTS_LOAD_LEAN_CHANNEL_POOL_H_
