#include "extras/groups/objects/object_state.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "core/check.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime::objects {
namespace {

// Returns the Chunk for a command's data, after verifying the client's checksum. The data is not read. Instead,
// the client's checksum is combined with that of the headers, and the result must equal the checksum of the whole
// logged command, which has already been verified.
absl::StatusOr<Chunk> MakeChunk(const Command& command, const ObjectRequest& request, uint64_t offset) {
  LOCKSTEP_CHECK(command.logged.size() >= command.bytes.size());
  const std::string_view headers = command.logged.substr(0, command.logged.size() - request.bytes.size());
  if (CombineCrc32c(Crc32c(headers), request.crc32c, request.bytes.size()) != command.logged_crc32c) {
    return absl::DataLossError(absl::StrCat("the ", request.bytes.size(), " bytes at offset ", offset,
                                            " do not have the checksum that the client gave: send them again"));
  }
  const DataReference entry{
      {command.index, command.term}, static_cast<uint32_t>(command.logged.size()), command.logged_crc32c};
  return Chunk{entry, offset, static_cast<uint32_t>(request.bytes.size()), request.crc32c};
}

std::string InfoReply(const absl::StatusOr<ObjectInfo>& object) {
  return object.ok() ? EncodeInfoReply(*object) : EncodeStatusReply(object.status());
}

void CollectEntries(std::span<const Chunk> chunks, std::vector<DataReference>& entries) {
  for (const Chunk& chunk : chunks) entries.push_back(chunk.entry);
}

uint64_t WeightOf(const Object& object) { return std::max<uint64_t>(object.chunks().size(), 1); }

}  // namespace

absl::Status NoSuchObject(std::string_view key) {
  return absl::NotFoundError(absl::StrCat("there is no object \"", absl::Utf8SafeCHexEscape(std::string(key)), "\""));
}

std::string ObjectState::Apply(const Command& command, Changes& changes) {
  const absl::StatusOr<ObjectRequest> request = DecodeRequest(command.bytes);
  if (!request.ok()) return EncodeStatusReply(request.status());
  absl::Status status;
  switch (request->kind) {
    case RequestKind::kChunk:
      status = AddChunk(command, *request, changes);
      break;
    case RequestKind::kCommit:
      return InfoReply(Commit(command, *request, changes));
    case RequestKind::kPut:
      return InfoReply(Put(command, *request, changes));
    case RequestKind::kDelete:
      if (const ObjectTable::Row object = objects_.Erase(request->key); object != nullptr) {
        Remove(object, changes);
      } else {
        status = NoSuchObject(request->key);
      }
      break;
    case RequestKind::kAbort:
      if (const auto upload = uploads_.find(request->id); upload != uploads_.end()) Discard(upload, changes);
      break;
    case RequestKind::kExpire:
      Expire(command.log_millis, request->length, changes);
      break;
    case RequestKind::kDiskFull:
      status = absl::ResourceExhaustedError(
          request->length != 0
              ? absl::StrCat("the group holds ", request->length, " objects, the most that process ", request->id,
                             " allows (`objects_max`): delete objects or use another group")
              : absl::StrCat("the data disk of process ", request->id, " is full: delete objects or add space"));
      break;
    case RequestKind::kStat:
    case RequestKind::kRead:
    case RequestKind::kList:
      status = absl::InvalidArgumentError("a query was sent as a command");
      break;
  }
  return EncodeStatusReply(status);
}

