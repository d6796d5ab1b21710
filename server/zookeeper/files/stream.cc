#include "server/zookeeper/files/stream.h"

#include <snappy.h>
#include <zlib.h>

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "kvsm/znodes/jute.h"

namespace lockstep::zookeeper::files {

class Stream::Source {
 public:
  virtual ~Source() = default;
  // Appends the next block of decoded bytes to `out`. Returns false at the end of the file.
  virtual absl::StatusOr<bool> Append(std::string& out) = 0;
};

namespace {

constexpr size_t kPieceBytes = 64 << 10;
constexpr std::string_view kGzipMagic = "\x1f\x8b";
// The magic is followed by two version numbers, and then by blocks that each start with their compressed size.
constexpr std::string_view kSnappyMagic("\x82SNAPPY\0", 8);
constexpr size_t kSnappyHeaderBytes = 16;
// This limit on a Snappy block's size is generous, because ZooKeeper writes blocks of only 32 KiB.
constexpr size_t kSnappyBlockBytesMax = 4 << 20;

class PlainSource final : public Stream::Source {
 public:
  explicit PlainSource(FileInput input) : input_(std::move(input)) {}

  absl::StatusOr<bool> Append(std::string& out) override {
    const size_t count = std::min<uint64_t>(kPieceBytes, input_.size - offset_);
    if (count == 0) return false;
    out.resize(out.size() + count);
    if (absl::Status status = input_.read(offset_, std::span(out).last(count)); !status.ok()) return status;
    offset_ += count;
    return true;
  }

 private:
  const FileInput input_;
  uint64_t offset_ = 0;
};

class GzipSource final : public Stream::Source {
 public:
  explicit GzipSource(FileInput input) : compressed_(Stream::Plain(std::move(input))) {
    constexpr int kExpectGzipHeader = 16;
    result_ = inflateInit2(&zlib_, MAX_WBITS + kExpectGzipHeader);
  }
  ~GzipSource() override { inflateEnd(&zlib_); }
  GzipSource(const GzipSource&) = delete;
  GzipSource& operator=(const GzipSource&) = delete;

  absl::StatusOr<bool> Append(std::string& out) override {
    if (zlib_.avail_in == 0) {
      const std::string_view piece = compressed_.Take(kPieceBytes);
      if (!compressed_.status().ok()) return compressed_.status();
      zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));  // zlib does not write to its input.
      zlib_.avail_in = static_cast<uInt>(piece.size());
    }
    if (result_ == Z_STREAM_END && zlib_.avail_in == 0) return false;
    if (result_ == Z_MEM_ERROR) return absl::ResourceExhaustedError("zlib is out of memory");
    if (result_ != Z_OK) return absl::DataLossError("the gzip data is damaged or incomplete");
    out.resize(out.size() + kPieceBytes);
    zlib_.next_out = reinterpret_cast<Bytef*>(out.data() + out.size() - kPieceBytes);
    zlib_.avail_out = kPieceBytes;
    result_ = inflate(&zlib_, Z_NO_FLUSH);
    out.resize(out.size() - zlib_.avail_out);
    return true;
  }

 private:
  Stream compressed_;
  z_stream zlib_{};
  int result_ = Z_OK;
};

class SnappySource final : public Stream::Source {
 public:
  explicit SnappySource(FileInput input) : compressed_(Stream::Plain(std::move(input))) {
    compressed_.Take(kSnappyHeaderBytes);
  }

  absl::StatusOr<bool> Append(std::string& out) override {
    const std::string_view prefix = compressed_.Take(sizeof(int32_t));
    if (prefix.empty() && compressed_.status().ok()) return false;
    const auto size = static_cast<uint32_t>(znodes::JuteReader(prefix).Int());
    const std::string_view block = compressed_.Take(std::min<size_t>(size, kSnappyBlockBytesMax));
    if (!compressed_.status().ok()) return compressed_.status();
    size_t count = 0;
    if (block.size() == size && snappy::GetUncompressedLength(block.data(), size, &count) &&
        count <= kSnappyBlockBytesMax) {
      out.resize(out.size() + count);
      if (snappy::RawUncompress(block.data(), size, out.data() + out.size() - count)) return true;
    }
    return absl::DataLossError("the Snappy data is damaged or incomplete");
  }

 private:
  Stream compressed_;
};

}  // namespace

uint32_t ExtendAdler32(uint32_t checksum, std::string_view bytes) {
  // Empty input may have a null data pointer, for which zlib would reset the checksum.
  if (bytes.empty()) return checksum;
  return static_cast<uint32_t>(adler32_z(checksum, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

Stream::Stream(std::unique_ptr<Source> source, bool is_compressed)
    : source_(std::move(source)), is_compressed_(is_compressed) {}

Stream::~Stream() = default;

Stream Stream::Plain(FileInput input) { return Stream(std::make_unique<PlainSource>(std::move(input)), false); }

Stream Stream::Decompressing(FileInput input) {
  std::string front(std::min<uint64_t>(input.size, kSnappyMagic.size()), '\0');
  if (absl::Status status = input.read(0, front); !status.ok()) {
    input.read = [status](uint64_t, std::span<char>) { return status; };
  } else if (front.starts_with(kGzipMagic)) {
    return Stream(std::make_unique<GzipSource>(std::move(input)), true);
  } else if (front == kSnappyMagic) {
    return Stream(std::make_unique<SnappySource>(std::move(input)), true);
  }
  return Plain(std::move(input));
}

std::string_view Stream::Take(size_t count) {
  while (buffer_.size() - taken_ < count && source_ != nullptr) {
    buffer_.erase(0, std::exchange(taken_, 0));
    const size_t valid = buffer_.size();
    const absl::StatusOr<bool> has_more = source_->Append(buffer_);
    if (has_more.value_or(false)) continue;
    buffer_.resize(valid);
    status_ = has_more.status();
    source_ = nullptr;
  }
  const std::string_view bytes = std::string_view(buffer_).substr(taken_, count);
  taken_ += bytes.size();
  offset_ += bytes.size();
  return bytes;
}

}  // namespace lockstep::zookeeper::files
