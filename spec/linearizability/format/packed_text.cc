#include "spec/linearizability/format/packed_text.h"

#include <utf8.h>
#include <zlib.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <optional>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"

namespace lockstep::linearizability::format {
namespace {

constexpr size_t kTextMax = size_t{16} << 30;

bool IsGzip(std::string_view bytes) { return bytes.substr(0, 2) == "\x1f\x8b"; }

bool IsUtf32(std::string_view bytes) {
  using namespace std::string_view_literals;
  return bytes.starts_with("\xff\xfe\0\0"sv) || bytes.starts_with("\0\0\xfe\xff"sv);
}

// Returns the byte order of UTF-16 text, which its byte-order mark or else its zero bytes show. A history's first two
// characters are below U+0100, so in UTF-16 each of them has one zero byte.
std::optional<std::endian> Utf16Order(std::string_view bytes) {
  if (bytes.starts_with("\xff\xfe")) return std::endian::little;
  if (bytes.starts_with("\xfe\xff")) return std::endian::big;
  if (bytes.size() < 4) return std::nullopt;
  if (bytes[0] != 0 && bytes[1] == 0 && bytes[2] != 0 && bytes[3] == 0) return std::endian::little;
  if (bytes[0] == 0 && bytes[1] != 0 && bytes[2] == 0 && bytes[3] != 0) return std::endian::big;
  return std::nullopt;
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

absl::StatusOr<std::string> FromUtf16(std::string_view bytes, std::endian order) {
  if (bytes.size() % 2 != 0) return absl::InvalidArgumentError("this UTF-16 text is truncated within a character");
  std::u16string units(bytes.size() / 2, 0);
  std::memcpy(units.data(), bytes.data(), bytes.size());
  if (order != std::endian::native) std::ranges::transform(units, units.begin(), std::byteswap<char16_t>);
  std::string text;
  try {
    utf8::utf16to8(units.begin() + (units.starts_with(u'\ufeff') ? 1 : 0), units.end(), std::back_inserter(text));
  } catch (const utf8::exception&) {
    return absl::InvalidArgumentError(absl::StrCat("line ", std::ranges::count(text, '\n') + 1,
                                                   " of this UTF-16 text has half of a surrogate pair; remove it"));
  }
  return text;
}

}  // namespace

bool IsPacked(std::string_view bytes) {
  return IsGzip(bytes) || IsUtf32(bytes) || Utf16Order(bytes).has_value() || HasOldLineEnds(bytes);
}

absl::StatusOr<std::string> Unpack(std::string_view bytes) {
  absl::StatusOr<std::string> text = IsGzip(bytes) ? Inflate(bytes) : std::string(bytes);
  if (!text.ok()) return text;
  if (IsUtf32(*text)) return absl::InvalidArgumentError("this text is in UTF-32; save it as UTF-8");
  if (const std::optional<std::endian> order = Utf16Order(*text)) text = FromUtf16(*text, *order);
  if (text.ok() && HasOldLineEnds(*text)) std::replace(text->begin(), text->end(), '\r', '\n');
  return text;
}

}  // namespace lockstep::linearizability::format
