#include "server/http/grpc_format.h"

#include <array>

#include "base/big_endian.h"

namespace lockstep::server {

void AppendGrpcPrefix(size_t message_bytes, std::string& out) {
  std::array<char, kGrpcPrefixBytes> prefix{};
  StoreBig(&prefix[1], static_cast<uint32_t>(message_bytes));
  out.append(prefix.data(), prefix.size());
}

void AppendGrpcMessage(std::string_view message, std::string& out) {
  AppendGrpcPrefix(message.size(), out);
  out.append(message);
}

std::optional<int64_t> ParseGrpcTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > 9) return std::nullopt;
  int64_t value = 0;
  for (const char digit : text.substr(0, text.size() - 1)) {
    if (digit < '0' || digit > '9') return std::nullopt;
    value = value * 10 + (digit - '0');
  }
  switch (text.back()) {
    case 'H':
      return value * 3'600'000'000;
    case 'M':
      return value * 60'000'000;
    case 'S':
      return value * 1'000'000;
    case 'm':
      return value * 1'000;
    case 'u':
      return value;
    case 'n':
      return (value + 999) / 1000;
    default:
      return std::nullopt;
  }
}

std::string PercentEncode(std::string_view text) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string out;
  out.reserve(text.size());
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte <= 0x7E && c != '%') {
      out += c;
      continue;
    }
    out += '%';
    out += kHex[byte >> 4];
    out += kHex[byte & 15];
  }
  return out;
}

std::string PercentDecode(std::string_view text) {
  const auto digit = [](char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'A' && c <= 'F') return c - 'A' + 10;
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return -1;
  };
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const int high = text[i] == '%' && i + 2 < text.size() ? digit(text[i + 1]) : -1;
    const int low = high >= 0 ? digit(text[i + 2]) : -1;
    if (low < 0) {
      out += text[i];
      continue;
    }
    out += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return out;
}

RpcStatus GrpcMessageReader::ReadPrefix(std::string_view bytes, size_t& size) const {
  if (bytes[0] != 0) {
    return {RpcCode::kUnimplemented, "grpc: compressed messages are not understood here; send them as they are"};
  }
  size = LoadBig<uint32_t>(bytes.substr(1));
  if (size <= message_bytes_max_) return {};
  return {RpcCode::kResourceExhausted, "grpc: received message larger than max (" + std::to_string(size) + " vs. " +
                                           std::to_string(message_bytes_max_) + ")"};
}

size_t GrpcMessageReader::announced_bytes() const {
  size_t size = 0;
  return kept_.size() >= kGrpcPrefixBytes && ReadPrefix(kept_, size).ok() ? kGrpcPrefixBytes + size : 0;
}

void GrpcMessageReader::Keep(std::string_view rest) {
  if (kept_.empty()) {
    kept_.assign(rest);
  } else if (rest.size() < kept_.size()) {
    kept_.erase(0, kept_.size() - rest.size());
    // A stream can live for days, and must not keep the memory of its largest message.
    if (kept_.size() < kept_.capacity() / 4) kept_.shrink_to_fit();
  }
}

}  // namespace lockstep::server
