#include "server/lockstepd/restore_flags.h"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::server {
namespace {

constexpr const char* kRestoreFlags[] = {"bump-revision",   "mark-compacted",         "keep-revision",
                                         "skip-hash-check", "zookeeper-data-log-dir", "zookeeper-config",
                                         "dry-run"};

// Returns the table's entry for an argument such as "--name" or "-name=value", or null.
const Flag* FlagInArgument(std::string_view argument) {
  argument.remove_prefix(argument.starts_with("--") ? 2 : 1);
  argument = argument.substr(0, argument.find('='));
  for (const Flag& flag : AllFlags()) {
    if (argument == flag.name || argument == "experimental-" + std::string(flag.name)) return &flag;
  }
  return nullptr;
}

// Returns true if ReadFlags takes `next` as the value of the flag in `argument`.
bool IsValueOf(const std::string& argument, const std::string& next) {
  const Flag* flag = FlagInArgument(argument);
  if (flag == nullptr || flag->kind == FlagKind::kSwitch || argument.contains('=')) return false;
  const bool may_stand_alone = flag->kind == FlagKind::kIgnored || flag->kind == FlagKind::kRefused;
  return !may_stand_alone || !next.starts_with('-');
}

struct Arguments {
  std::vector<std::string> words;
  std::vector<std::string> flags;
  std::vector<std::string> restore_flags;
  // Another flag stands where the value of each of these belongs, as after an empty variable of the shell.
  std::vector<std::string> without_values;
};

Arguments Split(const std::vector<std::string>& arguments) {
  Arguments split;
  bool has_flags = true;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (has_flags && argument == "--") {
      has_flags = false;
    } else if (!has_flags || !argument.starts_with('-') || argument == "-") {
      split.words.push_back(argument);
    } else if (i + 1 < arguments.size() && IsValueOf(argument, arguments[i + 1]) &&
               arguments[i + 1].starts_with("--") && FlagInArgument(arguments[i + 1]) != nullptr) {
      split.without_values.push_back(argument);
    } else {
      const Flag* flag = FlagInArgument(argument);
      const bool is_restores = flag != nullptr && std::count(kRestoreFlags, std::end(kRestoreFlags), flag->name) > 0;
      std::vector<std::string>& to = is_restores ? split.restore_flags : split.flags;
      to.push_back(argument);
      if (i + 1 < arguments.size() && IsValueOf(argument, arguments[i + 1])) to.push_back(arguments[++i]);
    }
  }
  return split;
}

// Returns those of `flags` that have one of `names`, with their values.
std::vector<std::string> SelectFlags(const std::vector<std::string>& flags,
                                     const std::vector<std::string_view>& names) {
  std::vector<std::string> selected;
  for (size_t i = 0; i < flags.size(); ++i) {
    const Flag* const flag = FlagInArgument(flags[i]);
    const bool is_wanted = flag != nullptr && std::ranges::contains(names, flag->name);
    if (is_wanted) selected.push_back(flags[i]);
    if (i + 1 == flags.size() || !IsValueOf(flags[i], flags[i + 1])) continue;
    ++i;
    if (is_wanted) selected.push_back(flags[i]);
  }
  return selected;
}

absl::StatusOr<RestoreOptions> OptionsOf(const FlagValues& flags) {
  const uint64_t bump = flags.Number("bump-revision");
  if (bump > std::numeric_limits<int64_t>::max()) {
    return absl::InvalidArgumentError(absl::StrCat("--bump-revision=", bump, " is too large for a revision"));
  }
  if ((bump > 0) != flags.Switch("mark-compacted")) {
    return absl::InvalidArgumentError(
        "--bump-revision and --mark-compacted go together: the bump makes revisions grow, and the compaction tells "
        "watchers that they have missed events. Give both, with a bump above 0, or neither");
  }
  if (bump > 0 && flags.Switch("keep-revision")) {
    return absl::InvalidArgumentError("--keep-revision contradicts --bump-revision: give at most one of them");
  }
  return RestoreOptions{static_cast<int64_t>(bump), flags.Switch("skip-hash-check"),
                        flags.Text("zookeeper-data-log-dir"), flags.Switch("keep-revision")};
}

}  // namespace

absl::StatusOr<CommandLine> ReadCommandLine(const std::vector<std::string>& arguments, const Environment& environment) {
  Arguments split = Split(arguments);
  std::vector<std::string>& words = split.words;
  if (words.size() >= 2 && words[0] == "snapshot" && words[1] == "restore") words.erase(words.begin());
  const bool restores = !words.empty() && words[0] == "restore";
  if (restores && !split.without_values.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(split.without_values.front(), " needs a value, but is followed by another flag"));
  }
  auto flags = ReadFlags(restores ? split.flags : arguments, environment);
  if (!flags.ok()) return flags.status();
  CommandLine line{.flags = *std::move(flags)};
  if (line.flags.Switch("help") || line.flags.Switch("version")) return line;

  // The restore flags are parsed separately, because --config-file makes ReadFlags ignore all other flags, and
  // --bump-revision must not be dropped silently.
  const auto own = ReadFlags(split.restore_flags, [](const std::string&) { return std::nullopt; });
  if (!own.ok()) return own.status();
  for (const char* name : kRestoreFlags) {
    if (!own->IsSaid(name)) continue;
    if (!restores) {
      return absl::InvalidArgumentError(absl::StrCat("--", name, " is a flag of 'lockstepd restore BACKUP'"));
    }
    if (absl::Status status = line.flags.Say(name, own->Text(name)); !status.ok()) return status;
  }
  if (!restores) return line;
  if (words.size() != 2 || words[1].empty()) {
    return absl::InvalidArgumentError("restore takes exactly one path: lockstepd restore BACKUP [--FLAG=VALUE ...]");
  }
  const auto options = OptionsOf(line.flags);
  if (!options.ok()) return options.status();
  line.backup = words[1];
  line.restore = *options;
  return line;
}

std::optional<std::string> FindRestoreTarget(const std::vector<std::string>& arguments,
                                             const Environment& environment) {
  const Arguments split = Split(arguments);
  // The value of an unknown flag may stand before the verb.
  if (!std::ranges::contains(split.words, "restore")) return std::nullopt;
  if (!SelectFlags(split.flags, {"help", "version"}).empty()) return std::nullopt;
  const auto own =
      ReadFlags(SelectFlags(split.restore_flags, {"dry-run"}), [](const std::string&) { return std::nullopt; });
  if (!own.ok() || own->Switch("dry-run")) return std::nullopt;
  auto flags =
      ReadFlags(SelectFlags(split.flags, {"data-dir", "name", "config-file"}), [&environment](const std::string& name) {
        const bool is_wanted = name == "ETCD_DATA_DIR" || name == "ETCD_NAME" || name == "ETCD_CONFIG_FILE";
        return is_wanted ? environment(name) : std::nullopt;
      });
  // If the configuration file cannot be read, only the command line can name the directory.
  if (const auto named = SelectFlags(split.flags, {"data-dir"}); !flags.ok() && !named.empty())
    flags = ReadFlags(named, [](const std::string&) { return std::nullopt; });
  // Without a backup or a directory, the operator only wants to see the usage.
  if (!flags.ok() || (split.words.back() == "restore" && !flags->IsSaid("data-dir"))) return std::nullopt;
  return DataDirectoryOf(*flags);
}

}  // namespace lockstep::server
