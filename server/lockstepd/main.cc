// lockstepd: a member of a replicated key-value store.
#include <pthread.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvsm/cluster_version.h"
#include "runtime/node/node.h"
#include "runtime/posix/file_calls.h"
#include "runtime/remedy.h"
#include "runtime/version.h"
#include "server/embed/server.h"
#include "server/lockstepd/directory_choice.h"
#include "server/lockstepd/export_command.h"
#include "server/lockstepd/flag_settings.h"
#include "server/lockstepd/heap_guard.h"
#include "server/lockstepd/inspect_command.h"
#include "server/lockstepd/log_file.h"
#include "server/lockstepd/restore_flags.h"
#include "server/lockstepd/zoo_config.h"
#include "server/lockstepd/zookeeper_flags.h"
#include "server/member/posix/backup_path.h"
#include "server/member/posix/memory_limit.h"
#include "server/member/posix/posix_environment.h"
#include "server/member/restore/restore.h"

// The allocator's, where it is linked (BUILD.bazel): gives back to the system what is free.
extern "C" void MallocExtension_ReleaseFreeMemory() __attribute__((weak));

namespace lockstep::server {
namespace {

// Tells whoever started this process, if it asked to be told. [sd_notify(3)]
void NotifyReadiness(std::string_view what) {
  const char* path = std::getenv("NOTIFY_SOCKET");
  if (path == nullptr) return;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t size = std::strlen(path);
  if (size >= sizeof address.sun_path) return;
  std::memcpy(address.sun_path, path, size);
  if (path[0] == '@') address.sun_path[0] = '\0';  // An abstract name.
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  sendto(fd, what.data(), what.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
         static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + size));
  close(fd);
}

// SIGTERM and SIGINT come through this descriptor.
int CatchSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

void LogRefusedStart(const LogLines& log, const absl::Status& why, runtime::Remedy::Action remedy) {
  log.Error("this member cannot start", {{"why", std::string(why.message())}, {"remedy", ToString(remedy)}});
}

int Serve(const Settings& settings, const LogLines& log, const LogOutput& output) {
  runtime::RaiseFileLimit();
  FitHeapToMemoryLimit();
  const int signals = CatchSignals();
  if (signals < 0) {
    LogRefusedStart(log, runtime::ErrnoStatus(errno, "signals", "open a descriptor for them"),
                    runtime::Remedy::Action::kRepeat);
    return 1;
  }
  kv::ServerOptions options{.data_dir = settings.data_dir, .log = output};
  options.configure = [&settings, &log](Settings& defaults) {
    defaults = settings;
    if (settings.resident_quota_bytes > 0) defaults.is_heap_full = HeapGuard(log);
    defaults.trim_heap = HeapTrimmer();
  };
  options.on_ready = [] {
    // Reading the log and the snapshot takes memory that serving does not.
    if (MallocExtension_ReleaseFreeMemory != nullptr) MallocExtension_ReleaseFreeMemory();
    NotifyReadiness("READY=1");
  };
  options.on_stopping = [] { NotifyReadiness("STOPPING=1"); };
  const absl::Status result = kv::Server::Run(options, signals);
  // Cancelled means that the member has been removed from its cluster.
  return result.ok() || absl::IsCancelled(result) ? 0 : 1;
}

// What of the flags and the environment counts for nothing: whoever wrote it may think that it does.
void TellOfFlags(FlagValues& flags, const Settings& settings, const LogLines& log) {
  for (const std::string& remark : settings.remarks) log.Warn(remark);
  std::vector<std::string> unknown;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string name(*variable, std::strcspn(*variable, "="));
    if (!IsUnknownVariable(name)) continue;
    unknown.push_back(name);
    const char* const value = std::getenv(name.c_str());
    if (value != nullptr && !flags.IsSaid("data-dir")) flags.AddIgnoredValue(value);
  }
  if (!unknown.empty()) log.Warn("unknown variables of the environment", {{"names", absl::StrJoin(unknown, ",")}});
  std::vector<std::string> idle;
  for (const Flag& flag : AllFlags()) {
    if (flag.kind == FlagKind::kIgnored && flags.IsSaid(flag.name)) idle.emplace_back(flag.name);
  }
  if (!idle.empty()) {
    log.Info("flags that mean nothing here; --help says why", {{"names", absl::StrJoin(idle, ",")}});
  }
}

