#include "server/lockstepd/directory_choice.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

namespace fs = std::filesystem;

bool HoldsMember(const fs::path& directory) {
  std::error_code error;
  return fs::is_directory(directory / "member", error) || fs::exists(directory / "member.json", error) ||
         fs::exists(directory / "restore.state", error);
}

// Returns true also for a directory that cannot be examined. A start on it fails with the reason.
bool MayHoldMember(const fs::path& directory) {
  std::error_code error;
  return HoldsMember(directory) || fs::exists(directory / "member", error) || error;
}

// Returns true if a shell, a template or a parser has left its syntax in `path`.
bool LooksUnexpanded(const std::string& path) {
  return path.starts_with('~') || path.starts_with('-') || path.find_first_of("${}\"`") != std::string::npos ||
         path.starts_with('\'') || absl::StripAsciiWhitespace(path) != path ||
         std::ranges::any_of(path, absl::ascii_iscntrl);
}

// Returns a member's directory that the operator may have meant instead of `settings.data_dir`, or an empty path.
fs::path FindMeantDirectory(const FlagValues& flags, const Settings& settings) {
  std::error_code error;
  const fs::path given = fs::weakly_canonical(fs::absolute(settings.data_dir, error), error);
  for (fs::path part = given; part.has_relative_path(); part = part.parent_path()) {
    const bool is_members_own = part.filename() == "member" || part.filename() == "keys";
    if (is_members_own && HoldsMember(part.parent_path())) return part.parent_path();
  }
  // A member that joins gets the cluster's data, and its operator may have moved its former files aside.
  if (settings.joins) return {};
  for (const std::string& value : flags.ignored_values()) {
    if (!value.empty() && HoldsMember(value)) return value;
  }
  if (const std::string wal = flags.Text("wal-dir"); !wal.empty() && HoldsMember(wal)) return wal;
  for (fs::directory_iterator child(given, error), end; !error && child != end; child.increment(error)) {
    if (HoldsMember(child->path())) return child->path();
  }
  return {};
}

}  // namespace

absl::Status ChooseDataDirectory(const FlagValues& flags, Settings& settings, const LogLines& log) {
  const bool is_default = flags.Text("data-dir").empty();
  // etcd's default is NAME.etcd. If the files there are etcd's, the start fails with the command that imports them.
  if (const std::string etcds = settings.name + ".etcd"; is_default && MayHoldMember(etcds)) {
    if (MayHoldMember(settings.data_dir)) {
      log.Warn("two default data directories exist: choose one with --data-dir",
               {{"used", settings.data_dir}, {"ignored", etcds}});
    } else {
      settings.data_dir = etcds;
    }
  }
  if (MayHoldMember(settings.data_dir)) return absl::OkStatus();

  const auto refuse = [&settings](const std::string& why) {
    return absl::FailedPreconditionError(
        absl::StrCat("no new store is created in '", absl::Utf8SafeCEscape(settings.data_dir), "', because ", why));
  };
  if (const fs::path meant = FindMeantDirectory(flags, settings); !meant.empty()) {
    return refuse(absl::StrCat("you may mean the member in '", meant.string(),
                               "': set data-dir to that directory (once, and in the configuration file if there is "
                               "one), or move it elsewhere"));
  }
  if (is_default && !flags.remarks().empty()) {
    return refuse(absl::StrCat("data-dir is not set and ", flags.remarks().front(), ": correct that, or set data-dir"));
  }
  if (std::error_code error; LooksUnexpanded(settings.data_dir) && !fs::exists(settings.data_dir, error)) {
    return refuse(
        "flags, variables, quotes and spaces in a path are taken literally: correct it, or create that directory");
  }
  return absl::OkStatus();
}

}  // namespace lockstep::server
