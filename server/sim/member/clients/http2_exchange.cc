// This file implements HttpExchange for HTTP/2, using nghttp2's client.
#include <nghttp2/nghttp2.h>

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "core/check.h"
#include "server/sim/member/clients/http_exchange.h"

namespace lockstep::sim::member {
namespace {

class Http2Exchange final : public HttpExchange {
 public:
  explicit Http2Exchange(HttpCall call) : HttpExchange(std::move(call)), sent_(1 + call_.unread_copies) {
    nghttp2_session_callbacks* callbacks = nullptr;
    LOCKSTEP_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClosed);
    LOCKSTEP_CHECK(nghttp2_session_client_new(&session_, callbacks, this) == 0);
    nghttp2_session_callbacks_del(callbacks);
  }
  ~Http2Exchange() override { nghttp2_session_del(session_); }

 private:
  static constexpr int32_t kFirstStream = 1;

  static Http2Exchange& Of(void* user) { return *static_cast<Http2Exchange*>(user); }
  static std::string Text(const uint8_t* bytes, size_t size) { return {reinterpret_cast<const char*>(bytes), size}; }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void* user) {
    if (frame->hd.stream_id == kFirstStream) Of(user).result_.headers[Text(name, name_size)] = Text(value, value_size);
    return 0;
  }

  static int OnData(nghttp2_session*, uint8_t, int32_t stream, const uint8_t* data, size_t size, void* user) {
    if (stream == kFirstStream) Of(user).result_.body += Text(data, size);
    return 0;
  }

  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    const bool is_response = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    if (frame->hd.stream_id != kFirstStream || !is_response) return 0;
    HttpResult& result = Of(user).result_;
    LOCKSTEP_CHECK(absl::SimpleAtoi(result.headers[":status"], &result.status));
    result.is_complete = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    return 0;
  }

  static int OnStreamClosed(nghttp2_session*, int32_t stream, uint32_t code, void* user) {
    HttpResult& result = Of(user).result_;
    if (stream != kFirstStream || result.is_complete) return 0;
    result.error = nghttp2_http2_strerror(code);
    // nghttp2 resets a stream with this code if the response violates the rules of HTTP messages.
    result.is_malformed = code == NGHTTP2_PROTOCOL_ERROR;
    return 0;
  }

  static ssize_t ReadBody(nghttp2_session*, int32_t stream, uint8_t* out, size_t size, uint32_t* flags,
                          nghttp2_data_source*, void* user) {
    const HttpCall& call = Of(user).call_;
    size_t& sent = Of(user).sent_[static_cast<size_t>(stream / 2)];
    const size_t count = call.body.copy(reinterpret_cast<char*>(out), size, sent);
    sent += count;
    if (call.keeps_sending) return count == 0 ? ssize_t{NGHTTP2_ERR_DEFERRED} : static_cast<ssize_t>(count);
    if (sent == call.body.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(count);
  }

  void SendRequest() override {
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, call_.unread_copies == 0 ? 16384u : 0u};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
    std::map<std::string, std::string> fields = call_.headers;
    const auto host = fields.extract("host");
    // Pseudo-headers sort first in the map, which is the order that HTTP/2 requires.
    fields.insert({{":method", call_.method},
                   {":scheme", "http"},
                   {":path", call_.target},
                   {":authority", host.empty() ? call_.address : host.mapped()}});
    const auto bytes = [](const std::string& text) {
      return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
    };
    std::vector<nghttp2_nv> headers;
    headers.reserve(fields.size());
    for (const auto& [name, value] : fields) {
      headers.push_back({bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
    }
    const nghttp2_data_provider body{{.ptr = nullptr}, ReadBody};
    for (size_t i = 0; i < sent_.size(); ++i) {
      nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(),
                             call_.method == "POST" ? &body : nullptr, nullptr);
    }
    Flush();
  }

  void Receive(std::string_view& input) override {
    const ssize_t taken =
        nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(input.data()), input.size());
    input = {};
    if (taken < 0) return RejectResponse(nghttp2_strerror(static_cast<int>(taken)));
    Flush();
  }

  void Flush() {
    std::string out;
    const uint8_t* data = nullptr;
    for (ssize_t size; (size = nghttp2_session_mem_send(session_, &data)) > 0;)
      out += Text(data, static_cast<size_t>(size));
    Write(std::move(out));
  }

  std::vector<size_t> sent_;  // Counts the body bytes that each stream has sent.
  nghttp2_session* session_ = nullptr;
};

}  // namespace

std::unique_ptr<HttpExchange> MakeHttp2Exchange(HttpCall call) {
  return std::make_unique<Http2Exchange>(std::move(call));
}

}  // namespace lockstep::sim::member