// Every thread's whole stack counts against `ulimit -d`, and the disk engine has a dozen threads.
void ShrinkThreadStacks() {
  constexpr size_t kStackBytes = 1 << 20;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

// A script may start the member although its restore has failed.
void KeepFromStartingEmpty(const std::string& directory) {
  const LogLines log(LogLevel::kError, [](std::string_view) {});
  runtime::EventLoop loop;
  PosixEnvironment env(loop, log);
  if (!MarkFailedRestore(env, directory).ok()) return;
  std::fprintf(stderr, "lockstepd: no member starts on %s until you repeat the restore, or empty that directory\n",
               directory.c_str());
}

int Main(const std::vector<std::string>& arguments) {
  // What this process makes is its user's alone, and a file that grows past `ulimit -f` an error that it tells.
  umask(S_IRWXG | S_IRWXO);
  signal(SIGXFSZ, SIG_IGN);
  ShrinkThreadStacks();
  if (!arguments.empty() && arguments.front() == "inspect") return RunInspect({arguments.begin() + 1, arguments.end()});
  if (!arguments.empty() && arguments.front() == "export") return RunExport({arguments.begin() + 1, arguments.end()});
  const auto environment = [](const std::string& name) -> std::optional<std::string> {
    const char* value = std::getenv(name.c_str());
    return value == nullptr ? std::nullopt : std::optional<std::string>(value);
  };
  auto line = ReadCommandLine(arguments, environment);
  const auto refuse = [&](const absl::Status& why) {
    std::fprintf(stderr, "lockstepd: %s\n", std::string(why.message()).c_str());
    if (const auto directory = FindRestoreTarget(arguments, environment)) KeepFromStartingEmpty(*directory);
    return 2;
  };
  if (!line.ok()) return refuse(line.status());
  FlagValues* const flags = &line->flags;
  if (flags->Switch("help")) return std::fputs(FlagsHelp().c_str(), stdout) < 0 ? 1 : 0;
  if (flags->Switch("version")) {
    const std::string text = absl::StrCat("lockstepd\nLockstep Version: ", std::string(runtime::kVersion),
                                          "\nCluster Version: ", kvsm::kClusterVersionMax,
                                          "\netcd Version: ", flags->Text("advertised-version"), "\n");
    return std::fputs(text.c_str(), stdout) < 0 ? 1 : 0;
  }
  if (const absl::Status read = ReadCgroupLimit(); !read.ok()) return refuse(read);
  auto settings = MakeSettings(*flags);
  if (!settings.ok()) return refuse(settings.status());
  const auto level = ParseLogLevel(settings->log_level);
  if (!level.ok()) return refuse(level.status());
  auto output = OpenLogOutputs(settings->log_outputs, settings->log_rotation);
  if (!output.ok()) return refuse(output.status());
  const LogLines log(*level, *output);
  // An import checks its data against the ZooKeeper flags, even without a port.
  if (!line->backup.has_value()) RemarkOnUnusedZooKeeperFlags(*flags, *settings);
  TellOfFlags(*flags, *settings, log);
  if (!line->backup.has_value()) {
    const absl::Status chosen = ChooseDataDirectory(*flags, *settings, log);
    if (chosen.ok()) return Serve(*settings, log, *output);
    LogRefusedStart(log, chosen, runtime::Remedy::Action::kChangeRequest);
    return refuse(chosen);
  }
  if (const std::string path = flags->Text("zookeeper-config"); !path.empty()) {
    const auto text = ReadZooConfig(path, log);
    if (!text.ok()) return refuse(text.status());
    if (HasSeparateLogDirectory(*text) && line->restore.zookeeper_data_log_dir.empty()) {
      log.Warn(path + " names a dataLogDir, whose writes are not imported without --zookeeper-data-log-dir");
    }
    if (std::fputs(TranslateZooConfig(*text).c_str(), stdout) < 0 || std::fflush(stdout) != 0) return 1;
  }
  if (flags->Switch("dry-run")) {
    const absl::Status rehearsed = RehearseZooKeeperImport(*line->backup, line->restore, *settings, log);
    return rehearsed.ok() ? 0 : refuse(rehearsed);
  }
  runtime::EventLoop loop;
  PosixEnvironment env(loop, log);
  const absl::Status restored = RestoreBackup(env, *line->backup, OpenBackup, *settings, log, line->restore);
  return restored.ok() ? 0 : refuse(restored);
}

}  // namespace
}  // namespace lockstep::server

int main(int argc, char** argv) { return lockstep::server::Main({argv + 1, argv + argc}); }
