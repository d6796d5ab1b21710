#include "extras/groups/sim/object_requests.h"

#include <algorithm>
#include <span>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "sim/process/field_count.h"

namespace lockstep::sim::multi {

static_assert(kHasFields<ObjectRange, 3>, "ObjectRequests::Read must draw the new field");

// An object's data begins with a unique number, so that no two objects have the same length and checksum.
const ObjectRequests::Content& ObjectRequests::MakeContent(const Operation& operation) {
  const Command& command = operation.command();
  std::string bytes;
  if (command.argument != kEmptyObject) {
    bytes = absl::StrCat(command.argument, ":");
    const uint64_t length = world_.choices.Below(context_.Pick<uint32_t>({100, kObjectBytesMax, kObjectBytesMax}));
    for (Choices random = Choices::Seeded(command.argument); bytes.size() < length;) {
      bytes.push_back(static_cast<char>(random.Below(256)));
    }
  }
  context_.object_values[{bytes.size(), Crc32c(bytes)}] = command.argument;
  Content& content = contents_[{bytes.size(), Crc32c(bytes)}];
  content = {operation.group().id, KeyName(command.key), command.argument, std::move(bytes)};
  return content;
}

const ObjectRequests::Content* ObjectRequests::Identify(const GroupRecord& group, const ObjectInfo& info) {
  const auto at = contents_.find({info.length, info.crc32c});
  if (at == contents_.end()) {
    context_.Fail("ObjectIntact", group, kNoNode,
                  absl::StrCat(info.key, " has ", info.length, " bytes that no client has written"));
    return nullptr;
  }
  const Content& content = at->second;
  const bool is_own = content.group == group.id || (group.origin != nullptr && content.group == group.origin->id);
  if (content.value == kEmptyObject || (is_own && content.key == info.key)) return &content;
  context_.Fail("GroupIsolation", group, kNoNode,
                absl::StrCat(info.key, " has the content of ", content.key, " of group ", content.group));
  return nullptr;
}

// Returns the data source for an upload. It may be slow enough for the upload to expire, and may fail halfway.
client::ObjectCaller::Source ObjectRequests::MakeSource(const std::shared_ptr<Operation>& operation,
                                                        const std::string& bytes) {
  const auto offset = std::make_shared<size_t>(0);
  return [this, operation, &bytes, offset](std::span<char> buffer, std::function<void(absl::StatusOr<size_t>)> filled) {
    const uint64_t behaviour = world_.faults_on && !world_.over && *offset > 0 ? world_.choices.Below(32) : 0;
    if (behaviour == 31) return filled(absl::InternalError("the source has failed"));
    const size_t count = bytes.copy(buffer.data(), buffer.size(), *offset);
    *offset += count;
    if (behaviour < 24 && !context_.is_calm) return filled(count);
    // Without faults the source is slow but steady, so its upload must not expire, however long it takes.
    const int64_t timeout = context_.tuning.objects.upload_timeout_micros;
    const int64_t delay = context_.is_calm ? timeout / 4 : behaviour == 30 ? timeout * 3 / 2 : 100;
    operation->timer().Set(delay, [filled = std::move(filled), count] { filled(count); });
  };
}

// Returns null, or a callback that checks that a transfer of at most `bytes_max` only advances.
ObjectProgress ObjectRequests::DrawProgress(const GroupRecord& group, uint64_t bytes_max) {
  if (world_.choices.Below(2) == 0) return nullptr;
  return [this, &group, bytes_max, before = uint64_t{0}](uint64_t bytes) mutable {
    if (bytes < before || bytes > bytes_max) {
      context_.Fail("ObjectIntact", group, kNoNode,
                    absl::StrCat("a transfer reports ", bytes, " of ", bytes_max, " bytes after ", before));
    }
    before = bytes;
  };
}

void ObjectRequests::Write(ClientProcess& process, const std::shared_ptr<Operation>& operation) {
  const GroupId group = operation->group().id;
  const std::string key = KeyName(operation->command().key);
  const auto done = [this, operation](const ObjectWriteResult& result) { OnWritten(*operation, result); };
  if (operation->command().argument == 0) {
    context_.Reach(Goal::kDeleteCalled);
    return process.objects().Delete(group, key, done);
  }
  const std::string& bytes = MakeContent(*operation).bytes;
  const ObjectProgress progress = DrawProgress(operation->group(), bytes.size());
  const bool is_whole = world_.choices.Below(2) == 0;
  context_.Reach(is_whole ? Goal::kPutFromBytes : Goal::kPutFromSource);
  if (is_whole) return process.objects().Put(group, key, bytes, progress, done);
  process.objects().Put(group, key, MakeSource(operation, bytes), progress, done);
}

void ObjectRequests::OnWritten(Operation& operation, const ObjectWriteResult& result) {
  if (world_.over) return;
  const GroupRecord& group = operation.group();
  const bool deletes = operation.command().argument == 0;
  if (result.ok() && !deletes) {
    const Content* const content = Identify(group, result.object);
    if (content != nullptr && content->value != operation.command().argument) {
      context_.Fail("ObjectIntact", group, kNoNode, "a put has reported another object than the one that it wrote");
    }
    if (result.object.length > context_.tuning.object_client.chunk_bytes) context_.Reach(Goal::kUploadCommitted);
  }
  if (absl::IsDataLoss(result.status)) context_.Fail("ObjectIntact", group, kNoNode, result.status.ToString());
  if (context_.is_calm && absl::IsAborted(result.status) && world_.checks.liveness) {
    context_.Fail("Liveness", group, kNoNode, "without faults, a steady upload fails: " + result.status.ToString());
  }
  if (absl::IsAborted(result.status)) context_.Reach(Goal::kUploadExpired);
  if (absl::IsCancelled(result.status) && !deletes) context_.Reach(Goal::kUploadAbandoned);
  if (absl::IsResourceExhausted(result.status) && context_.has_fault(Fault::kDiskFull)) {
    context_.Reach(Goal::kFullDiskReported);
  }
  // Deleting an object that does not exist counts as a success, because the object is absent afterwards either way.
  const bool was_absent = deletes && absl::IsNotFound(result.status) && result.outcome == Outcome::kRefused;
  operation.End(was_absent ? Answer::kOk : AnswerOf(result.outcome), 0, result.status);
}

const ObjectRequests::Content* ObjectRequests::EndRead(Operation& operation, const absl::StatusOr<ObjectInfo>& info) {
  if (world_.over) return nullptr;
  const bool may_be_damaged = context_.has_fault(Fault::kDamagedRead) || context_.has_fault(Fault::kDamagedBlock);
  if (absl::IsDataLoss(info.status()) && !may_be_damaged && context_.once_damaged == 0) {
    context_.Fail("ObjectIntact", operation.group(), kNoNode, info.status().ToString());
  }
  const Content* const content = info.ok() ? Identify(operation.group(), *info) : nullptr;
  const bool is_answered = content != nullptr || absl::IsNotFound(info.status());
  operation.End(is_answered ? Answer::kOk : Answer::kFailed, content != nullptr ? content->value : 0, info.status());
  return content;
}

void ObjectRequests::Get(ClientProcess& process, const std::shared_ptr<Operation>& operation,
                         const ObjectRange& range) {
  const auto received = std::make_shared<std::string>();
  const auto sink = [this, operation, received](std::string_view bytes, std::function<void(absl::Status)> consumed) {
    received->append(bytes);
    if (world_.faults_on && world_.choices.Below(32) == 31)
      return consumed(absl::CancelledError("the sink has failed"));
    if (world_.over || world_.choices.Below(4) != 3) return consumed(absl::OkStatus());
    operation->timer().Set(world_.NetworkDelay(), [consumed = std::move(consumed)] { consumed(absl::OkStatus()); });
  };
  const auto done = [this, operation, received, range](const absl::StatusOr<ObjectInfo>& info) {
    const Content* const content = EndRead(*operation, info);
    if (content == nullptr) return;
    versions_[{operation->group().id, info->key}] = info->version;
    if (range.version != 0 && info->version != range.version) {
      context_.Fail("ObjectIntact", operation->group(), kNoNode,
                    "a get has returned another version than it asked for");
    }
    if (range.offset > 0) context_.Reach(Goal::kRangeRead);
    if (range.offset <= content->bytes.size() && *received == content->bytes.substr(range.offset, range.length)) return;
    context_.Fail("ObjectIntact", operation->group(), kNoNode,
                  absl::StrCat("a get of ", info->key, " from offset ", range.offset, " has returned ",
                               received->size(), " bytes that differ from the object's"));
  };
  context_.Reach(Goal::kGetCalled);
  process.objects().Get(operation->group().id, KeyName(operation->command().key), range, sink,
                        DrawProgress(operation->group(), range.length), done);
}

// Lists any page that begins at or before the operation's key. If the page reaches that key, it counts as a read.
void ObjectRequests::List(ClientProcess& process, const std::shared_ptr<Operation>& operation) {
  const uint32_t number = operation->command().key;
  const std::string key = KeyName(number);
  const std::string prefix = key.substr(0, world_.choices.Below(key.size() + 1));
  const std::string other = KeyName(static_cast<uint32_t>(world_.choices.Below(number + 1)));
  const std::string after = other < key ? other : "";
  const size_t limit = 1 + world_.choices.Below(3);
  context_.Reach(Goal::kListCalled);
  process.objects().List(
      operation->group().id, prefix, after, limit, [=, this](const absl::StatusOr<ObjectPage>& page) {
        if (!page.ok()) return operation->End(Answer::kFailed, 0, page.status());
        bool is_right = page->has_more ? page->objects.size() == limit : page->objects.size() <= limit;
        std::string last = after;
        absl::StatusOr<ObjectInfo> found = absl::NotFoundError(key);
        for (const ObjectInfo& info : page->objects) {
          is_right = is_right && info.key > last && info.key.starts_with(prefix);
          last = info.key;
          if (info.key == key) found = info;
        }
        if (!is_right)
          context_.Fail("ObjectIntact", operation->group(), kNoNode,
                        "a listing ignores its prefix, its start or its limit");
        EndRead(*operation,
                page->has_more && last < key ? absl::OutOfRangeError("the page ends before the key") : found);
      });
}

void ObjectRequests::Read(ClientProcess& process, const std::shared_ptr<Operation>& operation) {
  const GroupId group = operation->group().id;
  const std::string key = KeyName(operation->command().key);
  const uint64_t way = world_.faults_on ? world_.choices.Below(8) : 0;
  if (way == 7) {
    context_.Reach(Goal::kStatCalled);
    return process.objects().Stat(group, key, [=, this](const auto& info) { EndRead(*operation, info); });
  }
  if (way == 6) return List(process, operation);
  ObjectRange range;
  if (way >= 4) {
    range.offset = world_.choices.Below(kObjectBytesMax / 3);
    range.length = world_.choices.Below(kObjectBytesMax);
    if (way == 5) range.version = versions_[{group, key}];
  }
  Get(process, operation, range);
}

}  // namespace lockstep::sim::multi
