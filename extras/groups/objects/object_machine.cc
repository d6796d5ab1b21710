#include "extras/groups/objects/object_machine.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "extras/groups/objects/bare_machine.h"
#include "runtime/machine/sessions.h"

namespace lockstep::runtime::objects {

absl::StatusOr<std::vector<DataReference>> ListSnapshotEntries(SnapshotSource& source) {
  BareMachine lister;
  if (absl::Status status = SessionMachine(lister).Restore(source); !status.ok()) return status;
  return lister.state.ListEntries();
}

// Applies each command and then pins its chunks. Garbage collection cannot free a chunk in between: the chunk is
// part of the command's log entry, which is kept while it is in the Raft log, and so until after it is applied.
void ObjectMachine::Apply(std::span<const Command> commands, std::vector<std::string>& replies) {
  ObjectState::Changes changes;
  for (const Command& command : commands) {
    changes.added.clear();
    changes.removed.clear();
    replies.push_back(state_.Apply(command, changes));
    pins_.OnApplied(command.index, changes);
    if (!changes.added.empty()) label_.Raise(command.index);
  }
}

absl::StatusOr<ObjectTable::Row> ObjectMachine::Resolve(const ObjectRequest& query) const {
  ObjectTable::Row object = state_.objects().Find(query.key);
  if (object == nullptr) return NoSuchObject(query.key);
  if (query.id != 0 && query.id != object.version()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the object has version ", object.version(), ", not ", query.id, ": it has been replaced"));
  }
  if (query.offset > object.length()) {
    return absl::OutOfRangeError(
        absl::StrCat("offset ", query.offset, " is beyond the object's ", object.length(), " bytes"));
  }
  return object;
}

bool ObjectMachine::StartLookup(std::string_view query, const LookupDone& done) {
  const absl::StatusOr<ObjectRequest> request = DecodeRequest(query);
  if (!request.ok() || request->kind != RequestKind::kRead) return false;
  absl::StatusOr<ObjectTable::Row> object = Resolve(*request);
  if (!object.ok()) return false;
  const uint64_t length = std::min(request->length, object->length() - request->offset);
  reader_.Start(*std::move(object), request->offset, length, done);
  return true;
}

absl::StatusOr<std::string> ObjectMachine::Lookup(std::string_view query) {
  const absl::StatusOr<ObjectRequest> request = DecodeRequest(query);
  if (!request.ok()) return EncodeStatusReply(request.status());
  if (request->kind == RequestKind::kList) return EncodeListReply(state_.List(*request));
  if (request->kind != RequestKind::kStat && request->kind != RequestKind::kRead) {
    return EncodeStatusReply(absl::InvalidArgumentError("a command was sent as a query"));
  }
  const absl::StatusOr<ObjectTable::Row> object = Resolve(*request);
  if (!object.ok()) return EncodeStatusReply(object.status());
  if (request->kind == RequestKind::kStat) return EncodeInfoReply(object->info());
  return absl::FailedPreconditionError("a wrapper of the object machine does not forward StartLookup");
}

absl::Status ObjectMachine::Restore(SnapshotSource& source) {
  absl::StatusOr<ObjectState> state = ObjectState::Restore(source);
  if (!state.ok()) return state.status();
  restored_ = *std::move(state);
  PinAll(host_.packs, restored_.ListEntries());
  return absl::OkStatus();
}

void ObjectMachine::OnRestored() {
  pins_.OnReplaced(std::make_shared<const ObjectState>(std::exchange(state_, std::exchange(restored_, {}))));
  on_restored_();
}

}  // namespace lockstep::runtime::objects
