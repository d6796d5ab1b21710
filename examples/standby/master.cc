#include "examples/standby/master.h"

#include <atomic>
#include <chrono>

namespace standby {
namespace {

namespace kv = lockstep::kv;
namespace this_process = kv::this_process;

constexpr std::chrono::seconds kTtl(2);
constexpr std::chrono::milliseconds kInterval(500);

void ServeAsPrimary(const std::string& name, const kv::LockHandle& primacy, int64_t token, Journal& journal) {
  const std::optional<size_t> length = journal.Open(token);
  if (!length.has_value()) return;
  // The master can be paused right after is_held, for long enough that another one takes over.
  for (size_t position = *length; primacy.is_held(); ++position) {
    const std::string entry = "create /" + name + "/" + std::to_string(this_process::Random(1000));
    if (!journal.Write(token, position, entry)) return;
    this_process::Sleep(kInterval);
  }
}

}  // namespace

int RunMaster(const kv::ServerOptions& options, Journal& journal, bool is_fenced) {
  std::atomic<bool> has_stopped = false;
  kv::ServerOptions own = options;
  own.on_stopped = [&has_stopped](const absl::Status&) { has_stopped = true; };
  const auto server = kv::Server::Start(own);
  while (server.ok() && !has_stopped) {
    if (const auto primacy = (*server)->client().Campaign("primary", options.name, {.ttl = kTtl}); primacy.ok()) {
      this_process::Log("serving as the primary");
      ServeAsPrimary(options.name, *primacy, is_fenced ? primacy->fencing_token() : 0, journal);
      this_process::Log("standing by");
    }
    this_process::Sleep(kInterval);
  }
  this_process::Log((server.ok() ? (*server)->Wait() : server.status()).ToString());
  return 1;
}

}  // namespace standby
