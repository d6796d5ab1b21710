#include "spec/linearizability/format/packed_text.h"

#include <zlib.h>

#include <algorithm>
#include <cstdint>

#include "absl/cleanup/cleanup.h"
#include "spec/linearizability/format/utf8.h"

namespace lockstep::linearizability::format {
namespace {

constexpr size_t kTextMax = size_t{16} << 30;

bool IsGzip(std::string_view bytes) { return bytes.substr(0, 2) == "\x1f\x8b"; }

enum class Utf16 : uint8_t { kNo, kLittle, kBig };

// Detects UTF-16 by its byte-order mark, or else by zero bytes. A history's first two characters are below U+0100, so
// in UTF-16 each of them has one zero byte.
Utf16 Utf16Of(std::string_view bytes) {
  if (bytes.substr(0, 2) == "\xff\xfe") return Utf16::kLittle;
  if (bytes.substr(0, 2) == "\xfe\xff") return Utf16::kBig;
  if (bytes.size() < 4) return Utf16::kNo;
  if (bytes[0] != 0 && bytes[1] == 0 && bytes[2] != 0 && bytes[3] == 0) return Utf16::kLittle;
  if (bytes[0] == 0 && bytes[1] != 0 && bytes[2] == 0 && bytes[3] != 0) return Utf16::kBig;
  return Utf16::kNo;
}

bool HasOldLineEnds(std::string_view text) {
  const std::string_view beginning = text.substr(0, 1 << 16);
  return beginning.contains('\r') && !text.contains('\n');
}

absl::StatusOr<std::string> Inflate(std::string_view bytes) {
  z_stream stream = {};
  constexpr int kWindowAndGzip = 15 + 16;
  if (inflateInit2(&stream, kWindowAndGzip) != Z_OK) return absl::InternalError("cannot initialize zlib");
  const auto end = absl::MakeCleanup([&stream] { inflateEnd(&stream); });
  std::string text;
  size_t next = 0;
  for (;;) {
    constexpr size_t kChunk = 1 << 20;
    if (stream.avail_in == 0) {
      const size_t size = std::min<size_t>(bytes.size() - next, 1 << 30);
      // zlib does not modify the input.
      stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data() + next));
      stream.avail_in = static_cast<uInt>(size);
      next += size;
    }
    const size_t before = text.size();
    if (before > kTextMax) return absl::ResourceExhaustedError("more than 16 GiB of text when unpacked: split it");
    text.resize(before + kChunk);
    stream.next_out = reinterpret_cast<Bytef*>(text.data() + before);
    stream.avail_out = kChunk;
    const int result = inflate(&stream, Z_NO_FLUSH);
    text.resize(before + kChunk - stream.avail_out);
    if (result == Z_STREAM_END) {
      // A gzip file may consist of several concatenated streams.
      if (stream.avail_in == 0 && next == bytes.size()) return text;
      if (inflateReset(&stream) != Z_OK) return absl::InternalError("cannot reset zlib");
    } else if (result != Z_OK || (stream.avail_in == 0 && next == bytes.size() && stream.avail_out != 0)) {
      return absl::InvalidArgumentError("this gzip file is truncated or corrupt");
    }
  }
}

absl::StatusOr<std::string> FromUtf16(std::string_view bytes, Utf16 order) {
  if (bytes.size() % 2 != 0) return absl::InvalidArgumentError("this UTF-16 text is truncated within a character");
  const size_t low = order == Utf16::kLittle ? 0 : 1;
  std::string text;
  for (size_t i = 0; i < bytes.size(); i += 2) {
    const uint32_t unit = static_cast<uint8_t>(bytes[i + low]) | uint32_t{static_cast<uint8_t>(bytes[i + 1 - low])}
                                                                     << 8;
    if (i == 0 && unit == 0xfeff) continue;
    AppendUtf16Unit(text, unit);
  }
  return text;
}

}  // namespace

bool IsPacked(std::string_view bytes) { return IsGzip(bytes) || Utf16Of(bytes) != Utf16::kNo || HasOldLineEnds(bytes); }

absl::StatusOr<std::string> Unpack(std::string_view bytes) {
  absl::StatusOr<std::string> text = IsGzip(bytes) ? Inflate(bytes) : std::string(bytes);
  if (text.ok() && Utf16Of(*text) != Utf16::kNo) text = FromUtf16(*text, Utf16Of(*text));
  if (text.ok() && HasOldLineEnds(*text)) std::replace(text->begin(), text->end(), '\r', '\n');
  return text;
}

}  // namespace lockstep::linearizability::format
