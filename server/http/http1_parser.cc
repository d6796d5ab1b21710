#include "server/http/http1_parser.h"

// Beast 1.74 asserts that five bytes of the last chunk have arrived, although it handles fewer correctly. This project
// builds with assertions, so a client could abort the process by splitting "0\r\n\r\n".
#define BOOST_DISABLE_ASSERTS

#include <boost/beast/http/basic_parser.hpp>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

namespace http = boost::beast::http;
using BeastText = boost::beast::string_view;
using BeastError = boost::beast::error_code;

// This constant limits the bytes in the size line of an HTTP chunk, and in the last chunk together with the trailers.
// Boost.Beast has no such limit.
constexpr size_t kChunkFramingBytesMax = 4096;
constexpr int kHttp11 = 11;

std::string ToString(BeastText text) { return {text.data(), text.size()}; }

// Returns the size of the message head (start line and headers) at the start of `input`, or npos if it is incomplete. A
// bare LF also counts as a line ending here, so that Beast rejects such a head instead of waiting for more input.
size_t HeadBytes(std::string_view input) {
  for (size_t at = input.find('\n'); at != std::string_view::npos; at = input.find('\n', at + 1)) {
    if (input.substr(at + 1, 1) == "\n") return at + 2;
    if (input.substr(at + 1, 2) == "\r\n") return at + 3;
  }
  return std::string_view::npos;
}

template <bool kIsRequest>
class BeastParser final : public Http1Parser, private http::basic_parser<kIsRequest> {
 public:
  explicit BeastParser(Limits limits) : limits_(limits) {
    this->header_limit(static_cast<uint32_t>(limits.head_bytes_max));
    this->body_limit(limits.body_bytes_max);
  }

  absl::Status Parse(std::string_view& input) override {
    if (!has_head()) return ParseHead(input);
    while (!input.empty() && !is_complete()) {
      BeastError error;
      const size_t used = this->put(boost::asio::const_buffer(input.data(), input.size()), error);
      input.remove_prefix(used);
      if (error == http::error::need_more && input.size() <= kChunkFramingBytesMax) break;
      if (error == http::error::need_more) return absl::InvalidArgumentError("a chunk header or trailer is too large");
      if (error) return StatusOf(error);
    }
    return absl::OkStatus();
  }

  void ParseEnd() override {
    BeastError error;
    if (has_head() && !is_complete()) this->put_eof(error);
  }

  bool has_head() const override { return this->is_header_done(); }
  bool is_complete() const override { return this->is_done(); }

 private:
  // Passes the request or status line and all headers to Beast in one call, because Beast applies its size limit to
  // each call separately.
  absl::Status ParseHead(std::string_view& input) {
    // Some clients send an empty line after a body (RFC 9112, section 2.2).
    while (input.starts_with("\r\n")) input.remove_prefix(2);
    // A TLS handshake has no end of a head to wait for.
    if (input.starts_with('\x16')) return absl::InvalidArgumentError("this port has no TLS, so use http://");
    const size_t bytes = HeadBytes(input.substr(0, limits_.head_bytes_max));
    if (bytes == std::string_view::npos) {
      if (input.size() < limits_.head_bytes_max) return absl::OkStatus();
      return absl::OutOfRangeError(absl::StrCat("the headers are larger than ", limits_.head_bytes_max, " bytes"));
    }
    BeastError error;
    input.remove_prefix(this->put(boost::asio::const_buffer(input.data(), bytes), error));
    if (error == http::error::need_more) return absl::InvalidArgumentError("malformed HTTP message: incomplete head");
    if (error) return StatusOf(error);
    message().keep_alive = this->keep_alive();
    message().upgrade = this->upgrade();
    return CheckTransferEncoding();
  }

  // Rejects any transfer coding other than "chunked". Beast would treat such a request as having no body, and a proxy
  // in front of this server could disagree about where the request ends (RFC 9112, section 6.3).
  absl::Status CheckTransferEncoding() {
    for (const auto& [name, value] : message().headers) {
      if (name == "transfer-encoding" && (!message().is_http_1_1 || !absl::EqualsIgnoreCase(value, "chunked"))) {
        return absl::InvalidArgumentError("the only supported Transfer-Encoding is chunked, in HTTP/1.1");
      }
    }
    return absl::OkStatus();
  }

  absl::Status StatusOf(const BeastError& error) const {
    if (error == http::error::body_limit) {
      return absl::ResourceExhaustedError(absl::StrCat("the body is larger than ", limits_.body_bytes_max, " bytes"));
    }
    return absl::InvalidArgumentError("malformed HTTP message: " + error.message());
  }

  void on_request_impl(http::verb /*verb*/, BeastText method, BeastText target, int version,
                       BeastError& /*error*/) override {
    message().method = ToString(method);
    message().target = ToString(target);
    message().is_http_1_1 = version == kHttp11;
  }
  void on_response_impl(int status, BeastText reason, int version, BeastError& /*error*/) override {
    message().status = status;
    message().reason = ToString(reason);
    message().is_http_1_1 = version == kHttp11;
  }
  void on_field_impl(http::field /*field*/, BeastText name, BeastText value, BeastError& /*error*/) override {
    if (!has_head()) message().headers.emplace_back(absl::AsciiStrToLower(ToString(name)), ToString(value));
  }
  // Newer Boost versions pass trailers to this method, and older ones to on_field_impl. Both ignore them.
  void on_trailer_field_impl(http::field /*field*/, BeastText /*name*/, BeastText /*value*/, BeastError& /*error*/) {}
  size_t on_body_impl(BeastText bytes, BeastError& /*error*/) override {
    message().body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  size_t on_chunk_body_impl(uint64_t /*remaining*/, BeastText bytes, BeastError& error) override {
    return on_body_impl(bytes, error);
  }
  void on_header_impl(BeastError& /*error*/) override {}
  void on_body_init_impl(const boost::optional<uint64_t>& /*length*/, BeastError& /*error*/) override {}
  void on_chunk_header_impl(uint64_t /*size*/, BeastText /*extensions*/, BeastError& /*error*/) override {}
  void on_finish_impl(BeastError& /*error*/) override {}

  const Limits limits_;
};

}  // namespace

std::unique_ptr<Http1Parser> Http1Parser::ForRequest(Limits limits) {
  return std::make_unique<BeastParser<true>>(limits);
}

std::unique_ptr<Http1Parser> Http1Parser::ForResponse(Limits limits) {
  return std::make_unique<BeastParser<false>>(limits);
}

}  // namespace lockstep::server
