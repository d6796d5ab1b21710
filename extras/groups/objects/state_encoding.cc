// This file encodes and decodes the snapshot of an ObjectState, which docs/formats.md describes. The enclosing snapshot
// image provides the checksums.
#include <optional>
#include <utility>

#include "extras/groups/objects/fields.h"
#include "extras/groups/objects/object_state.h"

namespace lockstep::runtime::objects {
namespace {

constexpr std::string_view kSnapshotMagic = "lockstep objects, format 1\n";
constexpr uint64_t kRecordBytesMax = 64 * kChunksPerObjectMax;
constexpr size_t kPieceBytes = 1 << 20;

enum class RecordKind : uint8_t { kEnd = 0, kUpload = 1, kObject = 2 };

// Appends one snapshot record to `to`: its size, its kind, the encoded fields in `head`, and the list of chunks.
void AppendRecord(std::string& to, RecordKind kind, std::string_view head, std::span<const Chunk> chunks) {
  const size_t start = to.size();
  AppendLittle(to, uint32_t{0});
  AppendVarint(to, static_cast<uint64_t>(kind));
  to += head;
  for (const Chunk& chunk : chunks) {
    AppendReference(to, chunk.entry);
    AppendVarint(to, chunk.offset);
    AppendVarint(to, chunk.length);
    AppendLittle(to, chunk.crc32c);
  }
  StoreLittle(&to[start], static_cast<uint32_t>(to.size() - start - sizeof(uint32_t)));
}

// Reads the list of chunks that ends a snapshot record. Returns nullopt unless the chunks are valid and in
// ascending order.
std::optional<std::vector<Chunk>> TakeChunks(FieldReader& reader) {
  std::vector<Chunk> chunks;
  uint64_t end = 0;
  while (reader.ok() && !reader.done()) {
    const Chunk chunk{reader.Reference(), reader.Number(), reader.Size(), reader.Checksum()};
    if (chunk.offset < end || chunk.end() <= chunk.offset || chunk.length > chunk.entry.bytes) return std::nullopt;
    end = chunk.end();
    chunks.push_back(chunk);
  }
  if (!reader.ok()) return std::nullopt;
  chunks.shrink_to_fit();
  return chunks;
}

bool IsCoveredByChunks(const Object& object, uint64_t length) {
  uint64_t bytes = 0;
  for (const Chunk& chunk : object.chunks()) bytes += chunk.length;
  return bytes == length && object.length() == length;
}

class FrozenObjects final : public SnapshotSource {
 public:
  FrozenObjects(std::map<UploadId, Upload> uploads, ObjectTable::Frozen pages)
      : uploads_(std::move(uploads)), pages_(std::move(pages)) {}

  absl::StatusOr<std::string> Read(size_t bytes_wanted) override {
    std::string piece;
    if (!std::exchange(has_begun_, true)) piece = kSnapshotMagic;
    while (!has_ended_ && (piece.empty() || piece.size() < bytes_wanted)) AppendNext(piece);
    return piece;
  }

 private:
  void AppendNext(std::string& piece) {
    head_.clear();
    if (!uploads_.empty()) {
      const auto upload = uploads_.extract(uploads_.begin());
      AppendVarint(head_, upload.key());
      AppendVarint(head_, static_cast<uint64_t>(upload.mapped().active_millis));
      return AppendRecord(piece, RecordKind::kUpload, head_, upload.mapped().chunks);
    }
    if (page_ == pages_.size()) {
      has_ended_ = true;
      return AppendRecord(piece, RecordKind::kEnd, head_, {});
    }
    const Object& object = (*pages_[page_])[row_];
    AppendText(head_, object.key());
    AppendVarint(head_, object.version());
    AppendVarint(head_, object.length());
    AppendLittle(head_, object.crc32c());
    AppendRecord(piece, RecordKind::kObject, head_, object.chunks());
    if (++row_ == pages_[page_]->size()) {
      pages_[page_++].reset();
      row_ = 0;
    }
  }

