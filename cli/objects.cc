// The verb `objects` lists, verifies and exports the objects of a stopped process.
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cli/arguments.h"
#include "cli/verbs.h"
#include "extras/groups/host/component_options.h"
#include "extras/groups/objects/stored_objects.h"
#include "runtime/posix/event_loop.h"
#include "runtime/posix/folders.h"
#include "runtime/posix/posix_files.h"

namespace lockstep::cli {
namespace {

using runtime::objects::Object;
using runtime::objects::StoredObjects;

struct ObjectArguments {
  std::string command;
  std::string directory;
  std::string bulk;
  std::string output;
  std::string prefix;
  uint64_t group = 0;
};

// Returns a relative path that no other key has, and that stays within its directory.
std::string PathOfKey(std::string_view key) {
  constexpr size_t kNameBytes = 240;
  std::string path;
  size_t name_start = 0;
  for (const char c : key) {
    if (path.size() - name_start >= kNameBytes) name_start = path.append("+/").size();
    const bool is_plain = absl::ascii_isalnum(c) || c == '_' || ((c == '.' || c == '-') && path.size() > name_start);
    path += is_plain ? std::string(1, c) : absl::StrFormat("%%%02X", static_cast<uint8_t>(c));
  }
  return path;
}

// The file gets its name only once the whole object is verified and durable.
absl::Status ExportObject(StoredObjects& stored, const Object& object, runtime::Files& output,
                          const std::string& path) {
  constexpr const char* kPartialName = ".partial";
  const auto file = output.Open(kPartialName, runtime::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  uint64_t size = 0;
  absl::Status status = stored.Read(
      object, [&](std::string_view bytes) { return (*file)->Write(std::exchange(size, size + bytes.size()), bytes); });
  const std::string directory = path.substr(0, path.rfind('/'));
  if (status.ok()) status = (*file)->Sync();
  if (status.ok() && !std::filesystem::exists(output.PlaceOf(directory))) status = output.MakeDirectory(directory);
  if (status.ok()) status = output.Rename(kPartialName, path);
  if (status.ok()) return output.SyncDirectory(directory);
  output.Remove(kPartialName).IgnoreError();
  return status;
}

class Inspection {
 public:
  explicit Inspection(ObjectArguments given) : given_(std::move(given)) {}

  // Returns an error if the arguments cannot be used.
  absl::Status Run() {
    if (absl::Status status = OpenDirectories(); !status.ok()) return status;
    runtime::ReadOnlyFiles own(*own_, "");
    runtime::ReadOnlyFiles data(*bulk_, "data/");
    const auto identity = runtime::ReadProcessIdentity(own, data);
    if (!identity.ok()) return identity.status();
    const auto opened = runtime::SharedLog::Open(own, loop_, MakeLogOptions(*identity));
    Note("the log cannot be read, so the changes after each group's last snapshot are missing", opened.status());
    runtime::SharedLog* const log = opened.ok() ? opened->get() : nullptr;
    bool has_found = false;
    for (const auto& [group, incarnation] : ListReplicas(log)) {
      if (given_.group != 0 && group != given_.group) continue;
      StoredObjects stored(*own_, *bulk_, {group, incarnation});
      const absl::StatusOr<bool> has_objects = stored.Open(identity->cluster, log);
      Note(absl::StrCat("group ", group), has_objects.ok() ? stored.gaps() : has_objects.status());
      if (has_objects.value_or(false)) Visit(group, stored);
      has_found = has_found || has_objects.value_or(true);
    }
    if (has_found || given_.group == 0) return absl::OkStatus();
    return absl::NotFoundError(absl::StrCat(given_.directory, " has no objects of group ", given_.group));
  }

  bool has_failed() const { return has_failed_; }

 private:
  absl::Status Open(const std::string& path, std::unique_ptr<runtime::PosixFiles>& files) {
    auto opened = runtime::PosixFiles::Make(loop_, path, runtime::SyncMethod::kThread);
    if (opened.ok()) files = std::move(*opened);
    return opened.status();
  }

  absl::Status OpenDirectories() {
    const std::string& bulk = given_.bulk.empty() ? given_.directory : given_.bulk;
    std::error_code error;
    if (!std::filesystem::exists(given_.directory + "/identity", error)) {
      return absl::NotFoundError(given_.directory +
                                 " has no readable file 'identity': name the directory of a process");
    }
    if (!std::filesystem::exists(bulk + "/data/identity", error)) {
      return absl::NotFoundError(bulk +
                                 " has no readable file 'data/identity': name the directory for bulk data with --bulk");
    }
    auto lock = runtime::LockFolder(given_.directory, loop_.calls());
    if (!lock.ok()) return lock.status();
    lock_ = *std::move(lock);
    absl::Status status = Open(given_.directory, own_);
    if (status.ok()) status = Open(bulk, bulk_);
    if (!status.ok() || given_.command != "export") return status;
    if (given_.output.empty() ||
        (std::filesystem::exists(given_.output, error) && !std::filesystem::is_empty(given_.output, error))) {
      return absl::AlreadyExistsError("--output must name a new or empty directory");
    }
    return Open(given_.output, output_);
  }

  // Maps each group to the incarnation of its replica.
  std::map<uint64_t, uint32_t> ListReplicas(const runtime::SharedLog* log) const {
    std::map<uint64_t, uint32_t> replicas;
    if (log != nullptr) {
      for (const uint64_t group : log->LiveGroups()) replicas[group] = log->Find(group).replica.incarnation;
      return replicas;
    }
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(bulk_->PlaceOf("data"), error)) {
      if (const auto name = ParseReplicaName(runtime::DiskRole::kData, entry.path().filename())) {
        replicas[name->group] = std::max(replicas[name->group], name->incarnation);
      }
    }
    return replicas;
  }

  void Visit(uint64_t group, StoredObjects& stored) {
    uint64_t intact = 0;
    uint64_t bytes = 0;
    uint64_t failed = 0;
    stored.objects().Scan(given_.prefix, [&](const Object& object) {
      if (!object.key().starts_with(given_.prefix)) return false;
      const std::string key = absl::CHexEscape(std::string(object.key()));
      if (given_.command == "list") {
        std::cout << group << "\t" << object.length() << "\t" << key << "\n";
        return true;
      }
      const absl::Status status =
          output_ != nullptr ? ExportObject(stored, object, *output_, absl::StrCat(group, "/", PathOfKey(object.key())))
                             : stored.Read(object, [](std::string_view) { return absl::OkStatus(); });
      Note(absl::StrCat("group ", group, ": \"", key, "\""), status);
      ++(status.ok() ? intact : failed);
      if (status.ok()) bytes += object.length();
      return true;
    });
    if (given_.command == "list") return;
    std::cout << "group " << group << ": " << intact << (output_ != nullptr ? " exported (" : " intact (") << bytes
              << " bytes), " << failed << " failed\n";
  }

  void Note(const std::string& subject, const absl::Status& status) {
    if (status.ok()) return;
    has_failed_ = true;
    std::cerr << "objects: " << subject << ": " << status.message() << "\n";
  }

  const ObjectArguments given_;
  runtime::EventLoop loop_;  // The loop never runs, so the log starts no work of its own.
  std::unique_ptr<runtime::Descriptor> lock_;
  std::unique_ptr<runtime::PosixFiles> own_;
  std::unique_ptr<runtime::PosixFiles> bulk_;
  std::unique_ptr<runtime::PosixFiles> output_;
  bool has_failed_ = false;
};

}  // namespace

int RunObjects(int argc, char** argv) {
  ObjectArguments given;
  CLI::App app(
      "Reads the objects of a stopped process, without changing its files.\n"
      "Exit status: 0 success; 1 something is damaged or could not be written; 2 the directory cannot be used.",
      "lockstep objects");
  app.require_subcommand(1);
  app.add_subcommand("list", "Print the group, size and escaped key of each object");
  app.add_subcommand("verify", "Read every object, and name the damaged ones");
  app.add_subcommand("export", "Write each intact object to OUTPUT/GROUP/KEY, with the key percent-encoded")
      ->add_option("--output", given.output, "A new or empty directory")
      ->required();
  for (CLI::App* const command : app.get_subcommands(nullptr)) {
    command->add_option("directory", given.directory, "The process's directory")->required();
    command->add_option("--bulk", given.bulk, "Its `data_directory`, if it has one");
    command->add_option("--group", given.group, "Read only this group");
    command->add_option("--prefix", given.prefix, "Read only the objects whose keys begin with this text");
  }
  if (const auto status = ParseArguments(app, argc, argv)) return *status;
  given.command = app.get_subcommands().front()->get_name();
  Inspection inspection(std::move(given));
  const absl::Status status = inspection.Run();
  if (status.ok()) return inspection.has_failed() ? 1 : 0;
  std::cerr << "objects: " << status.message() << "\n";
  return 2;
}

}  // namespace lockstep::cli
