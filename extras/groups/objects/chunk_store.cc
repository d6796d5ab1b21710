#include "extras/groups/objects/chunk_store.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "extras/groups/objects/object_format.h"
#include "runtime/machine/session_format.h"
#include "runtime/remedy.h"

namespace lockstep::runtime::objects {

std::string_view InnerCommand(std::string_view logged) {
  const std::optional<session_format::Kind> kind = session_format::KindOf(logged);
  if (kind != session_format::Kind::kPlain && kind != session_format::Kind::kCommand) return {};
  return logged.substr(session_format::kHeadBytes + session_format::BodyBytes(*kind));
}

bool CarriesData(std::string_view logged) {
  const absl::StatusOr<ObjectRequest> request = DecodeRequest(InnerCommand(logged));
  return request.ok() && (request->kind == RequestKind::kChunk || request->kind == RequestKind::kPut) &&
         !request->bytes.empty();
}

absl::Status ChunkStore::Open(std::span<const DataReference> held) {
  if (absl::Status status = label_.Check(); !status.ok()) return status;
  if (absl::Status status = host_.packs.Open(held); !status.ok()) {
    if (!absl::IsDataLoss(status) || held.empty()) return status;
    return WithRemedy(absl::DataLossError(absl::StrCat(status.message(),
                                                       ". If all other replicas are lost too, a forced "
                                                       "restart from this one goes on without the data")),
                      {Remedy::Action::kForceRestart});
  }
  for (const DataReference& entry : held) held_.emplace_hint(held_.end(), entry.position.index, entry.position.term);
  PublishOldestHeld();
  MeasureSpace();
  is_open_ = true;
  return absl::OkStatus();
}

absl::Status ChunkStore::Store(std::span<const Datum> data) {
  absl::Status status = host_.packs.Store(data);
  MeasureSpace();
  lacked_space_ = absl::IsResourceExhausted(status);
  if (!status.ok()) return status;
  for (const Datum& datum : data) {
    held_.emplace_hint(held_.end(), datum.reference.position.index, datum.reference.position.term);
  }
  PublishOldestHeld();
  return status;
}

void ChunkStore::Forget(std::span<const DataReference> references) {
  host_.packs.Forget(references);
  for (const DataReference& entry : references) held_.erase({entry.position.index, entry.position.term});
  PublishOldestHeld();
}

void ChunkStore::MeasureSpace() {
  host_.disk.free_bytes = host_.writer.FreeBytes();
  lacked_space_ = false;
}

void ChunkStore::PublishOldestHeld() { oldest_held_ = held_.empty() ? 0 : held_.begin()->first; }

}  // namespace lockstep::runtime::objects