absl::Status ObjectState::CheckRoom() const {
  if (chunk_count_ < kChunksPerGroupMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the group holds ", kChunksPerGroupMax, " chunks, the most allowed: use another group"));
}

absl::Status ObjectState::AddChunk(const Command& command, const ObjectRequest& request, Changes& changes) {
  const absl::StatusOr<Chunk> chunk = MakeChunk(command, request, request.offset);
  if (!chunk.ok()) return chunk.status();
  auto upload = uploads_.find(request.id);
  if (upload == uploads_.end()) {
    if (uploads_.size() >= kUploadsMax) {
      return absl::ResourceExhaustedError(
          absl::StrCat(kUploadsMax, " uploads are open, the most allowed: try again when some have ended"));
    }
    if (absl::Status status = CheckRoom(); !status.ok()) return status;
    upload = uploads_.emplace(request.id, Upload{}).first;
  }
  std::vector<Chunk>& chunks = upload->second.chunks;
  const auto next =
      std::ranges::partition_point(chunks, [&](const Chunk& each) { return each.end() <= chunk->offset; });
  if (next != chunks.end() && next->offset < chunk->end()) {
    if (next->offset != chunk->offset || next->length != chunk->length || next->crc32c != chunk->crc32c) {
      return absl::InvalidArgumentError(
          absl::StrCat("the chunk at offset ", chunk->offset, " overlaps a different chunk at offset ", next->offset));
    }
  } else {
    if (chunks.size() >= kChunksPerObjectMax) {
      return absl::InvalidArgumentError(
          absl::StrCat("an object has at most ", kChunksPerObjectMax, " chunks: use larger chunks"));
    }
    if (absl::Status status = CheckRoom(); !status.ok()) return status;
    chunks.insert(next, *chunk);
    ++chunk_count_;
    changes.added.push_back(chunk->entry);
  }
  upload->second.active_millis = command.log_millis;
  return absl::OkStatus();
}

absl::StatusOr<ObjectInfo> ObjectState::Commit(const Command& command, const ObjectRequest& request, Changes& changes) {
  const auto upload = uploads_.find(request.id);
  if (upload == uploads_.end()) {
    return absl::NotFoundError("the upload is not open: it has expired or ended, or it has no chunk");
  }
  ObjectInfo info{std::string(request.key), NameOfEntry(command.index, command.term), 0, 0};
  for (const Chunk& chunk : upload->second.chunks) {
    if (chunk.offset != info.length) {
      return absl::FailedPreconditionError(absl::StrCat("the upload lacks the bytes from ", info.length, " to ",
                                                        chunk.offset, ": they were not sent, or have expired"));
    }
    info.crc32c = CombineCrc32c(info.crc32c, chunk.crc32c, chunk.length);
    info.length = chunk.end();
  }
  if (info.length != request.length) {
    return absl::FailedPreconditionError(
        absl::StrCat("the upload has ", info.length, " bytes, but the commit names ", request.length));
  }
  if (info.crc32c != request.crc32c) {
    return absl::DataLossError("the upload's chunks do not have the checksum that the commit names: upload it again");
  }
  Object object(info, upload->second.chunks);
  uploads_.erase(upload);
  chunk_count_ -= object.chunks().size();
  Insert(std::move(object), changes);
  return info;
}

std::optional<ObjectInfo> ObjectState::CommitWithGaps(const Command& command, const ObjectRequest& request,
                                                      uint64_t& lost_bytes) {
  const auto upload = uploads_.find(request.id);
  const std::vector<Chunk> stored = upload != uploads_.end() ? upload->second.chunks : std::vector<Chunk>();
  if (!stored.empty() && stored.back().end() > request.length) return std::nullopt;
  uint64_t missing = request.length;
  for (const Chunk& chunk : stored) missing -= chunk.length;
  if (missing == 0 || missing > lost_bytes) return std::nullopt;
  lost_bytes -= missing;
  std::vector<Chunk> chunks;
  // A gap refers to the Commit's own entry, which no pack holds. The checksums only make the references distinct.
  const auto fill_up_to = [&](uint64_t end) {
    for (uint64_t at = chunks.empty() ? 0 : chunks.back().end(); at < end; at = chunks.back().end()) {
      const auto length = static_cast<uint32_t>(std::min<uint64_t>(end - at, kChunkBytesMax));
      chunks.push_back({{{command.index, command.term}, length, static_cast<uint32_t>(chunks.size())}, at, length});
    }
  };
  for (const Chunk& chunk : stored) {
    fill_up_to(chunk.offset);
    chunks.push_back(chunk);
  }
  fill_up_to(request.length);
  ObjectInfo info{std::string(request.key), NameOfEntry(command.index, command.term), request.length, request.crc32c};
  Changes ignored;
  if (upload != uploads_.end()) Discard(upload, ignored);
  Insert(Object(info, chunks), ignored);
  return info;
}

void ObjectState::InsertEntries(std::string key, uint64_t version, std::span<const DataReference> entries) {
  ObjectInfo info{std::move(key), version};
  std::vector<Chunk> chunks;
  for (const DataReference& entry : entries) {
    chunks.push_back({entry, info.length, entry.bytes, entry.crc32c});
    info.crc32c = CombineCrc32c(info.crc32c, entry.crc32c, entry.bytes);
    info.length += entry.bytes;
  }
  Changes ignored;
  Insert(Object(info, chunks), ignored);
}

absl::StatusOr<ObjectInfo> ObjectState::Put(const Command& command, const ObjectRequest& request, Changes& changes) {
  const absl::StatusOr<Chunk> chunk = MakeChunk(command, request, 0);
  if (!chunk.ok()) return chunk.status();
  if (absl::Status status = CheckRoom(); !status.ok()) return status;
  ObjectInfo info{std::string(request.key), NameOfEntry(command.index, command.term), chunk->length, chunk->crc32c};
  Object object(info, {&*chunk, chunk->length > 0 ? size_t{1} : 0});
  CollectEntries(object.chunks(), changes.added);
  Insert(std::move(object), changes);
  return info;
}

void ObjectState::Expire(int64_t now_millis, uint64_t idle_millis, Changes& changes) {
  for (auto next = uploads_.begin(); next != uploads_.end();) {
    const auto upload = next++;
    if (static_cast<uint64_t>(now_millis - upload->second.active_millis) >= idle_millis) Discard(upload, changes);
  }
}

void ObjectState::Insert(Object object, Changes& changes) {
  chunk_count_ += WeightOf(object);
  object_bytes_ += object.length();
  const ObjectTable::Row replaced = objects_.Put(std::move(object));
  if (replaced != nullptr) Remove(replaced, changes);
}

void ObjectState::Remove(const Object& object, Changes& changes) {
  chunk_count_ -= WeightOf(object);
  object_bytes_ -= object.length();
  CollectEntries(object.chunks(), changes.removed);
}

void ObjectState::Discard(Uploads::iterator upload, Changes& changes) {
  chunk_count_ -= upload->second.chunks.size();
  CollectEntries(upload->second.chunks, changes.removed);
  uploads_.erase(upload);
}

ObjectPage ObjectState::List(const ObjectRequest& query) const {
  const std::string_view prefix = query.key;
  const std::string_view after = query.bytes;
  ObjectPage list;
  objects_.Scan(std::max(prefix, after), [&](const Object& object) {
    if (!object.key().starts_with(prefix)) return false;
    if (object.key() == after) return true;
    list.has_more = list.objects.size() == query.length;
    if (!list.has_more) list.objects.push_back(object.info());
    return !list.has_more;
  });
  return list;
}

std::vector<DataReference> ObjectState::ListEntries() const {
  std::vector<DataReference> entries;
  entries.reserve(chunk_count_);
  objects_.Scan("", [&entries](const Object& object) {
    CollectEntries(object.chunks(), entries);
    return true;
  });
  for (const auto& [id, upload] : uploads_) CollectEntries(upload.chunks, entries);
  std::ranges::sort(entries, {}, [](const DataReference& entry) { return entry.position.index; });
  return entries;
}

}  // namespace lockstep::runtime::objects
