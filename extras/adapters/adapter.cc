#include "extras/adapters/adapter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"

namespace lockstep::sim::adapter {

absl::StatusOr<std::shared_ptr<Adapter>> Adapter::Open(AdapterOptions options) {
  std::shared_ptr<Adapter> adapter(new Adapter(std::move(options)));
  absl::StatusOr<std::unique_ptr<Child>> child = adapter->Launch(adapter->greeting_);
  if (!child.ok()) return absl::FailedPreconditionError(absl::StrCat("the adapter ", child.status().message()));
  adapter->idle_.push_back(*std::move(child));
  return adapter;
}

Adapter::~Adapter() {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  for (const std::unique_ptr<Child>& child : idle_) child->CloseInput();
  for (const std::unique_ptr<Child>& child : idle_) child->AwaitExit(deadline);
}

absl::StatusOr<std::unique_ptr<Child>> Adapter::Launch(Greeting& greeting) {
  absl::StatusOr<std::unique_ptr<Child>> child =
      Child::Start(options_.command, static_cast<int>(options_.patience_seconds * 1000));
  if (!child.ok()) return child;
  const absl::StatusOr<std::string_view> text = (*child)->Exchange("", "");
  std::string problem;
  if (!text.ok()) {
    problem = absl::StrCat(text.status().message(), " before its greeting; it must write and flush the line ",
                           "\"lockstep-adapter 1 NAME FEATURE...\" first");
  } else if (const auto parsed = ParseGreeting(text->substr(0, text->find('\n'))); !parsed.ok()) {
    problem = std::string(parsed.status().message());
  } else if (const std::string_view more = text->substr(text->find('\n') + 1); !more.empty()) {
    problem = absl::StrCat("wrote ", QuotedLine(more), " after its greeting; it must wait for input");
  } else {
    greeting = *parsed;
    const std::lock_guard<std::mutex> lock(mutex_);
    ++starts_;
    start_seconds_ += (*child)->TakeBusySeconds();
    return child;
  }
  const std::string& errors = (*child)->errors();
  return absl::InvalidArgumentError(absl::StrCat(problem, errors.empty() ? "" : ". Its standard error:\n", errors));
}

bool Adapter::CanAffordNewProcesses(uint32_t nodes) {
  // The share leaves room for a runtime that is also slow for a while after its greeting.
  constexpr double kShareOfStarts = 0.03;
  constexpr double kFreeSeconds = 0.5;
  const std::lock_guard<std::mutex> lock(mutex_);
  const uint64_t starts = starts_ + (greeting_.Has(Feature::kOneProcess) ? 1 : nodes);
  return start_seconds_ * static_cast<double>(starts) / static_cast<double>(starts_) <=
         kFreeSeconds + kShareOfStarts * work_seconds_;
}

// Returns the process that was released last, preferably on this thread's CPU, or null.
std::unique_ptr<Child> Adapter::TakeIdle() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (idle_.empty()) return nullptr;
  auto found = std::ranges::find(idle_.rbegin(), idle_.rend(), SharedCpu::Current(), &Child::cpu);
  if (found == idle_.rend()) found = idle_.rbegin();
  std::unique_ptr<Child> child = std::move(*found);
  idle_.erase(std::next(found).base());
  return child;
}

absl::StatusOr<std::unique_ptr<Child>> Adapter::Take(bool is_new) {
  if (std::unique_ptr<Child> idle = TakeIdle(); idle != nullptr && !(is_new && idle->is_used())) {
    if (idle->is_used()) idle->ForgetErrors();
    idle->ShareCpu();
    return idle;
  }
  Greeting greeting;
  absl::StatusOr<std::unique_ptr<Child>> child = Launch(greeting);
  if (!child.ok() || greeting.line == greeting_.line) return child;
  return absl::InvalidArgumentError(absl::StrCat("wrote the greeting ", QuotedLine(greeting.line),
                                                 "; expected that of its first process, ", QuotedLine(greeting_.line)));
}

void Adapter::Release(std::unique_ptr<Child> child) {
  if (!reuses_processes()) return;
  const std::lock_guard<std::mutex> lock(mutex_);
  work_seconds_ += child->TakeBusySeconds();
  idle_.push_back(std::move(child));
}

}  // namespace lockstep::sim::adapter