  std::map<UploadId, Upload> uploads_;
  ObjectTable::Frozen pages_;
  size_t page_ = 0;
  size_t row_ = 0;
  std::string head_;
  bool has_begun_ = false;
  bool has_ended_ = false;
};

absl::Status MalformedSnapshot() { return absl::DataLossError("the snapshot of the object group is malformed"); }

// RecordReader reads a SnapshotSource in the sizes that the caller asks for. A result is valid until the next call.
class RecordReader {
 public:
  explicit RecordReader(SnapshotSource& source) : source_(source) {}

  // Returns the next `bytes` bytes, or fewer only at the end of the source.
  absl::StatusOr<std::string_view> Take(size_t bytes) {
    while (buffer_.size() - taken_ < bytes) {
      const absl::StatusOr<std::string> piece = source_.Read(kPieceBytes);
      if (!piece.ok()) return piece.status();
      if (piece->empty()) break;
      buffer_.erase(0, std::exchange(taken_, 0)).append(*piece);
    }
    const std::string_view result = std::string_view(buffer_).substr(taken_, bytes);
    taken_ += result.size();
    return result;
  }

  absl::StatusOr<std::string_view> TakeRecord() {
    auto head = Take(sizeof(uint32_t));
    if (!head.ok()) return head;
    if (head->size() != sizeof(uint32_t)) return MalformedSnapshot();
    const auto bytes = LoadLittle<uint32_t>(head->data());
    if (bytes > kRecordBytesMax) return MalformedSnapshot();
    auto record = Take(bytes);
    if (record.ok() && record->size() != bytes) return MalformedSnapshot();
    return record;
  }

 private:
  SnapshotSource& source_;
  std::string buffer_;
  size_t taken_ = 0;
};

}  // namespace

std::unique_ptr<SnapshotSource> ObjectState::Freeze() {
  return std::make_unique<FrozenObjects>(uploads_, objects_.Freeze());
}

absl::StatusOr<ObjectState> ObjectState::Restore(SnapshotSource& source) {
  RecordReader records(source);
  const auto magic = records.Take(kSnapshotMagic.size());
  if (!magic.ok()) return magic.status();
  if (*magic != kSnapshotMagic) {
    return absl::FailedPreconditionError("the snapshot is not that of an object group, or is of a later version");
  }
  ObjectState state;
  while (true) {
    const auto record = records.TakeRecord();
    if (!record.ok()) return record.status();
    FieldReader reader(*record);
    const uint64_t kind = reader.Number();
    if (kind == static_cast<uint64_t>(RecordKind::kUpload)) {
      const UploadId id = reader.Number();
      const auto active_millis = static_cast<int64_t>(reader.Number());
      auto chunks = TakeChunks(reader);
      if (!chunks.has_value() || chunks->empty() || active_millis < 0) return MalformedSnapshot();
      state.chunk_count_ += chunks->size();
      if (!state.uploads_.emplace(id, Upload{active_millis, *std::move(chunks)}).second) return MalformedSnapshot();
    } else if (kind == static_cast<uint64_t>(RecordKind::kObject)) {
      const ObjectInfo info{std::string(reader.Text()), reader.Number(), reader.Number(), reader.Checksum()};
      auto chunks = TakeChunks(reader);
      if (!chunks.has_value()) return MalformedSnapshot();
      Object object(info, *chunks);
      if (!IsCoveredByChunks(object, info.length) || state.objects_.Find(object.key()) != nullptr)
        return MalformedSnapshot();
      Changes none;
      state.Insert(std::move(object), none);
    } else {
      if (kind != static_cast<uint64_t>(RecordKind::kEnd) || !reader.done()) return MalformedSnapshot();
      // Reading to the end also verifies the trailer of the enclosing snapshot image.
      const auto rest = records.Take(1);
      if (!rest.ok()) return rest.status();
      if (!rest->empty()) return MalformedSnapshot();
      return state;
    }
  }
}

}  // namespace lockstep::runtime::objects
