#include "extras/groups/objects/log_replay.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "core/check.h"
#include "extras/groups/objects/chunk_exchange.h"
#include "extras/groups/objects/chunk_store.h"
#include "extras/groups/objects/object_replica.h"
#include "runtime/machine/epoch.h"

namespace lockstep::runtime::objects {

// The head contains the client's checksum of the data, so it can be checked against the entry's checksum on its own.
absl::StatusOr<std::string> ReadHead(PackStore& packs, const DataReference& entry) {
  std::string head(std::min<size_t>(entry.bytes, kEntryBytesMax - kChunkBytesMax), '\0');
  const absl::Status read = packs.ReadUnverified(entry, head);
  if (const auto request = DecodeRequest(InnerCommand(head)); read.ok() && request.ok()) {
    const uint32_t data_crc32c = request->crc32c;
    head.resize(head.size() - request->bytes.size());
    if (CombineCrc32c(Crc32c(head), data_crc32c, entry.bytes - head.size()) == entry.crc32c) return head;
  }
  // The entry may be intact although its client gave a wrong checksum.
  const absl::StatusOr<SharedBytes> whole = packs.Load(entry);
  if (!whole.ok()) return whole.status();
  const auto request = DecodeRequest(InnerCommand(whole->view()));
  if (!request.ok()) return request.status();
  return std::string(whole->view().substr(0, whole->size() - request->bytes.size()));
}

void LogReplay::Apply(LogPosition position, const Payload& command) {
  // A lost command may have kept its session alive, so the log's time stops at the first loss.
  const std::string_view bytes = command.bytes.view();
  const std::string timeless =
      !skipped_.empty() && IsSessionCommand(bytes) ? sessions_.timed()->ProposedAt(0, bytes) : "";
  const Command logged{.index = position.index,
                       .term = position.term,
                       .bytes = timeless.empty() ? bytes : timeless,
                       .logged = bytes,
                       .logged_crc32c = command.crc32c};
  std::vector<std::string> replies;
  sessions_.Apply({&logged, 1}, replies);
}

// Zeros stand in for the data, which the state never reads.
void LogReplay::ApplyHead(const DataReference& entry, std::string head) {
  LOCKSTEP_CHECK(head.size() <= entry.bytes);
  head.resize(entry.bytes);
  Apply(entry.position, {SharedBytes(std::move(head)), entry.crc32c});
}

void LogReplay::SkipLost(const DataReference& entry) {
  skipped_.push_back(entry);
  machine_.lost_bytes += entry.bytes;
}

void LogReplay::Machine::Apply(std::span<const Command> commands, std::vector<std::string>& replies) {
  ObjectState::Changes ignored;
  for (const Command& command : commands) {
    const absl::StatusOr<ObjectRequest> request = DecodeRequest(command.bytes);
    const bool follows_loss = lost_bytes != 0 && request.ok();
    if (follows_loss && request->kind == RequestKind::kExpire) {
      // A lost chunk may have kept its upload alive.
      replies.push_back(EncodeStatusReply(absl::OkStatus()));
      continue;
    }
    if (follows_loss && request->kind == RequestKind::kCommit) {
      if (const auto object = state.CommitWithGaps(command, *request, lost_bytes); object.has_value()) {
        replies.push_back(EncodeInfoReply(*object));
        continue;
      }
    }
    replies.push_back(state.Apply(command, ignored));
  }
}

std::unique_ptr<SnapshotSource> LogReplay::Finish() {
  for (std::span<const DataReference> rest = skipped_; !rest.empty();) {
    const auto part = rest.first(std::min(rest.size(), kChunksPerObjectMax));
    const uint64_t name = NameOfEntry(part.front().position.index, part.front().position.term);
    machine_.state.InsertEntries(absl::StrCat(std::string(kLostWritesPrefix), name), name, part);
    rest = rest.subspan(part.size());
  }
  return sessions_.Freeze();
}

}  // namespace lockstep::runtime::objects
