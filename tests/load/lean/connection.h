// Connection is the client side of an HTTP/2 connection that carries unary gRPC calls. It does no I/O: its owner moves
// bytes between it and a socket. It writes frames itself and uses nghttp2 only to decode HPACK, so a request's headers
// cost one copy. It is not thread-safe.
#ifndef LOCKSTEP_TESTS_LOAD_LEAN_CONNECTION_H_
#define LOCKSTEP_TESTS_LOAD_LEAN_CONNECTION_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace lockstep::lean_load {

// The server has violated HTTP/2, or has ended the connection with an error.
struct ConnectionError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class Connection {
 public:
  // Reports the end of a call. `error` is empty if the server sent exactly one message and grpc-status 0. The views are
  // valid only within the callback, which may call Start.
  using OnDone = std::function<void(size_t slot, std::string_view error, std::string_view message)>;

  // The connection carries up to `slots` concurrent calls. The caller identifies each by a slot number, from 0.
  Connection(std::string authority, size_t slots, OnDone on_done);

  // Sets the path of the calls whose headers are not yet written, such as "/etcdserverpb.KV/Put".
  // `timeout` is their grpc-timeout, such as "1S", or empty.
  void SetMethod(std::string_view path, std::string_view timeout = "");
  // Queues a call. Requires: the slot is free.
  void Start(size_t slot, std::string_view message);
  // Ends the call in `slot` with `error`, and resets its stream. Requires: the call is open or queued.
  void Cancel(size_t slot, std::string_view error);
  // Returns true if the server's limit on streams allows another call.
  bool has_free_stream() const { return streams_.size() + unwritten_.size() < wire_.streams_max; }

  // Processes bytes from the server. After a ConnectionError, call FailAll and Reset.
  void Receive(std::string_view bytes);
  // Writes as much of the queued calls as the server's limits allow, and returns all unsent bytes. The caller erases
  // those that it has sent.
  std::string& Output();

  // Returns true if the connection takes no new streams, as after a GOAWAY, and has no open ones.
  bool is_drained() const { return wire_.is_draining && streams_.empty(); }
  // Ends all open and queued calls with `error`.
  void FailAll(std::string_view error);
  // Resets the HTTP/2 state for a new socket, and keeps the queued calls. Requires: no stream is open.
  void Reset();

 private:
  struct Call {
    bool is_active = false;
    uint32_t stream = 0;  // The stream id is 0 until the headers are written.
    int64_t send_window = 0;
    std::string request;
    size_t written_bytes = 0;
    std::string response;
    bool has_http_ok = false;
    std::string grpc_status;
    std::string grpc_message;
  };
  // Wire holds the HTTP/2 state that is reset for each new socket. The initial values are those of RFC 9113.
  struct Wire {
    bool has_settings = false;
    bool is_draining = false;
    uint32_t next_stream = 1;
    size_t streams_max = SIZE_MAX;
    size_t frame_bytes_max = 16'384;
    int64_t initial_send_window = 65'535;
    int64_t send_window = 65'535;
    uint32_t unacknowledged_bytes = 0;  // Counts received DATA bytes that await a WINDOW_UPDATE.
    bool may_index = true;              // The server's HPACK table has room for the request headers.
    bool is_indexed = false;            // The request headers are the newest entries of the server's HPACK table.
    bool must_clear_table = false;
    uint32_t header_stream = 0;  // Identifies the stream whose header block is incomplete, or is 0.
    bool header_ends_stream = false;
    std::string partial_frame;
    std::string output;
  };

  // Writes as much of the request in `slot` as the server's limits allow. Returns true if all of it is written.
  bool Write(size_t slot);
  void WriteHeaders(uint32_t stream);
  void WriteFrame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view payload);
  void WriteNumberFrame(uint8_t type, uint32_t stream, uint32_t number);

  void OnFrame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view payload);
  void OnData(uint8_t flags, uint32_t stream, std::string_view payload);
  void OnHeaderFragment(uint8_t flags, std::string_view fragment);
  void OnSettings(std::string_view payload);
  void OnGoAway(std::string_view payload);
  void OnTrailers(Call& call);

  // Returns the call on `stream`, or null if that stream is not open.
  Call* Find(uint32_t stream);
  void Finish(Call& call, std::string_view error);

  const std::string authority_;
  const OnDone on_done_;
  std::string path_;
  std::string timeout_field_;  // Holds the encoded header, which is not indexed.
  std::vector<Call> calls_;
  std::vector<size_t> unwritten_;  // These slots have headers or data to write, oldest first.
  absl::flat_hash_map<uint32_t, Call*> streams_;
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_{nullptr, nghttp2_hd_inflate_del};
  Wire wire_;
};

}  // namespace lockstep::lean_load

#endif  // LOCKSTEP_TESTS_LOAD_LEAN_CONNECTION_H_
