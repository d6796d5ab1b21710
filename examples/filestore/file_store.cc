#include "examples/filestore/file_store.h"

#include <chrono>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace filestore {
namespace {

absl::Status ToStatus(const lockstep::Answer& answer) {
  if (answer.outcome != lockstep::Outcome::kUnknown) return answer.why;
  return absl::UnknownError(absl::StrCat("the change may or may not have been made: ", answer.why.message()));
}

absl::Status NoSuchFile(const std::string& name) { return absl::NotFoundError("no such file: " + absl::CEscape(name)); }

absl::Status Unexpected(const std::string& reply) {
  return absl::InternalError("unexpected response from the names group: " + absl::CEscape(reply));
}

// Renewer periodically renews the reservation of an object id until it is destroyed. It has its own thread,
// because the upload's data source may block for any length of time.
class Renewer {
 public:
  Renewer(lockstep::GroupClient names, uint64_t object, int64_t lease_millis)
      : thread_([=, stopped = stop_.get_future()] {
          while (stopped.wait_for(std::chrono::milliseconds(lease_millis / 4)) == std::future_status::timeout) {
            // Renewal errors are ignored. If the reservation expires, the put fails later, when it publishes the name.
            names.Propose(absl::StrCat("renew ", object, " ", lease_millis), [](const lockstep::Answer&) {});
          }
        }) {}
  ~Renewer() { stop_.set_value(); }

 private:
  std::promise<void> stop_;
  std::jthread thread_;
};

}  // namespace

absl::StatusOr<std::string> FileStore::Reserve(int64_t lease_millis) {
  // The group refuses the command until it has reached kNamesVersion, soon after all of its replicas are first up.
  for (int attempt = 0; attempt < 100; ++attempt) {
    const int64_t now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    const lockstep::Answer answer = names_.Propose(absl::StrCat("reserve ", lease_millis, " ", now));
    if (!answer.ok()) return answer.why;
    if (answer.reply != "invalid") return answer.reply;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return absl::FailedPreconditionError(
      "the names group cannot give out ids yet: start all of its servers at the same time, with this release");
}

absl::Status FileStore::Put(const std::string& name, const lockstep::ObjectSource& source,
                            const lockstep::ObjectProgress& progress, int64_t lease_millis) {
  if (name.empty() || name.size() > kNameBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat("a name must have 1 to ", kNameBytesMax, " bytes"));
  }
  File file{.name = name};
  const absl::StatusOr<std::string> reserved = Reserve(lease_millis);
  if (!reserved.ok()) return reserved.status();
  if (!absl::SimpleAtoi(*reserved, &file.object)) return Unexpected(*reserved);
  const Renewer renewer(names_, file.object, lease_millis);

  file.group = kFirstDataGroup + file.object % (kLastDataGroup - kFirstDataGroup + 1);
  const lockstep::ObjectWriteResult stored = objects_.Put(file.group, absl::StrCat(file.object), source, progress);
  if (!stored.ok()) return stored.status;
  file.size = stored.object.length;

  const lockstep::Answer published = names_.Propose("publish " + FormatFile(file));
  if (!published.ok()) return ToStatus(published);
  if (published.reply == "expired") return absl::AbortedError("the reservation expired; put the file again");
  return published.reply == "ok" ? absl::OkStatus() : Unexpected(published.reply);
}

absl::StatusOr<File> FileStore::Stat(const std::string& name) {
  const lockstep::Answer answer = names_.Read("stat " + absl::CEscape(name));
  if (!answer.ok()) return answer.why;
  if (answer.reply == "none") return NoSuchFile(name);
  std::optional<File> file = ParseFile(answer.reply);
  if (!file.has_value()) return Unexpected(answer.reply);
  return *std::move(file);
}

absl::Status FileStore::Get(const File& file, const lockstep::ObjectRange& range, const lockstep::ObjectSink& sink,
                            const lockstep::ObjectProgress& progress) {
  absl::Status status = objects_.Get(file.group, absl::StrCat(file.object), range, sink, progress).status();
  if (!absl::IsNotFound(status) && !absl::IsAborted(status)) return status;
  const absl::StatusOr<File> current = Stat(file.name);
  if (current.ok() ? current->object == file.object : !absl::IsNotFound(current.status())) return status;
  return absl::AbortedError("the file was replaced or deleted during the download");
}

absl::Status FileStore::List(const std::string& prefix, const std::function<void(const File&)>& visit) {
  for (std::string from = prefix;;) {
    const lockstep::Answer page = names_.Read("list " + absl::CEscape(from));
    if (!page.ok() || page.reply.empty()) return page.why;
    for (const auto line : absl::StrSplit(page.reply, '\n', absl::SkipEmpty())) {
      const std::optional<File> file = ParseFile(std::string(line));
      if (!file.has_value()) return Unexpected(std::string(line));
      if (!file->name.starts_with(prefix)) return absl::OkStatus();
      visit(*file);
      // The next page starts just after this name: no name sorts between it and itself plus a zero byte.
      from = file->name + '\0';
    }
  }
}

