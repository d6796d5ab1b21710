#include "sim/careless/site.h"

#include <memory>
#include <optional>

#include "sim/process/directories.h"

namespace lockstep::sim::careless {
namespace {

constexpr int64_t kCallTimeouts = 400;

}  // namespace

bool Site::RunUntil(const std::function<bool()>& condition, int64_t timeouts) {
  for (int64_t polls = 0; polls < 4 * timeouts && !world_.failed(); ++polls) {
    if (condition()) return true;
    Sleep(stack_.pace_micros() / 4);
  }
  return false;
}

void Site::Sleep(int64_t micros) {
  runtime::Timer timer(stack_.tasks);
  timer.Set(micros, [] {});
  while (timer.is_set() && !world_.failed()) stack_.RunNextTask();
}

absl::Status Site::Await(const std::function<void(runtime::Completion)>& call) {
  if (world_.failed()) return absl::CancelledError("the run has failed");
  const auto result = std::make_shared<std::optional<absl::Status>>();
  call([result](const absl::Status& status) { *result = status; });
  const int64_t deadline = world_.now + kCallTimeouts * stack_.pace_micros();
  while (!result->has_value() && !world_.failed() && world_.now < deadline) stack_.RunNextTask();
  return result->value_or(absl::DeadlineExceededError("the call does not end"));
}

Writes Site::Surviving(const std::function<bool(SiteHost&)>& counts) const {
  Writes surviving;
  for (SiteHost* const host : hosts_) {
    if (!host->note().is_mixed && (counts == nullptr || counts(*host))) surviving.merge(Writes(host->note().held));
  }
  return surviving;
}

void Site::Wipe(SiteHost& host, const std::string& path) {
  if (path.empty()) host.disk() = {};
  if (!path.empty()) Erase(host.disk(), path);
  host.note() = {};
  ledger_.OnFilesChanged(host.note(), Surviving());
}

}  // namespace lockstep::sim::careless
