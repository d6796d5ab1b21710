#include "tests/load/lean/connection.h"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/varint.h"

namespace lockstep::lean_load {
namespace {

constexpr size_t kFrameHeaderBytes = 9;
constexpr size_t kReceivedFrameBytesMax = 16'384;
constexpr size_t kGrpcPrefixBytes = 5;
constexpr uint32_t kUint31Max = 0x7fff'ffff;
constexpr uint32_t kReceiveWindowBytes = 16 << 20;
// This limits the size of a response. A stream's flow-control window is larger, so no stream needs a WINDOW_UPDATE.
constexpr size_t kResponseBytesMax = 64 << 20;

void AppendBigEndian(std::string& out, size_t number, size_t bytes) {
  while (bytes-- > 0) out.push_back(static_cast<char>(number >> (8 * bytes)));
}

uint32_t TakeBigEndian(std::string_view& in, size_t bytes) {
  if (in.size() < bytes) throw ConnectionError("a frame is too short");
  uint32_t number = 0;
  for (size_t i = 0; i < bytes; ++i) number = number << 8 | static_cast<uint8_t>(in[i]);
  in.remove_prefix(bytes);
  return number;
}

// Appends an HPACK string without Huffman coding.
void AppendLiteral(std::string& out, std::string_view text) {
  constexpr size_t kPrefixMax = 127;
  out.push_back(static_cast<char>(std::min(text.size(), kPrefixMax)));
  if (text.size() >= kPrefixMax) AppendVarint(out, text.size() - kPrefixMax);
  out.append(text);
}

std::string_view WithoutPadding(uint8_t flags, std::string_view payload) {
  if ((flags & NGHTTP2_FLAG_PADDED) == 0) return payload;
  const size_t padding = TakeBigEndian(payload, 1);
  if (padding > payload.size()) throw ConnectionError("a frame is shorter than its padding");
  return payload.substr(0, payload.size() - padding);
}

}  // namespace

Connection::Connection(std::string authority, size_t slots, OnDone on_done)
    : authority_(std::move(authority)), on_done_(std::move(on_done)), calls_(slots) {
  Reset();
}

void Connection::Reset() {
  nghttp2_hd_inflater* inflater = nullptr;
  if (nghttp2_hd_inflate_new(&inflater) != 0) throw std::bad_alloc();
  inflater_.reset(inflater);
  wire_ = {};
  wire_.output = NGHTTP2_CLIENT_MAGIC;
  std::string settings;
  AppendBigEndian(settings, NGHTTP2_SETTINGS_ENABLE_PUSH, 2);
  AppendBigEndian(settings, 0, 4);
  AppendBigEndian(settings, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 2);
  AppendBigEndian(settings, 2 * kResponseBytesMax, 4);
  WriteFrame(NGHTTP2_SETTINGS, 0, 0, settings);
  WriteNumberFrame(NGHTTP2_WINDOW_UPDATE, 0, kReceiveWindowBytes - NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE);
}

void Connection::SetMethod(std::string_view path, std::string_view timeout) {
  path_ = path;
  wire_.is_indexed = false;
  timeout_field_.clear();
  if (timeout.empty()) return;
  timeout_field_.push_back('\0');
  AppendLiteral(timeout_field_, "grpc-timeout");
  AppendLiteral(timeout_field_, timeout);
}

void Connection::Start(size_t slot, std::string_view message) {
  Call& call = calls_[slot];
  call.is_active = true;
  call.request.assign(1, '\0');
  AppendBigEndian(call.request, message.size(), 4);
  call.request.append(message);
  unwritten_.push_back(slot);
}

void Connection::Cancel(size_t slot, std::string_view error) {
  Call& call = calls_[slot];
  if (call.stream != 0) WriteNumberFrame(NGHTTP2_RST_STREAM, call.stream, NGHTTP2_CANCEL);
  Finish(call, error);
}

std::string& Connection::Output() {
  // The server's first SETTINGS frame may limit the number of streams, so calls wait for it.
  if (wire_.has_settings) std::erase_if(unwritten_, [this](size_t slot) { return Write(slot); });
  return wire_.output;
}

bool Connection::Write(size_t slot) {
  Call& call = calls_[slot];
  if (call.stream == 0) {
    if (wire_.is_draining || streams_.size() >= wire_.streams_max) return false;
    call.stream = wire_.next_stream;
    wire_.next_stream += 2;
    wire_.is_draining = wire_.next_stream > kUint31Max;
    call.send_window = wire_.initial_send_window;
    call.written_bytes = 0;
    call.response.clear();
    call.has_http_ok = false;
    call.grpc_status.clear();
    call.grpc_message.clear();
    streams_.emplace(call.stream, &call);
    WriteHeaders(call.stream);
  }
  while (call.written_bytes < call.request.size()) {
    const int64_t window = std::min(call.send_window, wire_.send_window);
    if (window <= 0) return false;
    const size_t bytes_max = std::min(static_cast<size_t>(window), wire_.frame_bytes_max);
    const std::string_view piece = std::string_view(call.request).substr(call.written_bytes, bytes_max);
    call.written_bytes += piece.size();
    call.send_window -= std::ssize(piece);
    wire_.send_window -= std::ssize(piece);
    const bool is_last = call.written_bytes == call.request.size();
    WriteFrame(NGHTTP2_DATA, is_last ? NGHTTP2_FLAG_END_STREAM : NGHTTP2_FLAG_NONE, call.stream, piece);
  }
  return true;
}

// As with grpc-go, the first request adds its headers to the server's HPACK table, and later ones refer to them.
void Connection::WriteHeaders(uint32_t stream) {
  // These are ":method: POST" and ":scheme: http" of the static table, and then the four newest dynamic entries.
  constexpr std::string_view kIndexed = "\x83\x86\xc1\xc0\xbf\xbe";
  if (wire_.is_indexed)
    return WriteFrame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, std::string(kIndexed) + timeout_field_);
  std::string block;
  if (std::exchange(wire_.must_clear_table, false)) block.push_back('\x20');  // This sets the table's size to 0.
  block.append(kIndexed.substr(0, 2));
  const std::array<std::pair<std::string_view, std::string_view>, 4> fields = {
      {{":path", path_}, {":authority", authority_}, {"content-type", "application/grpc"}, {"te", "trailers"}}};
  for (const auto& [name, value] : fields) {
    block.push_back(wire_.may_index ? '\x40' : '\x00');
    AppendLiteral(block, name);
    AppendLiteral(block, value);
  }
  wire_.is_indexed = wire_.may_index;
  WriteFrame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, block + timeout_field_);
}

