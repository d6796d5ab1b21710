#include "server/member/monitoring/memory_monitor.h"

#include <functional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/member/service_options.h"

namespace lockstep::server {
namespace {

constexpr int64_t kMemoryPollMicros = 1'000'000;

const char* RemedyForCap(runtime::Account account) {
  return account == runtime::Account::kWatches ? "raise --max-watch-bytes" : "raise --max-client-buffer-bytes";
}

}  // namespace

MemoryMonitor::MemoryMonitor(runtime::Scheduler& scheduler, const Settings& settings, const LogLines& log,
                             SeldomLines& seldom, KvMachine& machine, Services& services)
    : settings_(settings),
      log_(log),
      seldom_(seldom),
      machine_(machine),
      services_(services),
      pool_bytes_(settings.memory_bytes),
      timer_(scheduler) {
  services_.memory()->SetObserver(std::bind_front(&MemoryMonitor::OnStrike, this));
  machine_.SetLoading(std::bind_front(&MemoryMonitor::OnLoading, this));
  if (settings_.memory_bytes != 0 && settings_.read_memory_bytes != nullptr)
    timer_.Set(kMemoryPollMicros, [this] { Poll(); });
}

MemoryMonitor::~MemoryMonitor() { services_.memory()->SetObserver(nullptr); }

void MemoryMonitor::LogForcedCloses(HttpService& service, const char* port) {
  service.counters.on_forced_close = [&seldom = seldom_, port](CloseReason reason) {
    const CloseReasonText& text = kCloseReasons[static_cast<size_t>(reason)];
    seldom.Warn("closed a connection",
                {{"port", port}, {"why", std::string(text.why)}, {"remedy", std::string(text.remedy)}});
  };
}

void MemoryMonitor::OnStrike(runtime::MemoryStrike strike, runtime::Account account) {
  if (strike == runtime::MemoryStrike::kResponseTooLarge) {
    seldom_.Warn("refused a response that is too large",
                 {{"remedy",
                   "read less at once, add memory, or raise --max-response-bytes (for ZooKeeper also "
                   "--max-client-buffer-bytes)"}});
    return;
  }
  const bool is_capped = account != runtime::Account::kData && services_.memory()->is_capped(account);
  const char* const what = strike == runtime::MemoryStrike::kRefusal ? "refused a client, because memory is short"
                           : account == runtime::Account::kData
                               ? "ended a client's calls, because the pool cannot hold them beside the data"
                               : "ended the calls of a stalled client, because the client buffers are full";
  seldom_.Warn(what, {{"account", std::string(runtime::kAccountNames[static_cast<size_t>(account)])},
                      {"remedy", is_capped ? RemedyForCap(account) : "add memory"}});
}

// The process may be killed before the snapshot is loaded, so this cannot wait for the services to see its size.
absl::Status MemoryMonitor::OnLoading(uint64_t before_bytes, uint64_t bytes) const {
  if (settings_.keeps_on_disk || !QuotaFollowsMemory(settings_)) return absl::OkStatus();
  const uint64_t usual_bytes = UsualDataBytes(pool_bytes_);
  if (before_bytes <= usual_bytes && bytes > usual_bytes)
    log_.Warn(kStoreTooLarge,
              {{"fitting-bytes", absl::StrCat(usual_bytes)}, {"remedy", RemedyForLargeStore(settings_)}});
  return bytes + data_bytes_ > pool_bytes_ ? CannotHoldStore(settings_) : absl::OkStatus();
}

void MemoryMonitor::Poll() {
  timer_.Set(kMemoryPollMicros, [this] { Poll(); });
  data_bytes_ = services_.memory()->used(runtime::Account::kData);
  const uint64_t bytes = settings_.read_memory_bytes();
  const uint64_t before_bytes = pool_bytes_.exchange(bytes);
  const bool has_changed = bytes != before_bytes;
  if (settings_.trim_heap != nullptr) settings_.trim_heap(/*has_shrunk=*/bytes < before_bytes);
  const bool follows = settings_.keeps_on_disk && settings_.cache_bytes == UsualCacheBytes(settings_.memory_bytes);
  const uint64_t cache_bytes = follows ? UsualCacheBytes(bytes) : settings_.cache_bytes;
  // A checkpoint brings a new database, whose cache has the size of the start.
  const bool is_new = std::exchange(restores_, machine_.restores()) != machine_.restores();
  if (follows && (has_changed || is_new)) machine_.storage().SetCacheBytes(cache_bytes);
  if (!has_changed) return;
  log_.Info("the memory limit has changed", {{"pool-bytes", absl::StrCat(bytes)}});
  services_.ResizeMemory(bytes, settings_.keeps_on_disk ? cache_bytes : 0);
}

}  // namespace lockstep::server
