#include "extras/groups/objects/object_reader.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "base/little_endian.h"

namespace lockstep::runtime::objects {
namespace {

// The Read replies that are being assembled use at most this much memory in total. Each reply counts as at least
// kReadBytesMin bytes.
constexpr uint64_t kRunningBytesMax = 16 << 20;
constexpr uint64_t kReadBytesMin = 64 << 10;
constexpr size_t kWaitingMax = 4096;

}  // namespace

// A Read holds the state of one query. While a step runs in the background, only that step accesses the Read, except
// for `done`.
struct ObjectReader::Read {
  ObjectTable::Row object;
  uint64_t begin = 0;
  uint64_t end = 0;
  StateMachine::LookupDone done;
  std::span<const Chunk> chunks;
  size_t next = 0;  // Indexes the next chunk to read. The earlier chunks are already in the reply.
  std::string reply;
  uint32_t crc32c = 0;

  uint64_t cost() const { return std::max(end - begin, kReadBytesMin); }

  // Appends to `reply` the part of the next chunk that lies in the requested range. `entry` is the log entry that
  // ends with the chunk's data, and has passed its checksum. For a whole chunk, the reply's checksum is derived
  // from the writing client's checksum, so the reading client verifies the data end to end.
  void Append(std::string_view entry) {
    const Chunk& chunk = chunks[next++];
    const uint64_t from = std::max(begin, chunk.offset);
    const std::string_view part =
        entry.substr(entry.size() - chunk.length + (from - chunk.offset), std::min(end, chunk.end()) - from);
    crc32c =
        part.size() == chunk.length ? CombineCrc32c(crc32c, chunk.crc32c, chunk.length) : ExtendCrc32c(crc32c, part);
    reply += part;
  }
};

void ObjectReader::Start(ObjectTable::Row object, uint64_t offset, uint64_t length, StateMachine::LookupDone done) {
  if (!diverted_.ok()) {
    host_.scheduler.RunAfter(0, host_.lifetime.Guard([done, reply = EncodeStatusReply(diverted_)] { done(reply); }));
    return;
  }
  if (waiting_.size() >= kWaitingMax) {
    host_.scheduler.RunAfter(0, host_.lifetime.Guard([done = std::move(done)] {
      done(absl::UnavailableError("too many reads are waiting for the disk: try again later"));
    }));
    return;
  }
  auto read = std::make_shared<Read>(Read{std::move(object), offset, offset + length, std::move(done)});
  if (length > 0) {
    const std::span<const Chunk> all = read->object.chunks();
    const auto first = std::ranges::partition_point(all, [&](const Chunk& each) { return each.end() <= read->begin; });
    const auto last = std::ranges::partition_point(all, [&](const Chunk& each) { return each.offset < read->end; });
    read->chunks = {first, last};
  }
  for (const Chunk& chunk : read->chunks) host_.packs.Pin(chunk.entry);
  waiting_.push_back(std::move(read));
  StartWaiting();
}

void ObjectReader::Divert(const absl::Status& why) {
  diverted_ = why;
  if (why.ok()) return;
  const auto answer = [&why](Read& read) {
    if (read.done != nullptr) std::exchange(read.done, nullptr)(EncodeStatusReply(why));
  };
  for (Read* const read : running_) answer(*read);
  for (const std::shared_ptr<Read>& read : std::exchange(waiting_, {})) {
    for (const Chunk& chunk : read->chunks) host_.packs.Unpin(chunk.entry);
    answer(*read);
  }
}

void ObjectReader::StartWaiting() {
  while (!waiting_.empty() && running_bytes_ + waiting_.front()->cost() <= kRunningBytesMax) {
    const std::shared_ptr<Read> read = std::move(waiting_.front());
    waiting_.pop_front();
    running_bytes_ += read->cost();
    running_.push_back(read.get());
    read->reply = EncodeReadReplyHeader(read->object.info(), 0);
    read->reply.reserve(read->reply.size() + (read->end - read->begin));
    Continue(read);
  }
}

void ObjectReader::Continue(const std::shared_ptr<Read>& read) {
  host_.reader.RunInBackground(
      [&packs = host_.packs, read]() -> absl::Status {
        while (read->next < read->chunks.size()) {
          const absl::StatusOr<SharedBytes> entry = packs.Load(read->chunks[read->next].entry);
          if (!entry.ok()) return entry.status();
          read->Append(entry->view());
        }
        return absl::OkStatus();
      },
      host_.lifetime.Guard([this, read](const absl::Status& status) {
        if (!status.ok()) return OnUnreadable(read);
        // Fill in the reply's checksum field, which directly precedes the object's data.
        StoreLittle(&read->reply[read->reply.size() - (read->end - read->begin) - sizeof(uint32_t)], read->crc32c);
        Finish(*read, std::move(read->reply));
      }));
}

void ObjectReader::OnUnreadable(const std::shared_ptr<Read>& read) {
  fetcher_.Repair(read->chunks[read->next].entry, [this, read](const absl::StatusOr<SharedBytes>& entry) {
    if (absl::IsDataLoss(entry.status())) return Finish(*read, EncodeStatusReply(entry.status()));
    if (!entry.ok()) return Finish(*read, entry.status());
    read->Append(entry->view());
    Continue(read);
  });
}

void ObjectReader::Finish(Read& read, absl::StatusOr<std::string> reply) {
  for (const Chunk& chunk : read.chunks) host_.packs.Unpin(chunk.entry);
  running_bytes_ -= read.cost();
  std::erase(running_, &read);
  StartWaiting();
  if (read.done != nullptr) std::exchange(read.done, nullptr)(std::move(reply));
}

}  // namespace lockstep::runtime::objects