absl::Status FileStore::Delete(const std::string& name) {
  const lockstep::Answer answer = names_.Propose("delete " + absl::CEscape(name));
  if (!answer.ok()) return ToStatus(answer);
  if (answer.reply == "none") return NoSuchFile(name);
  return answer.reply == "ok" ? absl::OkStatus() : Unexpected(answer.reply);
}

absl::Status FileStore::ListObjects(uint64_t group,
                                    const std::function<absl::Status(const lockstep::ObjectPage&)>& visit) {
  for (std::string after;;) {
    const absl::StatusOr<lockstep::ObjectPage> page = objects_.List(group, "", after);
    if (!page.ok()) return page.status();
    if (absl::Status status = visit(*page); !status.ok() || !page->has_more) return status;
    after = page->objects.back().key;
  }
}

absl::Status FileStore::CollectGarbage(uint64_t group, const std::function<bool()>& cancelled) {
  return ListObjects(group, [&](const lockstep::ObjectPage& page) {
    std::vector<std::string> keys;
    keys.reserve(page.objects.size());
    for (const lockstep::ObjectInfo& object : page.objects) keys.push_back(object.key);
    return CollectObjects(group, keys, cancelled);
  });
}

absl::Status FileStore::CollectObjects(uint64_t group, const std::vector<std::string>& keys,
                                       const std::function<bool()>& cancelled) {
  std::string command = "dead";
  for (const std::string& key : keys) {
    if (!key.starts_with(lockstep::kLostWritesPrefix)) absl::StrAppend(&command, " ", key);
  }
  const lockstep::Answer dead = names_.Propose(command);
  if (!dead.ok()) return dead.why;
  if (dead.reply == "invalid") return absl::FailedPreconditionError("the group has a key that is not an object id");
  if (dead.reply.starts_with("held ")) {
    return absl::UnavailableError(
        absl::StrCat("it waits for the backup", dead.reply.substr(dead.reply.find(' ')),
                     ": save the remaining groups, or run `filestore abandon` with that name"));
  }
  for (const auto key : absl::StrSplit(dead.reply, ' ', absl::SkipEmpty())) {
    if (cancelled()) break;
    absl::Status status = objects_.Delete(group, std::string(key)).status;
    if (!status.ok() && !absl::IsNotFound(status)) return status;
  }
  return cancelled() ? absl::CancelledError("the collection was cancelled") : absl::OkStatus();
}

absl::Status FileStore::Sweep() {
  const lockstep::Answer answer = names_.Propose("sweep");
  if (!answer.ok()) return ToStatus(answer);
  absl::Status status = answer.reply == "ok" ? absl::OkStatus() : Unexpected(answer.reply);
  for (uint64_t group = kFirstDataGroup; group <= kLastDataGroup; ++group) {
    const absl::StatusOr<lockstep::ObjectPage> page =
        objects_.List(group, std::string(lockstep::kLostWritesPrefix), "");
    status.Update(page.status());
    if (!page.ok()) continue;
    for (const lockstep::ObjectInfo& object : page->objects) status.Update(objects_.Delete(group, object.key).status);
  }
  return status;
}

absl::Status FileStore::TrackBackup(const std::string& verb, uint64_t group, const std::string& name) {
  if (group > kLastDataGroup) return absl::OkStatus();
  const lockstep::Answer answer = names_.Propose(absl::StrCat(verb, " ", group, " ", name));
  // The data must be saved even if the names are lost, but the call must not pass for a consistent backup.
  if (answer.ok() ? answer.reply == "ok" : group != kNamesGroup && verb == "begin") return absl::OkStatus();
  if (!answer.ok() && group != kNamesGroup) {
    return absl::FailedPreconditionError(absl::StrCat("the group is saved, but group 1 cannot confirm that the backup ",
                                                      name, " has the data of all files: ", answer.why.message()));
  }
  if (answer.reply == "early") return absl::UnavailableError("the backup of the names (group 1) is not complete yet");
  if (!answer.ok() && verb == "begin") return absl::UnavailableError(answer.why.message());
  std::string why = answer.ok() ? "the names group answers " + answer.reply : std::string(answer.why.message());
  if (answer.reply == "late") why = "a data group was saved before the names";
  if (answer.reply == "expired") why = "it was completed or abandoned before, or was idle for a day";
  return absl::FailedPreconditionError(absl::StrCat("the backup ", name, " may lack the data of some files (", why,
                                                    "): begin again with group 1, under another name"));
}

absl::Status FileStore::AbandonBackup(const std::string& name) {
  const lockstep::Answer answer = names_.Propose("abandon " + name);
  if (!answer.ok()) return ToStatus(answer);
  if (answer.reply == "none") return absl::NotFoundError("no such backup: " + absl::CEscape(name));
  return answer.reply == "ok" ? absl::OkStatus() : Unexpected(answer.reply);
}

}  // namespace filestore