void Connection::WriteFrame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view payload) {
  AppendBigEndian(wire_.output, payload.size(), 3);
  AppendBigEndian(wire_.output, type, 1);
  AppendBigEndian(wire_.output, flags, 1);
  AppendBigEndian(wire_.output, stream, 4);
  wire_.output.append(payload);
}

void Connection::WriteNumberFrame(uint8_t type, uint32_t stream, uint32_t number) {
  std::string payload;
  AppendBigEndian(payload, number, 4);
  WriteFrame(type, 0, stream, payload);
}

void Connection::Receive(std::string_view bytes) {
  std::string& partial = wire_.partial_frame;
  const bool is_buffered = !partial.empty();
  if (is_buffered) bytes = partial.append(bytes);
  while (bytes.size() >= kFrameHeaderBytes) {
    std::string_view rest = bytes;
    const size_t length = TakeBigEndian(rest, 3);
    const auto type = static_cast<uint8_t>(TakeBigEndian(rest, 1));
    const auto flags = static_cast<uint8_t>(TakeBigEndian(rest, 1));
    const uint32_t stream = TakeBigEndian(rest, 4) & kUint31Max;
    if (!wire_.has_settings && type != NGHTTP2_SETTINGS) throw ConnectionError("the server does not speak HTTP/2");
    if (length > kReceivedFrameBytesMax) throw ConnectionError("a frame exceeds the maximum frame size");
    if (rest.size() < length) break;
    OnFrame(type, flags, stream, rest.substr(0, length));
    bytes = rest.substr(length);
  }
  if (is_buffered) {
    partial.erase(0, partial.size() - bytes.size());
  } else {
    partial = bytes;
  }
}

void Connection::OnFrame(uint8_t type, uint8_t flags, uint32_t stream, std::string_view payload) {
  const bool is_in_block = wire_.header_stream != 0;
  if (is_in_block != (type == NGHTTP2_CONTINUATION) || (is_in_block && stream != wire_.header_stream)) {
    throw ConnectionError("a CONTINUATION frame is missing or misplaced");
  }
  switch (type) {
    case NGHTTP2_DATA:
      return OnData(flags, stream, payload);
    case NGHTTP2_HEADERS:
      if (stream == 0) throw ConnectionError("a HEADERS frame has no stream");
      payload = WithoutPadding(flags, payload);
      if ((flags & NGHTTP2_FLAG_PRIORITY) != 0) {
        TakeBigEndian(payload, 4);
        TakeBigEndian(payload, 1);
      }
      wire_.header_stream = stream;
      wire_.header_ends_stream = (flags & NGHTTP2_FLAG_END_STREAM) != 0;
      return OnHeaderFragment(flags, payload);
    case NGHTTP2_CONTINUATION:
      return OnHeaderFragment(flags, payload);
    case NGHTTP2_RST_STREAM:
      if (Call* call = Find(stream)) {
        Finish(*call, absl::StrCat("RST_STREAM with ", nghttp2_http2_strerror(TakeBigEndian(payload, 4))));
      }
      return;
    case NGHTTP2_SETTINGS:
      if ((flags & NGHTTP2_FLAG_ACK) == 0) OnSettings(payload);
      return;
    case NGHTTP2_PUSH_PROMISE:
      throw ConnectionError("the server has pushed a stream, although push is disabled");
    case NGHTTP2_PING:
      if (payload.size() != 8) throw ConnectionError("a PING frame has the wrong size");
      if ((flags & NGHTTP2_FLAG_ACK) == 0) WriteFrame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, payload);
      return;
    case NGHTTP2_GOAWAY:
      return OnGoAway(payload);
    case NGHTTP2_WINDOW_UPDATE:
      if (stream == 0) {
        wire_.send_window += TakeBigEndian(payload, 4) & kUint31Max;
      } else if (Call* call = Find(stream)) {
        call->send_window += TakeBigEndian(payload, 4) & kUint31Max;
      }
      return;
    default:
      return;  // HTTP/2 requires that frames of unknown types are ignored.
  }
}

void Connection::OnData(uint8_t flags, uint32_t stream, std::string_view payload) {
  wire_.unacknowledged_bytes += static_cast<uint32_t>(payload.size());
  if (wire_.unacknowledged_bytes >= kReceiveWindowBytes / 4) {
    WriteNumberFrame(NGHTTP2_WINDOW_UPDATE, 0, std::exchange(wire_.unacknowledged_bytes, 0));
  }
  Call* call = Find(stream);
  if (call == nullptr) return;
  call->response.append(WithoutPadding(flags, payload));
  const bool is_too_large = call->response.size() > kResponseBytesMax;
  if (!is_too_large && (flags & NGHTTP2_FLAG_END_STREAM) == 0) return;
  WriteNumberFrame(NGHTTP2_RST_STREAM, stream, NGHTTP2_CANCEL);
  Finish(*call, is_too_large ? "the response exceeds 64 MiB" : "the response has no trailers");
}

void Connection::OnHeaderFragment(uint8_t flags, std::string_view fragment) {
  // The headers of a closed stream are decoded too, because they change the HPACK table.
  Call* call = Find(wire_.header_stream);
  const bool is_last = (flags & NGHTTP2_FLAG_END_HEADERS) != 0;
  for (int state = 0; (state & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
    nghttp2_nv field;
    const auto* data = reinterpret_cast<const uint8_t*>(fragment.data());
    const ssize_t used = nghttp2_hd_inflate_hd2(inflater_.get(), &field, &state, data, fragment.size(), is_last);
    if (used < 0) throw ConnectionError("a header block is not valid HPACK");
    fragment.remove_prefix(static_cast<size_t>(used));
    if ((state & NGHTTP2_HD_INFLATE_EMIT) == 0) {
      if (!is_last && fragment.empty()) return;
    } else if (call != nullptr) {
      const std::string_view name(reinterpret_cast<const char*>(field.name), field.namelen);
      const std::string_view value(reinterpret_cast<const char*>(field.value), field.valuelen);
      if (name == ":status") call->has_http_ok = value == "200";
      if (name == "grpc-status" && wire_.header_ends_stream) call->grpc_status = value;
      if (name == "grpc-message") call->grpc_message = value;
    }
  }
  nghttp2_hd_inflate_end_headers(inflater_.get());
  wire_.header_stream = 0;
  if (call != nullptr && wire_.header_ends_stream) OnTrailers(*call);
}

void Connection::OnTrailers(Call& call) {
  const bool is_early = call.written_bytes < call.request.size();
  if (is_early) WriteNumberFrame(NGHTTP2_RST_STREAM, call.stream, NGHTTP2_CANCEL);
  if (!call.has_http_ok) return Finish(call, "the HTTP status is not 200");
  if (call.grpc_status.empty()) return Finish(call, "the response has no grpc-status");
  if (call.grpc_status != "0") {
    return Finish(call, absl::StrCat("grpc-status ", call.grpc_status, ": ", call.grpc_message));
  }
  if (is_early) return Finish(call, "the server has reported success before it had the whole request");
  std::string_view body = call.response;
  const bool has_prefix = body.size() >= kGrpcPrefixBytes && TakeBigEndian(body, 1) == 0;
  const size_t length = has_prefix ? TakeBigEndian(body, 4) : 0;
  Finish(call, has_prefix && length == body.size() ? "" : "the response is not one uncompressed message");
}

void Connection::OnSettings(std::string_view payload) {
  while (!payload.empty()) {
    const uint32_t id = TakeBigEndian(payload, 2);
    const uint32_t value = TakeBigEndian(payload, 4);
    if (id == NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS) {
      wire_.streams_max = value;
    } else if (id == NGHTTP2_SETTINGS_MAX_FRAME_SIZE) {
      if (value < kReceivedFrameBytesMax || value >= 1 << 24) throw ConnectionError("invalid SETTINGS_MAX_FRAME_SIZE");
      wire_.frame_bytes_max = value;
    } else if (id == NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) {
      if (value > kUint31Max) throw ConnectionError("invalid SETTINGS_INITIAL_WINDOW_SIZE");
      for (Call& call : calls_) call.send_window += value - wire_.initial_send_window;
      wire_.initial_send_window = value;
    } else if (id == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE && value < NGHTTP2_DEFAULT_HEADER_TABLE_SIZE) {
      wire_.may_index = false;
      wire_.is_indexed = false;
      wire_.must_clear_table = true;
    }
  }
  wire_.has_settings = true;
  WriteFrame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, "");
}

void Connection::OnGoAway(std::string_view payload) {
  const uint32_t last_stream = TakeBigEndian(payload, 4) & kUint31Max;
  if (const uint32_t code = TakeBigEndian(payload, 4); code != NGHTTP2_NO_ERROR) {
    throw ConnectionError(absl::StrCat("GOAWAY with ", nghttp2_http2_strerror(code), " ", std::string(payload)));
  }
  wire_.is_draining = true;
  // The server has not processed the streams after the GOAWAY's last stream id, so their calls are queued again for
  // the next socket.
  for (size_t slot = 0; slot < calls_.size(); ++slot) {
    Call& call = calls_[slot];
    if (call.stream <= last_stream) continue;
    streams_.erase(std::exchange(call.stream, 0));
    if (call.written_bytes == call.request.size()) unwritten_.push_back(slot);
  }
}

Connection::Call* Connection::Find(uint32_t stream) {
  const auto found = streams_.find(stream);
  return found == streams_.end() ? nullptr : found->second;
}

void Connection::Finish(Call& call, std::string_view error) {
  const auto slot = static_cast<size_t>(&call - calls_.data());
  if (call.stream == 0 || call.written_bytes < call.request.size()) std::erase(unwritten_, slot);
  streams_.erase(std::exchange(call.stream, 0));
  call.is_active = false;
  on_done_(slot, error, error.empty() ? std::string_view(call.response).substr(kGrpcPrefixBytes) : "");
}

void Connection::FailAll(std::string_view error) {
  for (Call& call : calls_) {
    if (call.is_active) Finish(call, error);
  }
}

}  // namespace lockstep::lean_load
